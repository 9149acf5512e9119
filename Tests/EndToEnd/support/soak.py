# SPDX-License-Identifier: Apache-2.0
"""A mixed load with bursts and purges, under which no node's memory or disk may grow after the warm-up."""

import contextlib
import pathlib
import statistics
from collections.abc import Callable
from typing import Any

from harness import Client, Cluster, Node, Refusal, fields

from .growth import begun

MIB = 1 << 20
# Logs and snapshots are small, so that they have gone through many cycles by the end of the warm-up.
FLAGS = ["--shards", 2, "--snapshot-log-bytes", "512KiB", "--wal-segment-bytes", "1MiB", "--scrub-ms", 1_000]
LIMITER = "local n = redis.call('INCR', KEYS[1]) redis.call('PEXPIRE', KEYS[1], 500) return n"
SLACK = {"memory": 3 * MIB, "disk": 4 * MIB}


def pipeline(client: Client, commands: list[tuple[Any, ...]]) -> None:
    for start in range(0, len(commands), 250):
        batch = commands[start:start + 250]
        for command in batch:
            client.send(*command)
        refusals = [reply for reply in (client.reply() for _ in batch) if isinstance(reply, Refusal)]
        assert not refusals, refusals[0]


def work(client: Client, number: int) -> None:
    """Names that are new in each round show what is kept for things that have ended."""
    pipeline(client, [("SET", f"page:{key % 500}", "x" * 50, "EX", 3_600) for key in range(5_000)])
    pipeline(client, [("SET", f"code:{number}:{key}", "123456", "PX", 200) for key in range(500)])
    pipeline(client, [("EVAL", LIMITER, 1, f"limit:{number}:{key % 20}") for key in range(40)])
    for place in range(10):
        session = f"worker-{number}-{place}"
        client.must("SESSION.OPEN", "ID", session, "TTL", 5_000)
        client.must("LOCK.ACQUIRE", f"job-{number}-{place}", "SESSION", session)
        if place % 2:
            client.must("SESSION.CLOSE", session)
    client.must("QUEUE.PUBLISHMANY", "jobs", *["m" * 200] * 300)
    while messages := client.must("QUEUE.RECEIVE", "jobs", "COUNT", 100):
        client.must("QUEUE.ACK", "jobs", *[fields(message)["receipt"] for message in messages])


def burst(client: Client, number: int) -> None:
    """Each burst has a queue of its own, which stays, so that no later publish tidies up after it."""
    queue, names = f"burst-{number}", [f"{number}:{place:064}" for place in range(8_000)]
    client.must("QUEUE.DECLARE", queue, "TTL", 3_600_000, "DEDUP", 1_000)
    pipeline(client, [("QUEUE.PUBLISH", queue, "x", "KEY", name, "ID", name) for name in names])
    pipeline(client, [("QUEUE.PUBLISHMANY", queue, *"x" * 500)] * 20)
    pipeline(client, [("SELECT", 1), *[("SET", name, "x") for name in names], ("FLUSHDB",), ("SELECT", 0)])
    client.must("QUEUE.PURGE", queue)


def sizes(node: Node) -> dict[str, float]:
    memory = node.http("GET", "/metrics").text.split("\nsyncline_memory_used_bytes ")[1].split()[0]
    disk = 0
    for path in pathlib.Path(node.data).rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            disk += path.stat().st_blocks * 512
    return {"memory": float(memory), "disk": disk}


def soak(goes_on: Callable[[int], bool]) -> None:
    """Works in rounds. The first third is the warm-up, and the medians of the other two are compared."""
    with Cluster(3, flags=FLAGS) as cluster:
        cluster.start()
        begun(cluster)
        clients = [node.resp() for node in cluster]
        samples: list[list[dict[str, float]]] = []
        while goes_on(len(samples)):
            work(clients[len(samples) % len(clients)], len(samples))
            if len(samples) % 10 == 0:
                burst(clients[0], len(samples))
            samples.append([sizes(node) for node in cluster])
        third, grown = len(samples) // 3, []
        for place, node in enumerate(cluster):
            for what, slack in SLACK.items():
                early, late = (statistics.median(sample[place][what] for sample in part)
                               for part in (samples[third:2 * third], samples[2 * third:]))
                line = f"{node.name}: {what} {early / MIB:.1f} MiB, then {late / MIB:.1f} MiB"
                print(line)
                grown += [line] * (late > early + slack)
        assert not grown, f"In {len(samples)} rounds, this has grown: {grown}"
