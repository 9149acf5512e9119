# SPDX-License-Identifier: Apache-2.0
"""What a client knows about the life of its session."""

import enum
from collections.abc import Callable

from .driver import Driver
from .errors import LockLost

# The shares of the TTL after which a renewal is due, jeopardy begins and the session is lost.
RENEWAL, JEOPARDY, LOSS = 1 / 3, 1 / 2, 9 / 10


class State(enum.Enum):
    """A session's state. In jeopardy no new work should start, and a loss is final."""

    LIVE = "live"
    JEOPARDY = "jeopardy"
    LOST = "lost"


Listener = Callable[[State], object]


def renewal_patience(ttl: float) -> float:
    return min(max(ttl / 6, 0.1), 3)


class Lease:
    """It counts from before the last answered renewal was sent, so it ends before the cluster's count does."""

    def __init__(self, io: Driver, session: str, namespace: str, ttl: float, sent: float) -> None:
        self._io, self.session, self.namespace, self.ttl = io, session, namespace, ttl
        self._confirmed = sent
        self.reason = ""
        self.listeners: list[Listener] = []

    def moment(self, share: float) -> float:
        return self._confirmed + share * self.ttl

    @property
    def state(self) -> State:
        now = self._io.now()
        if self._io.is_inherited:
            self.end("The session belongs to the parent process.")
        elif now >= self.moment(LOSS):
            self.end("The session was not renewed in time.")
        return State.LOST if self.reason else State.JEOPARDY if now >= self.moment(JEOPARDY) else State.LIVE

    def is_lost(self) -> bool:
        return self.state is State.LOST

    def renewed(self, sent: float, left: float) -> None:
        if not self.is_lost():
            self._confirmed = max(self._confirmed, sent + min(left - self.ttl, 0))

    def end(self, reason: str) -> None:
        self.reason = self.reason or reason

    async def check(self) -> None:
        while (state := self.state) is State.JEOPARDY:
            await self._io.sleep(0.01)
        if state is State.LOST:
            raise LockLost(self.reason)
