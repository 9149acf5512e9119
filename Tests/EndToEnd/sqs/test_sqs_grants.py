# SPDX-License-Identifier: Apache-2.0
"""Each action needs the grant of the native operation behind it."""

import pytest

from support.sqs import Queue, endpoint, entries, nodes, refused

VERBS = ["read", "write", "admin"]
# Each takes a queue and the receipt of a message in it.
ACTIONS = {
    "CreateQueue": (["admin"], lambda q, _: Queue(q.client, f"{q.name}-new").create()),
    "CreateQueue-existing": (VERBS, lambda q, _: q.create(VisibilityTimeout=30)),
    "GetQueueUrl": (VERBS, lambda q, _: q.client.get_queue_url(QueueName=q.name)),
    "GetQueueAttributes": (VERBS, lambda q, _: q.attributes()),
    "ListQueueTags": (VERBS, lambda q, _: q.list_queue_tags()),
    "SetQueueAttributes": (["admin"], lambda q, _: q.set(DelaySeconds=1)),
    "TagQueue": (["admin"], lambda q, _: q.tag_queue(Tags={"a": "b"})),
    "UntagQueue": (["admin"], lambda q, _: q.untag_queue(TagKeys=["a"])),
    "DeleteQueue": (["admin"], lambda q, _: q.delete_queue()),
    "PurgeQueue": (["admin"], lambda q, _: q.purge_queue()),
    "SendMessage": (["write"], lambda q, _: q.send()),
    "SendMessageBatch": (["write"], lambda q, _: q.send_message_batch(Entries=entries({"MessageBody": "x"}))),
    "ReceiveMessage": (["read"], lambda q, _: q.receive()),
    "DeleteMessage": (["read"], Queue.delete),
    "DeleteMessageBatch": (["read"], lambda q, receipt: q.delete_message_batch(Entries=entries(receipt))),
    "ChangeMessageVisibility": (["read"], lambda q, receipt: q.hide(receipt, 0)),
    "ChangeMessageVisibilityBatch": (["read"], lambda q, receipt: q.change_message_visibility_batch(
        Entries=entries(receipt | {"VisibilityTimeout": 0}))),
    "ListMessageMoveTasks": (["admin"], lambda q, _: q.client.list_message_move_tasks(SourceArn=q.arn)),
}


@pytest.fixture(scope="module")
def cluster():
    with nodes(1, "--shards", 2, signed=True) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def clients(node):
    grants = {verb: [f"{verb} queue:queue-*"] for verb in VERBS} | {"stranger": ["read,write,admin queue:other-*"]}
    return {name: client_with(node, name, *own) for name, own in grants.items()}


def client_with(node, name, *grants):
    return endpoint(node, node.create_token(f"as-{name}", *grants)).client()


def denied():
    return refused("AccessDenied", status=403)


@pytest.mark.parametrize("verbs, action", ACTIONS.values(), ids=ACTIONS)
def test_an_action_needs_its_verb_for_its_queue(clients, queue, verbs, action):
    queue.send(), queue.send()
    receipt, before = {"ReceiptHandle": queue.take()["ReceiptHandle"]}, queue.attributes()
    for name in clients.keys() - verbs:
        with denied():
            action(Queue(clients[name], queue.name), receipt)
    assert queue.attributes() == before
    for name in verbs:
        action(Queue(clients[name], queue.name), receipt)


def test_lists_show_only_queues_with_some_grant(sqs, clients, new, queue):
    own, other = new(RedrivePolicy=queue.as_target()), Queue(sqs, "other-1").create(RedrivePolicy=queue.as_target())
    assert clients["stranger"].list_queues()["QueueUrls"] == [other.url]
    for verb in VERBS:
        assert clients[verb].list_queues()["QueueUrls"] == sqs.list_queues(QueueNamePrefix="queue-")["QueueUrls"]
        assert clients[verb].list_dead_letter_source_queues(QueueUrl=queue.url)["queueUrls"] == [own.url]


def test_creating_without_admin_adopts_nothing(node, sqs, clients):
    node.resp().must("QUEUE.PUBLISH", "queue-early", "work")
    Queue(clients["write"], "queue-early").create()
    assert Queue(sqs, "queue-early").create(DelaySeconds=5).attributes()["DelaySeconds"] == "5"


def test_a_policy_and_a_move_task_need_grants_for_their_targets(node, clients, new, queue):
    dead, both = new(), client_with(node, "both", "write,admin queue:queue-*")
    for change in Queue(clients["admin"], queue.name).set, Queue(clients["admin"], "queue-unmade").create:
        with denied():
            change(RedrivePolicy=dead.as_target())
    Queue(both, queue.name).set(RedrivePolicy=dead.as_target())
    for _ in range(3):
        queue.send_message_batch(Entries=entries(*[{"MessageBody": "x"}] * 10))
        queue.receive(VisibilityTimeout=0)
    queue.receive()
    dead.reaches(30, 0, 0)
    task = {"SourceArn": dead.arn, "DestinationArn": queue.arn, "MaxNumberOfMessagesPerSecond": 1}
    for client in clients.values():
        with denied():
            client.start_message_move_task(**task)
    handle = both.start_message_move_task(**task)["TaskHandle"]
    for name in clients.keys() - {"admin"}:
        with denied():
            clients[name].cancel_message_move_task(TaskHandle=handle)
    clients["admin"].cancel_message_move_task(TaskHandle=handle)
