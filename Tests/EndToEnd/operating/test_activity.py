# SPDX-License-Identifier: Apache-2.0
"""An operator at one node sees the keys, clients, channels and commands of all."""

import json
import secrets

import pytest

from harness import HOST, Client, Cluster, eventually, run, same
from support.bank import transaction
from support.cache import ask, pipeline, refused
from support.certificates import client_env, lines, logged, settled
from support.growth import begun
from support.redis_server import control_server


@pytest.fixture(scope="module")
def nodes():
    with Cluster(3, flags=["--shards", 4, "--cache-sealed", "sealed:"]) as cluster:
        cluster.env["SYNCLINE_CACHE_KEYS_FILE"] = cluster.write("keys", secrets.token_hex(32))
        cluster[1].flags += ["--io-threads", 2]
        cluster.use_admin_token()
        cluster.start()
        settled(cluster)
        begun(cluster)
        yield cluster


@pytest.fixture
def cluster(nodes):
    ask(nodes[0].resp(), "FLUSHALL|CLIENT KILL SKIPME no")
    return nodes


def named(node, name, **access):
    client = node.resp(**access)
    client.must("CLIENT", "SETNAME", name)
    return client


def listed(client, *filters):
    rows = client.must("CLIENT", "LIST", *filters).splitlines()
    return [dict(field.split("=", 1) for field in row.split()) for row in rows]


def names(client, *filters):
    return sorted(row["name"] for row in listed(client, *filters) if row["name"])


def top(node, **access):
    return node.http("GET", "/v1/cluster/keys", **access).json


@pytest.mark.parametrize("words", [["GET"], ["SET", 1], ["HGET", "field"], ["LLEN"], ["MGET", "beside"]])
def test_a_hot_key_is_named_with_its_client_at_another_node(cluster, words):
    client, key = named(cluster[1], "poller"), f"hot-{words[0]}"
    ask(client, "SELECT 2|HSET hot-HGET field 1")

    def find():
        pipeline(client, [(words[0], key, *words[1:])] * 50)
        return [row for row in top(cluster[0])["hot"] if row["key"] == key]

    [row] = eventually("the key is named", find)
    same([row["db"], *(row["clients"][0][field] for field in ("node", "name", "id"))],
         [2, "node-1", "poller", client("CLIENT", "ID")])


def test_the_biggest_and_the_longest_keys_are_those_that_the_token_may_read(cluster):
    client, token = cluster[0].resp(), cluster[0].create_token("team", "read node:*", "read cache:team.*")
    client.must("MSET", *(word for number in range(3000) for word in (f"small{number}", 1)))
    client.must("SET", b"\xff", "x" * 500_000)
    client.must("RPUSH", "team.jobs", *range(3000))
    client.must("XADD", "events", "*", "a", "x" * 100_000)
    eventually("all are found", lambda: len(top(cluster[2])["long"]) == 2)
    found = top(cluster[2])
    same([(row["key"], row["type"], row["members"]) for row in found["big"][:3]],
         [({"base64": "/w=="}, "string", None), ("events", "stream", 1), ("team.jobs", "list", 3000)])
    same(found["big"][2]["bytes"], client("MEMORY", "USAGE", "team.jobs"))
    same([row["key"] for row in found["long"]], ["team.jobs", "events"])

    def heat():
        pipeline(client, [("MGET", "payroll", "team.jobs")] * 500)

    heat()
    seen = top(cluster[2], token=token)
    same([[row["key"] for row in seen[kind]] for kind in ("hot", "big", "long")], [["team.jobs"]] * 3)
    same(seen["hot"][0]["clients"], [])
    for command in ["cache", "top"], ["top", "--count", 1, "--interval", "100ms"]:
        heat()
        text = run(cluster.binary, *command, env=client_env(cluster)).stdout
        assert all(word in text for word in ("HOT KEY", "payroll", "BIG KEY", "0xff", "LONG LIST")), text
    same(json.loads(run(cluster.binary, "cache", "top", "--output", "json", env=client_env(cluster)).stdout)["big"][0],
         {name: value for name, value in found["big"][0].items() if value is not None})


def test_a_key_shows_its_first_members_and_its_length_is_a_metric(cluster):
    node = cluster[0]
    ask(node.resp(), "HSET h f v|SADD s m|ZADD z 1.5 m|XADD x 1 a b|SET t v EX 100|SELECT 1|SET t other")
    node.resp().must("RPUSH", "l", "€" * 2000, *range(5000))

    def info(key):
        return cluster[2].http("GET", f"/v1/cache/{key}/info").json

    same([(info(key)["type"], *info(key)["first"][0].values()) for key in "hszxtl"],
         [("hash", "f", "v"), ("set", "m", None), ("zset", "m", "1.5"), ("stream", "1-0", "a b"),
          ("string", None, "v"), ("list", "€" * 333, None)])
    same((info("l")["members"], len(info("l")["first"]), info("l")["ttl_ms"], info("t")["ttl_ms"] > 0),
         (5001, 20, None, True))
    same(node.http("GET", "/v1/cache/t/info?db=1").json["first"][0]["value"], "other")
    same(node.http("GET", "/v1/cache/absent/info").status, 404)
    same(node.http("GET", "/metrics/keys?key=l&key=absent&key=l").text.splitlines()[2:],
         ['syncline_key_length{db="0",key="l"} 5001', 'syncline_key_length{db="0",key="absent"} 0'])
    same([node.http("GET", f"/metrics/keys?{query}").status for query in ("", "key=k&" * 101, "key=k&" * 500)],
         [400] * 3)


