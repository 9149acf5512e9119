# SPDX-License-Identifier: Apache-2.0
"""The keys move into one shard and out again, while clients use them."""

import re
import shutil
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.request import urlopen

import pytest

from harness import HOST, Cluster, eventually, program, run, same
from support.backups import backup, restore
from support.bank import Bank, transaction
from support.certificates import metric
from support.checked_load import CheckedLoad
from support.growth import at_rest, begun, change, findings, join, status, tool
from support.key_moves import STRINGS, arrived, check_filled, fill, key_shards, want
from support.redis_server import redis_server
from support.upgrade import start_old

SHARDS = 8
FLAGS = ["--shards", SHARDS, "--snapshot-log-bytes", "64KiB"]
KEYS = STRINGS + 30


@pytest.fixture
def cluster():
    with Cluster(3, flags=[*FLAGS, "--key-shards", SHARDS]) as cluster:
        cluster.start()
        begun(cluster)
        fill(cluster[0].resp())
        yield cluster


def is_under_way(node):
    return any(slot["moving_to"] is not None for slot in status(node)["slots"])


@pytest.mark.parametrize(("nodes", "flags", "seeded", "count"), [
    (3, [], False, 1), (3, [], True, 1), (1, [], False, 1), (4, [], False, SHARDS), (3, ["--loops", 2], False, SHARDS),
    (4, ["--key-shards", 2], True, 2)])
def test_a_new_cluster_chooses_its_layout(nodes, flags, seeded, count):
    with Cluster(nodes, flags=FLAGS + flags, seeded=seeded) as cluster:
        cluster.start()
        arrived(cluster, count)
        assert ("key-shards=2" if count == 2 else "key-shards=auto") in tool(cluster[0], "status").stdout


def test_a_cluster_spreads_its_keys_when_added_nodes_are_needed_for_room():
    with Cluster(3, flags=[*FLAGS, "--cache-store-bytes", "16MiB"]) as cluster:
        cluster.start()
        begun(cluster)
        join(cluster, 3)
        arrived(cluster, 1)
        client, value = cluster[0].resp(), "x" * 10_000
        for number in range(1_000):
            client.must("SET", f"key:{number}", value)
        arrived(cluster, SHARDS)
        at_rest(cluster, even=False)
        for number in range(1_000, 2_000):
            client.must("SET", f"key:{number}", value)
        same([cluster[-1].resp()("STRLEN", f"key:{number}") for number in range(0, 2_000, 50)], [len(value)] * 40)


def test_keys_gather_and_spread_and_no_request_fails(cluster):
    watcher = cluster[1].resp()
    watcher.must("WATCH", "string:1", "list")
    with CheckedLoad(cluster) as load, Bank(cluster) as bank:
        for count in 1, 3, SHARDS, 1:
            tool(cluster[0], "set", f"key-shards={count}", "--wait")
            same(len(key_shards(cluster[0])), count)
            load.advance()
            bank.advance()
    same((load.retries, {"unknown"} & set(bank.told.values())), ([], set()))
    same(transaction(watcher, ("INCR", "watched")), [1])
    for node in cluster:
        check_filled(node.resp())
    assert "the keys are in shard 1\n" in tool(cluster[0], "status").stdout
    same([metric(cluster[0], f"cluster_{name}") for name in ("key_shards", "slots_to_move")], [1, 0])
    same(findings(cluster[0], "keys"), [("ok", "The keys are in shard 1.")])
    join(cluster)
    eventually("doctor advises to spread the keys", lambda: findings(cluster[0], "keys")[0][0] == "warning")


def test_a_node_without_the_keys_tells_how_many_expire():
    with Cluster(4, flags=[*FLAGS, "--key-shards", 1]) as cluster:
        cluster.start()
        arrived(cluster, 1)
        client = cluster[0].resp()
        client.must("MSET", "lasting", 1, "other", 2)
        client.must("SET", "passing", 3, "EX", 1_000)

        def is_counted(node):
            keys = node.redis().info("keyspace").get("db0", {})
            return (keys.get("keys"), keys.get("expires")) == (3, 1) and 500_000 < keys["avg_ttl"] <= 1_000_000

        eventually("all nodes count the keys", lambda: all(map(is_counted, cluster)))


class BusyLoop(BaseHTTPRequestHandler):
    """Passes on the pages of the server's `node`, whose loop then seems to have a full core beside an I/O thread."""

    def do_GET(self):
        with urlopen(f"http://{HOST}:{self.server.node.http_port}{self.path}") as answer:
            page = answer.read()
        self.server.seconds += 1_000
        page = re.sub(rb"(?m)^(syncline_loop_processor_seconds_total\S*) .*", rb"\1 %d" % self.server.seconds, page)
        self.send_response(200)
        self.send_header("Content-Length", len(page))
        self.end_headers()
        self.wfile.write(page)


def test_doctor_advises_to_spread_the_keys_of_a_full_core():
    with Cluster(1, flags=[*FLAGS, "--io-threads", 1]) as cluster, ThreadingHTTPServer((HOST, 0), BusyLoop) as proxy:
        cluster.start()
        arrived(cluster, 1)
        proxy.node, proxy.seconds = cluster[0], 0
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        report = run(program(), "doctor", "--http", f"{HOST}:{proxy.server_port}", status=None).stdout
        proxy.shutdown()
        assert "Its leader has a full core." in report and f"key-shards={SHARDS}" in report


