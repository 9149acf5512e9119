# SPDX-License-Identifier: Apache-2.0
"""What a client knows about the life of its session."""

import enum
import os
from collections.abc import Callable

from .._io.waits import now

# The shares of the TTL after which a renewal is due, jeopardy begins and the session is lost.
RENEWAL = 1 / 3
JEOPARDY = 1 / 2
LOSS = 9 / 10
EXPIRED = "The session was not renewed in time."
ENDED = "The cluster has ended the session."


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

    def __init__(self, ttl: float, sent: float) -> None:
        self.ttl = ttl
        self._confirmed = sent
        self._pid = os.getpid()
        self._loss = ""

    def moment(self, share: float) -> float:
        return self._confirmed + share * self.ttl

    @property
    def loss(self) -> str:
        """The reason why the session is lost, or an empty text."""
        if os.getpid() != self._pid:
            return "The session belongs to the parent process."
        if not self._loss and now() >= self.moment(LOSS):
            self._loss = EXPIRED
        return self._loss

    @property
    def state(self) -> State:
        return State.LOST if self.loss else State.JEOPARDY if now() >= self.moment(JEOPARDY) else State.LIVE

    def renewed(self, sent: float, left: float) -> None:
        if not self.loss:
            self._confirmed = max(self._confirmed, sent + min(left - self.ttl, 0))

    def end(self, reason: str) -> None:
        self._loss = self.loss or reason