def test_the_filters_choose_among_the_clients_of_all_nodes(cluster):
    token = cluster[0].create_token("app", "read,write cache:*", "read channel:*")
    admin, worker = named(cluster[0], "admin"), named(cluster[1], "worker", token=token)
    listener = named(cluster[2], "listener", token=token)
    ask(listener, "SUBSCRIBE news|PSUBSCRIBE n*|SSUBSCRIBE news")
    [row] = listed(admin, "TYPE", "pubsub")
    same([row[field] for field in ("name", "flags", "sub", "psub", "ssub")], ["listener", "P", "1", "1", "1"])
    same(names(admin), ["admin", "listener", "worker"])
    same(names(worker), ["listener", "worker"])
    same(names(worker, "USER", "admin"), [])
    same(names(admin, "TYPE", "normal", "USER", "app"), ["worker"])
    same(names(admin, "ID", row["id"], admin("CLIENT", "ID")), ["admin", "listener"])
    same(names(admin, "LADDR", f"{HOST}:{cluster[1].port}"), ["worker"])
    same(names(admin, "TYPE", "replica") + names(admin, "MAXAGE", 3600), [])
    clients = cluster[0].http("GET", "/v1/cluster/clients?limit=1").json
    same((clients["total"], clients["clients"][0]["name"]), (3, "admin"))
    same(sorted(list(row.values()) for row in cluster[0].http("GET", "/v1/cluster/channels").json["channels"]),
         [["n*", "pattern", 1], ["news", "channel", 1], ["news", "shard_channel", 1]])


def test_kill_and_unblock_reach_another_node_as_far_as_the_grants_do(cluster):
    token = cluster[0].create_token("jobs", "read,write cache:*")
    admin, worker, rival = cluster[0].resp(), cluster[1].resp(token=token), cluster[2].resp(token=token)
    number = worker("CLIENT", "ID")
    worker.send("BLPOP", "none", 0)
    eventually("the wait ends", lambda: rival("CLIENT", "UNBLOCK", number) == 1)
    same(worker.reply(), None)
    refused(rival("CLIENT", "KILL", "TYPE", "normal"), "NOPERM")
    same(transaction(admin, ["CLIENT", "KILL", listed(admin, "ID", number)[0]["addr"]], ["PING"]), ["OK", "PONG"])
    same(admin("CLIENT", "KILL", "USER", "jobs"), 1)
    same(admin("CLIENT", "KILL", "SKIPME", "no"), 1)
    same([client.input.read() for client in (admin, worker, rival)], [b""] * 3)


def test_a_monitor_sees_all_nodes_but_no_secret(cluster):
    refused(cluster[0].resp(token=cluster[0].create_token("nodes", "admin node:*"))("MONITOR"), "NOPERM")
    monitor, client = cluster[0].resp(), cluster[1].resp()
    ask(client, "SET plain 1|GET plain|QUEUE.DECLARE q")
    same(monitor("MONITOR"), "OK")
    token = cluster[0].create_token("watched", "all")
    commands = [("GET", "plain"), ("SET", "plain", b'"\r\n\xff'), ("QUEUE.PUBLISH", "q", "body"), ("AUTH", token),
                ("MSET", "open", 1, "sealed:a", "s3cret"), ("EVAL", "return 1", 1, "key", "s3cret"), ("ECHO", token),
                ("ECHO", cluster.token),
                ("CACHE.COMMIT", "SET", "sealed:b", "s3cret"), ("SELECT", 3), ("RPUSH", "long", "x" * 200, *range(40))]
    for command in commands:
        client.must(*command)
    seen = [monitor.reply().split(" ", 1)[1] for _ in commands]
    sender, hidden = f"{HOST}:{client.socket.getsockname()[1]}]", '"(redacted)"'
    same(seen[:-1], [f"[0 {sender} {words}" for words in [
        '"GET" "plain"', r'"SET" "plain" "\"\r\n\xff"', '"QUEUE.PUBLISH" "q" "body"', f'"AUTH" {hidden}',
        f'"MSET" "open" {hidden} "sealed:a" {hidden}', f'"EVAL" {hidden} {hidden} "key" {hidden}', f'"ECHO" {hidden}',
        f'"ECHO" {hidden}', f'"CACHE.COMMIT" {hidden} {hidden} {hidden}', '"SELECT" "3"']])
    assert seen[-1].startswith("[3 ") and '(72 more bytes)"' in seen[-1] and seen[-1].endswith('(11 more arguments)"')
    assert "O" in [row["flags"] for row in listed(client)]


