# SPDX-License-Identifier: Apache-2.0
"""Tokens become required, and the admin token is rotated, without a failed command."""

import secrets

import pytest

from harness import Cluster, Load, eventually, fields, same
from support.upgrade import start_old

GRANTS = ["read,write cache:load:*", "read,write lock:default/*", "read,write queue:jobs"]


@pytest.fixture
def cluster():
    with Cluster(3, flags=["--shards", 2, "--reload-ms", 50]) as cluster:
        yield cluster


def require_tokens(cluster, load):
    cluster.use_admin_token()
    early = []
    for node in cluster:
        if node is not cluster[0] and node.binary != cluster.binary:
            # The last release knows tokens, so its nodes store one although they do not ask for any yet.
            early.append(cluster[0].create_token(f"before-{node.name}", "all"))
        node.binary, node.flags = cluster.binary, ["--auth", "optional"]
        node.restart()
    same(cluster[0].resp(token=None)("AUTH", "x" * 32).split()[0], "WRONGPASS")
    same(cluster[0].http("POST", "/v1/tokens", {"name": "x", "grants": ["all"]}, token=None).status, 401)
    load.access = {"token": cluster[0].create_token("app", *GRANTS)}
    load.advance()
    for node in cluster:
        node.flags = []
        node.restart()
        same(node.resp(token=None)("PING").split()[0], "NOAUTH")
        for token in early:
            same(node.resp(token=token)("PING"), "PONG")


def introduce_tokens(cluster):
    before = cluster[0].resp()
    before.must("QUEUE.PUBLISH", "jobs", "first")
    before.must("QUEUE.CONSUMER", "OPEN", "jobs", "worker", "TTL", 600_000)
    receipt = fields(before.must("QUEUE.RECEIVE", "jobs", "CONSUMER", "worker", "LEASE", 600_000)[0])["receipt"]
    # The load's session is opened without a token too, and keeps its lock throughout.
    with Load(cluster, token=None) as load:
        require_tokens(cluster, load)
    after = cluster[1].resp(**load.access)
    after.must("QUEUE.CONSUMER", "RENEW", "jobs", "worker")
    after.must("QUEUE.ACK", "jobs", receipt)
    after.must("QUEUE.PUBLISH", "jobs", "second")
    same(fields(after.must("QUEUE.RECEIVE", "jobs", "CONSUMER", "worker")[0])["body"], "second")


def test_tokens_become_required_under_load(cluster):
    cluster.start()
    introduce_tokens(cluster)


def test_tokens_become_required_under_load_during_an_upgrade(cluster, old_program):
    start_old(cluster, old_program)
    introduce_tokens(cluster)


def test_the_admin_token_is_rotated_under_load(cluster):
    cluster.use_admin_token()
    cluster.start()
    old, new = cluster.token, secrets.token_hex(32)
    connections = [node.resp() for node in cluster]
    with Load(cluster) as load:
        cluster.write("admin-token", f"{old}\n{new}\n")
        for node, connection in zip(cluster, connections):
            eventually("the second line works", lambda: node.http("GET", "/status", token=new).status == 200)
            same(connection("PING"), "PONG")
        cluster.token = new
        load.advance()
        cluster.write("admin-token", new)
        for node, connection in zip(cluster, connections):
            same(connection.input.read().split()[0], b"-NOAUTH")
            same(node.http("GET", "/status", token=old).status, 401)
