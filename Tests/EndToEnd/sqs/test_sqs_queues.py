# SPDX-License-Identifier: Apache-2.0
"""Queues are made, found, changed and removed by SQS's actions, and are the native queues of the same names."""

import concurrent.futures
import time

import pytest

from harness import eventually
from support.sqs import INVALID, Queue, endpoint, refused, text
from support.sqs_wire import stats

DEFAULTS = {"VisibilityTimeout": "30", "MessageRetentionPeriod": "345600", "DelaySeconds": "0",
            "ReceiveMessageWaitTimeSeconds": "0", "MaximumMessageSize": "1048576"}
BOUNDS = {"VisibilityTimeout": (0, 43_200), "MessageRetentionPeriod": (60, 1_209_600), "DelaySeconds": (0, 900),
          "ReceiveMessageWaitTimeSeconds": (0, 20), "MaximumMessageSize": (1_024, 1_048_576)}
FIFO_DEFAULTS = {"FifoQueue": "true", "ContentBasedDeduplication": "false", "DeduplicationScope": "queue",
                 "FifoThroughputLimit": "perQueue"}


def test_a_new_queue_has_amazons_defaults(node, sqs):
    queue, before = Queue(sqs, "Az09-_".ljust(80, "x")), int(time.time())
    assert sqs.create_queue(QueueName=queue.name)["QueueUrl"] == queue.url
    assert sqs.get_queue_url(QueueName=queue.name)["QueueUrl"] == queue.url
    found = queue.attributes()
    assert found.items() >= (DEFAULTS | {"QueueArn": queue.arn}).items()
    assert not found.keys() & {"RedrivePolicy", *FIFO_DEFAULTS}
    assert before <= int(found["CreatedTimestamp"]) == int(found["LastModifiedTimestamp"]) <= time.time()
    assert queue.get_queue_attributes(AttributeNames=["DelaySeconds"])["Attributes"] == {"DelaySeconds": "0"}
    settings = stats(node, queue.name)["settings"]
    assert (settings["lease_ms"], settings["ttl_ms"], settings["max_attempts"]) == (30_000, 345_600_000, 0)


def test_a_fifo_queue_has_attributes_of_its_own(new):
    queue = new(".fifo", FifoQueue="True")
    assert queue.attributes().items() >= FIFO_DEFAULTS.items()
    changes = {"ContentBasedDeduplication": "true", "DeduplicationScope": "messageGroup",
               "FifoThroughputLimit": "perMessageGroupId"}
    queue.set(**changes)
    assert queue.attributes().items() >= changes.items()


@pytest.mark.parametrize("name", BOUNDS)
def test_an_attribute_takes_its_bounds_and_nothing_beyond(queue, name):
    least, most = BOUNDS[name]
    for value in least, most:
        queue.set(**{name: value})
        assert queue.attributes().items() >= (DEFAULTS | {name: str(value)}).items()
    for value in least - 1, most + 1, "many", 1 << 70:
        with refused("InvalidAttributeValue", name, least, most):
            queue.set(**{name: value})
    assert queue.attributes()[name] == str(most)


def test_visibility_and_retention_are_the_lease_and_the_ttl(node, new):
    settings = stats(node, new(VisibilityTimeout=0, MessageRetentionPeriod=60).name)["settings"]
    assert (settings["lease_ms"], settings["ttl_ms"]) == (1, 60_000)


def test_a_change_moves_only_the_later_date(queue):
    created = queue.attributes()["CreatedTimestamp"]
    eventually("the date moves",
               lambda: queue.set(DelaySeconds=1) or queue.attributes()["LastModifiedTimestamp"] > created)
    assert queue.attributes()["CreatedTimestamp"] == created


def test_creating_again_compares_only_the_named_attributes(sqs, new):
    queue = new(VisibilityTimeout=5, DelaySeconds=7)
    before = queue.attributes()
    queue.create().create(DelaySeconds=7, MessageRetentionPeriod=345_600)
    for name in "VisibilityTimeout", "DelaySeconds":
        with refused("QueueNameExists", name):
            queue.create(**{name: 6})
    assert queue.attributes() == before


def test_creating_adopts_a_queue_that_a_publish_made(node, sqs):
    node.resp().must("QUEUE.PUBLISH", "early", "work")
    queue = Queue(sqs, "early").create(VisibilityTimeout=77)
    assert (queue.attributes()["VisibilityTimeout"], queue.take()["Body"]) == ("77", "work")


