# SPDX-License-Identifier: Apache-2.0
"""Blocking commands and messages reach clients at other nodes."""

import pytest

from harness import Cluster, eventually, same
from support.bank import transaction
from support.cache import ask, pipeline, refused
from support.certificates import metric, settled


def blocked(node):
    return node.redis().info("clients")["blocked_clients"]


def waiter(node, line, client=None):
    """Returns when the command has made its first attempt, whose reads the further read of its keys follows."""
    client, before = client or node.resp(), blocked(node)
    client.send(*line.split())
    eventually("it waits", lambda: blocked(node) > before)
    node.resp().must("EXISTS", *line.split())
    return client


def subscriber(node, *command):
    client = node.resp()
    client.must(*command)
    return client


@pytest.mark.parametrize("wait, push, answer", [
    ("BLPOP a b 0", "RPUSH b 1 2", ["b", "1"]),
    ("BLMPOP 0 2 a b RIGHT COUNT 5", "RPUSH c 1 2|RENAME c b", ["b", ["2", "1"]]),
    ("BLMOVE a b LEFT RIGHT 0", "MULTI|RPUSH a 1|DEL a|EXEC|RPUSH a 2", "2"),
    ("BZPOPMIN a 0", """SET a text|DEL a|EVAL "redis.call('ZADD', 'a', 2, 'm')" 0""", ["a", "m", "2"]),
    ("XREAD BLOCK 0 STREAMS a $", "XADD a 5-0 f v", [["a", [["5-0", ["f", "v"]]]]]),
])
def test_a_write_at_another_node_ends_a_wait(cluster, wait, push, answer):
    client = waiter(cluster[1], wait)
    ask(cluster[2].resp(), push)
    same(client.reply(), answer)


def test_waiters_are_served_in_their_order_and_one_that_has_gone_takes_nothing(cluster):
    gone, *clients = [waiter(cluster[0], "BLPOP turns 0") for _ in range(4)]
    gone.input.close()
    gone.socket.close()
    eventually("it has gone", lambda: metric(cluster[0], "cache_waiting_clients") == 3)
    for number, client in enumerate(clients):
        cluster[3].resp().must("RPUSH", "turns", number)
        same(client.reply(), ["turns", str(number)])


def test_waiters_at_different_nodes_are_served_in_their_order(cluster):
    clients = []
    for node in [*cluster, *cluster[::-1]]:
        clients.append(waiter(node, "BLPOP turns 0"))
        # The answer comes when every node has had the earlier notes of this one.
        node.resp().must("PUBSUB", "NUMPAT")
    for number, client in enumerate(clients):
        cluster[number % 5].resp().must("RPUSH", "turns", number)
        same(client.reply(), ["turns", str(number)])


def test_a_client_that_gives_a_token_back_does_not_pass_a_waiter(cluster):
    for number, node in enumerate(cluster):
        first, holder = waiter(cluster[number - 1], "BLPOP token 0"), node.resp()
        cluster[number - 1].resp().must("PUBSUB", "NUMPAT")
        holder.must("RPUSH", "token", "one")
        holder.send("BLPOP", "token", 0)
        same(first.reply(), ["token", "one"])
        first.must("RPUSH", "token", "two")
        same(holder.reply(), ["token", "two"])


def test_each_member_goes_to_one_of_many_waiters(cluster):
    clients = [waiter(node, "BRPOP other jobs 0") for node in cluster for _ in range(6)]
    pipeline(cluster[0].resp(), [("LPUSH", "jobs", number) for number in range(30)])
    same(sorted(int(client.reply()[1]) for client in clients), list(range(30)))


def test_a_wait_ends_by_its_timeout_or_by_another_client(cluster):
    node = cluster[0]
    client = node.resp()
    same(ask(client, "BLPOP a 0.01|MULTI|BLPOP a 0|EXEC"), [None, "OK", "QUEUED", [None]])
    number = client("CLIENT", "ID")
    for way, answer in ("TIMEOUT", None), ("ERROR", "UNBLOCKED client unblocked via CLIENT UNBLOCK"):
        waiter(node, "BLPOP a 0", client)
        same((node.resp()("CLIENT", "UNBLOCK", number, way), client.reply()), (1, answer))


def test_a_wait_and_a_subscription_outlast_the_death_of_the_key_s_leader():
    with Cluster(3, flags=["--shards", 1, "--request-timeout-ms", 20_000]) as cluster:
        cluster.start()
        settled(cluster)
        name = cluster[0].http("GET", "/v1/cache/jobs/line").json["home"]
        one, other, leader = sorted(cluster, key=lambda node: node.name == name)
        clients = [waiter(node, "BLPOP jobs 0") for node in (leader, one)]
        listener = subscriber(one, "SUBSCRIBE", "news")
        leader.kill()
        producer = other.resp()
        eventually("there is a new leader", lambda: producer("SET", "probe", 1) == "OK")
        same(ask(producer, "RPUSH jobs 1|PUBLISH news 2")[0], 1)
        same((clients[1].reply(), listener.reply()), (["jobs", "1"], ["message", "news", "2"]))
        timed, endless = waiter(one, "BLPOP jobs 1000"), waiter(one, "BLPOP jobs 0")
        one.stop()
        same(timed.reply(), None)
        with pytest.raises(ConnectionError):
            endless.reply()