def test_a_monitor_sees_no_value_that_is_sent_to_a_node_without_the_encrypted_prefix():
    with Cluster(3, flags=["--shards", 1]) as cluster:
        cluster.env["SYNCLINE_CACHE_KEYS_FILE"] = cluster.write("keys", secrets.token_hex(32))
        for node in cluster[0], cluster[1]:
            node.flags += ["--cache-sealed", "sealed:"]
        cluster.start()
        monitor, client = cluster[0].resp(), cluster[2].resp()
        eventually("the node knows the prefix", lambda: "KEYMISSING" in str(client("GET", "sealed:a")))
        monitor.must("MONITOR")
        refused(client("SET", "sealed:a", "s3cret"), "KEYMISSING")
        assert monitor.reply().endswith('"SET" "sealed:a" "(redacted)"')


def test_a_monitor_sees_no_part_of_a_long_admin_token():
    with Cluster(1, flags=["--shards", 1]) as cluster:
        cluster.token = secrets.token_hex(100)
        cluster.env["SYNCLINE_ADMIN_TOKEN_FILE"] = cluster.write("admin-token", cluster.token)
        cluster.start()
        monitor, client = cluster[0].resp(), cluster[0].resp()
        monitor.must("MONITOR")
        client.must("ECHO", cluster.token)
        assert monitor.reply().endswith('"ECHO" "(redacted)"')


def test_redis_py_reads_the_monitor(cluster):
    with cluster[2].redis().monitor() as monitor:
        cluster[0].resp().must("SET", "k", "two words")
        same(next(seen["command"] for seen in monitor.listen() if "SET k" in seen["command"]), "SET k two words")


def test_a_dead_node_is_named_and_its_ids_do_not_come_again(cluster):
    first = [node.resp()("CLIENT", "ID") for node in cluster]
    cluster[2].kill()
    for path in "keys", "clients", "channels", "slowlog":
        same(cluster[0].http("GET", f"/v1/cluster/{path}").json["silent_nodes"], ["node-2"])
    same(names(named(cluster[0], "left")), ["left"])
    cluster[2].start()
    numbers = sorted([*first, cluster[2].resp()("CLIENT", "ID")])
    assert all(later - earlier > 10_000 for earlier, later in zip(numbers, numbers[1:])) and numbers[-1] < 2**53


@pytest.mark.needs("redis-server")
def test_hits_and_misses_are_those_of_redis(cluster, tmp_path):
    def counts(client):
        def read():
            stats = dict(line.split(":") for line in client("INFO", "stats").split() if ":" in line)
            return int(stats["keyspace_hits"]), int(stats["keyspace_misses"])

        def cost(action):
            before = read()
            action()
            return [now - earlier for now, earlier in zip(read(), before)]

        ask(client, "SET s 1|HSET h f 1")
        reads = ["GET s", "GET none", "MGET s none none2", "HGET h f", "HGET h other", "HGET none f", "EXISTS none",
                 "TTL s", "LLEN none", "INCR s", "LPOP none", "BLPOP none 0.01", "SET s 2",
                 "MULTI|GET s|GET none|HLEN h|EXEC", "MULTI|GET new|SET new 1|GET new|DEL new|EXEC",
                 "EVAL return{redis.call('get','s'),redis.call('get','none')} 0"]
        found = {line: [cost(lambda: ask(client, line)) for _ in range(3)] for line in reads}
        mixed = [("SET", "a", 1), ("GET", "s"), ("GET", "none"), ("INCR", "b"), ("GET", "b")] * 30
        return found | {"pipeline": cost(lambda: pipeline(client, mixed))}

    with control_server(tmp_path) as (port, _):
        same(counts(cluster[0].resp()), counts(Client(port)))


def test_whoever_removes_all_keys_or_messages_is_logged_also_without_tokens():
    with Cluster(1, flags=["--shards", 1]) as cluster:
        cluster.start()
        begun(cluster)
        node, client = cluster[0], cluster[0].resp()
        ask(client, "QUEUE.PUBLISH q 1|SELECT 4|FLUSHDB|FLUSHALL|QUEUE.PURGE q|QUEUE.DELETE q|DEL k")
        node.http("POST", "/v1/cache/clear", {"db": 2})
        logged(node, "POST /v1/cache/clear")
        found = lines(node, "an administrative operation", f"{HOST}:{client.socket.getsockname()[1]}")
        same([(line["operation"], line["name"]) for line in found],
             [("FLUSHDB", "cache/4:*"), ("FLUSHALL", "cache:*"), ("QUEUE.PURGE", "queue:q"),
              ("QUEUE.DELETE", "queue:q")])
