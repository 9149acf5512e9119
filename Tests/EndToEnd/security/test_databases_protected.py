# SPDX-License-Identifier: Apache-2.0
"""What grants, sealed values, backups, restarts and a backing Redis do with databases."""

import contextlib
import json
import pathlib
import secrets

import pytest

from harness import HOST, Cluster, eventually, run, same
from support.backups import backup, restore
from support.bank import transaction
from support.cache import ask, broadcast, database, refused, store, told
from support.certificates import settled
from support.growth import begun
from support.redis_server import redis_server

OLD, NEW = secrets.token_hex(32), secrets.token_hex(32)
USED = [0, 1, 10]


@contextlib.contextmanager
def protected(count, key=OLD):
    with Cluster(count, flags=["--shards", 2, "--reload-ms", 50, "--cache-sealed", "s:", "--request-timeout-ms", 20_000,
                               "--snapshot-log-bytes", "64KiB", "--wal-segment-bytes", "1MiB",
                               "--slow-log-ms", 0]) as cluster:
        cluster.env["SYNCLINE_CACHE_KEYS_FILE"] = cluster.write("keys", key)
        cluster.use_admin_token()
        yield cluster


@pytest.fixture(scope="module")
def cluster():
    with protected(3) as cluster:
        cluster.start()
        begun(cluster)
        settled(cluster)
        yield cluster


@pytest.fixture
def node(cluster):
    cluster[0].resp().must("FLUSHALL")
    for number in USED:
        store(database(cluster[0], number), ["user:1", "other"], number)
    return cluster[0]


def token(node, *grants):
    return node.create_token(f"app-{secrets.token_hex(4)}", *grants)


def values(node, key):
    return [database(node, number)("GET", key) for number in USED]


@pytest.mark.parametrize("grant, opened", [("cache:*", [0]), ("cache/1:user:*", [1]), ("cache/*:*", USED)])
def test_a_grant_opens_only_the_databases_that_it_names(node, grant, opened):
    secret = token(node, f"read,write {grant}")
    # The node now has the lines, so the reads below are hits.
    values(node, "user:1")
    for number in USED:
        client = database(node, number, token=secret)
        answers = ask(client, "GET user:1|INCR user:1|WATCH user:1")
        same(node.http("GET", f"/v1/cache/user:1?db={number}", token=secret).status, 200 if number in opened else 403)
        if number in opened:
            same(answers, [str(number), number + 1, "OK"])
            continue
        for answer in answers + ask(client, "MEMORY USAGE user:1|OBJECT ENCODING user:1|LINE user:1"):
            refused(answer, "NOPERM")
        assert "user:1" not in str(ask(client, "KEYS *|SCAN 0|RANDOMKEY"))


def test_the_slow_log_shows_a_key_only_to_a_grant_for_its_database(node):
    database(node, 1).must("SET", "slow-in-one", 1)
    for grant, is_shown in ("cache:*", False), ("cache/1:*", True):
        entries = database(node, 0, token=token(node, f"read {grant}", "read node:*")).must("SLOWLOG", "GET", 100)
        same("slow-in-one" in str(entries), is_shown)


def test_no_command_leads_out_of_a_grant(node):
    client = database(node, 1, token=token(node, "read,write cache/1:user:*"))
    same(client("KEYS", "*"), ["user:1"])
    assert "other" not in [client("RANDOMKEY") for _ in range(20)]
    for answer in ask(client, "GET other|MOVE user:1 2|COPY user:1 user:1 DB 0 REPLACE|FLUSHDB|FLUSHALL"):
        refused(answer, "NOPERM")
    assert "NOPERM" in client("EVAL", "redis.call('SELECT', 0) return redis.call('GET', KEYS[1])", 1, "user:1")
    assert "NOPERM" in str(transaction(client, ("SELECT", 0), ("DEL", "user:1")))
    same(values(node, "user:1"), ["0", "1", "10"])


@pytest.mark.parametrize("grants, left", [(["admin cache:*"], [None, "1", "10"]), (["admin cache/*:*"], [None] * 3),
                                          (["admin cache/1:*", "admin cache/10:user:*"], ["0", None, "10"])])
def test_flushall_clears_the_databases_that_its_caller_administers(node, grants, left):
    node.resp(token=token(node, *grants)).must("FLUSHALL")
    same(values(node, "user:1"), left)


@pytest.mark.parametrize("grant", ["read cache/16:*", "read cache/x:*", "read cache/:*", "read queue/1:*"])
def test_a_grant_for_a_database_that_does_not_exist_is_refused(node, grant):
    same(node.http("POST", "/v1/tokens", {"name": "wrong", "grants": [grant]}).status, 400)


