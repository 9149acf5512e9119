# SPDX-License-Identifier: Apache-2.0
"""Bad input gets SQS's own error, which names the parameter and its bounds, and nothing is stored."""

import pytest

from support.sqs import INVALID, MISSING, Queue, entries, refused, text

GOOD = {"MessageBody": "x", "ReceiptHandle": "x", "VisibilityTimeout": 1}
BATCHES = {"send_message_batch": ["MessageBody"], "delete_message_batch": ["ReceiptHandle"],
           "change_message_visibility_batch": ["ReceiptHandle", "VisibilityTimeout"]}
BAD_ATTRIBUTES = [
    *[{name: text("x")} for name in ["AWS.sender", "amazon.x", ".a", "a.", "a..b", "a b", "", "n" * 257]],
    {"a": text("")}, {"a": text("x", "Text")}, {"a": text("x", "Number")}, {"a": text("x", "Binary")},
    {"a": {"DataType": "String", "BinaryValue": b"x"}}, {"a": text("x" * 65_537)},
]
BAD_REQUESTS = [
    ("send_message", {}, [MISSING, "MessageBody"]),
    ("send", {"body": ""}, [MISSING, "MessageBody"]),
    ("send", {"body": "x" * (1 << 20) + "x"}, [INVALID, 1 << 20]),
    *[("send", {"body": f"a{each}"}, ["InvalidMessageContents"]) for each in "\0\x0b\x1f\ufffe\uffff"],
    *[("send", {"DelaySeconds": each}, [INVALID, "DelaySeconds", 900]) for each in (-1, 901, 1 << 64)],
    *[("send", {"MessageAttributes": each}, [INVALID]) for each in BAD_ATTRIBUTES],
    ("send", {"MessageAttributes": dict.fromkeys("abcdefghijk", text("x"))}, [INVALID, 10]),
    ("send", {"MessageSystemAttributes": {"SenderId": text("admin")}}, [INVALID]),
    ("send", {"MessageDeduplicationId": "a"}, [INVALID, "MessageDeduplicationId"]),
    *[("receive", {name: each}, [INVALID, name, most])
      for name, least, most in [("MaxNumberOfMessages", 1, 10), ("WaitTimeSeconds", 0, 20),
                                ("VisibilityTimeout", 0, 43_200)] for each in (least - 1, most + 1)],
    ("delete_message", {}, [MISSING, "ReceiptHandle"]),
    ("send_message_batch", {"Entries": entries(*[{"MessageBody": "x" * 524_289}] * 2)},
     ["BatchRequestTooLong", 1 << 20]),
    ("get_queue_attributes", {"AttributeNames": ["Colour"]}, ["InvalidAttributeName", "Colour"]),
    *[("set", {"DelaySeconds": 5, name: value}, ["InvalidAttributeName", name])
      for name, value in [("Colour", "red"), ("QueueArn", "x"), ("ContentBasedDeduplication", "true"),
                          ("DeduplicationScope", "queue"), ("FifoThroughputLimit", "perQueue")]],
    ("list_dead_letter_source_queues", {"MaxResults": 1_001}, [INVALID, "MaxResults", 1_000]),
    ("add_permission", {"Label": "a", "AWSAccountIds": ["1"], "Actions": ["*"]}, ["UnsupportedOperation", "grant"]),
    ("remove_permission", {"Label": "a"}, ["UnsupportedOperation", "grant"]),
]
ORDERED = {"MessageGroupId": "!" * 128, "MessageDeduplicationId": "~" * 128}


@pytest.fixture
def unchanged(queue):
    queue.send()
    before = queue.attributes()
    yield queue
    assert queue.attributes() == before


@pytest.mark.parametrize("action, members, error", BAD_REQUESTS)
def test_a_bad_request_changes_nothing(unchanged, action, members, error):
    with refused(*error):
        getattr(unchanged, action)(**members)


@pytest.mark.parametrize("action", BATCHES)
def test_a_bad_batch_is_refused_as_a_whole(unchanged, action):
    for ids, *error in [("", "EmptyBatchRequest"), ("abcdefghijk", "TooManyEntriesInBatchRequest", 10),
                        ("aba", "BatchEntryIdsNotDistinct"), ("a.", "InvalidBatchEntryId", 80),
                        (["a", "b" * 81], "InvalidBatchEntryId", 80)]:
        with refused(*error):
            getattr(unchanged, action)(Entries=[{"Id": id} | {k: GOOD[k] for k in BATCHES[action]} for id in ids])


