# SPDX-License-Identifier: Apache-2.0
"""Collections are keys like any other: for transactions, tracking, expiry, memory, grants, backups and upgrades."""

import secrets

import pytest

from harness import HOST, Cluster, eventually, fields, run, same
from support.backups import backup, restore
from support.bank import transaction
from support.cache import ask, broadcast, database, pipeline, refused, told
from support.certificates import metric, settled
from support.data_types import contents, fill_collections
from support.crowd import crowd, together
from support.growth import begun
from support.redis_server import redis_server

MIB = "x" * 2**20
SCRIPT = """EVAL "redis.call('SADD', 's', 1)" 0"""


@pytest.mark.parametrize("count", [3, 300])
def test_only_a_change_fails_a_watch_and_it_is_told_to_trackers(cluster, count):
    writer, watcher, tracker = (node.resp() for node in cluster[:3])
    fill_collections(writer, "", count)
    ask(tracker, "HELLO 3|CLIENT TRACKING ON|SISMEMBER s m1|HGET h m1|HGET h m1")
    listener = broadcast(cluster[3], "s")
    for member, outcome in ("m1", ["PONG"]), ("new", None):
        watcher.must("WATCH", "s")
        writer.must("SADD", "s", member)
        same(transaction(watcher, ["PING"]), outcome)
    writer.must("HDEL", "h", "m1")
    told(tracker, ["s", "h"])
    told(listener, ["s"])


def test_a_script_that_fails_changes_no_collection(cluster):
    fill_collections(cluster[0].resp(), "", 300)
    before = contents(cluster[0].resp())
    for node in cluster:
        failing = ["EVAL", "redis.call('LPOP', 'l') redis.call('SMOVE', 's', 'new', 'm1') error('no')", 0]
        same(transaction(node.resp(), ["LPUSH", "l", "mine"], failing, ["LPOP", "l"])[2], "mine")
        same(contents(node.resp()), before)


def test_a_crowd_takes_each_member_once_in_every_way(cluster):
    cluster[0].resp().must("RPUSH", "jobs", *range(600))
    script = "local id = redis.call('RPOP', KEYS[1]) redis.call('HSET', 'job:' .. id, 'taken', 1) return id"
    ways = [[("LPOP", "jobs")], [("RPOPLPUSH", "jobs", "active")], [("EVAL", script, 1, "jobs")]]
    with crowd(cluster, 60) as clients:
        same(sorted(int(job) for own in together(clients, ways * 20, times=10) for job in own), list(range(600)))
        same(ask(clients[0], "EXISTS jobs|LLEN active|DBSIZE"), [0, 200, 201])


def test_pipelines_keep_their_order_while_they_compete_for_a_key(cluster):
    with crowd(cluster, 10) as clients:
        calls = [[("RPUSH", "all", number), ("RPUSH", f"own:{number}", 1), ("LLEN", f"own:{number}")] * 20
                 for number in range(10)]
        for client, own in zip(clients, calls, strict=True):
            for call in own:
                client.send(*call)
        places = []
        for client, own in zip(clients, calls, strict=True):
            answers = [client.reply() for _ in own]
            assert answers[1::3] == answers[2::3] == list(range(1, 21)) and answers[::3] == sorted(answers[::3])
            places += answers[::3]
        same(sorted(places), list(range(1, 201)))


def test_expiry_databases_scans_and_http_know_the_types(cluster):
    node = cluster[0]
    client = node.resp()
    fill_collections(client, "", 300)
    for key, kind in zip("hszlx", ["hash", "set", "zset", "list", "stream"]):
        same(list(node.redis().scan_iter(_type=kind)), [key])
        series = f'cache_type_keys{{type="{kind}"}}'
        eventually("each replica counts it", lambda: sum(metric(each, series) for each in cluster) == 3)
    assert client("MEMORY", "USAGE", "h") > 2_000
    line = fields(client("LINE", "z"))
    same((line["type"], line["members"]), ("zset", 300))
    answer = node.http("GET", "/v1/cache/h")
    same((answer.status, answer.json["code"]), (409, "wrong_type"))
    node.http("DELETE", "/v1/cache/h")
    same(ask(client, "EXISTS h|MOVE l 3|PEXPIRE s 30"), [0, 1, 1])
    same(database(cluster[1], 3)("LLEN", "l"), 300)
    eventually("the set expires", lambda: client("SCARD", "s") == 0)
    same(ask(client, "SADD s m1|TTL s"), [1, -1])


