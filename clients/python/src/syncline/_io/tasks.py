# SPDX-License-Identifier: Apache-2.0
"""Running a coroutine in a task of asyncio."""

import asyncio
import contextlib
import functools
import weakref
from collections.abc import Callable

from .threads import P, public
from .waits import T, Wait, Work

# The loop keeps only weak references to its tasks.
TASKS: set[asyncio.Task[None]] = set()


def way_to_loop() -> Callable[[Callable[[], object]], None]:
    """Returns what lets any thread call a function on the running loop, without keeping that alive."""
    def call(function: Callable[[], object]) -> None:
        if loop := reference():
            with contextlib.suppress(RuntimeError):
                loop.call_soon_threadsafe(function)

    reference = weakref.ref(asyncio.get_running_loop())
    return call


async def suspend(wait: Wait) -> None:
    def wake() -> None:
        if not waiter.done():
            waiter.set_result(None)

    loop = asyncio.get_running_loop()
    waiter = loop.create_future()
    waker = functools.partial(way_to_loop(), wake)
    if wait.descriptor >= 0:
        try:
            (loop.add_writer if wait.for_writing else loop.add_reader)(wait.descriptor, wake)
        except NotImplementedError:
            # The default loop of Windows watches no descriptors, so the caller tries again.
            return await asyncio.sleep(0.005)
    timer = loop.call_later(min(wait.timeout, 86_400), wake)
    try:
        if wait.signal:
            wait.signal.wakers[waker] = True
        if not (wait.signal and wait.signal.is_set):
            await waiter
    finally:
        timer.cancel()
        if wait.signal:
            wait.signal.wakers.pop(waker, None)
        if wait.descriptor >= 0:
            (loop.remove_writer if wait.for_writing else loop.remove_reader)(wait.descriptor)


async def run(work: Work[T]) -> T:
    try:
        while True:
            try:
                wait = work.send(None)
            except StopIteration as end:
                result: T = end.value
                return result
            await (suspend(wait) if wait.timeout > 0 else asyncio.sleep(0))
    finally:
        work.close()


def suspending(function: Callable[P, Work[T]]) -> Callable[P, Work[T]]:
    async def call(*given: P.args, **named: P.kwargs) -> T:
        return await run(function(*given, **named))

    return public(call, function)


def start(work: Work[None]) -> asyncio.Task[None]:
    """Starts an ordinary coroutine of asyncio."""
    TASKS.add(task := asyncio.create_task(work, name="syncline"))
    task.add_done_callback(TASKS.discard)
    return task
