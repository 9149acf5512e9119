# SPDX-License-Identifier: Apache-2.0
"""Running a coroutine by blocking its thread."""

import contextlib
import functools
import math
import select
import sys
import threading
import time
from collections.abc import Callable, Iterable
from typing import ParamSpec

from .waits import Inherited, T, Wait, Work

P = ParamSpec("P")
# On Windows, a thread that waits for a lock does not notice Ctrl-C.
LONGEST_SLEEP = 1 if sys.platform == "win32" else 86_400


def poll(waits: Iterable[Wait], timeout: float) -> list[int]:
    """Returns the ready descriptors. Unlike a selector, it needs no descriptor of its own."""
    wanted = {wait.descriptor: wait.for_writing for wait in waits if wait.descriptor >= 0}
    if not hasattr(select, "poll"):
        writers = [descriptor for descriptor, for_writing in wanted.items() if for_writing]
        return sum(select.select(list(wanted.keys() - writers), writers, writers, timeout), [])
    poller = select.poll()
    for descriptor, for_writing in wanted.items():
        poller.register(descriptor, select.POLLOUT if for_writing else select.POLLIN)
    return [descriptor for descriptor, _ in poller.poll(math.ceil(timeout * 1_000))]


def block(wait: Wait) -> None:
    if wait.descriptor >= 0:
        poll([wait], wait.timeout)
    elif wait.signal:
        bell = threading.Lock()
        bell.acquire()
        wait.signal.wakers[bell.release] = True
        if not wait.signal.is_set:
            bell.acquire(timeout=min(wait.timeout, LONGEST_SLEEP))
        wait.signal.wakers.pop(bell.release, None)
    elif wait.timeout > 0:
        time.sleep(wait.timeout)


def run(work: Work[T]) -> T:
    try:
        while True:
            try:
                wait = work.send(None)
            except StopIteration as end:
                result: T = end.value
                return result
            block(wait)
    finally:
        work.close()


def public(wrapper: Callable[P, T], function: Callable[..., object]) -> Callable[P, T]:
    """Gives a method the signature of a private one, and its name without the underscore, by which pickle finds it."""
    functools.update_wrapper(wrapper, function)
    wrapper.__name__ = function.__name__.lstrip("_")
    wrapper.__qualname__ = wrapper.__name__
    return wrapper


def blocking(function: Callable[P, Work[T]]) -> Callable[P, T]:
    def call(*given: P.args, **named: P.kwargs) -> T:
        return run(function(*given, **named))

    return public(call, function)


def spawn(work: Work[None]) -> None:
    def main() -> None:
        with contextlib.suppress(Inherited):
            run(work)

    threading.Thread(target=main, name="syncline", daemon=True).start()


def try_spawn(work: Work[None]) -> None:
    """Does without the work if the process can start no more threads."""
    try:
        spawn(work)
    except RuntimeError as error:
        if "new thread" not in str(error):
            raise
        work.close()
