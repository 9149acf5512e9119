# SPDX-License-Identifier: Apache-2.0
"""Dates, counts, cursors and ranges by name are those of a current Redis, at any node."""

import random
import re

from harness import same
from support.bank import transaction
from support.cache import ask, pipeline, store


def test_a_date_comes_back_to_the_millisecond(cluster):
    chance, clients = random.Random(1), [node.resp() for node in cluster]
    for _ in range(20):
        date = 4_000_000_000_000 + chance.randrange(10**9)
        ask(chance.choice(clients), f"SET a 1 PXAT {date}|RPUSH b 1|PEXPIREAT b {date}|COPY a c REPLACE|RENAME b d"
                                    f"|SET e 1|MULTI|GETEX e PXAT {date}|INCR e|EXEC")
        same({client("PEXPIRETIME", key) for client in clients for key in "acde"}, {date})
        same([clients[0]("PEXPIREAT", "a", date + step, "GT") for step in (0, 1)], [0, 1])


def test_keys_are_counted_alone_in_a_transaction_and_in_a_script(cluster):
    store(cluster[0].resp(), range(100), 1)
    ask(cluster[0].resp(), "SELECT 9|SET a 1 EX 1000")
    for client in (node.resp() for node in cluster):
        for text in (client("INFO", "keyspace"), transaction(client, ["INFO", "keyspace"])[0],
                     client("EVAL", "return redis.call('INFO', 'keyspace')", 0)):
            same(re.findall(r"db\d+:keys=\d+,expires=\d+", text), ["db0:keys=100,expires=0", "db9:keys=1,expires=1"])


def test_the_keyspace_has_each_write_that_was_answered(cluster):
    for number, node in enumerate([*cluster] * 5, start=1):
        assert f"db0:keys={number}," in pipeline(node.resp(), [("SET", number, 1), ("INFO", "keyspace")])[1]


def test_cursors_survive_tostring(cluster):
    client = cluster[1].resp()
    store(client, range(1_000), 1)
    client.must("SADD", "set", *range(1_000))
    walk = """local cursor, seen, count = 0, {}, 0
              repeat
                local page = ARGV[1] and redis.call('SSCAN', ARGV[1], cursor) or redis.call('SCAN', cursor)
                for _, name in ipairs(page[2]) do if not seen[name] then seen[name], count = true, count + 1 end end
                cursor = tostring(tonumber(page[1]))
              until cursor == '0'
              return count"""
    same([client("EVAL", walk, 0), client("EVAL", walk, 0, "set")], [1_001, 1_000])


def test_ranges_by_name_find_what_redis_finds_where_scores_differ(node, control):
    chance, commands = random.Random(1), []
    for _ in range(300):
        ends = [chance.choice("[(") + chance.choice("abcdefgh") for _ in range(2)]
        low, high = chance.choice(["-", ends[0], ends[0]]), chance.choice(["+", ends[1], ends[1]])
        commands += [("ZADD", "z", chance.randrange(4), chance.choice("abcdefgh")) for _ in range(3)]
        commands += [("ZRANGEBYLEX", "z", low, high), ("ZREVRANGEBYLEX", "z", high, low), ("ZLEXCOUNT", "z", low, high),
                     ("ZREMRANGEBYLEX", "z", low, high)][:chance.choice([3, 3, 4])]
    same(pipeline(node.resp(), commands), pipeline(control, commands))
