# SPDX-License-Identifier: Apache-2.0
"""These are the loads, which every server gets in the same shape."""

import random
from collections.abc import Sequence
from dataclasses import dataclass

BODY = b"x" * 100
KEYS = 2000
PREFETCH = 32
LEASE_SECONDS = 3600


@dataclass(frozen=True)
class Load:
    """`kind` says what a server must be able to do, and `depth` how many requests each client keeps in flight."""

    name: str
    bench: str
    kind: str
    title: str
    clients: int
    depth: int = 1
    consumers: int = 0

    @property
    def steps(self) -> int:
        """One operation consists of this many requests."""
        return 2 if self.bench == "locks" else 1

    def lock_name(self, prefix: str, client: int) -> str:
        """Returns the lock that a client takes."""
        return prefix if self.kind == "contend" else f"{prefix}-{client}"


LOADS = [
    Load("locks-64", "locks", "lock", "Acquire and release, 64 clients with a lock each", 64),
    Load("locks-1", "locks", "lock", "Acquire and release, 1 client", 1),
    Load("locks-contended", "locks", "contend", "Acquire and release, 8 clients that wait for one lock", 8),
    Load("publish", "queues", "publish", "Publish, 64 connections", 64),
    Load("publish-pipelined", "queues", "publish", "Publish, 16 connections with 32 in flight", 16, depth=32),
    Load("deliver", "queues", "deliver", "Publish, deliver and ack, 64 producers and 16 consumers", 64, consumers=16),
    Load("get", "cache", "get", "Cached GET, 50 connections", 50),
    Load("get-pipelined", "cache", "get", "Cached GET, 50 connections with 16 in flight", 50, depth=16),
    Load("set", "cache", "set", "Durable SET, 50 connections", 50),
]


def choose(requests: Sequence[bytes], client: int) -> list[bytes]:
    """Returns one client's part of the requests for all keys. It is random, but the same for every server."""
    return random.Random(client).sample(requests, KEYS // 4)
