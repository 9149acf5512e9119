# SPDX-License-Identifier: Apache-2.0
"""Broadcasts, the order of a pipeline, scripts that clear a prefix, and the small commands that tools send."""

import time

import pytest

from harness import Cluster, eventually, run, same
from support.bank import transaction
from support.cache import ask, broadcast, database, pipeline, refused, store, told
from support.certificates import settled
from support.growth import begun

CLEARING = {
    "batches": """local all, n = redis.call('KEYS', ARGV[1]), 0
        for at = 1, #all, 1000 do n = n + redis.call('DEL', unpack(all, at, math.min(at + 999, #all))) end""",
    "singly": "local n = 0 for _, key in ipairs(redis.call('KEYS', ARGV[1])) do n = n + redis.call('DEL', key) end",
    "scan": """local at, n = '0', 0
        repeat
          local page = redis.call('SCAN', at, 'MATCH', ARGV[1])
          at = page[1]
          if #page[2] > 0 then n = n + redis.call('UNLINK', unpack(page[2])) end
        until at == '0'""",
}
FLAGS = ["--shards", 4, "--key-shards", 4, "--cache-flush-ms", 600_000, "--request-timeout-ms", 25_000]


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, flags=FLAGS) as cluster:
        cluster[0].flags += ["--pipeline-order", "strict"]
        cluster.start()
        begun(cluster)
        settled(cluster)
        yield cluster


@pytest.fixture(scope="module")
def single():
    with Cluster(1, flags=FLAGS) as cluster:
        cluster.start()
        begun(cluster)
        yield cluster[0]


@pytest.fixture
def client(single):
    client = single.resp()
    client.must("FLUSHALL")
    return client


@pytest.mark.parametrize("number", [0, 7])
def test_a_broadcast_tells_of_every_change_from_any_node(cluster, number):
    listener = broadcast(cluster[1], "user:")
    for node in cluster:
        writer, keys = database(node, number), [f"user:{number}:{node.name}:{each}" for each in range(8)]
        writer.must("SET", "other", 1)
        for line in ["SET @ 1", "INCR @", "EXPIRE @ 1000", "MSET @ 1 other 2", "EVAL \"redis.call('INCR', '@')\" 0",
                     *["SET @ 3 DURABILITY volatile"] * 4, "DEL @"]:
            ask(writer, "|".join(line.replace("@", key) for key in keys))
            assert "other" not in told(listener, keys), line


def test_a_broadcast_tells_of_a_key_that_another_node_already_owns_when_that_flushes_it(cluster):
    owner = cluster[2].resp()
    own(owner, "owned")
    listener = broadcast(cluster[1], "owned")
    owner.must("SET", "owned", 2, "DURABILITY", "volatile")
    owner.must("CACHE.FLUSH")
    assert listener.reply()[1] in (["owned"], None)


def test_in_strict_order_a_write_waits_for_the_one_before_it(cluster):
    def key_at(node):
        return next(key for key in range(200)
                    if leaders[cluster[0].http("GET", f"/v1/cache/{key}/line").json["shard"]] == node.name)

    leaders = [shard["leader"] for shard in cluster[0].http("GET", "/v1/cluster/shards").json["shards"]]
    data, flag, writer, reader = key_at(cluster[2]), key_at(cluster[0]), cluster[0].resp(), cluster[1].resp()
    store(writer, [data, flag], "old")
    reader.must("GET", data)
    cluster[2].pause()
    try:
        writer.send("SET", data, "new")
        writer.send("SET", flag, "new")
        end = time.monotonic() + 0.15
        while time.monotonic() < end:
            assert reader("GET", flag) == "old" or reader("GET", data) == "new"
    finally:
        cluster[2].resume()
    same([writer.reply(), writer.reply(), reader("MGET", data, flag)], ["OK", "OK", ["new", "new"]])
    settled(cluster)


def test_a_node_does_not_start_with_an_unknown_order():
    with Cluster(1, flags=["--pipeline-order", "loose"]) as cluster:
        done = run(*cluster[0].command(), status=None)
    assert done.returncode > 0 and "pipeline-order" in done.stderr and "relaxed" in done.stderr, done.stderr


def fill_pages(client, count):
    client.socket.settimeout(120)
    for first in range(0, count, 2500):
        client.must("MSET", *[word for number in range(first, first + 2500) for word in (f"page:{number}", 1)])


# The last has more keys than a transaction may have, and than KEYS returns.
@pytest.mark.parametrize("way, number, count", [("batches", 0, 100_000), ("singly", 1, 100_000), ("scan", 1, 102_500)])
def test_a_script_clears_a_prefix_of_100_000_keys(client, way, number, count):
    ask(client, f"SELECT 2|SET page:1 1|SELECT {number}|SET kept 1")
    fill_pages(client, count)
    same(client("EVAL", CLEARING[way] + " return n", 0, "page:*"), count)
    same(ask(client, "DBSIZE|GET kept|SELECT 2|GET page:1"), [1, "1", "OK", "1"])


def test_a_script_that_also_writes_keeps_the_bounds_of_a_transaction(client):
    fill_pages(client, 102_500)
    refused(client("EVAL", CLEARING["scan"] + " redis.call('SET', 'cleared', n)", 0, "page:*"), "LIMIT",
            "100000")
    same(ask(client, "DBSIZE|GET cleared"), [102_500, None])


def test_a_transaction_appends_300_lines_to_a_large_value(client):
    client.must("SET", "log", "x" * 1_000_000)
    same(transaction(client, *[("APPEND", "log", "line\n")] * 300), list(range(1_000_005, 1_001_505, 5)))
    same(client("GETRANGE", "log", 999_999, -1), "x" + "line\n" * 300)


def is_modified(client, key):
    return "'M'" in str(client.must("LINE", key))


def own(client, key):
    eventually("the line is modified",
               lambda: client.must("SET", key, 1, "DURABILITY", "volatile") and is_modified(client, key))


def test_wait_flushes_and_counts_the_other_nodes_of_a_majority(cluster, single):
    for client, others in (cluster[1].resp(), 1), (single.resp(), 0):
        own(client, "awaited")
        # The write that made the node the owner was logged.
        client.must("SET", "awaited", 2, "DURABILITY", "volatile")
        same((client("WAIT", others, 10_000), is_modified(client, "awaited")), (others, False))
        same(client("WAIT", 5, 100), others)
        refused(client("WAIT", "x", 0), "ERR")


def test_memory_and_object_describe_a_key(client):
    client.must("MSET", "number", 123_456, "short", "text", "long", "x" * 1000)
    same(pipeline(client, [("OBJECT", "ENCODING", key) for key in ("number", "short", "long", "absent")]),
         ["int", "embstr", "raw", None])
    same(ask(client, "OBJECT REFCOUNT long|MEMORY USAGE long|MEMORY USAGE long SAMPLES 0|MEMORY USAGE absent"),
         [1, 1052, 1052, None])


@pytest.mark.parametrize("command, kind", [("FCALL f 0", "functions"), ("sort k", "SORT")])
def test_a_command_of_a_missing_data_type_says_so(client, command, kind):
    [answer] = ask(client, command)
    refused(answer, "UNSUPPORTED unknown command", f"has no {kind}")
    assert "did you mean" not in answer
