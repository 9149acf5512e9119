# SPDX-License-Identifier: Apache-2.0
"""The methods that clients and sessions of both drivers share."""

import abc
import inspect
import math
from typing import Any, Generic, Literal, NamedTuple, TypeVar

from . import arguments
from .connection import Command, expect, number, string
from .lease import Listener
from .session import Claim

Block = TypeVar("Block")


class Leader(NamedTuple):
    """The winner of an election."""

    session: str
    value: bytes
    token: int


def leader_or_none(answer: Any) -> Leader | None:
    if answer is None:
        return None
    return Leader(string(answer["session"]), expect(bytes, answer["value"]), number(answer["token"]))


class Locks(abc.ABC, Generic[Block]):
    """Each method returns a context manager that waits in line for `wait` seconds, or without end for None.

    `ttl` (10 s) and `namespace` are those of the block's own session, so only a client takes them. `on_change` gets
    each new `State` on the thread or task that renews, and must not block.
    """

    def lock(self, name: str, wait: float | None = None, ttl: float | None = None,
             mode: Literal["exclusive", "update", "shared"] = "exclusive", *, priority: int = 0,
             namespace: str | None = None, on_change: Listener | None = None) -> Block:
        """Holds a lock. In a deadlock, the wait with the lowest `priority` is given up."""
        if mode not in ("exclusive", "update", "shared"):
            raise ValueError("mode must be 'exclusive', 'update' or 'shared'.")
        arguments.integer("priority", priority, -1_000_000, 1_000_000)
        return self._claim(["LOCK.ACQUIRE", name, "MODE", mode, "PRIORITY", priority], ["LOCK.RELEASE", name],
                           wait, ttl, namespace, on_change)

    def semaphore(self, name: str, limit: int, wait: float | None = None, ttl: float | None = None, *,
                  permits: int = 1, namespace: str | None = None, on_change: Listener | None = None) -> Block:
        """Holds some of a semaphore's permits. All its users must name the same `limit`."""
        arguments.integer("permits", permits, 1, arguments.integer("limit", limit, 1, 1_000_000_000))
        return self._claim(["SEMAPHORE.ACQUIRE", name, "LIMIT", limit, "PERMITS", permits],
                           ["SEMAPHORE.RELEASE", name, "PERMITS", permits], wait, ttl, namespace, on_change)

    def campaign(self, name: str, value: str | bytes, wait: float | None = None, ttl: float | None = None, *,
                 namespace: str | None = None, on_change: Listener | None = None) -> Block:
        """Leads an election, and announces `value` meanwhile."""
        return self._claim(["ELECTION.CAMPAIGN", name, "VALUE", arguments.data("value", value, 4_096)],
                           ["ELECTION.RESIGN", name], wait, ttl, namespace, on_change)

    def _claim(self, acquire: Command, release: Command, wait: float | None, ttl: float | None,
               namespace: str | None, on_change: Listener | None) -> Block:
        if on_change is not None and (not callable(on_change) or inspect.iscoroutinefunction(on_change)):
            raise TypeError("on_change must be a plain function.")
        wait = math.inf if wait is None else arguments.seconds("wait", wait, 0, 604_800)
        return self._block(Claim(arguments.text("name", acquire[1]), acquire, release, wait), ttl, namespace, on_change)

    @abc.abstractmethod
    def _block(self, claim: Claim, ttl: float | None, namespace: str | None, on_change: Listener | None) -> Block: ...
