# SPDX-License-Identifier: Apache-2.0
"""What nodes show to clients and peers when they are given certificates as people have them."""

import itertools
import socket
import ssl

import pytest

from harness import HOST, Cluster, eventually, program, replace, run, same
from support.certificates import Authority, flags, logged, metric
from support.openssl import AUTHORITY, NODE, Folder

SERVER = f"subjectAltName=DNS:sync.example,IP:{HOST} extendedKeyUsage=serverAuth"
DAY = 86_400


@pytest.fixture
def folder(tmp_path):
    """It has the root `ca`, and below that `middle`, which has signed `public` for servers only."""
    made = Folder(tmp_path)
    made.make("ca", extensions=AUTHORITY, more="-days 90")
    made.make("middle", "ca", AUTHORITY, more="-days 20")
    made.make("public", "middle", SERVER)
    made.join("fullchain.pem", "public.pem", "middle.pem")
    return made


def check(folder, *words, status=0):
    return run(program(), "config", "check", *words, cwd=folder.path, status=status).stderr


def shown(port, authority, host=HOST):
    with socket.create_connection((HOST, port)) as plain:
        with ssl.create_default_context(cafile=authority).wrap_socket(plain, server_hostname=host) as secured:
            return secured.getpeercert()["subject"][0][0][1]


def pair(folder, setting, chain="fullchain"):
    return [f"--{setting}-cert", folder.path / f"{chain}.pem", f"--{setting}-key", folder.path / "public.key"]


@pytest.mark.parametrize("setting", ["tls", "tls-server"])
def test_a_lone_node_needs_only_a_certificate_for_servers(folder, setting):
    with Cluster(1, flags=["--shards", 1, *pair(folder, setting)], ca=str(folder.path / "ca.pem")) as cluster:
        cluster.start()
        same(cluster[0].resp()("SET", "k", 1), "OK")
        logged(cluster[0], "it can have no peers")
    assert "tls-ca" in check(folder, *pair(folder, setting), "--seeds", f"{HOST}:1", status=64)


def test_a_lone_node_takes_a_renewal_that_no_longer_serves_peers(folder):
    folder.make("n", "ca", NODE.replace("n.example", f"node-0,IP:{HOST}"))
    with Cluster(1, flags=["--shards", 1, "--reload-ms", 50, *flags(folder.path / "n", folder.path / "ca.pem")],
                 ca=str(folder.path / "ca.pem")) as cluster:
        cluster.start()
        folder.make("n", "ca", SERVER, key=None, subject="/CN=renewed")
        eventually("the renewed certificate is shown", lambda: shown(cluster[0].port, cluster.ca) == "renewed")


def test_clients_and_peers_get_different_certificates(folder):
    with Cluster(2, flags=["--shards", 1, "--reload-ms", 50, *pair(folder, "tls-server")],
                 ca=str(folder.path / "ca.pem")) as cluster:
        own = Authority(cluster)
        for node in cluster:
            node.flags += flags(own.issue(node.name), own.path)
        cluster.start()
        node = cluster[0]
        same(node.resp()("SET", "k", 1), "OK")
        for port in (node.port, node.http_port):
            same([shown(port, cluster.ca, host) for host in (HOST, "sync.example")], ["public"] * 2)
            same([shown(port, own.path, host) for host in ("localhost", "node-0")], ["node-0"] * 2)
        assert 19 * DAY < metric(node, "certificate_expiry_seconds") <= 20 * DAY
        local = {"SYNCLINE_HTTP_PORT": node.http_port, "SYNCLINE_TLS_CA": own.path, "SYNCLINE_TLS_CERT": "set",
                 "SYNCLINE_TLS_SERVER_CERT": "set"}
        run(program(), "cluster", "status", env=local)
        folder.make("public", "ca", SERVER, key=None, subject="/CN=renewed")
        replace(folder.path / "fullchain.pem", (folder.path / "public.pem").read_text())
        eventually("the renewed certificate is shown", lambda: shown(node.port, cluster.ca) == "renewed")
        folder.make("public", "ca", SERVER, key=None, more="-days -1")
        replace(folder.path / "fullchain.pem", (folder.path / "public.pem").read_text())
        logged(node, "keeps the certificate that it has for clients")
        replace(own.path, own.text + Authority(cluster).text)
        eventually("a new authority is taken all the same",
                   lambda: "," in logged(node, '"the node took its certificate"')["authorities"])
        same(shown(node.port, cluster.ca), "renewed")


