# SPDX-License-Identifier: Apache-2.0
"""The tests of TLS share these authorities and ways to look at a node."""

import json
import re
import tempfile
from pathlib import Path

from harness import eventually, run


class Authority:
    """Its methods return a stem: the certificate is in STEM.pem and the key in STEM.key."""

    def __init__(self, cluster):
        self.program, self.folder = cluster.binary, tempfile.mkdtemp(dir=cluster.folder)
        run(self.program, "certs", "ca", "--dir", self.folder)
        self.path = f"{self.folder}/ca.pem"
        self.text = Path(self.path).read_text()

    def issue(self, name, *more):
        folder = tempfile.mkdtemp(dir=self.folder)
        run(self.program, "certs", "node", name, *more, "--dir", self.folder, "--out", folder)
        return f"{folder}/{name}"

    def issue_with_openssl(self, name, years=(2020, 2090), key="ec:../ca.pem", usage="serverAuth,clientAuth",
                           names=None):
        folder = Path(tempfile.mkdtemp(dir=self.folder))
        (folder / "index").touch()
        (folder / "config").write_text(
            "[own]\nserial=serial\ndatabase=index\npolicy=any\ncopy_extensions=copy\n[any]\nCN=supplied\n")
        run("openssl", "req", "-newkey", key, "-nodes", "-keyout", "it.key", "-out", "request", "-subj", f"/CN={name}",
            "-addext", f"subjectAltName={names or f'DNS:{name},IP:127.0.0.1'}",
            "-addext", f"extendedKeyUsage={usage}", cwd=folder)
        run("openssl", "ca", "-batch", "-config", "config", "-name", "own", "-cert", self.path, "-keyfile", "../ca.key",
            "-md", "sha256", "-rand_serial", "-outdir", ".", "-in", "request", "-out", "it.pem",
            "-startdate", f"{years[0]}0101000000Z", "-enddate", f"{years[1]}0101000000Z", cwd=folder)
        return f"{folder}/it"


def flags(stem, authorities):
    return ["--tls-cert", f"{stem}.pem", "--tls-key", f"{stem}.key", "--tls-ca", authorities]


def serial(path):
    return run("openssl", "x509", "-in", path, "-noout", "-serial").stdout.strip().removeprefix("serial=")


def metric(node, series):
    return float(re.search(f"^syncline_{re.escape(series)} (.*)", node.http("GET", "/metrics").text, re.M)[1])


def lines(node, *texts):
    """Returns the whole lines of the node's log that contain all the texts."""
    return [json.loads(line) for line in node.log().split("\n")[:-1] if all(text in line for text in texts)]


def logged(node, *texts):
    return eventually(f"{node.name} logs {texts}", lambda: lines(node, *texts))[-1]


def linked(cluster):
    for node in cluster:
        eventually(f"{node.name} has its links", lambda: metric(node, "transport_connected_peers") == len(cluster) - 1)


def settled(cluster):
    """Waits until a new cluster has its links, the level of its program, and each shard at its preferred leader."""
    def has_settled(node):
        view, shards = node.http("GET", "/v1/cluster").json, node.http("GET", "/v1/cluster/overview").json["shards"]
        return (all(each.get("level") == view["level"] for each in view["nodes"])
                and all(shard.get("leader") == shard["replicas"][0] for shard in shards))

    linked(cluster)
    for node in cluster:
        eventually(f"{node.name} has settled", lambda: has_settled(node))


def protect(cluster):
    """Makes a cluster that has not started require TLS and tokens."""
    authority = Authority(cluster)
    cluster.ca = authority.path
    cluster.use_admin_token()
    for node in cluster:
        node.flags += flags(authority.issue(node.name), authority.path)


def client_env(nodes, token=None):
    """Returns the variables that lead the command line to these nodes of a protected cluster."""
    cluster = nodes[0].cluster
    return {"SYNCLINE_ENDPOINTS": ",".join(node.endpoint for node in nodes), "SYNCLINE_TLS_CA": cluster.ca,
            "SYNCLINE_HTTP": f"127.0.0.1:{nodes[0].http_port}", "SYNCLINE_AUTH_TOKEN": token or cluster.token}
