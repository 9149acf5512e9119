# SPDX-License-Identifier: Apache-2.0
"""This builds the load generator and takes one measurement with it."""

import copy
import json
import os
import struct
import subprocess
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from .loads import Load
from .servers.base import BenchError, Connection, Server, compile_c

CORES = len(os.sched_getaffinity(0))
GENERATORS = max(1, CORES // 2)
FINISH_SECONDS = 60
# The servers count as idle when they use less than this part of a core during one look.
IDLE_SHARE, IDLE_LOOK_SECONDS, IDLE_LOOKS = 0.25, 0.1, 30


@dataclass
class Sample:
    """`server_us` is the processor time of all nodes per operation, and `generator_busy` a share of one core."""

    rate: float
    p50_ms: float
    p99_ms: float
    server_us: float
    generator_busy: float


def percentile(latencies: list[list[int]], share: float) -> float:
    """Returns the milliseconds within which this share was answered, given pairs of nanoseconds and counts."""
    missing = share * sum(count for _, count in latencies)
    for nanoseconds, count in sorted(latencies):
        missing -= count
        if missing <= 0:
            break
    return nanoseconds / 1e6


def sample(parts: Sequence[dict[str, Any]], rate: float, server_seconds: float) -> Sample:
    """Joins the latencies of the generator's processes."""
    latencies = [pair for part in parts for pair in part["latencies"]]
    return Sample(rate, percentile(latencies, 0.5), percentile(latencies, 0.99), server_seconds * 1e6,
                  max(part["busy"] for part in parts))


def wait_until_idle(servers: Sequence[Server]) -> None:
    """Keeps the cleaning up after one measurement out of the next, but does not wait for ever."""
    for _ in range(IDLE_LOOKS):
        before = sum(server.processor_seconds() for server in servers)
        time.sleep(IDLE_LOOK_SECONDS)
        if sum(server.processor_seconds() for server in servers) - before < IDLE_SHARE * IDLE_LOOK_SECONDS:
            return


class Generator:
    """This is the program in the folder `generator`, compiled for this run."""

    def __init__(self, folder: Path, warmup: float, seconds: float) -> None:
        self.program, self.warmup, self.seconds = folder / "generator", warmup, seconds
        compile_c(Path(__file__).with_name("generator"), self.program)

    def lasting(self, seconds: float) -> "Generator":
        """Returns the same program for runs of this length, without a warm-up."""
        other = copy.copy(self)
        other.warmup, other.seconds = 0, seconds
        return other

    def run(self, protocol: str, load: Load, connections: Sequence[Connection], once: bool = False) -> dict[str, Any]:
        """Hands connections to one process, and returns its counts. With `once`, it repeats no request."""
        plan = [struct.pack("I", len(connections))]
        for connection in connections:
            connection.socket.setblocking(True)
            plan.append(struct.pack("II", connection.socket.fileno(), len(connection.requests)))
            plan += (struct.pack("I", len(request)) + request for request in connection.requests)
        done = subprocess.run(
            list(map(str, [self.program, protocol, load.depth, load.steps, int(once), self.warmup, self.seconds])),
            input=b"".join(plan), pass_fds=[connection.socket.fileno() for connection in connections],
            capture_output=True, timeout=self.warmup + self.seconds + FINISH_SECONDS)
        if done.returncode:
            raise BenchError(done.stderr.decode(errors="replace") or f"The generator ended with {done.returncode}.")
        return json.loads(done.stdout)

    def run_side_by_side(self, protocol: str, load: Load, connections: Sequence[Connection],
                         once: bool = False) -> list[dict[str, Any]]:
        """Divides connections among as many processes as the machine has room for, and closes them afterwards."""
        count = min(GENERATORS, load.clients)
        try:
            with ThreadPoolExecutor(count) as pool:
                return list(pool.map(lambda at: self.run(protocol, load, connections[at::count], once), range(count)))
        finally:
            for connection in connections:
                connection.socket.close()

    def measure(self, server: Server, load: Load, name: str) -> Sample:
        """Puts a load on a server, with locks, queues or a hot key of this name."""
        connections, batch = server.prepare(load, name), server.batch(load)
        protocol = "http" if load.kind == "http" else server.protocol
        before = server.processor_seconds()
        try:
            parts = self.run_side_by_side(protocol, replace(load, depth=load.depth // batch), connections)
            used = server.processor_seconds() - before
        finally:
            stored = server.clean_up(load, name)
        unit = "deliveries" if load.consumers else "operations"
        measured, total = (batch * sum(part[key] for part in parts) for key in (unit, f"all_{unit}"))
        if stored not in (None, total):
            raise BenchError(f"The generator counted {total} confirmed operations, but the server held {stored}.")
        return sample(parts, measured / self.seconds, used / max(1, total))
