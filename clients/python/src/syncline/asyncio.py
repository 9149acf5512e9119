# SPDX-License-Identifier: Apache-2.0
"""The client for asyncio. Its methods are those of `syncline.Client`, and a lost lock cancels its block."""

import asyncio
import functools
import inspect
import sys
import weakref
from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from typing import Any

from ._base import BaseClient, BaseSession, Locks
from ._blocks import Actor, BaseBlock, BaseGrant, BaseLock, Entry, Terms, finished, per_statement, refuse_generators
from ._core.arguments import Span
from ._core.cluster import TTL
from ._core.errors import LockLost, NotAcquired
from ._core.lease import Listener, State
from ._core.messages import Message
from ._core.worker import BaseWorker, Call
from ._io.tasks import run, start, suspending, way_to_loop
from ._io.threads import P
from ._io.waits import Result, T, Work
from ._queues import UNRUN, BaseQueue, is_handler

__all__ = ["Client", "Grant", "Lock", "Queue", "Session", "Worker"]


class Grant(BaseGrant):
    check = suspending(BaseGrant._check)
    convert = suspending(BaseGrant._convert)


class _Cancellation:
    """The cancellation of a block's task by a loss, which must be told from one that others asked for."""

    def __init__(self, task: asyncio.Task[Any]) -> None:
        # The keeper must not keep the task of an abandoned loop alive, and with it the lock.
        self._task: Callable[[], asyncio.Task[Any] | None] = weakref.ref(task)
        self._was_sent = False
        if sys.version_info >= (3, 11):
            self._earlier = task.cancelling()

    def changed(self, state: State) -> None:
        if state is State.LOST and (task := self._task()):
            self._was_sent = task.cancel()

    def withdraw(self) -> bool:
        """Returns whether the loss alone has cancelled the task."""
        task = self._task()
        self._task = lambda: None
        if sys.version_info >= (3, 11) and task and self._was_sent:
            return task.uncancel() <= self._earlier
        return self._was_sent


class Block(BaseBlock[T]):
    async def __aenter__(self) -> T:
        value = await self._enter(entry := self._entry_of_block())
        if entry.hold.tokens and (task := asyncio.current_task()):
            cancellation = _Cancellation(task)
            entry.withdraw_cancellation = cancellation.withdraw
            entry.hold.listeners.append(cancellation.changed)
        return value

    @per_statement
    async def __aexit__(self, kind: object, error: BaseException | None, trace: object,
                        entry: Entry[T] | None = None) -> None:
        await self._exit(self._leave(entry), error)

    def __call__(self, function: Callable[P, Awaitable[Result]]) -> Callable[P, Work[Result]]:
        """Runs each call of a coroutine function in a block."""
        async def call(*given: P.args, **named: P.kwargs) -> Result:
            async with self:
                return finished(await function(*given, **named))

        refuse_generators(function)
        return functools.wraps(function)(call)

    def _actor(self) -> Actor:
        return weakref.ref(task) if (task := _current_task()) else super()._actor()

    def _has_ended(self, actor: object) -> bool:
        if isinstance(actor, asyncio.Task):
            return actor.done() or actor.get_loop().is_closed()
        return super()._has_ended(actor)

    async def _enter(self, entry: Entry[T]) -> T:
        entry.hold.dispatch = way_to_loop()
        entry.hold.waiter_is_gone = asyncio.get_running_loop().is_closed
        try:
            value = await run(self._begin(entry))
            entry.hold.waiter_is_gone = bool
            return value
        except BaseException as error:
            await self._end(self._leave(entry), error)
            raise

    async def _exit(self, entry: Entry[T], error: BaseException | None) -> None:
        is_by_loss = entry.withdraw_cancellation() and isinstance(error, asyncio.CancelledError)
        await self._end(entry, error)
        entry.judge(None if is_by_loss else error)

    async def _end(self, entry: Entry[T], error: BaseException | None) -> None:
        # A coroutine that the garbage collector closes cannot wait.
        if isinstance(error, GeneratorExit) and entry.actor != self._actor():
            return entry.keeper.leave(entry.hold)
        try:
            await run(entry.keeper.end(entry.hold, is_calm=error is None))
        except asyncio.CancelledError:
            # The program may be about to exit, and take the keeper with it.
            await run(entry.keeper.end(entry.hold))
            raise


def _current_task() -> asyncio.Task[Any] | None:
    try:
        return asyncio.current_task()
    except RuntimeError:
        return None


