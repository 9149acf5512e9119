# SPDX-License-Identifier: Apache-2.0
"""`syncline cache import` asks what its source is, and copies all of it or refuses it."""

from harness import HOST, eventually, free_port, same
from support.cache import ask, database, pipeline
from support.growth import begun
from support.imports import disturbed, imported, port_of, report, target, url
from support.principals import node_with_tokens

QUICK_REPLICATION = ["repl-diskless-sync no", "repl-ping-replica-period 1"]


def is_refused(node, address, reason):
    for flag in "--check", "--remove-extra":
        assert reason in imported(node, address, flag, status=1)


def test_the_target_itself_is_refused(node):
    node.resp().must("RPUSH", "jobs", "charge")
    is_refused(node, f"redis://localhost:{node.port}", "the target itself")
    same(node.resp()("LLEN", "jobs"), 1)


def test_the_backing_store_of_the_target_is_refused(real):
    with target("--memory", "redis", "--redis-url", url(real)) as node:
        eventually("the shards have marked the Redis", lambda: len(real("KEYS", "*:fence")) == 2)
        is_refused(node, url(real), "backing store")


def test_another_cluster_is_copied_unless_its_token_hides_keys(node):
    with node_with_tokens() as other:
        begun(other.cluster)
        client = other.resp()
        ask(client, "SADD shown 1|SET hidden 1|SELECT 2|SET second 1")
        for name, grants, status, said in [("blind", ["read cache/*:s*"], 1, "may hide keys"),
                                           ("partial", ["read cache/*:s*", "read node:*"], 1, "SCAN shows 1"),
                                           ("whole", ["all"], 0, "3 keys were copied")]:
            login = {"REDISCLI_AUTH": other.create_token(name, *grants)}
            assert said in imported(node, url(client), env=login, status=status)
    same(database(node, 2)("GET", "second"), "1")


def test_a_replica_is_copied_only_while_it_hears_from_a_master(node, start):
    chain = [start(*QUICK_REPLICATION)]
    chain[0].must("SET", "key", 1)
    for _ in range(2):
        chain.append(start(*QUICK_REPLICATION, f"replicaof {HOST} {port_of(chain[-1])}"))
        eventually("the replica is linked", lambda: "link_status:up" in chain[-1]("INFO"))
    master, first, second = chain
    # The import's patience follows this setting.
    second.must("CONFIG", "SET", "repl-ping-replica-period", 10)
    same(report(node, url(second))["keys"], 1)
    second.must("CONFIG", "SET", "repl-ping-replica-period", 1)
    ask(master, "ACL SETUSER default -psync -sync|CLIENT KILL TYPE replica")
    eventually("the link is down", lambda: "link_status:down" in first("INFO"))
    is_refused(node, url(first), "cut off")
    assert "cut off" in imported(node, url(second), status=1)


def test_a_sentinel_is_followed_to_its_master(node, real, start):
    ask(real, "SET key 1|CONFIG SET requirepass word")
    sentinel = start(f"sentinel monitor app {HOST} {port_of(real)} 2", "sentinel auth-pass app word",
                     flags=["--sentinel"])
    login = {"REDISCLI_AUTH": "word"}
    same(report(node, url(sentinel), env=login)["keys"], 1)
    ask(sentinel, f"SENTINEL MONITOR other {HOST} {port_of(start())} 2|ACL SETUSER default >own")
    is_refused(node, url(sentinel, ":own@"), "(app, other); name one")
    same(report(node, url(sentinel, ":own@"), "--redis-master", "app", env=login)["keys"], 1)


def test_another_master_during_the_import_fails_it(node, real, start):
    real.must("SADD", "tags", 1)
    sentinel = start(f"sentinel monitor app {HOST} {port_of(real)} 2", flags=["--sentinel"])
    switch = f"SENTINEL REMOVE app|SENTINEL MONITOR app {HOST} {port_of(start())} 2"
    status, printed = disturbed(node, url(sentinel), b"SADD", lambda *_: ask(sentinel, switch))
    assert status == 1 and "failed over" in printed, printed


def test_a_redis_cluster_is_copied_whole_or_refused(node, start):
    buses = free_port(), free_port()
    one, other = masters = [start("cluster-enabled yes", f"cluster-port {bus}") for bus in buses]
    one.must("CLUSTER", "ADDSLOTSRANGE", 0, 8_000)
    is_refused(node, url(one), "does not serve all its slots")
    ask(other, f"CLUSTER ADDSLOTSRANGE 8001 16383|CLUSTER MEET {HOST} {port_of(one)} {buses[0]}")
    eventually("the cluster serves", lambda: all("state:ok" in master("CLUSTER", "INFO") for master in masters))
    for master in masters:
        pipeline(master, [("SADD", number, "member") for number in range(20)])
    imported(node, url(one), "--check")
    pipeline(node.resp(), [("SET", number, "old") for number in range(10, 30)])
    same(report(node, url(one), "--remove-extra")["removed"], 10)
    same(sorted(map(int, node.resp()("KEYS", "*"))), list(range(20)))
    other.must("CLUSTER", "SETSLOT", 9_000, "MIGRATING", one("CLUSTER", "MYID"))
    is_refused(node, url(one), "moving slots")
