# SPDX-License-Identifier: Apache-2.0
"""Gives a protected cluster every kind of secret, uses and mistypes them, and searches all that the cluster shows."""

import os
import pathlib
import re
import secrets
import shutil

import pytest

from harness import Cluster, eventually, run, same
from support.redis_server import redis_server

pytestmark = pytest.mark.needs("redis-server")

NOBODY = 65_534


class Markers(dict):
    """The secrets of one cluster, by their names."""

    def search(self, place, content):
        content = content if isinstance(content, bytes) else str(content).encode()
        lowered = content.lower()
        for name, marker in self.items():
            # A message may cut a word short or change its case.
            at = lowered.find(marker[:16].lower().encode())
            assert at < 0, f"{place} shows the secret '{name}': {content[max(0, at - 200):at + 100]}"
            assert not re.fullmatch("[0-9a-f]{64}", marker) or bytes.fromhex(marker) not in content, (place, name)


@pytest.fixture
def markers():
    usable = {name: secrets.token_hex(32) for name in ("admin", "next admin", "cache", "redis", "chosen", "wrong")}
    return Markers(usable | {"too short": "Short" + secrets.token_hex(8)})


@pytest.fixture
def no_umask():
    """Without a mask, the modes of the data files are those that the node asks for."""
    usual = os.umask(0)
    yield
    os.umask(usual)


@pytest.fixture
def cluster(no_umask):
    with Cluster(3, flags=["--shards", 1, "--log-level", "trace", "--reload-ms", 50, "--cache-sealed", "*",
                           "--cache-durability", "through", "--wal-segment-bytes", "1MiB",
                           "--snapshot-log-bytes", "64KiB"]) as cluster:
        yield cluster


@pytest.fixture(autouse=True)
def server(cluster, markers):
    """The cluster's Redis. The cluster gets its address and all other secrets here."""
    with redis_server(cluster.folder, markers["redis"]) as (port, server):
        protect(cluster, markers, port)
        yield server


def protect(cluster, markers, redis_port):
    certs = cluster.path("certs")
    run(cluster.binary, "certs", "ca", "--dir", certs)
    cluster.ca, cluster.token = f"{certs}/ca.pem", markers["admin"]
    cluster.flags += ["--tls-ca", cluster.ca, "--memory", "redis", "--redis-url", f"redis://127.0.0.1:{redis_port}"]
    for variable, name in ("ADMIN_TOKEN", "admin"), ("CACHE_KEYS", "cache"), ("REDIS_PASSWORD", "redis"):
        cluster.env[f"SYNCLINE_{variable}_FILE"] = cluster.write(name, markers[name])
    for node in cluster:
        run(cluster.binary, "certs", "node", node.name, "--dir", certs)
        node.flags = ["--tls-cert", f"{certs}/{node.name}.pem", "--tls-key", f"{certs}/{node.name}.key"]
        markers[node.name] = pathlib.Path(node.flags[-1]).read_text().splitlines()[2]
    cluster[1].flags += ["--log-format", "text"]


def leave_root(node):
    """Root may look into any process, so only another user shows what forbidding dumps does."""
    if os.geteuid() == 0:
        program = shutil.copy(node.binary, node.cluster.folder)
        run("chown", "-R", NOBODY, node.cluster.folder)
        words = ["setpriv", "--reuid", NOBODY, "--pdeathsig", "KILL", program, *node.command()[1:]]
        node.command = lambda: words


def use(cluster, markers):
    node = cluster[0]
    markers["issued"] = node.http("POST", "/v1/tokens", {"name": "one", "grants": ["all"]}).json["token"]
    answer = node.resp().must("TOKEN.CREATE", "two", "GRANT", "all", "SECRET", markers["chosen"])
    markers.search("TOKEN.CREATE", answer)
    # The first content cannot be used, so the node logs why.
    for name, setting in ("admin", "admin-token"), ("cache", "cache-keys"):
        cluster.write(name, markers["too short"])
        eventually("the file is refused", lambda: re.search(f"stays in force.*{setting}", node.log()))
    cluster.write("admin", markers["admin"] + "\n" + markers["next admin"])
    eventually("the file is taken", lambda: all("took a changed secret" in each.log() for each in cluster))
    for each in cluster:
        for name in "admin", "next admin", "issued", "chosen":
            eventually("a write reaches Redis", lambda: each.redis(token=markers[name], protocol=3).set(name, "value"))


