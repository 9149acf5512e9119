# SPDX-License-Identifier: Apache-2.0
"""`syncline queue restore` brings one queue of a backup back into a running cluster."""

import signal

import pytest

from harness import Cluster, eventually, fields, same
from support.backups import backup, brought_back
from support.cache import ask, pipeline
from support.growth import begun
from support.imports import disturbed
from support.released_data import sqs


@pytest.fixture
def node():
    with Cluster(1, flags=["--shards", 4]) as cluster:
        cluster.start()
        begun(cluster)
        yield cluster[0]


@pytest.fixture
def file(tmp_path):
    return tmp_path / "backup"


def stats(client, queue="jobs"):
    return fields(client.must("QUEUE.STATS", queue))


def drained(client):
    messages = []
    while batch := list(map(fields, client.must("QUEUE.RECEIVE", "jobs", "COUNT", 1_000))):
        client.must("QUEUE.ACK", "jobs", *(message["receipt"] for message in batch))
        messages += batch
    return messages


def test_a_deleted_queue_returns_with_its_settings_and_each_key_in_order(node, file):
    client = node.resp()
    ask(client, "QUEUE.DECLARE jobs LANES 3 LEASE 600000 MAXATTEMPTS 4 DEADLETTER graves MAXLEN 900 PERKEY 2"
                "|QUEUE.PUBLISH jobs-too old|SET key old")
    sent = [(f"key-{number % 7}", str(number)) for number in range(140)]
    pipeline(client, [("QUEUE.PUBLISH", "jobs", body, "KEY", key) for key, body in sent])
    client.must("QUEUE.RECEIVE", "jobs", "COUNT", 3)
    backup(node, file)
    before = stats(client)
    ask(client, "QUEUE.DELETE jobs|QUEUE.PURGE jobs-too|SET key new")
    report = brought_back(node, "queue", "jobs", file, "--dry-run")
    same((report["messages"], report["declared"], client("QUEUE.STATS", "jobs")), (140, True, None))
    same(brought_back(node, "queue", "jobs", file)["messages"], 140)
    same(stats(client)["settings"], before["settings"])
    received = [(message["key"], message["body"]) for message in drained(client)]
    same(*(sorted(each, key=lambda pair: pair[0]) for each in (received, sent)))
    same((stats(client, "jobs-too")["ready"], client("GET", "key")), (0, "new"))


def test_messages_keep_their_properties_and_their_times_run_on(node, file):
    client = node.resp()
    client.must("QUEUE.PUBLISH", "jobs", "dead")
    client.must("QUEUE.REJECT", "jobs", fields(client.must("QUEUE.RECEIVE", "jobs")[0])["receipt"])
    client.must("QUEUE.PUBLISH", "jobs", b"\xff\x00", "PRIORITY", 7, "TENANT", "shop", "HEADER", "kind", b"\xfe")
    ask(client, "QUEUE.PUBLISH jobs later DELAY 9000000 TTL 20000000|QUEUE.PUBLISH jobs brief TTL 3000")
    backup(node, file)

    def look():
        ready, late = (fields(client.must("QUEUE.PEEK", "jobs", "STATE", state)[0]) for state in ("ready", "delayed"))
        return [ready[name] for name in ("body", "priority", "tenant", "headers")], late["due_at"], late["expires_at"]

    eventually("the brief message expires", lambda: stats(client)["expired_total"] == 1)
    before = look()
    client.must("QUEUE.PURGE", "jobs")
    report = brought_back(node, "queue", "jobs", file)
    same([report[name] for name in ("messages", "expired", "dead", "declared")], [3, 1, 1, False])
    after = look()
    same((after[0], after[1:]), (before[0], pytest.approx(before[1:], abs=60_000, rel=0)))
    (letter,) = map(fields, client.must("QUEUE.PEEK", "jobs", "STATE", "dead"))
    same((letter["body"], fields(letter["dead_letter"])["cause"]), ("dead", "rejected"))
    report = brought_back(node, "queue", "jobs", file, "--append")
    same((report["messages"], report["duplicates"]), (0, 3))
    client.must("QUEUE.PURGE", "jobs")
    brought_back(node, "queue", "jobs", file, "--dead")
    same([stats(client)[state] for state in ("ready", "dead")], [2, 0])


