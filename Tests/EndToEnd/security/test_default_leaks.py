# SPDX-License-Identifier: Apache-2.0
"""With default settings, no key reaches the log, no comment logs in, and no foreign web page is served."""

import pytest

from harness import HOST, Cluster, eventually, run, same
from support.certificates import logged, protect
from support.proxies import documented, front_of, running
from support.redis_server import redis_server

SESSION = "k3v9q0d7h2m5x8c1"
KEY = f"session:{SESSION}"
BROWSER = {"User-Agent": "Mozilla/5.0 (X11; Linux x86_64)", "Accept-Language": "en"}
SQS = {"X-Amz-Target": "AmazonSQS.ListQueues", "Content-Type": "application/x-amz-json-1.0"}


def browse(node, name, path="/livez"):
    return node.http("GET", path, headers=BROWSER | {"Host": f"{name}:{node.http_port}"}).status


def test_neither_slow_nor_refused_requests_write_their_key_into_the_log():
    with Cluster(1, flags=["--shards", 1, "--log-level", "trace", "--slow-log-ms", 0]) as cluster:
        cluster.use_admin_token()
        cluster.start()
        node = cluster[0]
        node.resp().must("SET", KEY, 1)
        logged(node, "an operation was slow", "SET")
        assert KEY in str(node.resp().must("SLOWLOG", "GET"))
        assert SESSION in node.resp()("EVAL", "return redis.error_reply('LIMIT reached by ' .. KEYS[1])", 1, KEY)
        logged(node, "beyond a limit")
        for name, words, shown in [("reader", ["GET", KEY], "cache:(hidden)"),
                                   ("listener", ["SUBSCRIBE", f"__keyspace@0__:{KEY}"], "channel:(hidden)"),
                                   ("worker", ["QUEUE.PUBLISH", "orders", "x"], "queue:orders")]:
            assert node.resp(token=node.create_token(name, "read node:*"))(*words).startswith("NOPERM")
            same(logged(node, "an operation was refused", name)["name"], shown)
        same(node.http("GET", f"/v1/cache/{KEY}", token=None).status, 401)
        node.stop()
        assert SESSION not in node.log()


@pytest.mark.needs("redis-server")
def test_a_key_that_the_backing_redis_refuses_is_not_logged():
    with Cluster(1, flags=["--shards", 1]) as cluster, redis_server(cluster.folder) as (port, server):
        cluster.flags += ["--memory", "redis", "--redis-url", f"redis://{HOST}:{port}"]
        cluster.start()
        node = cluster[0]
        node.resp().must("SET", KEY, 1, "DURABILITY", "through")
        [stored] = server.keys(f"*{SESSION}")
        server.delete(stored)
        server.execute_command("ACL", "SETUSER", "default", "resetkeys", "~*:fence")
        node.resp().must("SET", KEY, 2)
        logged(node, "Redis refuses a value")
        assert SESSION not in node.log()


def test_a_token_that_is_commented_out_stops_working_and_the_command_line_skips_it():
    with Cluster(1, flags=["--shards", 1, "--reload-ms", 50]) as cluster:
        cluster.use_admin_token()
        cluster.start()
        node, old, new = cluster[0], cluster.token, "5a" * 32
        path = cluster.write("admin-token", f"#{old}\n{'#' * 40}\n{new}\n")
        eventually("the new token works", lambda: node.resp(token=None)("AUTH", new) == "OK")
        for wrong in old, f"#{old}", "#" * 40:
            assert node.resp(token=None)("AUTH", wrong).startswith("WRONGPASS")
        run(node.binary, "cache", "set", "a", "b", "--endpoint", node.endpoint, "--auth-token-file", path)


def test_a_foreign_name_reaches_neither_sqs_nor_the_dashboard_and_configured_names_do():
    flags = ["--http-names", "ops.example", "--advertise-client", "cache.example", "--sqs-url", "http://sqs.example:1"]
    with Cluster(1, flags=["--shards", 1, *flags]) as cluster:
        cluster.start()
        node, foreign = cluster[0], {"Host": "page.example"}
        same([browse(node, f"{name}.example", "/") for name in ("page", "ops", "cache", "sqs")], [403, 200, 200, 200])
        same(node.http("POST", "/", "{}", SQS | BROWSER | foreign | {"Origin": "http://page.example"}).status, 403)
        same(node.http("POST", "/", "{}", SQS | foreign).status, 200)


@pytest.mark.parametrize("flags, status", [(["--tls", "off"], 200), (["--auth", "off"], 200),
                                           (["--tls", "off", "--auth", "optional"], 403)])
def test_required_tokens_or_a_certificate_make_every_name_safe(flags, status):
    with Cluster(1, flags=["--shards", 1, *flags]) as cluster:
        protect(cluster)
        if "--tls" in flags:
            cluster.ca = None
        cluster.start()
        same(browse(cluster[0], "page.example"), status)


@pytest.mark.needs("nginx", "haproxy")
def test_the_documented_proxies_serve_browsers_without_tokens():
    with Cluster(3, flags=["--shards", 1, "--trusted-proxies", HOST]) as cluster:
        cluster.start()
        for tool in "nginx", "haproxy":
            front = front_of(cluster)
            with running(tool, documented(tool, cluster, front), front):
                same([browse(front, name, "/syncline/") for name in (HOST, "ops.example")], [200, 200])
