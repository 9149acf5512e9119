# SPDX-License-Identifier: Apache-2.0
"""Receives, long polls, deletes and changes of visibility, also with receipts that come late."""

import contextlib
import json

import pytest

from harness import eventually
from support.sqs import INVALID, entries, refused
from support.sqs_wire import by_json, stats


@contextlib.contextmanager
def polling(node, queue, **members):
    with contextlib.closing(node.request(*by_json("ReceiveMessage", QueueUrl=queue.url, **members))) as connection:
        eventually("the receive waits", lambda: stats(node, queue.name)["waiters"] == 1)
        yield connection


def outcomes(answer):
    assert all(each["SenderFault"] and each["Message"] for each in answer["Failed"])
    return [each["Id"] for each in answer["Successful"]], {each["Id"]: each["Code"] for each in answer["Failed"]}


def test_a_receive_takes_one_message_unless_it_asks_for_more(queue):
    for number in range(12):
        queue.send(str(number))
    assert [each["Body"] for each in queue.receive_message()["Messages"]] == ["0"]
    assert len(queue.receive()) == 10 and queue.counts() == [1, 11, 0]


def test_a_delay_of_the_queue_applies_to_later_messages_that_name_none(queue):
    queue.send("earlier")
    queue.set(DelaySeconds=900)
    queue.send("delayed")
    queue.send("own", DelaySeconds=0)
    assert [each["Body"] for each in queue.receive()] == ["earlier", "own"] and queue.counts() == [0, 2, 1]


@pytest.mark.parametrize("usual, members", [(0, {"WaitTimeSeconds": 20}), (20, {})])
def test_a_long_poll_gets_what_is_sent_at_another_node(cluster, new, usual, members):
    queue = new(ReceiveMessageWaitTimeSeconds=usual)
    with polling(cluster[1], queue, **members) as connection:
        queue.send()
        assert json.load(connection.getresponse())["Messages"][0]["Body"] == "work"


def test_a_long_poll_ends_without_messages(node, queue):
    assert by_json("ReceiveMessage", QueueUrl=queue.url, WaitTimeSeconds=1).to(node).json == {}


def test_a_long_poll_whose_client_leaves_takes_nothing(cluster, queue):
    for node in cluster:
        with polling(node, queue, WaitTimeSeconds=20, VisibilityTimeout=600):
            pass
        # The usual deadline would let the wait run out by itself.
        eventually("the wait has ended", lambda: stats(node, queue.name)["waiters"] == 0, within=15)
    queue.send()
    assert queue.take()["Attributes"]["ApproximateReceiveCount"] == "1"


@pytest.mark.parametrize("usual, members", [(30, {"VisibilityTimeout": 0}), (0, {})])
def test_a_timeout_of_zero_leaves_the_message_visible_and_counts(new, usual, members):
    queue = new(VisibilityTimeout=usual)
    queue.send()
    for count in "123":
        assert queue.take(WaitTimeSeconds=0, **members)["Attributes"]["ApproximateReceiveCount"] == count


def test_any_receipt_deletes_a_message_of_a_standard_queue_in_any_state(node, queue):
    for meanwhile in lambda _: None, lambda _: queue.take(), lambda late: queue.hide(late, 600):
        queue.send()
        late = queue.take(VisibilityTimeout=0)
        meanwhile(late)
        queue.delete(late)
        assert queue.counts() == [0, 0, 0]
        queue.delete(late)
    assert stats(node, queue.name)["acked_total"] == 3


def test_a_fifo_queue_refuses_a_late_receipt(fifo):
    fifo.send(MessageGroupId="a")
    late = fifo.take(VisibilityTimeout=0)
    with refused(INVALID, "ReceiptHandle"):
        fifo.hide(late, 600)
    current = fifo.take()
    with refused(INVALID, "The receipt handle has expired"):
        fifo.hide(late, 0)
    with refused(INVALID, "ReceiptHandle"):
        fifo.delete(late)
    assert fifo.counts() == [0, 1, 0]
    fifo.delete(current)
    fifo.delete(current)
    assert fifo.counts() == [0, 0, 0]


