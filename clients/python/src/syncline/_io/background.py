# SPDX-License-Identifier: Apache-2.0
"""The threads on which a client does its work in the background, apart from renewing and releasing."""

import os
from collections.abc import Callable

from . import threads
from .scheduler import Scheduler
from .waits import Signal, Work

# The seconds after which a thread of the pool ends if it has nothing to do.
LINGER = 10


class Background:
    """One thread for all coroutines. It starts with the first, and ends when they have ended after `close`."""

    def __init__(self) -> None:
        self._scheduler = Scheduler()
        self._running = 0
        self._closed = Signal()
        self._has_finished_one = Signal()

    def spawn(self, work: Callable[[], Work[None]]) -> None:
        self._scheduler.start(self._serve)
        self._scheduler.spawn(lambda: self._count(work))

    def close(self) -> None:
        self._closed.set()

    async def _count(self, work: Callable[[], Work[None]]) -> None:
        self._running += 1
        try:
            await work()
        finally:
            self._running -= 1
            self._has_finished_one.set()

    async def _serve(self) -> None:
        await self._closed.sleep()
        while self._running or self._scheduler.has_steps:
            self._has_finished_one.clear()
            await self._has_finished_one.wait(1)


class Pool:
    """As many threads as there are functions that run. The latest to become idle is used first, so the others end."""

    def __init__(self) -> None:
        self._pid = os.getpid()
        self._idle: dict[Signal, list[Callable[[], object]]] = {}
        self._is_closed = False

    def start(self, function: Callable[[], object]) -> None:
        try:
            bell, inbox = self._idle.popitem()
        except KeyError:
            return threads.spawn(self._serve([function]))
        inbox.append(function)
        bell.set()

    def close(self) -> None:
        self._is_closed = True
        for bell in self._idle.copy():
            if self._idle.pop(bell, None) is not None:
                bell.set()

    async def _serve(self, inbox: list[Callable[[], object]]) -> None:
        while inbox and os.getpid() == self._pid:
            inbox.pop()()
            self._idle[bell := Signal()] = inbox
            await bell.sleep(0 if self._is_closed or os.getpid() != self._pid else LINGER)
            # Whoever has taken this thread from the idle ones is about to ring.
            if self._idle.pop(bell, None) is None:
                await bell.wait()