class Lock(Block[T], BaseLock[T]):
    """Only a block is cancelled by a loss. After `acquire()`, call `grant.check()`."""

    def acquire(self, blocking: bool = True, timeout: Span | None = None) -> Work[bool]:
        async def acquire(entry: Entry[T]) -> bool:
            try:
                await self._enter(entry)
            except NotAcquired:
                return False
            return True

        # The lock belongs to the calling task, also if `wait_for` or `shield` awaits this in another.
        return acquire(self._entry_of_call(blocking, timeout))

    def release(self) -> Work[None]:
        return self._exit(self._leave(self._held_entry()), None)

    locked = suspending(BaseLock._locked)


class TaskLocks(Locks[Lock[Grant], Lock[dict[str, Grant]]]):
    def _one(self, terms: Terms) -> Lock[Grant]:
        return Lock(terms, lambda hold, session: Grant(hold, session, *hold.tokens))

    def _several(self, terms: Terms) -> Lock[dict[str, Grant]]:
        return Lock(terms, lambda hold, session: {name: Grant(hold, session, name) for name in hold.tokens})


class Session(BaseSession, TaskLocks):
    leader = suspending(BaseSession._leader)


class Worker(BaseWorker):
    join = suspending(BaseWorker._join)

    async def __aenter__(self) -> "Worker":
        return self

    async def __aexit__(self, *_: object) -> None:
        self.stop()
        await self.join()


class Queue(BaseQueue):
    declare = suspending(BaseQueue._declare)
    publish = suspending(BaseQueue._publish)
    publish_many = suspending(BaseQueue._publish_many)
    receive = suspending(BaseQueue._receive)
    ack = suspending(BaseQueue._ack)
    nack = suspending(BaseQueue._nack)
    reject = suspending(BaseQueue._reject)
    extend = suspending(BaseQueue._extend)
    stats = suspending(BaseQueue._stats)

    def work(self, handler: Callable[[Message], object], concurrency: int = 1, *, ttl: Span = TTL,
             retry_delay: Span = 1, time_limit: Span | None = None) -> Worker:
        """A handler that is a plain function runs on the event loop, so it must not block."""
        async def handle(call: Call) -> None:
            with call:
                result = handler(call.message)
                if inspect.isawaitable(result):
                    result = await result
                while isinstance(result, asyncio.Future | Future):
                    result = await asyncio.wrap_future(result)
                finished(result, UNRUN)

        def begin(call: Call) -> None:
            # In a task of its own, the handler's cancellation differs from the worker's.
            task = start(handle(call))
            task.add_done_callback(lambda _: call.ended.set())
            call.cancel = task.cancel

        def spawn(make: Callable[[], Work[None]]) -> None:
            def ended(task: asyncio.Task[None]) -> None:
                work.close()
                # A task that is cancelled before its first step cleans nothing up.
                if task.cancelled():
                    worker._abandon()

            start(run(work := make())).add_done_callback(ended)

        if not is_handler(handler):
            raise TypeError("handler must be a coroutine function.")
        worker = Worker(self._client._cluster().consumer(self.name, ttl), begin, concurrency, retry_delay, time_limit)
        worker._is_gone = asyncio.get_running_loop().is_closed
        self._start(worker, spawn)
        return worker


class Client(BaseClient, TaskLocks):
    """A client that the tasks of any event loops may share. A thread renews its sessions."""

    leader = suspending(BaseClient._leader)
    call = suspending(BaseClient._call)
    close = suspending(BaseClient._close)
    aclose = close

    def session(self, ttl: Span = TTL, *, namespace: str = "default", label: str = "", lock_delay: Span = 0,
                owner: str = "") -> Block[Session]:
        terms = self._session_terms(ttl, namespace=namespace, label=label, lock_delay=lock_delay, owner=owner)
        return Block(terms, lambda _, session: Session(self, session))

    async def lead(self, name: str, value: str | bytes, work: Callable[[Grant], Awaitable[T]], ttl: Span = TTL, *,
                   namespace: str = "default", on_change: Listener | None = None) -> T:
        while True:
            grant = None
            try:
                async with self.campaign(name, value, ttl=ttl, namespace=namespace, on_change=on_change) as grant:
                    return finished(await work(grant))
            except LockLost:
                if self._is_closed or not (grant and grant._hold.loss):
                    raise

    def queue(self, name: str) -> Queue:
        return Queue(self, name)

    async def __aenter__(self) -> "Client":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
