# SPDX-License-Identifier: Apache-2.0
"""Commands on one key have the same answers and effects in a pipeline as one by one."""

import itertools
import json
import re
import secrets
import urllib.parse

import pytest

from harness import HOST, Cluster, Refusal, connect, same
from support.cache import ask
from support.growth import begun
from support.redis_server import redis_server

pytestmark = pytest.mark.needs("redis-server")

FENCED = "SET {key} 10 LOCK report TOKEN {token}"
# Between them they wait for a lock's shard, the log, the journal, Redis, a read of their own, and other shards.
COMMANDS = [
    FENCED, "SET {key} 20", "SET {key} 30 XX GET", "SET {key} 40 DURABILITY through", "SET {key} 50 DURABILITY local",
    "SET {key} 60 DURABILITY volatile", "INCR {key}", "EXPIRE {key} 9000", "DEL {key}:2 {key}", "GET {key}",
    "MGET {key}:2 {key}", "MSET {key}:2 70 {key} 80", "COPY {key} {key}:2", "MULTI|APPEND {key} 9|EXEC",
    "EVAL \"return redis.call('DECR', KEYS[1])\" 1 {key}",
]
PAIRS = [*itertools.product(COMMANDS, COMMANDS), (FENCED, "FLUSHALL"), ("FLUSHDB", FENCED)]


@pytest.fixture(scope="module")
def node():
    with Cluster(1, flags=["--shards", 2, "--loops", 2, "--cache-sealed", "sealed:"]) as cluster, \
            redis_server(cluster.folder) as (port, _):
        cluster.flags += ["--memory", "redis", "--redis-url", f"redis://{HOST}:{port}"]
        cluster.env["SYNCLINE_CACHE_KEYS_FILE"] = cluster.write("keys", secrets.token_hex(32))
        cluster.start()
        begun(cluster)
        yield cluster[0]


@pytest.fixture(scope="module")
def token(node):
    client = node.resp()
    return client.must("LOCK.ACQUIRE", "report", "SESSION", client.must("SESSION.OPEN", "TTL", 600_000))


@pytest.mark.parametrize("prefix", ["plain:", "sealed:"])
def test_no_command_overtakes_another(node, token, prefix):
    client, wrong = node.resp(), []
    for number, pair in enumerate(PAIRS):
        line = "|".join(["SET {key} 1", *pair, "MGET {key} {key}:2", "PERSIST {key}"])
        single, piped = (line.format(key=f"{prefix}{way}{number}", token=token) for way in ("single", "piped"))
        expected = [ask(client, command)[0] for command in single.split("|")]
        assert not any(isinstance(answer, Refusal) for answer in expected), expected
        # One write brings all commands to the node before it has answered the first.
        client.socket.sendall((piped.replace("|", "\r\n") + "\r\n").encode())
        if (answers := [client.reply() for _ in expected]) != expected:
            wrong.append((pair, answers, expected))
    same(wrong, [])


def test_no_http_request_overtakes_a_fenced_write(node, token):
    fenced = "PUT /v1/cache/k?lock=" + urllib.parse.quote(json.dumps({"name": "report", "token": token}))
    requests = [fenced, "GET /v1/cache/k", fenced, "DELETE /v1/cache/k", "GET /v1/cache/k"]
    heads = [f"{request} HTTP/1.1\r\nHost: {HOST}\r\nContent-Length: 0\r\n" for request in requests]
    with connect(node.http_port) as connection:
        connection.sendall(("\r\n".join(heads) + "Connection: close\r\n\r\n").encode())
        answers = connection.makefile().read()
    assert re.findall(r"HTTP/1.1 (\d+)", answers) == ["200", "200", "200", "200", "404"], answers