def test_counts_scans_and_flushes_miss_no_key_that_moves(cluster):
    client = cluster[2].redis()
    for count in 1, SHARDS:
        want(cluster, count)
        while len(key_shards(cluster[0])) != count:
            same((client.dbsize(), len(list(client.scan_iter(count=200)))), (KEYS, KEYS))
    want(cluster, 1)
    eventually("a slot is under way", lambda: is_under_way(cluster[0]))
    client.flushall()
    same((client.dbsize(), client.keys()), (0, []))
    arrived(cluster, 1)
    same(client.dbsize(), 0)


def test_one_shard_takes_as_many_large_writes_at_once_as_all_did(cluster):
    tool(cluster[0], "set", "key-shards=1", "--wait")
    clients = [cluster[0].resp() for _ in range(40)]
    for node in cluster[1:]:
        node.pause()
    for number, client in enumerate(clients):
        client.send("SET", f"large:{number}", "x" * 2_000_000)
    for node in cluster[1:]:
        node.resume()
    same([client.reply() for client in clients], ["OK"] * len(clients))


def test_a_large_collection_moves_while_it_changes_and_nothing_is_evicted_for_it():
    with Cluster(3, flags=[*FLAGS, "--cache-store-bytes", "48MiB", "--cache-store-policy", "allkeys-lru"]) as cluster:
        cluster.start()
        begun(cluster)
        client, length = cluster[0].resp(), 20_000
        for _ in range(length // 1_000):
            client.must("RPUSH", "list", *["x" * 1_000] * 1_000)
        client.must("MSET", *[word for number in range(1_000) for word in (f"page:{number}", "x" * 10_000)])
        for count in SHARDS, 1:
            want(cluster, count)
            while len(key_shards(cluster[0])) != count:
                length += 1
                same(client("RPUSH", "list", length), length)
        same(client("LRANGE", "list", 20_000, -1), [str(number) for number in range(20_001, length + 1)])
        same(client("DBSIZE"), 1_001)


def test_a_move_survives_each_node_s_death_and_a_new_goal(cluster):
    with CheckedLoad(cluster) as load, Bank(cluster):
        for node, count in zip(cluster, (1, SHARDS, 1)):
            want(cluster, count)
            eventually("a slot is under way", lambda: is_under_way(node))
            node.kill()
            load.advance()
            node.start()
        want(cluster, 2)
        arrived(cluster, 2)
    for node in cluster:
        node.kill()
    cluster.start()
    check_filled(cluster[1].resp())


@pytest.mark.parametrize("flags", [[], ["--without-quorum"]])
def test_a_backup_in_the_middle_of_a_move_has_every_key(cluster, flags):
    want(cluster, 1)
    eventually("a slot has moved", lambda: status(cluster[0])["slots"][0]["shard"] == 1)
    if flags:
        # Such a backup copies the shards at different moments, so it is sure to be whole only between two slots.
        change(cluster, "PATCH", body={"moves": False})
        eventually("no slot is under way", lambda: not any(map(is_under_way, cluster)))
    backup(cluster[0], cluster.path("backup"), *flags)
    for node in cluster:
        node.kill()
        shutil.rmtree(node.data)
    restore(cluster, cluster.path("backup"))
    check_filled(cluster[2].resp())
    begun(cluster)
    eventually("the new map knows of the moves", lambda: status(cluster[0])["slots"][0]["shard"] == 1)
    want(cluster, SHARDS)
    arrived(cluster, SHARDS)
    check_filled(cluster[1].resp())
    same(cluster[0].resp()("DBSIZE"), KEYS)


def test_an_upgrade_moves_no_key_and_the_cluster_then_gathers_them_under_load(old_program):
    with Cluster(3, flags=[*FLAGS, "--key-shards", SHARDS]) as cluster:
        start_old(cluster, old_program)
        begun(cluster)
        tool(cluster[0], "set", "key-shards=auto")
        cluster[0].resp().must("MSET", *[word for number in range(100) for word in (f"old:{number}", number)])
        with CheckedLoad(cluster) as load:
            for node in cluster:
                node.binary = program()
                node.restart()
            begun(cluster)
            same(key_shards(cluster[0]), set(range(SHARDS)))
            address = f"{HOST}:{cluster[0].http_port}"
            assert "cluster set key-shards=1" in run(program(), "doctor", "--http", address, status=None).stdout
            want(cluster, 1)
            arrived(cluster, 1)
            load.advance()
        same(cluster[1].resp()("MGET", *[f"old:{number}" for number in range(100)]), list(map(str, range(100))))


@pytest.mark.needs("redis-server")
def test_keys_in_a_backing_redis_do_not_move():
    with Cluster(1, flags=FLAGS) as cluster, redis_server(cluster.folder) as (port, _):
        cluster[0].flags += ["--memory", "redis", "--redis-url", f"redis://{HOST}:{port}"]
        cluster.start()
        begun(cluster)
        assert "while Redis is the backing store" in cluster[0].http("PATCH", "/v1/cluster", {"key_shards": 1}).text
