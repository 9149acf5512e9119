# SPDX-License-Identifier: Apache-2.0
"""Subscribers at any node hear of changed keys, of sharded channels, and of what scripts announce."""

import contextlib
import itertools
import secrets

import pytest

from harness import Client, Cluster, eventually, same
from support.bank import transaction
from support.cache import ask, pipeline, refused
from support.certificates import settled
from support.data_types import SCRIPT
from support.growth import begun, leaders
from support.imports import imported, port_of, url
from support.principals import node_with_tokens

CHANGES = """
SET s 1|SET s 2 EX 100|INCR s|INCRBYFLOAT s 0.5|APPEND s x|SETRANGE s 0 y|SETBIT s 1 0|PERSIST s|EXPIRE s 100
|EXPIRE s -1|DEL s|PFADD p a|PFADD p a|GETDEL p|HSET h a 1|HINCRBY h a 1|HINCRBYFLOAT h a 1|HDEL h b|HDEL h a|SADD t a b
|SREM t a|SPOP t|ZADD z 1 a 2 b 3 c 4 d 5 e 6 f|ZINCRBY z 1 f|ZREM z a|ZPOPMIN z|ZPOPMAX z|ZREMRANGEBYRANK z 0 0
|ZREMRANGEBYSCORE z 4 4|ZREMRANGEBYLEX z - +|RPUSH l a b c|LPUSH l d|LINSERT l BEFORE a e|LSET l 0 f|LPOP l|RPOP l
|LREM l 1 e|LTRIM l 1 0|XADD x 1 a b|XADD x 2 a b|XGROUP CREATE x g 0|XGROUP CREATECONSUMER x g c
|XREADGROUP GROUP g c COUNT 1 STREAMS x >|XREADGROUP GROUP g d STREAMS x >|XCLAIM x g e 0 1|XACK x g 1
|XGROUP SETID x g 0|XGROUP DELCONSUMER x g c|XGROUP DESTROY x g|XDEL x 2
|XTRIM x MAXLEN 0|XSETID x 9|XADD x 10 a b|XADD x MAXLEN 1 11 a b|RPUSH l a b|RPUSH l c|LTRIM l 0 -1|LSET l 0 a
|HSET h a 1|HSET h a 1|HINCRBY h a 0|RENAME h i|COPY i j|COPY l j REPLACE|RENAMENX j k|MOVE k 2|LMOVE l m LEFT RIGHT
|RPOPLPUSH m m|SADD t a|SMOVE t u a|SINTERSTORE v u u|SUNIONSTORE v u t|SDIFFSTORE v u t|SDIFFSTORE v u u|ZADD z 1 a
|ZUNIONSTORE y 1 z|ZINTERSTORE y 1 z|ZDIFFSTORE y 1 z|ZRANGESTORE y z 0 0|GEOADD g 1 1 a|GEORADIUS g 1 1 5 km STORE y
|GEOSEARCHSTORE y g FROMMEMBER a BYRADIUS 5 km|PFADD p a|PFMERGE q p|MSET a 1 b 2|BITOP OR c a b|GETSET a 2|DECR a
|GETEX a EX 100|GETEX a PERSIST|EXPIREAT a 4000000000|DEL a b c"""
COMMANDS = [line.split() for line in CHANGES.split("|")]
# A transaction that searches for places does not run at the leader.
TOGETHER = [words for words in COMMANDS if words[0] not in ("GEORADIUS", "GEOSEARCHSTORE")]
LAST_EVENT = ["__keyevent@3__:expired", "s"]
WAYS = {
    "alone": lambda client: [client.must(*words) for words in COMMANDS],
    "pipeline": lambda client: pipeline(client, COMMANDS),
    "multi": lambda client: transaction(client, *TOGETHER),
    "script": lambda client: client.must("EVAL", SCRIPT, 0, *map(" ".join, TOGETHER)),
}


def listener(node, *command, **login):
    client = node.resp(**login)
    client.must(*command)
    return client


def events(client, heard, way):
    """Yields the events of the commands. In one shard, the last is `LAST_EVENT`."""
    same(client("CONFIG", "SET", "notify-keyspace-events", "KEAn"), "OK")
    heard.must("PSUBSCRIBE", "__key*@*__:*")
    WAYS[way](client)
    ask(client, "SELECT 3|SET s 1 PX 1")
    while True:
        yield heard.reply()[2:]


@contextlib.contextmanager
def running(count, *flags):
    """The choice of events lasts, so a test that makes one has its own cluster."""
    with Cluster(count, flags=["--shards", 2, *flags]) as cluster:
        cluster.start()
        settled(cluster)
        begun(cluster)
        yield cluster