def test_a_new_timeout_replaces_the_old_and_a_late_one_delays_the_message(queue):
    queue.send()
    message = queue.take(VisibilityTimeout=600)
    queue.hide(message, 1)
    queue.reaches(1, 0, 0)
    queue.hide(message, 600)
    assert queue.counts() == [0, 0, 1] and queue.receive() == []


def test_a_longer_timeout_extends_the_lease(node, queue):
    queue.send()
    message = queue.take()
    queue.hide(message, 3_600)
    shown = node.http("GET", f"/v1/queues/{queue.name}/messages/{message['MessageId']}").json
    assert shown["state"] == "in_flight" and shown["due"] - shown["published"] >= 3_600_000


def test_an_earlier_receipt_changes_the_visibility_of_a_message_that_the_next_worker_has(queue):
    queue.send()
    first = queue.take()
    queue.hide(first, 0)
    queue.hide(first, 0)
    assert queue.take()["Attributes"]["ApproximateReceiveCount"] == "2"
    queue.hide(first, 600)
    assert queue.counts() == [0, 1, 0]
    queue.hide(first, 0)
    assert queue.counts() == [1, 0, 0]
    queue.delete(first)
    with refused(INVALID, "Message does not exist or is not available for visibility timeout change"):
        queue.hide(first, 1)


def test_a_released_message_comes_again_at_once_and_in_a_fifo_queue_behind_other_groups(queue, fifo):
    for each, order in (queue, ["a1", "b1"]), (fifo, ["b1", "a1"]):
        for body in "a1", "a2", "b1":
            each.send(body, **{"MessageGroupId": body[0]} if each is fifo else {})
        first, _ = each.receive(MaxNumberOfMessages=2)
        each.hide(first, 0)
        assert [message["Body"] for message in each.receive()] == order


def test_a_receipt_that_was_never_given_for_this_queue_is_refused(new, queue):
    other = new()
    queue.send(), other.send()
    own = queue.take()["ReceiptHandle"]
    forged = own[:-3] + ("1" if own[-3] == "0" else "0") + own[-2:]
    for receipt in "nonsense", own[:-4], forged, other.take()["ReceiptHandle"]:
        with refused("ReceiptHandleIsInvalid"):
            queue.delete_message(ReceiptHandle=receipt)
        with refused("ReceiptHandleIsInvalid"):
            queue.change_message_visibility(ReceiptHandle=receipt, VisibilityTimeout=0)
    assert queue.counts() == other.counts() == [0, 1, 0]


def test_a_bad_entry_of_a_batch_fails_alone(queue):
    sent = queue.send_message_batch(Entries=entries(
        {"MessageBody": "a"}, {"MessageBody": "\0"}, {"MessageBody": "b"}, {"MessageBody": "x", "DelaySeconds": 901},
        {"MessageBody": "c"}))
    assert outcomes(sent) == (["0", "2", "4"], {"1": "InvalidMessageContents", "3": "InvalidParameterValue"})
    got = queue.receive()
    assert [each["MessageId"] for each in got] == [each["MessageId"] for each in sent["Successful"]]
    receipts = [{"ReceiptHandle": each} for each in ["nonsense", *[each["ReceiptHandle"] for each in got]]]
    changes = [each | {"VisibilityTimeout": seconds} for each, seconds in zip(receipts, [0, 0, 43_201, 600])]
    changed = queue.change_message_visibility_batch(Entries=entries(*changes))
    assert outcomes(changed) == (["1", "3"], {"0": "ReceiptHandleIsInvalid", "2": "InvalidParameterValue"})
    assert queue.counts() == [1, 2, 0]
    deleted = queue.delete_message_batch(Entries=entries(*receipts))
    assert outcomes(deleted) == (["1", "2", "3"], {"0": "ReceiptHandleIsInvalid"}) and queue.counts() == [0, 0, 0]
