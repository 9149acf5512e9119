# SPDX-License-Identifier: Apache-2.0
"""Redrive policies and move tasks, between queues that the ring places anywhere."""

import json

import pytest

from harness import eventually
from support.sqs import INVALID, Queue, entries, refused, text
from support.sqs_wire import stats


@pytest.fixture
def dead(new):
    return new()


@pytest.fixture
def source(new, dead):
    return new(RedrivePolicy=dead.as_target())


def bury(source, count):
    sent = [source.send()["MessageId"] for _ in range(count)]
    eventually("all have failed", lambda: not source.receive(VisibilityTimeout=0) and source.counts() == [0, 0, 0])
    return sent


def task_of(dead, status):
    def tasks():
        return dead.client.list_message_move_tasks(SourceArn=dead.arn)["Results"]

    return eventually(f"the task is {status}", lambda: [task for task in tasks() if task["Status"] == status])[0]


@pytest.mark.parametrize("count", [1, "1000"])
def test_a_policy_is_returned_as_it_was_given_and_can_be_removed(node, queue, dead, count):
    def native():
        return [stats(node, queue.name)["settings"][name] for name in ("dead_letter", "max_attempts")]

    queue.set(RedrivePolicy=dead.as_target(count))
    assert queue.attributes()["RedrivePolicy"] == dead.as_target(count)
    assert native() == [dead.name, int(count)]
    queue.create(RedrivePolicy=dead.as_target(int(count))).set(RedrivePolicy="")
    assert "RedrivePolicy" not in queue.attributes() and native() == ["", 0]


def test_a_bad_policy_changes_and_creates_nothing(sqs, queue, dead, fifo):
    before = sqs.list_queues()["QueueUrls"]
    for policy in ["{", "[]", json.dumps({"maxReceiveCount": 1}), *map(dead.as_target, [0, 1_001, "many"]),
                   Queue(sqs, "absent").as_target(), fifo.as_target()]:
        for change in queue.set, Queue(sqs, "unmade").create:
            with refused(INVALID, "RedrivePolicy"):
                change(RedrivePolicy=policy)
    for each, target in (fifo, dead), (queue, queue):
        with refused(INVALID):
            each.set(RedrivePolicy=target.as_target())
    assert "RedrivePolicy" not in queue.attributes() and sqs.list_queues()["QueueUrls"] == before


def test_without_a_policy_a_message_never_dies(queue):
    queue.send()
    assert [len(queue.receive(VisibilityTimeout=0)) for _ in range(12)] == [1] * 12


def test_many_sources_share_a_target_and_get_their_messages_back(sqs, new, dead):
    sources, sent = [new(RedrivePolicy=dead.as_target(2)) for _ in range(6)], {}
    for source in sources:
        sent[source.arn] = source.send(MessageAttributes={"n": text("1", "Number")})["MessageId"]
        source.take(VisibilityTimeout=0)
        source.hide(source.take(), 0)
        assert not source.receive()
    dead.reaches(6, 0, 0)
    letters = dead.receive(AttributeNames=["All"], MessageAttributeNames=["All"], VisibilityTimeout=0)
    assert {each["Attributes"]["DeadLetterQueueSourceArn"]: each["MessageId"] for each in letters} == sent
    for each in letters:
        assert each["Attributes"]["ApproximateReceiveCount"] == "3"
        assert each["MessageAttributes"] == {"n": text("1", "Number")}
    sqs.start_message_move_task(SourceArn=dead.arn)
    task = task_of(dead, "COMPLETED")
    assert (task["ApproximateNumberOfMessagesMoved"], task["ApproximateNumberOfMessagesToMove"]) == (6, 6)
    assert task["SourceArn"] == dead.arn and not task.keys() & {"TaskHandle", "DestinationArn"}
    for source in sources:
        back = source.take()
        assert (back["MessageId"], back["Attributes"]["ApproximateReceiveCount"]) == (sent[source.arn], "1")
        assert "DeadLetterQueueSourceArn" not in back["Attributes"] and source.counts() == [0, 1, 0]
    dead.reaches(0, 0, 0)


def test_a_dead_letter_keeps_its_stamps_and_a_redrive_clears_the_second(sqs, source, dead):
    def received(message):
        return int(message["Attributes"]["ApproximateFirstReceiveTimestamp"])

    source.send()
    first = source.take(VisibilityTimeout=1)
    bury(source, 0)
    letter = dead.take(VisibilityTimeout=0)
    # Each shard has its own clock, which is turned into the calendar anew for each answer.
    for stamp in "SentTimestamp", "ApproximateFirstReceiveTimestamp":
        assert int(letter["Attributes"][stamp]) == pytest.approx(int(first["Attributes"][stamp]), abs=900)
    sqs.start_message_move_task(SourceArn=dead.arn)
    assert received(source.take()) > received(first) + 900