@pytest.mark.parametrize("shards", [1, 2])
def test_each_command_has_the_events_of_redis(control, shards):
    def key(event):
        prefix, name = event[0].split(":")
        return prefix.split("@")[1], event[1] if "keyevent" in prefix else name

    with running(3, "--key-shards", shards) as cluster:
        for number, way in enumerate(WAYS):
            for client in cluster[0].resp(), control:
                client.must("FLUSHALL")
            theirs = events(Client(port_of(control)), Client(port_of(control)), way)
            expected = [*itertools.takewhile(lambda event: event != LAST_EVENT, theirs), LAST_EVENT]
            ours = list(itertools.islice(events(cluster[number % 3].resp(), cluster[2].resp(), way), len(expected)))
            # Only the events of one shard have an order.
            assert ours == expected if shards == 1 else sorted(ours, key=key) == sorted(expected, key=key), way


def test_the_choice_of_events_holds_at_every_node_and_after_a_restart():
    with running(3) as cluster:
        wide = listener(cluster[1], "PSUBSCRIBE", "*")
        cluster[0].resp().must("CONFIG", "SET", "notify-keyspace-events", "xE")
        ask(cluster[2].resp(), "SET kept 1 EX 3600|SET gone 1 PX 1")
        same(wide.reply()[2:], ["__keyevent@0__:expired", "gone"])
        for node in cluster:
            node.kill()
        cluster.start()
        settled(cluster)
        same([node.resp()("CONFIG", "GET", "notify-keyspace-events")[1] for node in cluster], ["xE"] * 3)


def test_a_token_that_may_not_choose_gets_ok_for_events_that_are_on():
    with node_with_tokens() as node:
        begun(node.cluster)
        client = node.resp(token=node.create_token("app", "write cache:app:*"))
        same(client("CONFIG", "SET", "notify-keyspace-events", "Egx"), "OK")
        refused(client("CONFIG", "SET", "notify-keyspace-events", "En"), "NOPERM")
        same(client("CONFIG", "GET", "notify-keyspace-events")[1], "KEA")


def test_an_import_brings_a_choice_that_is_not_empty(control):
    with running(1) as cluster:
        for chosen, result in ("", "KEA"), ("Ex", "xE"):
            control.must("CONFIG", "SET", "notify-keyspace-events", chosen)
            imported(cluster[0], url(control))
            same(cluster[0].resp()("CONFIG", "GET", "notify-keyspace-events")[1], result)


def test_a_subscriber_hears_each_event_through_planned_changes_of_leader():
    with running(3) as cluster:
        heard, client = listener(cluster[1], "SUBSCRIBE", "__keyevent@0__:set"), cluster[0].resp()
        for turn, drained in enumerate(cluster):
            keys = [f"{turn}:{number}" for number in range(2_000)]
            for key in keys:
                client.send("SET", key, 1)
            drained.http("POST", f"/v1/cluster/nodes/{drained.name}/drain")
            eventually("it leads nothing", lambda node=drained: node.name not in leaders(node))
            same({client.reply() for _ in keys}, {"OK"})
            same(sorted(heard.reply()[2] for _ in keys), sorted(keys))
            drained.http("POST", f"/v1/cluster/nodes/{drained.name}/resume")


def test_a_node_that_is_stopped_closes_no_subscriber_of_the_others():
    with running(3) as cluster:
        for turn, stopped in enumerate(cluster):
            other = cluster[turn - 1]
            heard = listener(other, "SUBSCRIBE", "__keyevent@0__:set")
            for key, change in ("before", stopped.stop), ("after", stopped.start):
                other.resp().must("SET", key, 1)
                same(heard.reply()[2], key)
                change()
            settled(cluster)


def test_a_key_that_comes_and_goes_has_its_events_and_one_that_never_was_has_none():
    with running(3, "--key-shards", 2) as cluster:
        heard = listener(cluster[0], "PSUBSCRIBE", "__keyspace@0__:*")
        # With INFO it runs at its client's node.
        slow = "redis.call('INFO') "
        cases = {"RPUSH k 1|LPOP k": "rpush lpop del", "SET k 1 EXAT 1|SET k 1|DEL k": "set del"}
        for node in cluster:
            for script, expected in cases.items():
                node.resp().must("EVAL", slow + SCRIPT, 0, *script.split("|"))
                same([heard.reply()[3] for _ in expected.split()], expected.split())