def test_a_natively_declared_queue_has_the_defaults_of_the_labels(node, sqs):
    node.resp().must("QUEUE.DECLARE", "native", "LEASE", 9_000, "TTL", 120_000)
    expected = DEFAULTS | {"VisibilityTimeout": "9", "MessageRetentionPeriod": "120"}
    assert Queue(sqs, "native").attributes().items() >= expected.items()


@pytest.mark.parametrize("name, harmless, promising", [
    ("Policy", "", '{"Statement": [{"Effect": "Deny"}]}'), ("KmsMasterKeyId", "", "alias/key"),
    ("SqsManagedSseEnabled", "false", "true"),
])
def test_a_protection_that_is_not_there_is_refused(new, name, harmless, promising):
    queue = new(KmsDataKeyReusePeriodSeconds=300, **{name: harmless})
    with refused("UnsupportedOperation", name):
        queue.set(DelaySeconds=5, **{name: promising})
    assert queue.attributes()["DelaySeconds"] == "0"


def test_lists_come_in_pages_and_leave_out_names_that_sqs_forbids(node, sqs):
    urls = [Queue(sqs, f"page-{number}").create().url for number in range(5)]
    Queue(sqs, "pagf").create()
    for name in "page-0.a", "page-0.b", "page-0.c", "page-3".ljust(81, "x"):
        node.resp().must("QUEUE.DECLARE", name)
    assert sqs.list_queues(QueueNamePrefix="page-")["QueueUrls"] == urls
    pages = sqs.get_paginator("list_queues").paginate(QueueNamePrefix="page-", PaginationConfig={"PageSize": 2})
    assert [page["QueueUrls"] for page in pages] == [urls[:2], urls[2:4], urls[4:]]
    with refused("QueueDoesNotExist"):
        Queue(sqs, "page-0.a").send()


def test_tags_are_added_replaced_and_removed_up_to_fifty(sqs):
    sqs.create_queue(QueueName="tagged", tags={"team": "a", "old": "x", "DelaySeconds": "9"})
    queue = Queue(sqs, "tagged")
    queue.tag_queue(Tags={"team": "büro 7", "empty": ""})
    queue.untag_queue(TagKeys=["old", "absent"])
    assert queue.list_queue_tags()["Tags"] == {"team": "büro 7", "empty": "", "DelaySeconds": "9"}
    assert queue.attributes()["DelaySeconds"] == "0"
    queue.tag_queue(Tags={f"tag-{number}": "x" for number in range(47)})
    with refused(INVALID, 50):
        queue.tag_queue(Tags={"one-more": "x"})
    assert len(queue.list_queue_tags()["Tags"]) == 50


def test_concurrent_changes_at_all_nodes_are_all_kept(cluster, queue):
    views = [Queue(endpoint(node).client(), queue.name) for node in cluster] * 2
    with concurrent.futures.ThreadPoolExecutor(len(BOUNDS)) as pool:
        for step in range(1, 6):
            wanted = {name: str(least + step) for name, (least, _) in BOUNDS.items()}
            list(pool.map(lambda view, name: view.set(**{name: wanted[name]}), views, wanted))
            assert queue.attributes().items() >= wanted.items()


def test_a_node_reads_labels_again_before_it_refuses_and_after_a_while(cluster, new):
    queue = new(MaximumMessageSize=1_024)
    other = Queue(endpoint(cluster[1]).client(), queue.name)
    attributes = {"name": text("value")}
    fitting = "x" * (1_024 - len("nameStringvalue"))
    other.send(fitting, MessageAttributes=attributes)
    with refused(INVALID, 1_024):
        other.send(fitting + "x", MessageAttributes=attributes)
    queue.set(MaximumMessageSize=2_048)
    other.send("x" * 2_048)
    queue.set(DelaySeconds=900)
    eventually("the other node delays", lambda: other.send() and queue.counts()[2])


def test_a_purge_and_a_native_update_keep_the_labels_and_a_delete_does_not(node, new):
    queue = new(DelaySeconds=900)
    queue.tag_queue(Tags={"team": "a"})
    for delay in 0, 0, 0, 900, 900, 900:
        queue.send(DelaySeconds=delay)
    queue.take()
    assert queue.counts() == [2, 1, 3]
    queue.purge_queue()
    queue.purge_queue()
    node.resp().must("QUEUE.UPDATE", queue.name, "MAXLEN", 5)
    assert queue.counts() == [0, 0, 0]
    assert (queue.attributes()["DelaySeconds"], queue.list_queue_tags()["Tags"]) == ("900", {"team": "a"})
    queue.delete_queue()
    assert node.resp()("QUEUE.STATS", queue.name) is None
    queue.create().send()
    assert queue.counts() == [1, 0, 0] and "Tags" not in queue.list_queue_tags()