def test_a_queue_with_messages_takes_more_only_on_request_and_only_if_they_fit(node, file):
    client = node.resp()
    client.must("QUEUE.PUBLISHMANY", "jobs", "a", "b")
    backup(node, file)
    ask(client, "QUEUE.PURGE jobs|QUEUE.PUBLISH jobs new|QUEUE.UPDATE jobs MAXLEN 2 OVERFLOW DROPOLDEST")
    assert "max-length, overflow" in brought_back(node, "queue", "jobs", file, "--append", status=1)
    assert "--append" in brought_back(node, "queue", "jobs", file, "--settings", "keep", status=1)
    assert "--max-length" in brought_back(node, "queue", "jobs", file, "--settings", "keep", "--append", status=1)
    assert "no queue 'job'" in brought_back(node, "queue", "job", file, status=1)
    client.must("QUEUE.UPDATE", "jobs", "MAXLEN", 3)
    brought_back(node, "queue", "jobs", file, "--settings", "keep", "--append")
    same(fields(stats(client)["settings"])["max_length"], 3)
    client.must("QUEUE.PURGE", "jobs")
    # A second purge must not make the messages pass for duplicates.
    brought_back(node, "queue", "jobs", file, "--settings", "backup")
    same(fields(stats(client)["settings"])["max_length"], 0)
    same([message["body"] for message in drained(client)], ["a", "b"])
    same(brought_back(node, "queue", "jobs", file, status=1)["duplicates"], 2)


def test_a_message_that_waits_for_a_retry_stays_first_of_its_key(node, file):
    client = node.resp()
    ask(client, "QUEUE.PUBLISH jobs first KEY k|QUEUE.PUBLISH jobs second KEY k")
    client.must("QUEUE.NACK", "jobs", fields(client.must("QUEUE.RECEIVE", "jobs")[0])["receipt"], "DELAY", 9_000_000)
    backup(node, file)
    client.must("QUEUE.PURGE", "jobs")
    brought_back(node, "queue", "jobs", file)
    same([message["body"] for message in drained(client)], ["first", "second"])


def test_an_interrupted_restore_goes_on_without_storing_a_message_twice(node, file):
    client, bodies = node.resp(), [f"body-{number}" for number in range(600)]
    client.must("QUEUE.PUBLISHMANY", "jobs", *bodies)
    backup(node, file)
    client.must("QUEUE.PURGE", "jobs")
    status, _ = disturbed(node, file, b"body-300", lambda process, _: process.kill(), ("queue", "restore", "jobs"))
    assert status == -signal.SIGKILL and 0 < stats(client)["ready"] < 600
    brought_back(node, "queue", "jobs", file, "--append")
    same([message["body"] for message in drained(client)], bodies)


def test_the_messages_of_an_sqs_queue_keep_their_attributes(node, file):
    attributes = {"size": {"DataType": "Number", "StringValue": "7"}}
    sqs(node, "CreateQueue", QueueName="jobs.fifo", Attributes={"FifoQueue": "true"})
    sqs(node, "SendMessage", QueueUrl="jobs.fifo", MessageBody="job", MessageAttributes=attributes, MessageGroupId="g",
        MessageDeduplicationId="one")
    backup(node, file)
    sqs(node, "PurgeQueue", QueueUrl="jobs.fifo")
    brought_back(node, "queue", "jobs.fifo", file)
    (message,) = sqs(node, "ReceiveMessage", QueueUrl="jobs.fifo", MessageAttributeNames=["All"],
                     AttributeNames=["All"])["Messages"]
    same((message["Body"], message["MessageAttributes"], message["Attributes"]["MessageGroupId"]),
         ("job", attributes, "g"))


