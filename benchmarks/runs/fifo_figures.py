# SPDX-License-Identifier: Apache-2.0
"""Prints what one FIFO group and long lists of queues cost three nodes, and checks that kills leave no job waiting."""

import contextlib
import itertools
import statistics
import threading
import time
import uuid
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPException
from pathlib import Path
from typing import Any

from harness import Cluster, eventually
from support.sqs import Queue, endpoint, entries, nodes
from support.sqs_wire import by_json

from .memory_figures import report

MESSAGES, ROUNDS, KILLS, WORKERS = 3_000, 5, 9, 8


def cost(cluster: Cluster, work: Callable[[], object]) -> float:
    """Returns the median of the milliseconds of processor time that all nodes use for the work."""
    def used() -> float:
        files = [file for node in cluster for file in Path(f"/proc/{node.process.pid}/task").glob("*/schedstat")]
        return sum(int(file.read_text().split()[0]) for file in files) / 1e6

    def once() -> float:
        before = used()
        work()
        return used() - before

    return statistics.median(once() for _ in range(ROUNDS))


def jobs(first: int, groups: int) -> list[dict[str, Any]]:
    return entries(*[{"MessageBody": str(number), "MessageGroupId": str(number % groups),
                      "MessageDeduplicationId": uuid.uuid4().hex} for number in range(first, first + 10)])


def receipts(messages: list[Any]) -> list[dict[str, Any]]:
    return entries(*[{"ReceiptHandle": message["ReceiptHandle"]} for message in messages])


def groups(cluster: Cluster) -> None:
    queue = Queue(endpoint(cluster[0]).client(), "groups.fifo").create()

    def pass_through(count: int) -> None:
        for first in range(0, MESSAGES, 10):
            queue.send_message_batch(Entries=jobs(first, groups=count))
        while messages := queue.receive():
            queue.delete_message_batch(Entries=receipts(messages))

    one, many = cost(cluster, lambda: pass_through(1)), cost(cluster, lambda: pass_through(MESSAGES))
    report("processor time for a message of one group, against many groups", one / many)


def lists(cluster: Cluster) -> None:
    native, paginator, costs = cluster[0].resp(), endpoint(cluster[0]).client().get_paginator("list_queues"), []
    for numbers in range(1_000), range(1_000, 10_000):
        for number in numbers:
            native.must("QUEUE.DECLARE", f"queue-{number}")
        costs.append(cost(cluster, lambda: list(paginator.paginate(PaginationConfig={"PageSize": 1_000}))))
    report("processor time for listing 10,000 queues, against 1,000", costs[1] / costs[0])


def kills(cluster: Cluster) -> None:
    queue = Queue(endpoint(cluster[0]).client(), "jobs.fifo").create(VisibilityTimeout=3_600)
    turns, is_calm, is_over = itertools.cycle(cluster), threading.Event(), threading.Event()
    done: list[int] = []

    def call(action: str, **members: Any) -> Any:
        """Repeats the request at other nodes, as an SDK does behind a balancer."""
        while True:
            with contextlib.suppress(OSError, HTTPException):
                if (answer := by_json(action, QueueUrl=queue.url, **members).to(next(turns))).status == 200:
                    return answer.json

    def produce() -> int:
        sent = 0
        while not is_calm.is_set():
            call("SendMessageBatch", Entries=jobs(sent, groups=100))
            sent += 10
        return sent

    def work() -> None:
        while not is_over.is_set():
            terms = {"MaxNumberOfMessages": 10, "WaitTimeSeconds": 2, "ReceiveRequestAttemptId": uuid.uuid4().hex}
            if messages := call("ReceiveMessage", **terms).get("Messages"):
                done.extend(int(message["Body"]) for message in messages)
                call("DeleteMessageBatch", Entries=receipts(messages))

    with ThreadPoolExecutor(WORKERS + 1) as pool, contextlib.ExitStack() as stack:
        stack.callback(is_over.set)
        stack.callback(is_calm.set)
        producer = pool.submit(produce)
        for _ in range(WORKERS):
            pool.submit(work)
        for node in itertools.islice(itertools.cycle(cluster), KILLS):
            time.sleep(3)
            node.kill()
            node.start()
        is_calm.set()
        sent = producer.result()
        with contextlib.suppress(AssertionError):
            eventually("all jobs are done", lambda: len(done) >= sent)
    assert len(set(done)) == sent, f"Only {len(set(done))} of {sent} jobs were done."
    assert sorted(done, key=lambda job: job % 100) == sorted(set(done), key=lambda job: (job % 100, job)), \
        "A job was done twice or out of order."
    report(f"jobs that were all done once and in order, with {KILLS} kills", sent)


def main() -> None:
    for part in groups, lists, kills:
        with nodes(3) as cluster:
            part(cluster)


if __name__ == "__main__":
    main()
