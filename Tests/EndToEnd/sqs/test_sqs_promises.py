# SPDX-License-Identifier: Apache-2.0
"""No message is hidden, no FIFO group changes its order, and infrastructure tools find what they expect."""

import json

import boto3
import pytest

from harness import eventually
from support.sqs import ACCOUNT, INVALID, Queue, endpoint, entries, nodes, refused, text
from support.sqs_wire import by_form, by_json, outcome


def bodies(messages):
    return "".join(message["Body"] for message in messages)


def send(queue, letters, group="a"):
    queue.send_message_batch(Entries=entries(*[{"MessageBody": each, "MessageGroupId": group} for each in letters]))


def fail_all(queue):
    while queue.receive(VisibilityTimeout=0):
        pass


def statuses(queue):
    tasks = queue.client.list_message_move_tasks(SourceArn=queue.arn, MaxResults=10)["Results"]
    return [(task["Status"], task["ApproximateNumberOfMessagesMoved"]) for task in tasks]


def test_a_queue_of_a_native_publish_keeps_delivering_and_counts_what_was_rejected(node, sqs):
    queue = Queue(sqs, "published")
    node.resp().must("QUEUE.PUBLISH", queue.name, "a")
    assert [bodies(queue.receive(VisibilityTimeout=0)) for _ in range(12)] == ["a"] * 12
    node.resp().must("QUEUE.REJECT", queue.name, queue.take()["ReceiptHandle"])
    assert queue.counts() == [0, 1, 0] and not queue.receive()
    sqs.start_message_move_task(SourceArn=queue.arn)
    assert queue.take()["Body"] == "a"


def test_letters_that_wait_for_room_are_counted_and_return_without_the_policy(node, new, fifo):
    dead = new(".fifo")
    node.resp().must("QUEUE.UPDATE", dead.name, "MAXLEN", 1)
    fifo.set(RedrivePolicy=dead.as_target())
    send(fifo, "abc")
    fail_all(fifo)
    fifo.reaches(0, 2, 0)
    send(fifo, "d")
    fifo.set(RedrivePolicy="")
    assert (bodies(dead.receive()), bodies(fifo.receive(WaitTimeSeconds=20))) == ("a", "bcd")


@pytest.mark.parametrize("is_created", [True, False])
def test_the_letters_of_all_lanes_reach_a_dead_letter_queue_that_was_deleted(node, new, queue, is_created):
    dead = new()
    queue.set(RedrivePolicy=dead.as_target())
    node.resp().must("QUEUE.UPDATE", queue.name, "LANES", 4)
    dead.delete_queue()
    if is_created:
        dead.create()
    for letter in "abcdefgh":
        queue.send(letter)
    fail_all(queue)
    queue.reaches(0, 0, 0)
    queue.delete_queue()
    queue.create().client.start_message_move_task(SourceArn=dead.arn)
    queue.reaches(8, 0, 0)


def test_a_job_that_is_deleted_after_its_last_attempt_is_no_dead_letter(new, queue):
    dead = new()
    queue.set(RedrivePolicy=dead.as_target())
    queue.send()
    queue.delete(queue.take(VisibilityTimeout=0))
    assert not queue.receive() and queue.counts() == dead.counts() == [0, 0, 0]


def test_a_batch_holds_its_group_and_a_setting_keeps_one_at_a_time(node, fifo):
    send(fifo, "abcde")
    first, second, third = fifo.receive(MaxNumberOfMessages=3)
    fifo.delete(second)
    fifo.hide(third, 0)
    assert not fifo.receive()
    fifo.hide(first, 0)
    assert bodies(fifo.receive(VisibilityTimeout=0)) == "acde"
    node.resp().must("QUEUE.UPDATE", fifo.name, "PERKEY", 1)
    assert bodies(fifo.receive()) == "a"


@pytest.mark.parametrize("words, count", [((), 1), (("PERKEY", 3), 3)])
def test_a_native_receive_gets_a_batch_only_if_it_asks(node, fifo, words, count):
    send(fifo, "abcde")
    assert len(node.resp().must("QUEUE.RECEIVE", fifo.name, "COUNT", 10, *words)) == count


def test_no_change_of_a_setting_reorders_a_group_or_stores_a_send_again(node, fifo):
    for change in ("LANES", 2), ("DEDUP", 0):
        assert "FIFO queue" in str(node.resp()("QUEUE.UPDATE", fifo.name, *change))
    fifo.set(DelaySeconds=900)
    send(fifo, "a")
    node.resp().must("QUEUE.UPDATE", fifo.name, "DEDUP", 200_000)
    fifo.set(DelaySeconds=0, DeduplicationScope="messageGroup")
    send(fifo, "ab")
    send(fifo, "c", group="other")
    fifo.set(DeduplicationScope="queue")
    send(fifo, "b")
    assert bodies(fifo.receive()) == "c" and fifo.counts() == [0, 1, 2]


def test_a_task_waits_for_a_group_in_flight_and_takes_it_to_its_lane(node, sqs, fifo):
    node.resp().must("QUEUE.DECLARE", "wide.fifo", "LANES", 4, "PERKEY", 10)
    wide = Queue(sqs, "wide.fifo")
    wide.set(ContentBasedDeduplication="true")
    for group in "12345":
        send(fifo, [group + "a", group + "b"], group)
    first = fifo.take()
    sqs.start_message_move_task(SourceArn=fifo.arn, DestinationArn=wide.arn)
    eventually("the other groups have moved", lambda: statuses(fifo) == [("RUNNING", 8)])
    fifo.hide(first, 0)
    eventually("all have moved", lambda: statuses(fifo) == [("COMPLETED", 10)])
    assert len(wide.receive()) == 10
    for group in "12345":
        send(wide, "c", group)
    assert not wide.receive() and wide.counts() == [5, 10, 0]