def mistype(cluster, markers):
    # Failed logins are spread over the nodes, because each answers late after ten of them.
    for node, secret in zip(cluster, (markers["wrong"], markers["issued"], markers["chosen"])):
        for line in "AUTH {0}", "AUTH {0} one", "HELLO 3 AUTH {0} {0}", "AUHT {0}", "HELLO {0}":
            markers.search(line, node.resp(token=None)(*line.format(secret).split()))
        for line in ["AUTH a b {0}", "AUHT {0}", "HELO 3 AUTH one {0}", "HELLO {0}", "HELLO 3 {0}", "HELLO 3 AUTH {0}",
                     "HELLO 3 AUHT one {0}", "HELLO 3 AUTH a b {0}", "TOKEN.CRAETE x SECRET {0}",
                     "TOKEN CREATE x SECRET {0}",
                     "TOKEN.CREATE x SECRTE {0}", "TOKEN.CREATE x {0}", "TOKEN.CREATE x GRANT SECRET {0}",
                     "TOKEN.CREATE x GRANT {0}", "TOKEN.CREATE x TTL {0}", "TOKEN.CREATE {0} GRANT all",
                     "TOKEN.CREATE x SECRET {0}", "TOKEN.UPDATE one SECRET {0}", "TOKEN.REVOKE {0}",
                     "TOKEN.REVOKE one {0}", "TOKEN.REVOKE one ID {0}", "TOKEN.LIST {0}"]:
            markers.search(line, node.resp()(*line.format(secret).split()))
        for header in f"Bearer {secret}", secret, f"Baerer {secret}":
            answer = node.http("GET", "/status", headers={"Authorization": header})
            markers.search("a login over HTTP", f"{answer.headers}{answer.text}")
        for request in [("POST", "/v1/tokens", {"name": "x", "secrte": secret}),
                        ("POST", "/v1/tokens", {"name": secret}),
                        ("POST", "/v1/tokens", {"name": "x", "grants": [secret]}),
                        ("POST", "/v1/tokens", '{"secret": %s}' % secret), ("DELETE", f"/v1/tokens/{secret}"),
                        ("DELETE", f"/v1/tokens/one?id={secret}"), ("GET", f"/v1/tokens?token={secret}")]:
            for token in cluster.token, None:
                markers.search(request[:2], node.http(*request, token=token).text)


def answers(cluster, markers):
    node = cluster[0]
    routes = [path for path, methods in node.http("GET", "/openapi.json").json["paths"].items() if "get" in methods]
    assert {"/v1/tokens", "/status", "/metrics"} <= set(routes)
    for path in set(routes) - {"/v1/events"}:
        answer = node.http("GET", re.sub("{.*?}", "admin", path))
        markers.search(path, f"{answer.headers}{answer.text}")
    client = node.resp()
    for line in "INFO", "CLIENT LIST", "CLIENT INFO", "CONFIG GET *", "TOKEN.LIST", "CACHE.STATS":
        markers.search(line, client.must(*line.split()))
    for name, status in ("admin", 0), ("wrong", None):
        env = {"SYNCLINE_AUTH_TOKEN": markers[name], "SYNCLINE_TLS_CA": cluster.ca, "SYNCLINE_ENDPOINTS": node.endpoint,
               "SYNCLINE_HTTP": f"127.0.0.1:{node.http_port}"}
        markers.search("the command line", run(cluster.binary, "cluster", "status", env=env, status=status))


def remains(node, markers):
    markers.search(node.log_path, node.log())
    assert "principal" in node.log()
    run(node.binary, "audit", "verify", node.log_path)
    for path in pathlib.Path(node.data), *pathlib.Path(node.data).rglob("*"):
        same((path, path.stat().st_mode & 0o777), (path, 0o700 if path.is_dir() else 0o600))
        if path.is_file():
            markers.search(path, path.read_bytes())


def test_a_node_listens_everywhere_only_with_tls_and_tokens_or_insecure(cluster, markers):
    """These commands only read the settings, so nothing listens."""
    node = cluster[0]

    def said(*flags, env=cluster.env, status=64):
        done = run(node.binary, "config", "print", *node.command()[2:], "--host", "0.0.0.0", *flags,
                   env=env, status=status)
        markers.search("config print", done)
        return done.stdout + done.stderr

    assert "(hidden)" in said(status=0)
    for setting in "tls", "auth":
        assert f"use --{setting} required" in said(f"--{setting}", "optional")
        assert re.search(f"\n{setting} +required", said("--insecure", status=0))
        said(f"--{setting}", "optional", "--insecure", status=0)
    assert "openssl rand" in said(env=cluster.env | {"SYNCLINE_ADMIN_TOKEN_FILE": None})
    assert "syncline init" in run(node.binary, "config", "check", "--host", "0.0.0.0", status=64).stderr


def test_a_node_cannot_be_dumped_and_still_measures_its_process(cluster, markers):
    node = cluster[0]
    leave_root(node)
    cluster.start()
    use(cluster, markers)
    folder = pathlib.Path(f"/proc/{node.process.pid}")
    markers.search("the arguments", (folder / "cmdline").read_bytes())
    # The kernel gives root the files of a process that must not be dumped.
    assert re.search(r"Uid:\s+[1-9]", (folder / "status").read_text())
    same((folder / "mem").stat().st_uid, 0)
    metrics = node.http("GET", "/metrics").text
    for name in "resident_memory_bytes", "open_fds", "max_fds", "cpu_seconds_total", "start_time_seconds":
        assert float(re.search(f"\nsyncline_process_{name} (.*)", metrics)[1]) > 0, name


def test_secrets_that_were_used_and_mistyped_show_in_no_answer_log_or_file(cluster, markers, server):
    """This is one test, because each search means something only after all the steps before it."""
    leave_root(cluster[0])
    cluster.start()
    use(cluster, markers)
    mistype(cluster, markers)
    answers(cluster, markers)
    client = cluster[0].resp()
    eventually("there is a snapshot", lambda: client.must("QUEUE.PUBLISH", "filler", "x" * 70_000)
               and any(path.is_file() for path in pathlib.Path(cluster[0].data).glob("snap*/*/*")))
    markers.search("Redis", b"".join(key + server.dump(key) for key in server.keys()))
    for node in cluster:
        node.stop()
        remains(node, markers)
