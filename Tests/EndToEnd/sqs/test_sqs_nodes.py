# SPDX-License-Identifier: Apache-2.0
"""SQS under a node's settings and when nodes fail."""

import contextlib
import os

import pytest

from harness import HOST, Cluster, connect, eventually
from support.certificates import settled
from support.proxies import documented, example, front_of, running
from support.small_disk import fill, small_disk
from support.sqs import ACCOUNT, INVALID, Queue, endpoint, nodes, refused
from support.sqs_celery import finish_tasks, kill_leader
from support.sqs_wire import by_json, outcome, stats

# One 5xx can end kombu's receiving.
RETRYING = example("haproxy", "SQS.md")


def test_settings_give_the_url_and_bound_messages_waits_and_services():
    with nodes(1, "--shards", 1, "--sqs-url", "https://localhost:81", "--max-message-bytes", 2_048,
               "--max-http-connections", 16) as [node]:
        queue = Queue(endpoint(node).client(), "jobs").create()
        assert queue.client.list_queues()["QueueUrls"] == [f"https://localhost:81/{ACCOUNT}/jobs"]
        assert queue.attributes()["MaximumMessageSize"] == "2048"
        with refused(INVALID, 2_048):
            queue.send("x" * 2_049)
        poll = by_json("ReceiveMessage", QueueUrl="jobs", WaitTimeSeconds=20)
        with contextlib.ExitStack() as stack:
            for _ in range(8):
                stack.callback(node.request(*poll).close)
            eventually("half of the connections wait", lambda: stats(node, "jobs")["waiters"] == 8)
            with refused("RequestThrottled", status=503):
                queue.take()
            queue.send()
        node.flags = ["--serve", "locks,cache"]
        node.restart()
        assert outcome(poll.to(node)) == (503, "ServiceUnavailable")


def test_a_lost_majority_gives_5xx_and_labels_and_receipts_outlive_it():
    with nodes(3, "--shards", 1, "--request-timeout-ms", 2_000) as cluster:
        [shard] = cluster[0].http("GET", "/v1/cluster/overview").json["shards"]
        [leader] = [node for node in cluster if node.name == shard["leader"]]
        queue = Queue(endpoint(leader).client(), "jobs").create(DelaySeconds=900)
        queue.send(DelaySeconds=0)
        message = queue.take(VisibilityTimeout=600)
        for node in cluster:
            if node is not leader:
                node.kill()
        # Which of the two it is depends on whether the leader has stepped down by now.
        send = by_json("SendMessage", QueueUrl="jobs", MessageBody="x")
        assert outcome(send.to(leader)) in [(500, "InternalError"), (503, "ServiceUnavailable")]
        with refused("ServiceUnavailable", status=503):
            queue.attributes()
        leader.kill()
        cluster.start()
        settled(cluster)
        assert queue.counts()[:2] == [0, 1] and queue.attributes()["DelaySeconds"] == "900"
        queue.delete(message)
        assert queue.counts()[:2] == [0, 0]


@pytest.mark.needs("haproxy")
def test_celery_behind_a_proxy_finishes_all_tasks_while_a_node_is_killed(tmp_path):
    with nodes(3, "--shards", 3, signed=True) as cluster:
        front = front_of(cluster)
        with running("haproxy", documented("haproxy", cluster, front).replace("mode http", RETRYING), front):
            finish_tasks(endpoint(cluster[0])._replace(port=front.http_port), tmp_path, lambda: kill_leader(cluster))


@pytest.mark.needs("haproxy")
def test_the_documented_proxy_repeats_a_refused_request_whose_body_came_after_its_head():
    with nodes(1, "--shards", 1, "--serve", "locks,cache") as [refusing], nodes(1, "--shards", 1) as cluster:
        front = front_of(cluster)

        def status_at(port):
            with connect(port) as link, link.makefile("rb") as answer:
                link.sendall(b"POST / HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nContent-Length: 17\r\n"
                             b"Content-Type: application/x-www-form-urlencoded\r\n\r\n")
                assert answer.readline() + answer.readline() == b"HTTP/1.1 100 Continue\r\n\r\n"
                link.sendall(b"Action=ListQueues")
                return int(answer.readline().split()[1])

        settings = ["listen sqs", f"bind {HOST}:{front.http_port}", RETRYING,
                    f"server refusing {HOST}:{refusing.http_port}", f"server serving {HOST}:{cluster[0].http_port}"]
        with running("haproxy", "\n ".join(settings), front):
            assert status_at(refusing.http_port) == 503
            assert [status_at(front.http_port) for _ in range(4)] == [200] * 4


@pytest.mark.parametrize("fault", ["kill", "pause"])
def test_long_polls_at_other_nodes_get_no_error_when_the_leader_fails(fault):
    with nodes(3, "--shards", 1) as cluster, contextlib.ExitStack() as stack:
        [shard] = cluster[0].http("GET", "/v1/cluster/overview").json["shards"]
        [leader] = [node for node in cluster if node.name == shard["leader"]]
        others = [node for node in cluster if node is not leader]
        queue = Queue(endpoint(others[0]).client(), "jobs").create()
        poll = by_json("ReceiveMessage", QueueUrl="jobs", WaitTimeSeconds=20)
        polls = [stack.enter_context(contextlib.closing(node.request(*poll))) for node in others]
        eventually("both wait", lambda: stats(leader, "jobs")["waiters"] == 2)
        getattr(leader, fault)()
        polls += [stack.enter_context(contextlib.closing(node.request(*poll))) for node in others]
        for _ in polls:
            queue.send()
        answers = [(answer.status, b'"Body":"work"' in answer.read()) for answer in (p.getresponse() for p in polls)]
        assert answers == [(200, True)] * 4


@pytest.mark.needs("mounts")
def test_a_full_disk_gives_5xx_and_loses_no_message_or_dead_letter():
    with small_disk() as disk, Cluster(1, flags=["--shards", 4, "--wal-segment-bytes", "1MiB"]) as cluster:
        [node] = cluster
        node.data = f"{disk}/data"
        node.start()
        settled(cluster)
        dead = Queue(endpoint(node).client(), "dead").create()
        queue = Queue(dead.client, "jobs").create(RedrivePolicy=dead.as_target())
        queue.send("doomed")
        doomed = queue.take(VisibilityTimeout=600)
        fill(f"{disk}/filler")
        send, stored = by_json("SendMessage", QueueUrl="jobs", MessageBody="x" * 100_000), 0
        while (answer := send.to(node)).status == 200:
            stored += 1
        assert answer.status in (500, 503) and "disk" in answer.text, answer
        end = by_json("ChangeMessageVisibility", QueueUrl="jobs", ReceiptHandle=doomed["ReceiptHandle"],
                      VisibilityTimeout=0)
        end.to(node)
        look = by_json("ReceiveMessage", QueueUrl="jobs", VisibilityTimeout=600)
        look.to(node)
        os.remove(f"{disk}/filler")
        eventually("the node writes again", lambda: end.to(node).status < 500 and look.to(node).status == 200)
        node.kill()
        node.start()
        dead.reaches(1, 0, 0)
        assert dead.take()["Body"] == "doomed"
        eventually("all are counted", lambda: sum(queue.counts()) in (stored, stored + (answer.status == 500)))