def test_untidy_bundles_work_and_the_checked_chain_is_monitored(folder):
    """Each authority has an expired twin, the intermediate also a cross-certificate, and the leaf stands last."""
    folder.make("other", extensions=AUTHORITY)
    for name, copy, signer, days in [("ca", "old-ca", None, -1), ("middle", "old-middle", "ca", -1),
                                     ("middle", "cross", "other", 2)]:
        folder.keep(name, copy)
        folder.make(copy, signer, AUTHORITY, key=None, more=f"-days {days}", subject=f"/CN={name}")
    folder.make("n", "middle", NODE.replace("n.example", f"node-0,DNS:node-1,IP:{HOST}"))

    def untidy(target, *names):
        blocks = [(folder.path / name).read_bytes().strip().replace(b"\n", b"\r\n  ") for name in names]
        return replace(str(folder.path / target), b"friendlyName: Z\xfcrich\n" + b"\xef\xbb\xbf".join(blocks))

    with Cluster(2, flags=["--shards", 1], ca=str(folder.path / "ca.pem")) as cluster:
        for node, (own, trusted) in zip(cluster, [(["old-middle.pem", "cross.pem", "middle.pem"], []),
                                                  (["cross.pem"], ["old-middle.pem", "middle.pem"])]):
            both = untidy(node.name, *own, "n.key", "n.pem")
            authorities = untidy(f"{node.name}-ca", "old-ca.pem", *trusted, "ca.pem")
            node.flags += ["--tls-cert", both, "--tls-key", both, "--tls-ca", authorities]
        cluster.start()
        for node in cluster:
            same(node.resp()("SET", "k", 1), "OK")
            assert 19 * DAY < metric(node, "certificate_expiry_seconds") <= 20 * DAY
        folder.join("renewed.pem", "old-ca.pem", "ca.pem")
        run(program(), "cache", "get", "k", "--endpoint", cluster[0].endpoint, "--tls-ca", folder.path / "renewed.pem")
    for order in itertools.permutations(["old-ca.pem", "ca.pem", "old-middle.pem"]):
        same(check(folder, "--node-id", "node-0", "--tls-cert", "node-0", "--tls-key", "n.key", "--tls-ca",
                   untidy("mixed", *order)), "")


def test_config_check_takes_the_view_of_clients(folder):
    folder.make("n", "middle")
    own = ["--node-id", "n.example", "--tls-cert", "n.pem", "--tls-key", "n.key", "--tls-ca"]
    assert "ends below /CN=ca" in check(folder, *own, "middle.pem")
    folder.join("both.pem", "middle.pem", "ca.pem")
    same(check(folder, *own, "both.pem", *pair(folder, "tls-server", "public")), "")
    assert "ends below /CN=middle" in check(folder, *pair(folder, "tls-server", "public"))
    folder.make("ca", extensions=AUTHORITY, key=None, more="-days -1")
    folder.join("n.pem", "n.pem", "middle.pem", "ca.pem")
    assert "clients may refuse" in check(folder, *own, "middle.pem")
    folder.make("middle", "ca", AUTHORITY, key=None, more="-days -1")
    folder.join("fullchain.pem", "public.pem", "middle.pem")
    assert "authority has expired" in check(folder, *pair(folder, "tls-server"), status=1)
    folder.make("public", "middle", SERVER, more="-sha1")
    assert "SHA-1" in check(folder, *pair(folder, "tls-server", "public"), status=1)


@pytest.mark.parametrize("names, rule", [("DNS:*.sync.example", "host"), (f"IP:{HOST}", "host"), ("DNS:other", "any")])
def test_a_setting_lets_wildcards_and_addresses_name_nodes(folder, names, rule):
    folder.make("n", "ca", NODE.replace("DNS:n.example", names))
    files = flags(folder.path / "n", folder.path / "ca.pem")
    with Cluster(2, flags=["--shards", 1, "--tls", "optional", *files]) as two:
        for node, name in zip(two, "ab"):
            node.name = f"{name}.sync.example"
        assert "tls-peer-names" in run(*two[0].command(), status=1).stderr
        two.flags += ["--tls-peer-names", rule]
        two.start()
        for node in two:
            logged(node, "a peer's certificate was taken")
