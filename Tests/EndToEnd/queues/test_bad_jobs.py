# SPDX-License-Identifier: Apache-2.0
"""Neither a job that kills its worker nor a lost answer costs other jobs their attempts."""

import pytest

from harness import Cluster, eventually, fields, same


@pytest.fixture(scope="module")
def node():
    with Cluster(1) as cluster:
        cluster.start()
        yield cluster[0]


@pytest.fixture(scope="module")
def ask(node):
    return node.resp().must


def receive(ask, queue, *options):
    return [fields(message) for message in ask("QUEUE.RECEIVE", queue, "COUNT", 8, *options)]


def test_only_the_jobs_that_kill_their_workers_die(ask):
    def stats():
        return fields(ask("QUEUE.STATS", "jobs"))

    ask("QUEUE.DECLARE", "jobs", "MAXATTEMPTS", 2)
    ask("QUEUE.PUBLISHMANY", "jobs", "good", "bad", *["good"] * 8, "bad", "good")
    while stats()["ready"]:
        ask("QUEUE.CONSUMER", "OPEN", "jobs", "worker", "TTL", 1_000)
        while (jobs := receive(ask, "jobs", "CONSUMER", "worker")) and all(job["body"] == "good" for job in jobs):
            ask("QUEUE.ACK", "jobs", *(job["receipt"] for job in jobs))
        eventually("the worker is lost", lambda: stats()["in_flight"] == 0)
    same([fields(letter)["body"] for letter in ask("QUEUE.PEEK", "jobs", "STATE", "DEAD")], ["bad", "bad"])


@pytest.mark.parametrize("lanes", [1, 4])
def test_a_recalled_receive_costs_no_attempt(ask, lanes):
    queue = f"recalled-{lanes}"
    ask("QUEUE.DECLARE", queue, "LANES", lanes)
    for body in "abcdef":
        ask("QUEUE.PUBLISH", queue, body)
    same(len(receive(ask, queue, "ID", "lost")), 6)
    same(ask("QUEUE.RECALL", queue, "other"), "OK")
    same(receive(ask, queue), [])
    same(ask("QUEUE.RECALL", queue, "lost"), "OK")
    same([message["attempts"] for message in receive(ask, queue)], [1] * 6)


def test_a_receive_is_recalled_by_http(node, ask):
    ask("QUEUE.PUBLISH", "by-http", "a")
    same(len(node.http("POST", "/v1/queues/by-http/receive", {"id": "lost"}).json["messages"]), 1)
    answer = node.http("DELETE", "/v1/queues/by-http/receives/lost")
    same((answer.status, answer.json), (200, {"id": "lost"}))
    same([message["attempts"] for message in receive(ask, "by-http")], [1])
