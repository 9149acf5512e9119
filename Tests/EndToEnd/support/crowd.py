# SPDX-License-Identifier: Apache-2.0
"""Many clients at all nodes that use one rate limiter at the same time."""

import contextlib
import itertools
from collections.abc import Iterator, Sequence
from typing import Any

from harness import Cluster, same
from harness.client import Client, Refusal

Command = tuple[object, ...]

LIMITER = """
local count = redis.call('INCR', KEYS[1])
if redis.call('PTTL', KEYS[1]) < 0 then redis.call('PEXPIRE', KEYS[1], 3600000) end
redis.call('TIME')
return count"""


def by_script(key: str) -> list[Command]:
    return [("EVAL", LIMITER, 1, key)]


def by_multi(key: str) -> list[Command]:
    return [("MULTI",), ("INCR", key), ("EXPIRE", key, 3600), ("EXEC",)]


@contextlib.contextmanager
def crowd(cluster: Cluster, size: int, **access: Any) -> Iterator[list[Client]]:
    with contextlib.ExitStack() as stack:
        clients = [node.resp(**access) for node in itertools.islice(itertools.cycle(cluster), size)]
        for client in clients:
            stack.enter_context(client.socket)
            stack.enter_context(client.input)
        yield clients


def together(clients: Sequence[Client], requests: Sequence[list[Command]], times: int = 1) -> list[list[Any]]:
    """Each client sends its commands so many times before any answer is read. Returns the last answer of each time."""
    for _ in range(times):
        for client, commands in zip(clients, requests, strict=True):
            for command in commands:
                client.send(*command)
    return [[[client.reply() for _ in commands][-1] for _ in range(times)]
            for client, commands in zip(clients, requests, strict=True)]


def check_count(answers: list[list[Any]]) -> None:
    """Nobody was refused, each number was returned once, and each client's numbers rise."""
    same([answer for own in answers for answer in own if isinstance(answer, Refusal)], [])
    numbers = [[answer[0] if isinstance(answer, list) else answer for answer in own] for own in answers]
    same(numbers, [sorted(own) for own in numbers])
    same(sorted(itertools.chain(*numbers)), list(range(1, sum(map(len, numbers)) + 1)))
