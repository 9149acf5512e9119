# SPDX-License-Identifier: Apache-2.0
"""Subscribers at any node hear of changed keys, of sharded channels, and of what scripts announce."""

import pytest

from harness import Client, Cluster, same
from support.bank import transaction
from support.cache import ask, refused
from support.certificates import settled
from support.growth import begun
from support.imports import port_of
from support.principals import node_with_tokens

CHANGES = """
SET s 1|SET s 2 EX 100|INCR s|INCRBYFLOAT s 0.5|APPEND s x|SETRANGE s 0 y|SETBIT s 1 0|PERSIST s|EXPIRE s 100
|EXPIRE s -1|DEL s|PFADD p a|PFADD p a|GETDEL p|HSET h a 1|HINCRBY h a 1|HINCRBYFLOAT h a 1|HDEL h b|HDEL h a|SADD t a b
|SREM t a|SPOP t|ZADD z 1 a 2 b 3 c 4 d 5 e 6 f|ZINCRBY z 1 f|ZREM z a|ZPOPMIN z|ZPOPMAX z|ZREMRANGEBYRANK z 0 0
|ZREMRANGEBYSCORE z 4 4|ZREMRANGEBYLEX z - +|RPUSH l a b c|LPUSH l d|LINSERT l BEFORE a e|LSET l 0 f|LPOP l|RPOP l
|LREM l 1 e|LTRIM l 1 0|XADD x 1 a b|XADD x 2 a b|XGROUP CREATE x g 0|XGROUP CREATECONSUMER x g c
|XREADGROUP GROUP g c COUNT 1 STREAMS x >|XREADGROUP GROUP g d STREAMS x >|XCLAIM x g e 0 1|XACK x g 1
|XGROUP SETID x g 0|XGROUP DELCONSUMER x g c|XGROUP DESTROY x g|XDEL x 2
|XTRIM x MAXLEN 0|XSETID x 9|SELECT 3|SET s 1 PX 1"""


def listener(node, *command, **login):
    client = node.resp(**login)
    client.must(*command)
    return client


def test_each_change_has_the_events_of_redis(cluster, real):
    def events(client, heard):
        same(client("CONFIG", "SET", "notify-keyspace-events", "KEA"), "OK")
        heard.must("PSUBSCRIBE", "__key*@*__:*")
        for line in CHANGES.split("|"):
            client.must(*line.split())
        found = list(iter(lambda: heard.reply()[2:], ["__keyevent@3__:expired", "s"]))
        # Different keys may be in different shards.
        return sorted(found, key=lambda event: event[1] if "keyevent" in event[0] else event[0].split(":")[1])

    same(events(cluster[0].resp(), cluster[2].resp()), events(real, Client(port_of(real))))


def test_no_node_has_the_old_value_after_the_event(cluster):
    heard, writer = listener(cluster[1], "SUBSCRIBE", "__keyspace@0__:route"), cluster[0].resp()
    readers = [node.resp() for node in cluster]
    for number in range(50):
        writer.send("SET", "route", number)
        same(heard.reply()[2], "set")
        same({reader("GET", "route") for reader in readers}, {str(number)})
        writer.reply()


def test_a_commit_gives_each_kind_of_event_once_and_ends_with_the_truth(node):
    heard, client = listener(node, "SUBSCRIBE", "__keyspace@0__:k"), node.resp()
    transaction(client, ["HSET", "k", "a", 1], ["HSET", "k", "b", 1], ["EXPIRE", "k", 100])
    transaction(client, ["DEL", "k"], ["RPUSH", "k", 1])
    client.must("RENAME", "k", "other")
    same([heard.reply()[2] for _ in range(4)], ["hset", "expire", "rpush", "del"])


def test_events_that_never_come_are_refused_and_a_wide_pattern_gets_none(node):
    client, wide = node.resp(), listener(node, "PSUBSCRIBE", "*")
    for line in "SUBSCRIBE __keyevent@0__:keymiss", "PSUBSCRIBE __keyevent@*__:rename_*":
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
        with pytest.raises((ConnectionError, EOFError)):
            heard.reply()


def test_a_subscriber_outlasts_flushes_and_hears_of_each_write_between_them(cluster):
    heard, client = listener(cluster[1], "SUBSCRIBE", "__keyevent@0__:set"), cluster[0].resp()
    for number in range(20):
        client.must("SET", number, 1)
        client.must("FLUSHDB")
    same(sorted(int(heard.reply()[2]) for _ in range(20)), list(range(20)))


def test_sharded_channels_have_names_and_counts_of_their_own(cluster, real):
    def talk(client, heard):
        found = [heard(*line.split()) for line in ("HELLO 3", "SUBSCRIBE news", "PSUBSCRIBE n*", "SSUBSCRIBE news")][1:]
        found += ask(client, "PUBSUB SHARDCHANNELS|PUBSUB SHARDNUMSUB news other|SPUBLISH news 1|SPUBLISH other 2")
        return [*found, heard.reply(), heard("SUNSUBSCRIBE"), heard("SUNSUBSCRIBE"), client("SPUBLISH", "news", 3)]

    same(talk(cluster[0].resp(), cluster[3].resp()), talk(real, Client(port_of(real))))


def test_a_script_counts_the_receivers_at_all_nodes(cluster):
    listeners = [listener(node, "SUBSCRIBE", "gone") for node in cluster[1:3]]
    listeners.append(listener(cluster[3], "PSUBSCRIBE", "g*"))
    script = """redis.call('PUBLISH', 'gone', 1)
                return {redis.call('PUBLISH', 'gone', 2), redis.call('PUBLISH', 'other', 3)}"""
    same(cluster[0].resp()("EVAL", script, 0), [3, 0])
    for heard in listeners:
        same([heard.reply()[-1] for _ in range(2)], ["1", "2"])
