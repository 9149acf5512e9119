# SPDX-License-Identifier: Apache-2.0
"""Seeded commands get the replies of a real Redis at any of five nodes: alone, pipelined, in MULTI and in scripts."""

import os
import random

import pytest

from harness import Refusal, same
from support.bank import transaction
from support.cache import pipeline
from support.certificates import metric
from support.data_types import SCRIPT, contents, fill_collections

# A letter stands for a key of that type, `k` for one of any, and `a|b` for a choice. RedisCommandsTests has all
# options of all commands, so these only have to take every path through the cluster.
FORMS = [form.split() for form in """
HSET h name count name count; HSETNX|HINCRBY h name count; HGET|HEXISTS|HDEL h name; HMGET h name name; HLEN|HKEYS h
SADD|SREM|SMISMEMBER s name name; SCARD|SMEMBERS s; SMOVE s s name; SUNION|SINTER|SDIFF s s
SUNIONSTORE|SINTERSTORE|SDIFFSTORE s s s; ZADD|ZINCRBY z count name; ZREM|ZSCORE|ZRANK z name; ZPOPMIN|ZPOPMAX z count
ZRANGE z index index WITHSCORES; ZCOUNT|ZREMRANGEBYSCORE z count count; ZUNIONSTORE z 2 z s; ZMPOP 2 z z MIN
BZPOPMIN z z 0.001; LPUSH|RPUSH|RPUSHX l name name; LPOP|RPOP|LINDEX l count; LPOP|LLEN l; LRANGE l index index
LTRIM l count -2; LSET|LREM l count name; LMOVE l l LEFT|RIGHT LEFT|RIGHT; RPOPLPUSH l l; BLPOP|BRPOP l l 0.001
BRPOPLPUSH l l 0.001; LMPOP 2 l l LEFT; XADD x 2-* name name; XLEN x; XRANGE x - + COUNT 2; XTRIM x MAXLEN 260
XREAD COUNT 2 STREAMS x x 0 1-5; TYPE|EXISTS|PERSIST|GET|STRLEN|GETDEL k; MGET k k; EXPIRE k 1000 NX; SETNX k 1
DEL|INCR k; SET b name; COPY l|s|h spare REPLACE; RENAME|RENAMENX spare k; BITFIELD_RO b GET width count
BITFIELD b OVERFLOW WRAP|SAT|FAIL INCRBY width count amount SET width #1 amount GET width 3
GETBIT b|h count; ZUNION|ZINTER|ZDIFF 2 z s WITHSCORES; ZRANGESTORE z z index index; SETBIT b amount 1; BITCOUNT b
BITOP OR|XOR b b b; PFADD p name name; PFCOUNT|PFMERGE p p; XGROUP CREATE x g 0; XGROUP CREATE|SETID x g 1-250
XREADGROUP GROUP g name COUNT 2 STREAMS x >|>|0; XREADGROUP GROUP g c COUNT 1 STREAMS x x > >; XACK x g 1-1|1-251 1-2
XPENDING x g; XINFO GROUPS x; XAUTOCLAIM x g name 0 0 COUNT 2; XCLAIM x g name 0 1-1 1-252 FORCE
GEOADD map count count name; GEOSEARCH map FROMLONLAT 2 1.3 BYRADIUS 300 km
""".strip().replace("\n", ";").split(";")]
WORDS = {"count": range(5), "index": [0, 1, 7, -1, -3, 250], "name": [f"m{number}" for number in range(0, 400, 21)],
         "width": ["u1", "i5", "u8", "i16", "u31"], "amount": [1, -1, 100, -100, 70_000],
         **{kind: [f"{kind}{number}" for number in range(3)] for kind in "hszlxbp"}}
WORDS["k"] = [key for kind in "hszlxb" for key in WORDS[kind]]
UNORDERED = {"HKEYS", "SMEMBERS", "SUNION", "SINTER", "SDIFF"}


def command(chance):
    words = [chance.choice(word.split("|")) for word in chance.choice(FORMS)]
    words = ["k" if word in "hszlxb" and chance.random() < 0.03 else word for word in words]
    return [str(chance.choice(WORDS.get(word, [word]))) for word in words]


def answers(client, way, commands):
    if way == "alone":
        found = [client(*each) for each in commands]
    elif way == "pipeline":
        found = pipeline(client, commands)
    elif way == "multi":
        found = transaction(client, *commands)
    else:
        found = client("EVAL", SCRIPT, 0, *map(" ".join, commands))
    assert not isinstance(found, Refusal), (found, commands)
    return [sorted(answer) if each[0] in UNORDERED and isinstance(answer, list) else answer
            for each, answer in zip(commands, found, strict=True)]


@pytest.mark.parametrize("seed", range(int(os.environ.get("SYNCLINE_SEEDS", 4))))
def test_random_commands_get_the_replies_of_redis(cluster, control, seed):
    chance, clients = random.Random(seed), [node.resp() for node in cluster]
    control.must("CONFIG", "SET", "hz", 500)
    for client in control, *clients:
        client.must("HELLO", 2 + seed % 2)
    for client in control, clients[0]:
        for suffix, count in enumerate([3, 256, 400]):
            fill_collections(client, suffix, count)
    for step in range(400):
        way = chance.choice(["alone", "multi", "script", "pipeline"])
        commands = [command(chance) for _ in range(chance.randint(1, 20 if way == "pipeline" else 5))]
        assert answers(chance.choice(clients), way, commands) == answers(control, way, commands), (step, way, commands)
    for client in clients:
        assert contents(client) == contents(control)
    for place in "replica", "leader":
        assert sum(metric(node, f'cache_collection_looks_total{{place="{place}"}}') for node in cluster)


def test_a_small_sorted_set_is_scanned_in_the_order_of_redis(node, control):
    def scan(client):
        client.must("ZADD", "ranks", *(word for number in range(100) for word in (number % 7 - 3, f"m{number}")))
        return client("ZSCAN", "ranks", 0)

    same(scan(node.resp()), scan(control))