def test_long_answers_arrive_whole_and_each_limit_is_named(cluster):
    client = cluster[0].resp()
    pipeline(client, [("RPUSH", "long", f"{number}{MIB}") for number in range(10)])
    for node in cluster:
        assert node.resp()("LRANGE", "long", 0, -1) == [f"{number}{MIB}" for number in range(10)]
    refused(client("LPOP", "long", 10), "", "8 MiB")
    same(ask(client, "LLEN long|DBSIZE"), [10, 1])
    same([answer[0] for answer in pipeline(client, [("LPOP", "long")] * 10)], list("0123456789"))


def test_large_sets_are_merged_and_more_work_than_that_is_refused(cluster):
    client, one, other = cluster[0].resp(), set(range(16_000)), set(range(8_000, 24_000))
    for key, first in ("a", 0), ("a", 8_000), ("b", 8_000), ("b", 16_000):
        client.must("SADD", key, *range(first, first + 8_000))
    for command, expected in ("SUNION", one | other), ("SINTER", one & other), ("SDIFF", one - other):
        assert sorted(map(int, client.must(command, "a", "b"))) == sorted(expected)
    refused(client("SUNION", *["a"] * 132), "LIMIT", "2097152 members")
    same(client("ZUNIONSTORE", "z", 2, "a", "b"), 24_000)
    for node in cluster:
        same(ask(node.resp(), "ZUNIONSTORE z 9 a a a a a a a a a|ZCOUNT z 9 9|ZINTERSTORE z 2 z b|ZCOUNT z 10 10"),
             [16_000, 16_000, 8_000, 8_000])
    refused(client("ZUNIONSTORE", "z", 132, *["a"] * 132), "LIMIT", "2097152 members")
    refused(client("BLPOP", *range(1_025), 1), "LIMIT", "1024 keys")
    refused(client("BITFIELD", "bits", *["GET", "u8", 0] * 4_097), "LIMIT", "4096 steps")


def test_a_list_may_fill_the_whole_store_and_can_be_emptied_when_that_is_used_up():
    with Cluster(1, flags=["--shards", 4, "--cache-store-bytes", "8MiB"]) as cluster:
        cluster.start()
        begun(cluster)
        client, job = cluster[0].resp(), "x" * 2**16
        for _ in range(80):
            client.must("RPUSH", "jobs", job)
        refused([client("RPUSH", "jobs", job) for _ in range(40)][-1], "OOM")
        assert ask(client, "RPOPLPUSH jobs jobs|RPOPLPUSH jobs active|LPOP jobs|LTRIM jobs 0 1") == [job] * 3 + ["OK"]
        same(client("RPUSH", "jobs", job), 3)


def test_eviction_takes_whole_collections():
    with Cluster(1, flags=["--shards", 1, "--cache-store-bytes", "4MiB",
                           "--cache-store-policy", "allkeys-lru"]) as cluster:
        cluster.start()
        begun(cluster)
        client = cluster[0].resp()
        for number in range(40):
            client.must("RPUSH", number, *["x" * 500] * 300)
        eventually("some are evicted", lambda: client("DBSIZE") < 30)
        same({client("LLEN", number) for number in range(40)}, {0, 300})