def test_a_broadcast_names_no_key_of_a_closed_database(cluster, node):
    listener = broadcast(node, "b:", token=token(node, "read cache:*", "read cache/1:*"))
    keys = {number: [f"b:{number}:{each}" for each in range(20)] for number in (10, 1, 0)}
    for number, own in keys.items():
        store(database(cluster[1], number), own, 1)
    same(told(listener, keys[0] + keys[1]), {*keys[0], *keys[1]})


def test_a_backup_needs_all_databases_once_another_has_keys(node, tmp_path):
    others = "read,admin node:*", "read lock:*", "read queue:*"
    narrow, wide = ({"SYNCLINE_AUTH_TOKEN": token(node, *others, f"read {each}:*")} for each in ("cache", "cache/*"))
    backup(node, tmp_path / "wide", env=wide)
    assert "read cache/*:*" in backup(node, tmp_path / "refused", env=narrow, status=77)
    for number in USED[1:]:
        database(node, number).must("FLUSHDB")
    backup(node, tmp_path / "narrow", env=narrow)


def test_sealed_values_of_all_databases_outlast_a_new_key_a_kill_and_a_restore():
    def check(node):
        same(values(node, "s:k"), [f"hidden-marker {number}" for number in USED])
        same(values(node, "s:moved"), [None, None, "hidden-marker 1"])
        same(database(node, 2)("KEYS", "*"), ["late"])
        assert 0 < database(node, 1)("TTL", "s:k") <= 1000

    with protected(1) as cluster, protected(1, NEW) as restored:
        cluster.start()
        begun(cluster)
        [node] = cluster
        for number in USED:
            database(node, number).must("SET", "s:k", f"hidden-marker {number}", "EX", 1000)
        same(ask(database(node, 1), "COPY s:k s:moved DB 0|SELECT 0|MOVE s:moved 10"), [1, "OK", 1])
        store(database(node, 2), range(300), "x" * 1000)
        same(ask(database(node, 2), "FLUSHDB|SET late shown-marker"), ["OK", "OK"])
        cluster.write("keys", f"{NEW}\n{OLD}")
        eventually("the node has both keys", lambda: len(node.http("GET", "/status").json["cache_key_ids"]) == 2)
        done = run(cluster.binary, "cache", "reseal", "--http", f"{HOST}:{node.http_port}", "--output", "json",
                   env={"SYNCLINE_AUTH_TOKEN": cluster.token})
        same(json.loads(done.stdout)["resealed"], 4)
        backup(node, cluster.path("backup"))
        node.kill()
        files = b"".join(path.read_bytes() for path in pathlib.Path(cluster.folder).rglob("*") if path.is_file())
        same((b"shown-marker" in files, b"hidden-marker" in files), (True, False))
        cluster.write("keys", NEW)
        node.start()
        check(node)
        restore(restored, cluster.path("backup"))
        begun(restored)
        check(restored[0])


@pytest.mark.needs("redis-server")
def test_a_backing_redis_has_each_database_under_its_own_prefix():
    def stored():
        return {name.decode().partition("}:")[2] for name in backing.keys("syncline:*}:k*")}

    with protected(1) as cluster, redis_server(cluster.folder) as (port, backing):
        cluster.flags += ["--memory", "redis", "--redis-url", f"redis://{HOST}:{port}", "--cache-durability", "through"]
        cluster.start()
        begun(cluster)
        [node] = cluster
        for number in USED:
            database(node, number).must("SET", "name", number)
        same(stored(), {"k:name", "k1:name", "k10:name"})
        space = backing.keys("*:k:name")[0].decode().partition("{")[0]
        for number in USED[1:]:
            shard = node.http("GET", f"/v1/cache/preloaded/line?db={number}").json["shard"]
            backing.set(f"{space}{{{shard}}}:k{number}:preloaded", "0" * 24 + "41")
        same([database(node, number)("DBSIZE") for number in USED], [1, 2, 2])
        same(sorted(database(node, 1)("KEYS", "*")), ["name", "preloaded"])
        database(node, 1).must("FLUSHDB")
        same((values(node, "name"), values(node, "preloaded")), (["0", None, "10"], [None, None, "41"]))
        eventually("Redis loses database 1", lambda: stored() == {"k:name", "k10:name", "k10:preloaded"})
        node.resp().must("FLUSHDB")
        eventually("Redis loses database 0", lambda: stored() == {"k10:name", "k10:preloaded"})
        node.resp().must("FLUSHALL")
        eventually("Redis loses all", lambda: not stored())