def test_messages_reach_all_nodes_in_their_order(cluster):
    listeners = [subscriber(node, "SUBSCRIBE", "order:1") for node in cluster]
    pattern, client = subscriber(cluster[2], "PSUBSCRIBE", "order:*"), cluster[1].resp()
    eventually("all are counted", lambda: ask(client, "PUBSUB NUMSUB order:1|PUBSUB CHANNELS or*|PUBSUB NUMPAT")
               == [["order:1", 5], ["order:1"], 1])
    pipeline(client, [("PUBLISH", f"order:{number % 2}", number) for number in range(400)])
    same([int(pattern.reply()[3]) for _ in range(400)], list(range(400)))
    for listener in listeners:
        same([int(listener.reply()[2]) for _ in range(200)], list(range(1, 400, 2)))
    eventually("all are counted", lambda: client("PUBLISH", "order:1", 0) == 6)
    script = "EVAL", "redis.call('PUBLISH', 'other', 0)", 0
    eventually("a transaction counts all too", lambda: transaction(
        client, ["PUBLISH", "order:1", 0], script, ["PUBLISH", "order:2", 0]) == [6, None, 1])


def test_a_transaction_publishes_once_and_only_if_it_commits(cluster):
    listener, client = subscriber(cluster[3], "SUBSCRIBE", "done"), cluster[0].resp()
    refused(client("EVAL", "redis.call('PUBLISH', 'done', 'failed') error('no')", 0), "ERR")
    same(ask(client, "WATCH a|SET a 1|MULTI|PUBLISH done conflict|EXEC")[-1], None)
    transaction(client, ["INCR", "a"], ["PUBLISH", "done", "multi"], ["INCR", "b"])
    client.must("EVAL", "redis.call('PUBLISH', 'done', 'script')", 0)
    client.must("PUBLISH", "done", "alone")
    same([listener.reply()[2] for _ in range(3)], ["multi", "script", "alone"])


@pytest.mark.parametrize("place", [0, 1, 2], ids=["one thread", "I/O threads", "two loops"])
def test_the_messages_of_a_node_s_scripts_have_the_order_of_their_commits(cluster, place):
    listener, clients = subscriber(cluster[3], "SUBSCRIBE", "count"), [cluster[place].resp() for _ in range(8)]
    # Short rounds have many commits that clients of different threads share, and the last has long pipelines.
    first = 1
    for depth in [2] * 200 + [50]:
        for client in clients * depth:
            client.send("EVAL", "redis.call('PUBLISH', 'count', redis.call('INCR', KEYS[1]))", 1, "count")
        same([int(listener.reply()[2]) for _ in range(8 * depth)], list(range(first, first + 8 * depth)))
        first += 8 * depth


def test_a_subscriber_that_reads_nothing_is_closed(cluster):
    listener, client = subscriber(cluster[0], "SUBSCRIBE", "flood"), cluster[0].resp()
    eventually("it is closed", lambda: client("PUBLISH", "flood", "x" * 2**21) == 0)
    assert "33554432 at most" in cluster[0].log()
    listener.socket.close()
    refused(client("SUBSCRIBE", "x" * 1_025), "LIMIT", "1024 bytes")


def test_a_subscriber_that_is_behind_can_still_subscribe(cluster):
    listener, client = subscriber(cluster[0], "SUBSCRIBE", "early"), cluster[0].resp()
    for _ in range(16):
        same(client("PUBLISH", "early", "x" * 2**20), 1)
    late = [f"late-{number}" for number in range(3)]
    for channel in late:
        listener.send("SUBSCRIBE", channel)
        eventually("the message has a receiver", lambda channel=channel: client("PUBLISH", channel, "result") == 1)
    pushes = [listener.reply()[:2] for _ in range(16 + 2 * len(late))]
    same([channel for kind, channel in pushes if kind == "message"], ["early"] * 16 + late)


def test_subscriptions_and_lists_of_channels_are_bounded():
    with Cluster(1, flags=["--shards", 1]) as cluster:
        cluster.start()
        listener, client = cluster[0].resp(), cluster[0].resp()
        for first in range(0, 131_072, 4_096):
            listener.send("SUBSCRIBE", *range(first, first + 4_096))
            same([listener.reply() for _ in range(4_096)][-1][2], first + 4_096)
        refused(listener("SUBSCRIBE", "more"), "LIMIT", "131072 channels")
        refused(client("PUBSUB", "CHANNELS"), "", "16384 names")
        refused(client("PUBSUB", "NUMSUB", *range(16_385)), "LIMIT", "16384 channels")
        same(len(client("PUBSUB", "CHANNELS", "?")), 10)
        for number in range(64):
            client.must("PSUBSCRIBE", f"*{number:01023}")
        longer = "*" + "x" * 65
        refused(client("PSUBSCRIBE", longer), "LIMIT", "65536 bytes")
        same(ask(client, f"PUNSUBSCRIBE *{0:01023}|PSUBSCRIBE {longer}")[1], ["psubscribe", longer, 64])