def test_no_node_has_the_old_value_after_the_event(cluster):
    heard, writer = listener(cluster[1], "SUBSCRIBE", "__keyspace@0__:route"), cluster[0].resp()
    readers = [node.resp() for node in cluster]
    for number in range(50):
        writer.send("SET", "route", number)
        same(heard.reply()[2], "set")
        same({reader("GET", "route") for reader in readers}, {str(number)})
        writer.reply()


def test_encrypted_keys_have_the_events_of_their_commands():
    with Cluster(1, flags=["--shards", 1, "--cache-sealed", "s:"]) as cluster:
        cluster.env["SYNCLINE_CACHE_KEYS_FILE"] = cluster.write("keys", secrets.token_hex(32))
        cluster.start()
        begun(cluster)
        heard = listener(cluster[0], "SUBSCRIBE", "__keyspace@0__:s:k")
        ask(cluster[0].resp(), "INCR s:k|APPEND s:k 0|EXPIRE s:k 100|PERSIST s:k|DEL s:k")
        same([heard.reply()[2] for _ in range(5)], ["incrby", "append", "expire", "persist", "del"])


def test_events_that_never_come_are_refused_and_a_wide_pattern_gets_none_by_default(node):
    client, wide = node.resp(), listener(node, "PSUBSCRIBE", "*")
    for line in "SUBSCRIBE __keyevent@0__:keymiss", "PSUBSCRIBE __keyevent@*__:sort*":
        refused(client(*line.split()), "UNSUPPORTED")
    refused(client("CONFIG", "SET", "notify-keyspace-events", "Em"), "ERR")
    same(client("CONFIG", "GET", "notify-keyspace-events"), ["notify-keyspace-events", "KEA"])
    heard = listener(node, "SUBSCRIBE", "__keyevent@0__:set")
    client.must("SET", "k", 1)
    same(heard.reply()[2], "k")
    client.must("PUBLISH", "news", "first")
    same(wide.reply()[3], "first")


def test_a_subscriber_hears_only_of_keys_that_it_may_read():
    with node_with_tokens() as node:
        begun(node.cluster)
        heard = listener(node, "SUBSCRIBE", "__keyevent@0__:set", token=node.create_token("app", "read cache:app:*"))
        for key in "secret", "app:1":
            node.resp().must("SET", key, 1)
        same(heard.reply()[2], "app:1")
        refused(node.resp(token=node.create_token("jobs", "read queue:*"))("SUBSCRIBE", "__keyevent@0__:set"), "NOPERM")


def test_a_subscriber_that_may_have_missed_events_is_closed():
    with Cluster(3) as cluster:
        cluster.start()
        settled(cluster)
        begun(cluster)
        heard = listener(cluster[0], "PSUBSCRIBE", "__keyspace@0__:*")
        cluster[1].kill()
        cluster[2].kill()
        with pytest.raises((ConnectionError, EOFError)):
            heard.reply()


def test_a_subscriber_outlasts_flushes_and_hears_of_each_write_between_them(cluster):
    heard, client = listener(cluster[1], "SUBSCRIBE", "__keyevent@0__:set"), cluster[0].resp()
    for number in range(20):
        client.must("SET", number, 1)
        client.must("FLUSHDB")
    same(sorted(int(heard.reply()[2]) for _ in range(20)), list(range(20)))


def test_sharded_channels_have_names_and_counts_of_their_own(cluster, control):
    def talk(client, heard):
        found = [heard(*line.split()) for line in ("HELLO 3", "SUBSCRIBE news", "PSUBSCRIBE n*", "SSUBSCRIBE news")][1:]
        found += ask(client, "PUBSUB SHARDCHANNELS|PUBSUB SHARDNUMSUB news other|SPUBLISH news 1|SPUBLISH other 2")
        return [*found, heard.reply(), heard("SUNSUBSCRIBE"), heard("SUNSUBSCRIBE"), client("SPUBLISH", "news", 3)]

    same(talk(cluster[0].resp(), cluster[3].resp()), talk(control, Client(port_of(control))))


def test_a_script_counts_the_receivers_at_all_nodes(cluster):
    listeners = [listener(node, "SUBSCRIBE", "gone") for node in cluster[1:3]]
    listeners.append(listener(cluster[3], "PSUBSCRIBE", "g*"))
    script = """redis.call('PUBLISH', 'gone', 1)
                return {redis.call('PUBLISH', 'gone', 2), redis.call('PUBLISH', 'other', 3)}"""
    same(cluster[0].resp()("EVAL", script, 0), [3, 0])
    for heard in listeners:
        same([heard.reply()[-1] for _ in range(2)], ["1", "2"])
