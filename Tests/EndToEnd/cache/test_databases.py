# SPDX-License-Identifier: Apache-2.0
"""Databases 0 to 15 keep their keys apart as Redis does, by every way in."""

import random
import shlex

import pytest

from harness import HOST, Client, Cluster, eventually, run, same
from support.cache import ask, database, pipeline, refused, store
from support.growth import begun
from support.redis_server import control_server

USED = [0, 1, 10, 15]
# As in support/redis_answers.py, a command that begins with `>` goes over a second connection, to another node.
CONVERSATIONS = """
CONFIG GET databases|SELECT 16|SELECT -1|SELECT x|SELECT 15|RANDOMKEY|SET a 1|RANDOMKEY|>RANDOMKEY|RESET|GET a
SET a 1 EX 1000|MOVE a 0|MOVE a 16|MOVE a x|MOVE b 1|MOVE a 1|SET a 2|MOVE a 1|GET a|>SELECT 1|>GET a|>PERSIST a
SET a 1 EX 1000|COPY a a DB 0|COPY a a DB 16|COPY a a DB 2|INCR a|COPY a a DB 2|>SELECT 2|>GET a|>PERSIST a
MULTI|SELECT 1|DISCARD|SET a 0|MULTI|SELECT 1|SET a 1|EXEC|GET a|>GET a
SELECT 1|SET a 1|WATCH a|>SET a 0|>FLUSHDB|MULTI|INCR a|EXEC
SELECT 1|WATCH a|SELECT 2|>SELECT 1|>SET a 1|MULTI|SELECT 1|EXEC|GET a
SELECT 1|SET a 1|WATCH a|>SELECT 1|>FLUSHDB|MULTI|PING|EXEC
SELECT 1|WATCH a|>SET a 0|>MOVE a 1|MULTI|PING|EXEC
SET a 0|SELECT 1|SET b 1|EVAL "return {KEYS[1], redis.call('KEYS', '*'), redis.call('GET', KEYS[1])}" 1 b
SET a 0|MULTI|EVAL "redis.call('SELECT', 1) return redis.call('SET', 'a', 1)" 0|GET a|EXEC|>SELECT 1|>GET a
""".strip().splitlines()


@pytest.fixture(scope="module")
def shared():
    with Cluster(3, flags=["--shards", 4, "--key-shards", 4, "--cache-namespaces", "v:=volatile",
                           "--cache-flush-ms", 600_000, "--request-timeout-ms", 20_000]) as cluster:
        cluster.start()
        begun(cluster)
        yield cluster


@pytest.fixture
def cluster(shared):
    shared[0].resp().must("FLUSHALL")
    return shared


@pytest.fixture
def pairs(cluster):
    """Each pair has a connection to one node, and one to an empty Redis."""
    with control_server(cluster.folder) as (port, _):
        yield [(node.resp(), Client(port)) for node in cluster]


@pytest.mark.needs("redis-server")
@pytest.mark.parametrize("number", range(len(CONVERSATIONS)))
def test_a_conversation_gets_the_answers_of_redis(pairs, number):
    for command in CONVERSATIONS[number].split("|"):
        ours, theirs = (client(*shlex.split(command.lstrip(">"))) for client in pairs[command.startswith(">")])
        assert ours == theirs, command


def random_command(dice):
    key, other = dice.sample(["a", "b", "c", "1:a", "\0\1a"], 2)
    number, value = dice.choice(USED), dice.randrange(1, 100)
    return dice.choice([
        ("SELECT", number), ("SELECT", number), ("SET", key, value), ("SET", key, value, "EX", 1000), ("GET", key),
        ("INCR", key), ("PERSIST", key), ("GETDEL", key), ("DEL", key, other), ("EXISTS", key, other),
        ("MSET", key, value, other, value), ("MGET", key, other), ("RENAME", key, other), ("MOVE", key, number),
        ("COPY", key, other), ("COPY", key, other, "DB", number), ("COPY", key, key, "DB", number, "REPLACE")])


def random_pipeline(dice):
    commands = [random_command(dice) for _ in range(dice.randint(1, 5))]
    calls = ", ".join("redis.pcall(%s)" % ", ".join(f"[[{word}]]" for word in command) for command in commands)
    ways = [commands, [("MULTI",), *commands, ("EXEC",)], [("EVAL", "return {%s}" % calls, 0)],
            [*commands, ("DBSIZE",)], [("FLUSHDB",), *commands], [("FLUSHALL",)]]
    return dice.choices(ways, [20, 15, 15, 10, 4, 1])[0]


@pytest.mark.needs("redis-server")
@pytest.mark.parametrize("seed", [1, 2])
def test_random_commands_get_the_answers_of_redis(pairs, seed):
    dice = random.Random(seed)
    for step in range(250):
        (ours, theirs), commands = dice.choice(pairs), random_pipeline(dice)
        assert pipeline(ours, commands) == pipeline(theirs, commands), (step, commands)
        assert sorted(ours("KEYS", "*")) == sorted(theirs("KEYS", "*")), (step, commands)


def test_listings_and_counts_keep_to_their_database(cluster):
    keys = {number: {f"k{number}:{each}" for each in range(20 + number)} for number in range(16)}
    for number, own in keys.items():
        store(database(cluster[0], number), own, 1, *(["EX", 1000] if number % 2 else []))
    for number, own in keys.items():
        client = cluster[1].redis(db=number)
        same((set(client.scan_iter("k*", count=25)), set(client.keys()), client.dbsize()), (own, own, len(own)))
        same(client.client_info()["db"], number)
        assert client.randomkey() in own
    database(cluster[0], 15).must("FLUSHDB")
    wanted = {f"db{number}": (20 + number, number % 2 * (20 + number)) for number in range(15)}
    eventually("INFO counts each database", lambda: wanted == {
        name: (line["keys"], line["expires"]) for name, line in cluster[2].redis().info("keyspace").items()})


