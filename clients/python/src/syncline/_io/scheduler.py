# SPDX-License-Identifier: Apache-2.0
"""Running many coroutines on one thread.

An event loop of asyncio would call the system at each of its turns, and then have to win the GIL back.
"""

import contextlib
import functools
import logging
import math
import os
import socket
import threading
from collections import deque
from collections.abc import Callable

from .threads import LONGEST_SLEEP, poll
from .waits import Inherited, Wait, Work, now

log = logging.getLogger("syncline")


class Scheduler:
    def __init__(self) -> None:
        self._pid = os.getpid()
        self._steps: deque[Callable[[], None]] = deque()
        # For each paused coroutine its wait, and what its signal calls.
        self._paused: dict[Work[None], tuple[Wait, Callable[[], None]]] = {}
        # The waits that have an end, which are the only ones that a turn has to look at.
        self._timed: dict[Work[None], tuple[Wait, float]] = {}
        self._only_thread = threading.Lock()
        self._thread: int | None = None
        self._bell: socket.socket | None = None

    @property
    def is_current(self) -> bool:
        return threading.get_ident() == self._thread

    @property
    def has_steps(self) -> bool:
        return bool(self._steps)

    def start(self, main: Callable[[], Work[None]]) -> None:
        """Starts the thread unless it runs. It ends with `main`."""
        if not self._only_thread.locked():
            threading.Thread(target=self._run, args=[main, *socket.socketpair()], name="syncline", daemon=True).start()

    def spawn(self, work: Callable[[], Work[None]]) -> None:
        """Any thread may call it."""
        self._post(lambda: self._advance(work()))

    def _post(self, step: Callable[[], None]) -> None:
        self._steps.append(step)
        if self._bell and not self.is_current and os.getpid() == self._pid:
            try:
                self._bell.send(b"\0")
            except OSError as error:
                if error.errno is None:
                    raise

    def _run(self, main: Callable[[], Work[None]], bell: socket.socket, ear: socket.socket) -> None:
        with ear, bell, contextlib.suppress(Inherited):
            if not self._only_thread.acquire(blocking=False):
                return
            bell.setblocking(False)
            self._thread = threading.get_ident()
            self._bell = bell
            self._advance(root := main())
            while root in self._paused and os.getpid() == self._pid:
                self._turn(ear)
            self._thread = None
            self._timed.clear()
            while self._paused:
                self._paused.popitem()[0].close()

    def _turn(self, ear: socket.socket) -> None:
        ready = []
        earliest = min((end for _, end in self._timed.values()), default=now() + LONGEST_SLEEP)
        timeout = 0 if self._steps else min(max(earliest - now(), 0), LONGEST_SLEEP)
        waits = [wait for wait, _ in self._timed.values() if wait.descriptor >= 0]
        if timeout or waits:
            ready = poll([Wait(0, ear.fileno()), *waits], timeout)
        if os.getpid() != self._pid:
            raise Inherited
        moment = now()
        due = [work for work, (wait, end) in self._timed.items() if end <= moment or wait.descriptor in ready]
        for _ in range(len(self._steps)):
            self._steps.popleft()()
        for work in due:
            self._resume(work)
        if ear.fileno() in ready:
            ear.recv(1 << 12)

    def _resume(self, work: Work[None]) -> None:
        if work in self._paused:
            wait, waker = self._paused.pop(work)
            self._timed.pop(work, None)
            if wait.signal:
                wait.signal.wakers.pop(waker, None)
            self._advance(work)

    def _advance(self, work: Work[None]) -> None:
        try:
            while (wait := work.send(None)).timeout <= 0:
                pass
        except StopIteration:
            return
        except Exception:
            return log.exception("Work in the background has failed.")
        waker = functools.partial(self._post, functools.partial(self._resume, work))
        self._paused[work] = wait, waker
        if wait.timeout < math.inf:
            self._timed[work] = wait, now() + wait.timeout
        if wait.signal:
            wait.signal.wakers[waker] = True
            if wait.signal.is_set:
                waker()
