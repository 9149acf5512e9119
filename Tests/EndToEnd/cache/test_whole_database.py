# SPDX-License-Identifier: Apache-2.0
"""What lists or empties a database has one moment, as in Redis."""

import contextlib

import pytest

from harness import HOST, Cluster, same
from support.certificates import settled
from support.crowd import crowd, together
from support.growth import begun
from support.redis_server import redis_server

TAKE = "if #redis.call('KEYS', ARGV[1] .. '*') < 3 then return redis.call('SET', KEYS[1], 1) end"
CLEAR = """
local listed, busy = 0, 0
for _, key in ipairs(redis.call('KEYS', 'item:*')) do
    if key == 'item:busy' then busy = redis.call('GET', key) + 0 else listed = listed + 1 end
    redis.call('DEL', key)
end
local named = redis.call('SCARD', KEYS[1])
redis.call('DEL', KEYS[1])
return {listed, named, busy}
"""
LAYOUTS = ["gathered", "spread", "backed"]
SCAN = "return redis.call('SCAN', ARGV[1], 'MATCH', 'page:*', 'COUNT', 7)"


@contextlib.contextmanager
def running(key_shards, *flags):
    with Cluster(3, flags=["--shards", 4, "--key-shards", key_shards, *flags]) as cluster:
        cluster[1].flags += ["--io-threads", 2]
        cluster.start()
        begun(cluster)
        settled(cluster)
        yield cluster


@pytest.fixture(scope="module")
def gathered():
    with running(1) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def spread():
    with running(4) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def backed(tmp_path_factory):
    with redis_server(tmp_path_factory.mktemp("redis")) as (port, _):
        with running(4, "--memory", "redis", "--redis-url", f"redis://{HOST}:{port}") as cluster:
            yield cluster


@pytest.mark.parametrize("layout", LAYOUTS)
def test_no_key_is_created_between_a_listing_and_its_commit(layout, request):
    cluster = request.getfixturevalue(layout)
    clients = [node.resp() for node in cluster for _ in range(4)]
    writer = cluster[0].resp()
    for turn in range(10):
        for number, client in enumerate(clients):
            writer.send("SET", f"other:{turn}:{number}", 1)
            client.send("EVAL", TAKE, 1, f"slot:{turn}:{number}", f"slot:{turn}:")
        same([client.reply() for client in clients].count("OK"), 3)
        same({writer.reply() for _ in clients}, {"OK"})


@pytest.mark.parametrize("layout", LAYOUTS)
def test_listings_and_the_writers_of_their_keys_all_get_through(layout, request):
    """Each writer keeps the set equal to the keys, and each script reads and removes whatever it finds."""
    def writer(number):
        key = f"item:{number}"
        return [("MULTI",), ("SET", key, 1), ("SADD", "items", key), ("EXEC",), ("PING",)]

    with crowd(request.getfixturevalue(layout), 12) as clients:
        work = [[("EVAL", CLEAR, 1, "items")]] * 3 + [[("INCR", "item:busy")]] * 3 + list(map(writer, range(6)))
        answers = together(clients, work, times=25)
        cleared = [answer for own in answers[:3] for answer in own] + [clients[0].must("EVAL", CLEAR, 1, "items")]
    same([answer for answer in cleared if answer[0] != answer[1]], [])
    same(sum(answer[2] for answer in cleared), 75)


@pytest.mark.parametrize("layout", ["gathered", "spread"])
def test_a_listing_runs_at_its_place(layout, request):
    for database, node in enumerate(request.getfixturevalue(layout), 1):
        client = node.resp()
        queued = "DBSIZE|SET a 2|SET c 1|SET d 1|DEL b|DBSIZE|KEYS *|SCAN 0 COUNT 100|DEL a c d|KEYS *"
        for command in f"SELECT {database}|MSET a 1 b 1|MULTI|{queued}".split("|"):
            client.must(*command.split())
        before, *_, after, keys, (cursor, page), _, left = client.must("EXEC")
        same((before, after, sorted(keys), cursor, sorted(page), left), (2, 3, [*"acd"], "0", [*"acd"], []))
        same(client.must("EVAL", "redis.call('SET', 'e', 1) return redis.call('RANDOMKEY')", 0), "e")


def test_a_pass_may_change_between_scripts_and_plain_commands(gathered):
    client, names = gathered[1].resp(), [f"page:{number}" for number in range(300)]
    client.must("MSET", *[word for name in names for word in (name, 1)])
    found, cursor = [], "0"
    for turn in range(10_000):
        command = ["EVAL", SCAN, 0, cursor] if turn % 2 else ["SCAN", cursor, "MATCH", "page:*", "COUNT", 7]
        cursor, page = client.must(*command)
        found += page
        if cursor == "0":
            break
    same(sorted(found), sorted(names))


def test_a_flush_of_several_shards_takes_all_of_a_write_or_nothing(spread):
    writer, flusher = spread[0].resp(), spread[1].resp()
    for turn in range(30):
        names = [f"part:{turn}:{number}" for number in range(8)]
        writer.send("MSET", *[word for name in names for word in (name, 1)])
        same((flusher("FLUSHDB"), writer.reply()), ("OK", "OK"))
        assert writer.must("EXISTS", *names) in (0, len(names))