def test_no_name_in_database_0_reaches_another_database(cluster):
    zero, one = cluster[0].resp(), database(cluster[1], 1)
    keys = [bytes([first]) + rest for first in range(256) for rest in (b"k", b"\1k")]
    store(zero, [*keys, "", "x" * 4096], 0)
    store(one, ["k", "", "x" * 4096], 1, "NX")
    same(ask(one, "DBSIZE|FLUSHDB"), [3, "OK"])
    same((zero("DBSIZE"), set(zero("MGET", *keys))), (len(keys) + 2, {"0"}))


def test_swapdb_is_refused_and_a_refused_select_leaves_no_database(cluster):
    client = database(cluster[0], 1)
    client.must("SET", "k", 1)
    refused(client("SWAPDB", 0, 1), "UNSUPPORTED")
    refused(client("SELECT", 16), "ERR")
    for answer in ask(client, "GET k|MOVE k 2|RANDOMKEY|FLUSHDB"):
        refused(answer, "UNSUPPORTED")
    same(ask(client, "SELECT 1|GET k"), ["OK", "1"])


def test_flushdb_drops_the_unlogged_writes_of_its_database_alone(cluster):
    owners = [database(cluster[0], number) for number in range(3)]
    for owner in owners:
        eventually("the line is modified", lambda: owner.must("SET", "v:k", 1) and "'M'" in str(owner("LINE", "v:k")))
        owner.must("SET", "v:k", 2)
    database(cluster[1], 1).must("FLUSHDB")
    for node in cluster:
        same([database(node, number)("GET", "v:k") for number in range(3)], ["2", None, "2"])


def test_commit_and_evict_use_the_selected_database(cluster):
    zero, one = cluster[0].resp(), database(cluster[0], 1)
    zero.must("SET", "a", 0)
    assert one.must("CACHE.COMMIT", "IFABSENT", "a", "SET", "a", 1, "INCREMENT", "b")
    same([client("MGET", "a", "b") for client in (zero, one)], [["0", None], ["1", "1"]])
    eventually("only its own line is dropped", lambda: zero("GET", "a") and one("GET", "a")
               and [client("CACHE.EVICT", "a") for client in (one, one, zero)] == [1, 0, 1])


def test_a_tracked_key_is_told_by_its_plain_name(cluster):
    reader = database(cluster[0], 1)
    ask(reader, "HELLO 3|CLIENT TRACKING ON")

    def is_named():
        reader.must("GET", "k")
        database(cluster[1], 1).must("INCR", "k")
        return reader.reply() == ["invalidate", ["k"]]

    eventually("the change is told", is_named)


def test_the_routes_take_a_database(cluster):
    http, one = cluster[0].http, database(cluster[1], 1)
    same([http("PUT", "/v1/cache/k", "zero").status, http("PUT", "/v1/cache/k?db=1", "5").status], [200, 200])
    same(http("POST", "/v1/cache/k/increment", {"db": 1}).json["value"], 6)
    assert http("POST", "/v1/cache/k/expire", {"db": 1, "ttl_ms": 600_000}).json["changed"]
    same(http("POST", "/v1/cache/commit", {"db": 1, "steps": [{"op": "set", "key": "c", "value": "7"}]}).status, 200)
    same(ask(one, "MGET k c|PERSIST k"), [["6", "7"], 1])
    same((http("GET", "/v1/cache/k?db=1").text, http("GET", "/v1/cache/k?db=2").status), ("6", 404))
    same(http("GET", "/v1/keys/count?db=1").json["keys"], 2)
    assert http("DELETE", "/v1/cache/k?db=1").json["removed"]
    pages = [http("GET", "/v1/keys?db=1").json]
    while pages[-1]["cursor"] != "0":
        pages.append(http("GET", f"/v1/keys?db=1&cursor={pages[-1]['cursor']}").json)
    same({key for page in pages for key in page["keys"]}, {"c"})
    same((http("POST", "/v1/cache/clear", {"db": 1}).status, one("DBSIZE")), (200, 0))
    for wrong in 16, -1, "x":
        same(http("DELETE", f"/v1/cache/k?db={wrong}").status, 400)
        same(http("POST", "/v1/cache/clear", {"db": wrong}).status, 400)
    same(http("GET", "/v1/cache/k").text, "zero")


def test_the_command_line_takes_a_database(cluster):
    def tool(*words, **options):
        env = {"SYNCLINE_ENDPOINTS": cluster[0].endpoint, "SYNCLINE_HTTP": f"{HOST}:{cluster[0].http_port}"}
        return run(cluster.binary, "cache", *words, env=env, **options)

    tool("set", "k", "zero")
    tool("set", "k", "three", "--db", 3)
    same((tool("get", "k", "--db", 3).stdout.strip(), database(cluster[1], 3)("GET", "k")), ("three", "three"))
    tool("del", "k", "--db", 3)
    assert "--db" in tool("del", "k", "--db", 16, status=64).stderr
    same(ask(cluster[1].resp(), "GET k|SELECT 3|GET k"), ["zero", "OK", None])
