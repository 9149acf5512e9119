# SPDX-License-Identifier: Apache-2.0
"""Pipelines publishes and acks to real nodes, and counts the log entries that they take."""

import pytest

from harness import Cluster, Refusal, fields, same


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3) as cluster:
        cluster.start()
        yield cluster


def pipeline(client, commands):
    """Sends the commands in one piece."""
    frames = (f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words) for words in commands)
    client.socket.sendall("".join(frames).encode())
    return [client.reply() for _ in commands]


def entry(message_id):
    return int(message_id.split("-")[0])


def received(client, queue):
    return [fields(message) for message in client.must("QUEUE.RECEIVE", queue, "COUNT", 100)]


def test_publishes_to_different_queues_share_entries_and_keep_their_order(cluster):
    client, queues = cluster[0].resp(), ["red", "green", "blue"]
    for queue in queues:
        client.must("QUEUE.PUBLISH", queue, "first")
    bodies = [str(number) for number in range(10)]
    ids = pipeline(client, [("QUEUE.PUBLISH", queue, body) for body in bodies for queue in queues])
    for place, queue in enumerate(queues):
        own = ids[place::3]
        assert len({entry(message_id) for message_id in own}) < len(own) / 2
        same([(message["id"], message["body"]) for message in received(client, queue)][1:], list(zip(own, bodies)))


def test_a_full_queue_takes_some_of_a_run(cluster):
    client = cluster[1].resp()
    client.must("QUEUE.DECLARE", "small", "MAXBYTES", 6)
    answers = pipeline(client, [("QUEUE.PUBLISH", "small", body) for body in ("abc", "defg", "hi", "jk", "l")])
    codes = [answer.split()[0] if isinstance(answer, Refusal) else None for answer in answers]
    same(codes, [None, "FULL", None, "FULL", None])
    same([message["body"] for message in received(client, "small")], ["abc", "hi", "l"])


def test_a_run_that_guessed_one_lane_takes_the_lanes_in_turn(cluster):
    cluster[0].resp().must("QUEUE.DECLARE", "wide", "LANES", 2)
    ids = pipeline(cluster[1].resp(), [("QUEUE.PUBLISH", "wide", "m")] * 6)
    # An id of the second lane has the lane as its third part.
    same(sorted(message_id.count("-") for message_id in ids), [1, 1, 1, 2, 2, 2])


def test_acks_share_entries_and_are_not_overtaken(cluster):
    client = cluster[2].resp()
    client.must("QUEUE.PUBLISHMANY", "work", *range(40))
    for body in "ab":
        before = client.must("QUEUE.PUBLISH", "work", body, "KEY", "k")
    receipts = [message["receipt"] for message in received(client, "work")]
    # An ack of two receipts is part of no run, so only the router can gather these.
    acks = [("QUEUE.ACK", "work", *receipts[place:place + 2]) for place in range(0, 40, 2)]
    answers = pipeline(client, acks + [("QUEUE.ACK", "work", receipts[40])] * 2 + [("QUEUE.RECEIVE", "work")])
    same(answers[:-1], [2] * 20 + [1, 0])
    same(fields(answers[-1][0])["body"], "b")
    assert entry(client.must("QUEUE.PUBLISH", "work", "after")) - entry(before) < 15


def test_a_subscriber_gets_credit_for_a_run_of_acks(cluster):
    client = cluster[0].resp()
    bodies = [f"m{number}" for number in range(8)]
    ids = pipeline(client, [("QUEUE.PUBLISH", "pushed", body) for body in bodies])
    client.must("HELLO", 3)
    same(client.must("QUEUE.SUBSCRIBE", "pushed", "CREDIT", 4), 1)
    messages = [fields(client.reply()[2]) for _ in range(4)]
    same(pipeline(client, [("QUEUE.ACK", "pushed", message["receipt"]) for message in messages]), [1] * 4)
    messages += [fields(client.reply()[2]) for _ in range(4)]
    same([(message["id"], message["body"]) for message in messages], list(zip(ids, bodies)))
