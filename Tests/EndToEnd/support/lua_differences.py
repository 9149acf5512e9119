# SPDX-License-Identifier: Apache-2.0
"""Evaluates random Lua on a node and on Redis, and compares values and error texts."""

import contextlib
import random
import re
from collections.abc import Iterator

import redis

from harness import HOST, Cluster

from .lua_samples import PRELUDE, Samples
from .redis_server import control_server

BATCH = 50


@contextlib.contextmanager
def both_servers() -> Iterator[tuple[redis.Redis, redis.Redis]]:
    """Yields a client of a node and one of Redis."""
    with Cluster(1) as cluster, control_server(cluster.folder) as (port, _):
        cluster.start()
        yield cluster[0].redis(decode_responses=False), redis.Redis(HOST, port, protocol=2)


def draw(count: int, seed: int) -> dict[str, list[str]]:
    samples = Samples(random.Random(seed))
    return {"expressions": [samples.expression() for _ in range(count)],
            "library calls and programs": [samples.library() for _ in range(count)]}


def comparable(answer: bytes) -> bytes:
    """The address of an object and the sign of a NaN depend on the machine, and our errors are UTF-8."""
    if answer.startswith(b"false"):
        answer = answer.decode(errors="replace").encode()
    return re.sub(rb"(table|function): 0x[0-9a-f]+", rb"\1", answer).replace(b"-nan", b"nan")


def differences(ours: redis.Redis, theirs: redis.Redis, bodies: list[str]) -> Iterator[str]:
    for start in range(0, len(bodies), BATCH):
        batch = bodies[start:start + BATCH]
        script = PRELUDE + " return {\n" + "".join(f"try(function(...) {body} end),\n" for body in batch) + "}"
        for body, actual, expected in zip(batch, ours.eval(script, 0), theirs.eval(script, 0), strict=True):
            if comparable(actual) != comparable(expected):
                yield f"{body}\n    Syncline: {actual!r}\n    Redis:    {expected!r}"


def require_none(found: list[str]) -> None:
    assert not found, f"{len(found)} answers differ, such as:\n" + "\n".join(found[:10])