@pytest.mark.parametrize("members, error", [
    ({}, [MISSING, "QueueName"]),
    *[({"QueueName": name}, [INVALID, 80]) for name in ["a.b", "a b", "ü", "{a}", "a#1", "a/b", "n" * 81]],
    ({"QueueName": "a.fifo"}, [INVALID]),
    *[({"QueueName": name, "Attributes": {"FifoQueue": "true"}}, [INVALID]) for name in ["a", "n" * 76 + ".fifo"]],
    ({"QueueName": "a", "Attributes": {"Colour": "red"}}, ["InvalidAttributeName", "Colour"]),
    *[({"QueueName": "a.fifo", "Attributes": {"FifoQueue": "true", name: "odd"}}, ["InvalidAttributeValue", name])
      for name in ["DelaySeconds", "ContentBasedDeduplication", "DeduplicationScope", "FifoThroughputLimit"]],
    ({"QueueName": "a", "tags": {str(number): "x" for number in range(51)}}, [INVALID, 50]),
])
def test_a_bad_queue_is_not_created(node, sqs, members, error):
    with refused(*error):
        sqs.create_queue(**members)
    assert all(each["name"].startswith("queue-") for each in node.http("GET", "/v1/queues").json["queues"])


def test_a_fifo_message_needs_a_group_an_id_and_no_delay(new):
    queue = new(".fifo")
    for name, kind in ("MessageGroupId", MISSING), ("MessageDeduplicationId", INVALID):
        lacking = {other: value for other, value in ORDERED.items() if other != name}
        with refused(kind, name):
            queue.send(**lacking)
        with refused(kind, name):
            queue.send_message_batch(Entries=entries(*[{"MessageBody": "x"} | each for each in (ORDERED, lacking)]))
        for value in "a b", "ü", "\x7f", "x" * 129:
            with refused(INVALID, name, 128):
                queue.send(**ORDERED | {name: value})
    with refused(INVALID, "DelaySeconds"):
        queue.send(DelaySeconds=1, **ORDERED)
    assert queue.counts() == [0, 0, 0]
    queue.send(**ORDERED)
    assert queue.counts() == [1, 0, 0]


def test_no_action_finds_or_revives_a_deleted_queue(node, sqs, queue):
    queue.send()
    message = queue.take()
    # The front end does not learn of this, and still has the queue's labels.
    node.resp().must("QUEUE.DELETE", queue.name)
    for action in [queue.send, queue.receive, queue.attributes, queue.list_queue_tags, queue.purge_queue,
                   queue.delete_queue, queue.list_dead_letter_source_queues, lambda: queue.set(DelaySeconds=1),
                   lambda: queue.tag_queue(Tags={"a": "b"}), lambda: queue.untag_queue(TagKeys=["a"]),
                   lambda: queue.delete(message), lambda: queue.hide(message, 1),
                   lambda: queue.send_message_batch(Entries=entries({"MessageBody": "x"})),
                   lambda: sqs.get_queue_url(QueueName=queue.name)]:
        with refused("QueueDoesNotExist"):
            action()
    assert node.resp()("QUEUE.STATS", queue.name) is None


def test_boto3_raises_its_typed_errors(sqs, queue):
    with pytest.raises(sqs.exceptions.QueueDoesNotExist):
        Queue(sqs, "absent").send()
    with pytest.raises(sqs.exceptions.QueueNameExists):
        queue.create(DelaySeconds=1)
    with pytest.raises(sqs.exceptions.EmptyBatchRequest):
        queue.send_message_batch(Entries=[])


def test_a_full_queue_and_too_many_labels_are_over_the_limit(node, unchanged):
    node.resp().must("QUEUE.UPDATE", unchanged.name, "MAXLEN", 1)
    with refused("OverLimit", status=403):
        unchanged.send()
    with refused("OverLimit", status=403):
        unchanged.tag_queue(Tags={str(number): "語" * 256 for number in range(50)})
    assert "Tags" not in unchanged.list_queue_tags()


def test_a_paused_queue_is_unavailable(node, unchanged):
    node.resp().must("QUEUE.PAUSE", unchanged.name, "PUBLISH")
    with refused("ServiceUnavailable", status=503):
        unchanged.send()