def described(node, queue):
    attributes = sqs(node, "GetQueueAttributes", QueueUrl=queue, AttributeNames=["All"])["Attributes"]
    return attributes, sqs(node, "ListQueueTags", QueueUrl=queue)


@pytest.mark.parametrize("since", ["PING", "QUEUE.PUBLISH jobs.fifo new KEY g|QUEUE.PURGE jobs.fifo"],
                         ids=["missing", "made-by-a-publish"])
def test_an_sqs_queue_returns_with_its_attributes_and_tags(node, file, since):
    client = node.resp()
    sqs(node, "CreateQueue", QueueName="jobs.fifo", tags={"team": "shop", "empty": ""},
        Attributes={"FifoQueue": "true", "ContentBasedDeduplication": "true", "DelaySeconds": "7",
                    "VisibilityTimeout": "99", "MaximumMessageSize": "2048", "ReceiveMessageWaitTimeSeconds": "3"})
    backup(node, file)
    before = described(node, "jobs.fifo")
    ask(client, f"QUEUE.DELETE jobs.fifo|{since}")
    for is_declared in True, False:
        same(brought_back(node, "queue", "jobs.fifo", file)["declared"], is_declared)
    same(described(node, "jobs.fifo"), before)
    sqs(node, "SetQueueAttributes", QueueUrl="jobs.fifo", Attributes={"DelaySeconds": "0"})
    assert "DelaySeconds" in brought_back(node, "queue", "jobs.fifo", file, status=1)


def test_a_paused_queue_returns_paused(node, file):
    client = node.resp()
    ask(client, "QUEUE.PUBLISH jobs old|QUEUE.PAUSE jobs PUBLISH|QUEUE.PAUSE jobs CONSUME")
    backup(node, file)
    client.must("QUEUE.DELETE", "jobs")
    brought_back(node, "queue", "jobs", file)
    same([stats(client)[name] for name in ("ready", "publish_paused", "consume_paused")], [1, 1, 1])


@pytest.mark.parametrize("graves", ["graves", "{jobs}.dead"])
def test_dead_letters_return_with_their_sources_and_can_be_redriven(node, file, graves):
    client, sent = node.resp(), [(f"key-{number % 5}", str(number)) for number in range(20)]
    ask(client, f"QUEUE.DECLARE jobs LANES 3 DEADLETTER {graves}|QUEUE.UPDATE {graves} LEASE 77000")
    pipeline(client, [("QUEUE.PUBLISH", "jobs", body, "KEY", key) for key, body in sent])
    while batch := client.must("QUEUE.RECEIVE", "jobs", "COUNT", 100):
        client.must("QUEUE.REJECT", "jobs", *(fields(message)["receipt"] for message in batch), "REASON", "no stock")
    eventually("all have moved", lambda: stats(client, graves)["ready"] == 20 and not stats(client)["dead"])
    backup(node, file)
    before = stats(client, graves)["settings"]
    ask(client, f"QUEUE.DELETE jobs|QUEUE.DELETE {graves}")
    for queue in "jobs", graves:
        brought_back(node, "queue", queue, file)
    same(stats(client, graves)["settings"], before)
    letters = [fields(fields(each)["dead_letter"]) for each in client.must("QUEUE.PEEK", graves, "COUNT", 100)]
    same([(each["origin"], each["cause"], each["reason"]) for each in letters], [("jobs", "rejected", "no stock")] * 20)
    client.must("QUEUE.REDRIVE", graves)
    eventually("all are back", lambda: stats(client)["ready"] == 20)
    received = [(message["key"], message["body"]) for message in drained(client)]
    same(*(sorted(each, key=lambda pair: pair[0]) for each in (received, sent)))