def test_the_receipt_of_a_message_that_has_moved_away_counts_as_gone(source, dead):
    source.send()
    late = source.take(VisibilityTimeout=0)
    bury(source, 0)
    source.delete(late)
    assert dead.counts() == [1, 0, 0]


def test_a_dead_letter_of_a_fifo_queue_frees_its_group(new, fifo):
    dead = new(".fifo")
    fifo.set(RedrivePolicy=dead.as_target())
    fifo.send_message_batch(Entries=entries(*[{"MessageBody": body, "MessageGroupId": "a"} for body in "12"]))
    fifo.take(VisibilityTimeout=0)
    second = fifo.take()
    letter = dead.take()
    assert (letter["Body"], letter["Attributes"]["MessageGroupId"], second["Body"]) == ("1", "a", "2")


def test_the_sources_of_a_queue_are_listed_in_pages(sqs, new, queue, dead):
    new(RedrivePolicy=queue.as_target())
    assert dead.list_dead_letter_source_queues()["queueUrls"] == []
    urls = sorted(new(RedrivePolicy=dead.as_target()).url for _ in range(3))
    pages = sqs.get_paginator("list_dead_letter_source_queues").paginate(
        QueueUrl=dead.url, PaginationConfig={"PageSize": 2})
    assert [page["queueUrls"] for page in pages] == [urls[:2], urls[2:]]


def test_a_task_moves_the_messages_of_all_lanes_to_its_destination(node, sqs, source, dead, queue):
    node.resp().must("QUEUE.UPDATE", source.name, "LANES", 3)
    for count in 4, 2:
        sent = [dead.send("sent here")["MessageId"], *bury(source, count - 1)]
        dead.reaches(count, 0, 0)
        sqs.start_message_move_task(SourceArn=dead.arn, DestinationArn=queue.arn)
        task = task_of(dead, "COMPLETED")
        assert (task["DestinationArn"], task["ApproximateNumberOfMessagesMoved"]) == (queue.arn, count)
        assert sorted(queue.take()["MessageId"] for _ in sent) == sorted(sent)
        dead.reaches(0, 0, 0)


def test_a_task_whose_destination_is_full_fails_and_loses_nothing(node, sqs, source, dead, queue):
    node.resp().must("QUEUE.UPDATE", queue.name, "MAXLEN", 1)
    queue.send()
    bury(source, 2)
    dead.reaches(2, 0, 0)
    sqs.start_message_move_task(SourceArn=dead.arn, DestinationArn=queue.arn)
    assert task_of(dead, "FAILED")["FailureReason"].startswith("2 of the messages")
    dead.reaches(2, 0, 0)


def test_a_slow_task_excludes_a_second_and_is_cancelled(node, sqs, source, dead):
    bury(source, 30)
    dead.reaches(30, 0, 0)
    handle = sqs.start_message_move_task(SourceArn=dead.arn, MaxNumberOfMessagesPerSecond=1)["TaskHandle"]
    task = task_of(dead, "RUNNING")
    assert (task["TaskHandle"], task["MaxNumberOfMessagesPerSecond"]) == (handle, 1)
    assert task["StartedTimestamp"] >= 1_000 * int(dead.attributes()["CreatedTimestamp"])
    with refused("UnsupportedOperation"):
        sqs.start_message_move_task(SourceArn=dead.arn)
    eventually("one has moved", lambda: task_of(dead, "RUNNING")["ApproximateNumberOfMessagesMoved"])
    assert 0 < sqs.cancel_message_move_task(TaskHandle=handle)["ApproximateNumberOfMessagesMoved"] < 30
    task_of(dead, "CANCELLED")
    eventually("the redrive has ended", lambda: stats(node, dead.name)["redrive_left"] == 0)
    eventually("each is in one queue", lambda: 0 < dead.counts()[0] == 30 - source.counts()[0])


def test_a_task_needs_queues_and_a_handle_that_exist_and_a_rate_within_bounds(sqs, source, dead):
    absent = Queue(sqs, "absent").arn
    for action, members in [(sqs.start_message_move_task, {"SourceArn": absent}),
                            (sqs.start_message_move_task, {"SourceArn": dead.arn, "DestinationArn": absent}),
                            (sqs.list_message_move_tasks, {"SourceArn": absent}),
                            (sqs.cancel_message_move_task, {"TaskHandle": "nonsense"})]:
        with refused("ResourceNotFoundException", status=404):
            action(**members)
    with refused(INVALID, "MaxNumberOfMessagesPerSecond", 500):
        sqs.start_message_move_task(SourceArn=dead.arn, MaxNumberOfMessagesPerSecond=501)
    assert "Results" not in sqs.list_message_move_tasks(SourceArn=dead.arn)
