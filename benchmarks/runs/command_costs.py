# SPDX-License-Identifier: Apache-2.0
"""Loads on consumer groups, lists and bitmaps, and what they cost the servers in processor time and log entries."""

import random
import time
from collections.abc import Callable, Iterable
from typing import Any

from harness import Client, Node, Refusal, same
from support.certificates import metric

from .cache_figures import Server, clients_of
from .members import Command, additions, member

# One measurement has so many operations, which each number of clients divides.
OPERATIONS = 960
GROUP = "workers"
# It makes one operation for each of the clients at the same time. They are workers, and each has a producer.
Step = Callable[[list[Client], list[Client]], None]
# It prepares a server for a measurement, outside of the measured time.
Work = Callable[[Server], Step]


def send(clients: list[Client], *command: object) -> None:
    for client in clients:
        client.send(*command)


def replies(clients: list[Client]) -> list[Any]:
    answers = [client.reply() for client in clients]
    assert not any(each is None or isinstance(each, Refusal) for each in answers), f"the answers are {answers}"
    return answers


def microseconds(server: Server, work: Work, count: int) -> float:
    """Returns the processor time of an operation. Each node takes its turn, so the leader's place does not matter."""
    step, used = work(server), 0.0
    for turn in range(3):
        ports = (6 * server.ports)[turn:]
        workers, producers = clients_of(ports, count), clients_of(ports[1:], count)
        before = server.processor_seconds()
        for _ in range(OPERATIONS // 3 // count):
            step(workers, producers)
        used += server.processor_seconds() - before
    return 1e6 * used / OPERATIONS


def entries(cluster: Iterable[Node]) -> float:
    # A node publishes its counts four times a second.
    time.sleep(0.3)
    return float(sum(metric(node, "raft_proposals_total") for node in cluster))


def log_entries(server: Server, command: Command, answer: object) -> float:
    """Returns the entries of one command. The rounding drops the few that a cluster writes by itself meanwhile."""
    clients, before = clients_of(server.ports, 3), entries(server.nodes)
    for number in range(OPERATIONS):
        same(clients[number % 3](*command), answer)
    return round((entries(server.nodes) - before) / OPERATIONS, 1)


def fill_pending(server: Server, key: str, count: int) -> None:
    server.control.must("XGROUP", "CREATE", key, GROUP, 0, "MKSTREAM")
    for command in additions("stream", key, count):
        server.control.must(*command)
        server.control.must("XREADGROUP", "GROUP", GROUP, "ada", "STREAMS", key, ">")
    same(server.control.must("XPENDING", key, GROUP)[0], count)


def read(workers: list[Client], key: str) -> None:
    send(workers, "XREADGROUP", "GROUP", GROUP, "ada", "COUNT", 1, "BLOCK", 0, "STREAMS", key, ">")


def acknowledge(workers: list[Client], key: str) -> None:
    for worker, [[_, [[entry, _]]]] in zip(workers, replies(workers)):
        worker.send("XACK", key, GROUP, entry)
    same(replies(workers), [1] * len(workers))


def take_jobs(key: str) -> Work:
    """The workers read and acknowledge new entries, so that as many stay pending as before."""
    def step(workers: list[Client], _: list[Client]) -> None:
        read(workers, key)
        acknowledge(workers, key)

    def work(server: Server) -> Step:
        for command in additions("stream", key, OPERATIONS, first=server.control.must("XLEN", key)):
            server.control.must(*command)
        return step

    return work


def produce(producers: list[Client], command: Command, take: Callable[[], None], is_waiting: bool) -> None:
    """Adds a job for each worker. The workers ask for theirs before that if they are to wait, and otherwise after."""
    if is_waiting:
        take()
    send(producers, *command)
    replies(producers)
    if not is_waiting:
        take()


def stream_jobs(is_waiting: bool) -> Work:
    def step(workers: list[Client], producers: list[Client]) -> None:
        produce(producers, ("XADD", "stream", "*", "f", member(0)), lambda: read(workers, "stream"), is_waiting)
        acknowledge(workers, "stream")

    return lambda _: step


def list_jobs(is_waiting: bool) -> Work:
    def step(workers: list[Client], producers: list[Client]) -> None:
        produce(producers, ("LPUSH", "waiting", member(0)),
                lambda: send(workers, "BLMOVE", "waiting", "active", "RIGHT", "LEFT", 0), is_waiting)
        replies(workers)
        send(workers, "LREM", "active", 1, member(0))
        same(replies(workers), [1] * len(workers))

    return lambda _: step


def flip_bits(key: str, size: int) -> Work:
    """Each command changes its bit, since one that changes nothing may be cheaper."""
    def work(server: Server) -> Step:
        server.control.must("SET", key, bytes(size))
        offsets = iter(random.sample(range(8 * size), OPERATIONS))

        def step(workers: list[Client], _: list[Client]) -> None:
            for worker in workers:
                worker.send("SETBIT", key, next(offsets), 1)
            same(replies(workers), [0] * len(workers))

        return step

    return work