def test_collections_outlast_snapshots_kills_and_a_restore(tmp_path):
    flags = ["--shards", 2, "--snapshot-log-bytes", "64KiB", "--cache-durability", "volatile"]
    with Cluster(3, flags=flags) as cluster:
        cluster.start()
        settled(cluster)
        client = cluster[0].resp()
        for count in 3, 3_000, 300:
            fill_collections(client, count, count)
        ask(client, "EXPIRE h300 1000|RPOPLPUSH l3000 l3|XTRIM x3 MAXLEN 0|SPOP s3000 7")
        stored = contents(client)
        backup(cluster[0], tmp_path / "backup")
        for node in cluster:
            node.kill()
        cluster.start()
        settled(cluster)
        assert all(contents(node.resp()) == stored for node in cluster)
    with Cluster(1, flags=flags) as cluster:
        restore(cluster, tmp_path / "backup")
        begun(cluster)
        assert contents(cluster[0].resp()) == stored
        same(cluster[0].resp()("XADD", "x3", "1-*", "a", "b"), "1-3")


def test_grants_and_encrypted_prefixes_guard_members_and_messages():
    with Cluster(1, flags=["--shards", 2, "--cache-sealed", "secret:"]) as cluster:
        cluster.env["SYNCLINE_CACHE_KEYS_FILE"] = cluster.write("keys", secrets.token_hex(32))
        cluster.use_admin_token()
        cluster.start()
        begun(cluster)
        node = cluster[0]
        admin = node.resp()
        fill_collections(admin, "", 3)
        admin.must("HGET", "h", "m1")
        writer = node.resp(token=node.create_token("writer", "write cache:*", "write channel:news*"))
        reader = node.resp(token=node.create_token("reader", "read cache:l", "read channel:news"))
        same(ask(writer, "RPUSH l new|PUBLISH news 0") + ask(reader, "LLEN l"), [4, 0, 4])
        for answer in (ask(writer, "HGET h m1|LPOP l|BLPOP l 1|HINCRBY h m1 0|SUNIONSTORE t s")
                       + ask(writer, "SUBSCRIBE news|PUBLISH other 1")
                       + ask(reader, "LPOP l|BLPOP l 1|RPUSH l 1|SMEMBERS s|PUBLISH news 1|SUBSCRIBE other")):
            refused(answer, "NOPERM")
        assert "NOPERM" in writer("EVAL", "redis.call('PUBLISH', 'other', 1)", 0)
        reader.must("PSUBSCRIBE", "*")
        same(ask(admin, "PUBLISH other 1|PUBLISH news 2"), [0, 1])
        same(reader.reply(), ["pmessage", "*", "news", "2"])
        for answer in ask(admin, "SADD secret:a 1|RENAME s secret:a|RPOPLPUSH l secret:a|SUNIONSTORE secret:a s"):
            refused(answer, "UNSUPPORTED", "encrypted")
        same(ask(admin, "LLEN l|SCARD s|EXISTS secret:a"), [4, 3, 0])
        same(ask(admin, "BITFIELD secret:b SET u8 0 65|GET secret:b"), [[0], "A"])


def test_a_reseal_names_a_collection_from_before_its_prefix_was_encrypted():
    with Cluster(1, flags=["--shards", 1]) as cluster:
        cluster.start()
        begun(cluster)
        [node] = cluster
        node.resp().must("SADD", "secret:a", 1)
        cluster.env["SYNCLINE_CACHE_KEYS_FILE"] = cluster.write("keys", f"{secrets.token_hex(32)}\nplain")
        node.flags += ["--cache-sealed", "secret:"]
        node.restart()
        begun(cluster)
        done = run(node.binary, "cache", "reseal", "--http", f"{HOST}:{node.http_port}", status=1)
        assert "secret:a" in done.stderr and "has a collection" in done.stderr
        same(node.resp()("SMEMBERS", "secret:a"), ["1"])


def test_a_backing_redis_rules_out_collections_but_not_channels(tmp_path):
    with redis_server(tmp_path) as (port, _), Cluster(1) as cluster:
        cluster.flags += ["--memory", "redis", "--redis-url", f"redis://{HOST}:{port}"]
        cluster.start()
        client = cluster[0].resp()
        for answer in ask(client, f"SADD s 1|BLPOP l 0|{SCRIPT}"):
            refused(answer, "UNSUPPORTED", "backing store")
        same(client("PUBLISH", "news", 1), 0)