def test_a_failed_task_stays_failed(sqs, new, queue):
    queue.send()
    sqs.start_message_move_task(SourceArn=queue.arn)
    eventually("the task has ended", lambda: statuses(queue) == [("FAILED", 0)])
    sqs.start_message_move_task(SourceArn=queue.arn, DestinationArn=new().arn)
    eventually("both are listed", lambda: statuses(queue) == [("COMPLETED", 1), ("FAILED", 0)])


@pytest.mark.parametrize("lanes", [1, 3])
def test_a_receive_is_repeated_at_any_node_after_each_was_killed(lanes):
    with nodes(3, "--shards", 2) as cluster:
        cluster[0].resp().must("QUEUE.DECLARE", "jobs.fifo", "LANES", lanes, "LEASE", 600_000, "PERKEY", 10)
        queue = Queue(endpoint(cluster[0]).client(), "jobs.fifo")
        queue.set(ContentBasedDeduplication="true")
        for group in "123456":
            send(queue, [group + "a", group + "b", group + "c"], group)
        lost = sorted(queue.receive(ReceiveRequestAttemptId="one"), key=str)
        # A receive that has messages asks no further lane once it has taken long.
        assert len(lost) in ([10] if lanes == 1 else [3, 6, 9, 10])
        again = by_json("ReceiveMessage", QueueUrl=queue.url, MaxNumberOfMessages=10, ReceiveRequestAttemptId="one")
        for place, node in enumerate(cluster):
            node.kill()
            got = eventually("the receive is answered", lambda: again.to(cluster[place - 1]).json.get("Messages"))
            assert sorted(got, key=str) == lost
            node.start()


def test_the_trace_of_a_request_yields_to_that_of_its_message(node, queue):
    for given, expected in ({}, "Root=1"), ({"AWSTraceHeader": text("Root=2")}, "Root=2"):
        request = by_json("SendMessage", QueueUrl=queue.url, MessageBody="a", MessageSystemAttributes=given)
        request.having({"X-Amzn-Trace-Id": "Root=1"}).to(node)
        assert queue.take()["Attributes"]["AWSTraceHeader"] == expected


def test_attempt_ids_traces_and_policies_have_limits(node, new, queue):
    fifo = Queue(queue.client, "limits.fifo").create(FifoQueue="true")
    assert fifo.receive(ReceiveRequestAttemptId="a" * 128) == []
    with refused("InvalidParameterValueException", "ReceiveRequestAttemptId"):
        fifo.receive(ReceiveRequestAttemptId="a" * 129)
    for length in 1_024, 1_025:
        by_json("SendMessage", QueueUrl=queue.url, MessageBody="a").having({"X-Amzn-Trace-Id": "a" * length}).to(node)
        assert ("AWSTraceHeader" in queue.take()["Attributes"]) == (length == 1_024)
    policy = '{"redrivePermission": "denyAll"}'
    new(RedriveAllowPolicy=policy.ljust(4_096))
    with refused(INVALID, "RedriveAllowPolicy"):
        new(RedriveAllowPolicy=policy.ljust(4_097))


def test_a_fifo_queue_that_a_publish_made_keeps_one_message_at_a_time(node, queue):
    for body in "ab":
        node.resp().must("QUEUE.PUBLISH", "native.fifo", body, "KEY", "k")
    assert bodies(Queue(queue.client, "native.fifo").create(FifoQueue="true").receive()) == "a"


def test_the_last_ten_move_tasks_are_listed(new, queue):
    source = new(RedrivePolicy=queue.as_target())
    for count in 2, *[1] * 10:
        for _ in range(count):
            queue.send_message(MessageBody="a")
        queue.client.start_message_move_task(SourceArn=queue.arn, DestinationArn=source.arn)
        eventually("the task ends", lambda: statuses(queue)[0] == ("COMPLETED", count))
    assert statuses(queue) == [("COMPLETED", 1)] * 10


def test_only_the_allowed_queues_may_name_a_dead_letter_queue(new, queue):
    policy = json.dumps({"redrivePermission": "byQueue", "sourceQueueArns": [queue.arn]})
    dead = new(RedriveAllowPolicy=policy).create(RedriveAllowPolicy=policy.replace(" ", ""))
    assert dead.attributes()["RedriveAllowPolicy"] == policy
    queue.set(RedrivePolicy=dead.as_target())
    with refused(INVALID, "RedriveAllowPolicy"):
        new(RedrivePolicy=dead.as_target())
    dead.set(RedriveAllowPolicy='{"redrivePermission": "denyAll"}')
    with refused(INVALID, "RedriveAllowPolicy"):
        queue.set(RedrivePolicy=dead.as_target(2))
    for bad in "[]", '{"redrivePermission": "byQueue"}', policy.replace("byQueue", "allowAll"):
        with refused(INVALID, "RedriveAllowPolicy"):
            dead.set(RedriveAllowPolicy=bad)


def test_encryption_needs_the_word_of_the_operator_and_an_identity_a_signature(queue):
    with refused("UnsupportedOperation", "encrypted-volume"):
        queue.set(SqsManagedSseEnabled="true")
    with nodes(1, "--encrypted-volume", "true", signed=True) as [node]:
        at = endpoint(node)
        sealed = Queue(at.client(), "sealed").create(SqsManagedSseEnabled="true")
        assert sealed.attributes()["SqsManagedSseEnabled"] == "true"
        sts = boto3.client("sts", endpoint_url=at.url, aws_access_key_id=at.key_id, aws_secret_access_key=at.secret)
        assert sts.get_caller_identity()["Account"] == ACCOUNT
        assert outcome(by_form("GetCallerIdentity").to(node)) == (403, "MissingAuthenticationToken")
