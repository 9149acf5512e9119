# SPDX-License-Identifier: Apache-2.0
"""The clock, and what a coroutine can wait for. Times are in seconds."""

import math
import sys
import time
from collections import deque
from collections.abc import Callable, Coroutine, Generator
from typing import Any, NamedTuple, TypeVar

T = TypeVar("T")
Result = TypeVar("Result")
Work = Coroutine[Any, Any, T]


class Inherited(BaseException):
    """The end of background work that has lived on in a forked child, as greenlets do."""


def now() -> float:
    # These two count the time in which the machine sleeps, as the cluster does.
    if sys.platform == "linux":
        return time.clock_gettime(time.CLOCK_BOOTTIME)
    elif sys.platform == "darwin":
        return time.clock_gettime(time.CLOCK_MONOTONIC)
    else:
        return time.monotonic()


class Wait(NamedTuple):
    """A pause, which a ready descriptor or a signal ends early. One of no length lets other tasks run."""

    timeout: float
    descriptor: int = -1
    for_writing: bool = False
    signal: "Signal | None" = None

    def __await__(self) -> Generator["Wait", None, None]:
        yield self


class Signal:
    """An event between any threads and event loops."""

    def __init__(self) -> None:
        self.is_set = False
        self.wakers: dict[Callable[[], object], bool] = {}

    def set(self) -> None:
        self.is_set = True
        for wake in self.wakers.copy():
            if self.wakers.pop(wake, False):
                wake()

    def clear(self) -> None:
        self.is_set = False

    async def wait(self, timeout: float = math.inf, look: float = 1) -> bool:
        """Wakes after each `look`, since an interrupt may have kept `set` from waking anybody."""
        end = now() + timeout
        while not self.is_set and (left := end - now()) > 0:
            await Wait(min(left, look), signal=self)
        return self.is_set

    async def sleep(self, timeout: float = math.inf) -> bool:
        """Waits without waking in between, for a signal that is set where no interrupt reaches."""
        return await self.wait(timeout, look=math.inf)


class Gate:
    """A limit on the work under way. A turn ends after `longest`, in case an interrupt has skipped its end."""

    def __init__(self, width: int, longest: float) -> None:
        self._width = width
        self._longest = longest
        # The turn that has each place, and when it expires.
        self._places: dict[int, tuple[Signal, float]] = {}
        self._line: deque[Signal] = deque()

    async def run(self, work: Callable[[int], Work[T]]) -> T:
        """Passes `work` the number of its place."""
        turn = Signal()
        while (place := self._take(turn)) is None:
            turn = Signal()
            try:
                self._line.append(turn)
                if len(self._places) == self._width:
                    await turn.wait(1)
            finally:
                turn.set()
        try:
            return await work(place)
        finally:
            self._places.pop(place, None)
            self._wake_next()

    def _take(self, turn: Signal) -> int | None:
        moment = now()
        for place in range(self._width):
            holder, expires = self._places.setdefault(place, (turn, moment + self._longest))
            if holder is turn:
                return place
            if expires <= moment:
                self._places.pop(place, None)
        return None

    def _wake_next(self) -> None:
        while turn := pop(self._line):
            if not turn.is_set:
                return turn.set()


async def ends_by(work: Work[T], end: float) -> T | None:
    """Interrupts the work if it still waits at `end`, and then returns None."""
    try:
        while True:
            try:
                wait: Wait = work.send(None)
            except StopIteration as stop:
                result: T = stop.value
                return result
            if (left := end - now()) <= 0:
                return None
            await wait._replace(timeout=min(wait.timeout, left))
    finally:
        work.close()


def pop(line: deque[T]) -> T | None:
    """Takes the first item, if another thread has not been faster."""
    try:
        return line.popleft() if line else None
    except IndexError as error:
        if "empty deque" not in str(error):
            raise
        return None
