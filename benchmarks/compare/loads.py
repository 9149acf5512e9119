# SPDX-License-Identifier: Apache-2.0
"""These are the loads, which every server gets in the same shape."""

import itertools
import random
from dataclasses import dataclass

BODY = b"x" * 100
READ_KEYS = 2000
# These are so many that the writes in flight seldom meet at a key.
WRITTEN_KEYS = 100_000
# The summed chances of the keys that are read, by Zipf's law.
SKEW = list(itertools.accumulate(rank ** -0.99 for rank in range(1, READ_KEYS + 1)))
READS_PER_WRITE = 9
MGET_KEYS = 10
PREFETCH = 32
LEASE_SECONDS = 3600
# The script reads before it writes, as a rate limiter does.
SCRIPT = "local n = tonumber(redis.call('GET', KEYS[1]) or '0') + 1 redis.call('SET', KEYS[1], n) return n"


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
    queues: int = 1

    @property
    def steps(self) -> int:
        """One operation consists of this many requests."""
        return 2 if self.bench == "locks" else 1

    @property
    def reads(self) -> bool:
        """Such a load needs its keys to be there."""
        return self.kind in ("get", "mget", "mixed", "http")

    def queue_names(self, prefix: str) -> list[str]:
        """Returns the queues to which each client publishes in turn."""
        return [prefix] if self.queues == 1 else [f"{prefix}-{number}" for number in range(self.queues)]

    def keys(self, client: int) -> list[str]:
        """Returns the keys that a client reads or writes. They are random, but the same for every server."""
        chance = random.Random(client)
        if self.kind == "mixed":
            return [f"get:{number}" for number in chance.choices(range(READ_KEYS), cum_weights=SKEW, k=READ_KEYS)]
        if self.reads:
            return [f"get:{number}" for number in chance.sample(range(READ_KEYS), READ_KEYS // 4)]
        return [f"{self.kind}:{number}" for number in chance.sample(range(WRITTEN_KEYS), WRITTEN_KEYS // 50)]

    def lock_name(self, prefix: str, client: int) -> str:
        """Returns the lock that a client takes."""
        return prefix if self.kind == "contend" else f"{prefix}-{client}"


LOADS = [
    Load("locks-64", "locks", "lock", "Acquire and release, 64 clients with a lock each", 64),
    Load("locks-1", "locks", "lock", "Acquire and release, 1 client", 1),
    Load("locks-contended", "locks", "contend", "Acquire and release, 8 clients that wait for one lock", 8),
    Load("publish", "queues", "publish", "Publish, 64 connections", 64),
    Load("publish-pipelined", "queues", "publish", "Publish, 16 connections with 32 in flight", 16, depth=32),
    Load("publish-scattered", "queues", "scatter", "Publish to 8 queues, 1 connection with 32 in flight", 1, depth=32,
         queues=8),
    Load("deliver", "queues", "deliver", "Publish, deliver and ack, 64 producers and 16 consumers", 64, consumers=16),
    Load("get", "cache", "get", "Cached GET, 50 connections", 50),
    Load("get-pipelined", "cache", "get", "Cached GET, 50 connections with 16 in flight", 50, depth=16),
    Load("set", "cache", "set", "Durable SET, 50 connections", 50),
    Load("set-pipelined", "cache", "set", "Durable SET, 50 connections with 16 in flight", 50, depth=16),
    Load("hot-counter", "hot-keys", "incr", "INCR of one key, 50 connections", 50),
    Load("hot-script", "hot-keys", "script", "Script that reads and writes one key, 50 connections", 50),
    Load("hot-multi", "hot-keys", "multi", "MULTI with INCR and EXPIRE of one key, 50 connections", 50),
    Load("mget", "applications", "mget", "MGET of ten cached keys, 50 connections", 50),
    Load("http-get", "applications", "http", "Cached GET by HTTP, 50 connections", 50),
    Load("mixed", "applications", "mixed", "Nine GETs to one SET of skewed keys, 50 connections", 50),
    Load("set-token", "applications", "token", "SET EX with a token, 50 connections with 16 in flight", 50, depth=16),
    Load("scripts-pipelined", "applications", "scripts", "Scripts on many keys, 1 connection with 128 in flight", 1,
         depth=128),
]
