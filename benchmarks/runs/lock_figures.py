# SPDX-License-Identifier: Apache-2.0
"""Prints what the Python package's locks cost beside redis-py's `Redis.lock()`, and what they keep under faults."""

import asyncio
import functools
import itertools
import multiprocessing
import os
import time
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager, AbstractContextManager, suppress
from pathlib import Path
from statistics import median
from typing import Any

import redis
import redis.asyncio
import syncline
import syncline.asyncio

from harness import HOST, Cluster
from support.certificates import settled
from support.fenced_counter import count_under_faults
from support.redis_server import redis_server

from .cache_figures import heading, rate, ratio, row

ROUNDS, PAIRS, PROCESSES, SECONDS, HOLD, FAULTS = 12, 300, 8, 10, 0.001, 9
CROWDS = 120, 1_200
CROWD_ROUNDS = 3
CROWD_SECONDS = 3


def timed(lock: Callable[[], AbstractContextManager[object]]) -> float:
    began = time.perf_counter()
    for _ in range(PAIRS):
        with lock():
            pass
    return time.perf_counter() - began


def by_threads(port: int) -> tuple[float, float]:
    with syncline.Client(f"{HOST}:{port}") as client, client.session() as session, redis.Redis(HOST, port) as other:
        other.lock("pair").locked()
        return timed(lambda: session.lock("pair")), timed(lambda: other.lock("pair"))


async def by_tasks(port: int) -> tuple[float, float]:
    async def timed(lock: Callable[[], AbstractAsyncContextManager[object]]) -> float:
        began = time.perf_counter()
        for _ in range(PAIRS):
            async with lock():
                pass
        return time.perf_counter() - began

    async with syncline.asyncio.Client(f"{HOST}:{port}") as client, client.session() as session:
        async with redis.asyncio.Redis(host=HOST, port=port) as other:
            await other.lock("pair").locked()
            return await timed(lambda: session.lock("pair")), await timed(lambda: other.lock("pair"))


def pairs(name: str, ports: list[int], measure: Callable[[int], tuple[float, float]]) -> None:
    """Each round visits all nodes, because the lock and the key may have different leaders."""
    rounds = [list(map(measure, ports)) for _ in range(ROUNDS // len(ports))]
    ours, theirs = ([len(ports) * PAIRS / sum(times[side] for times in each) for each in rounds] for side in (0, 1))
    row(f"Taken and released, {name}", rate(ours), rate(theirs), ratio(ours, theirs))


def contend(is_ours: bool, end: float, port: int) -> list[tuple[float, float]]:
    """Returns when each of its turns began, and how long it had waited."""
    turns = []
    with syncline.Client(f"{HOST}:{port}") if is_ours else redis.Redis(HOST, port) as client:
        while (asked := time.monotonic()) < end:
            with client.lock("hot"):
                turns.append((now := time.monotonic(), now - asked))
                time.sleep(HOLD)
    return turns


def hand_overs(is_ours: bool, ports: list[int]) -> list[str]:
    with multiprocessing.Pool(PROCESSES) as pool:
        work = functools.partial(contend, is_ours, time.monotonic() + SECONDS)
        each = pool.map(work, (ports * PROCESSES)[:PROCESSES], chunksize=1)
    turns = sorted((at, wait, holder) for holder, own in enumerate(each) for at, wait in own)
    changes = sum(one[2] != other[2] for one, other in itertools.pairwise(turns))
    return [rate([len(turns) / SECONDS]), rate([changes / SECONDS]), f"{1_000 * max(t[1] for t in turns):,.0f} ms"]


def connections() -> int:
    """Returns the number of this process's TCP connections."""
    own = set()
    for descriptor in Path("/proc/self/fd").iterdir():
        with suppress(FileNotFoundError):
            own.add(os.readlink(descriptor))
    table = [line.split() for line in Path("/proc/self/net/tcp").read_text().splitlines()[1:]]
    return sum(f"socket:[{columns[9]}]" in own for columns in table)


async def crowd(port: int, waiters: int, locks: int) -> tuple[float, int]:
    """Returns the processor time for a block, and the connections while all wait."""
    async def block(name: str) -> None:
        async with client.lock(name):
            pass

    names = [f"crowd-{each % locks}" for each in range(waiters)]
    with redis.Redis(HOST, port) as holder:
        send: Callable[..., Any] = holder.execute_command
        session = send("SESSION.OPEN", "TTL", 600_000)
        for name in set(names):
            send("LOCK.ACQUIRE", name, "SESSION", session)
        async with syncline.asyncio.Client(f"{HOST}:{port}") as client:
            others = connections()
            began = time.process_time()
            tasks = [asyncio.create_task(block(name)) for name in names]
            await asyncio.sleep(CROWD_SECONDS)
            used = connections() - others
            await asyncio.to_thread(send, "SESSION.CLOSE", session)
            await asyncio.gather(*tasks)
            return (time.process_time() - began) / waiters, used


def crowds(title: str, port: int, locks: int) -> None:
    rounds = [[asyncio.run(crowd(port, waiters, locks)) for waiters in CROWDS] for _ in range(CROWD_ROUNDS)]
    small, large = ([each[side][0] for each in rounds] for side in (0, 1))
    row(f"Processor time for a block, {title}", *(f"{1_000 * median(each):.2f} ms" for each in (small, large)),
        ratio(large, small))
    row(f"Connections, {title}", *(str(max(each[side][1] for each in rounds)) for side in (0, 1)), "")


def main() -> None:
    syncing = "appendonly yes\nappendfsync always"
    with Cluster(3) as cluster, redis_server(cluster.folder, settings=syncing) as (redis_port, _):
        cluster.start()
        settled(cluster)
        ports = [node.port for node in cluster]
        heading("One client at the same cluster", "The package", "redis-py", "Ratio")
        pairs("threads", ports, by_threads)
        pairs("asyncio", ports, lambda port: asyncio.run(by_tasks(port)))
        heading(f"{PROCESSES} processes on one lock", "Grants", "Hand-overs to another process", "Longest wait")
        row("The package", *hand_overs(True, ports))
        row("redis-py at a syncing Redis", *hand_overs(False, [redis_port]))
        heading("Tasks of one process that wait", *(f"{waiters:,} waiters" for waiters in CROWDS), "Ratio")
        crowds("one lock", ports[0], locks=1)
        crowds("a lock each", ports[0], locks=max(CROWDS))
    heading(f"With {FAULTS} nodes killed and holders stopped", "Increments", "Lost")
    for driver in "threads", "asyncio":
        row(driver, *map(str, count_under_faults(driver, FAULTS)))


if __name__ == "__main__":
    main()
