# SPDX-License-Identifier: Apache-2.0
"""The client for asyncio. Its methods are those of `syncline.Client`, and a lost lock cancels its block."""

import asyncio
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from typing import Any

from ._base import TTL, BaseClient, BaseSession, BaseWorker, Source, own_label
from ._core.connection import Command
from ._core.hold import BaseGrant
from ._core.lease import Listener, State
from ._core.locks import Leader
from ._core.messages import BaseQueue, Message
from ._core.session import Claim, SessionSettings
from ._drivers.tasks import TaskDriver

__all__ = ["Client", "Grant", "Queue", "Session", "Worker"]


class Grant(BaseGrant):
    async def check(self) -> None:
        await self._hold.check()


class Session(BaseSession[AbstractAsyncContextManager[Grant]]):
    async def leader(self, name: str) -> Leader | None:
        return await self._client._cluster.leader(name, self.namespace)


class Worker(BaseWorker):
    async def join(self) -> None:
        await self._join()

    async def __aenter__(self) -> "Worker":
        return self

    async def __aexit__(self, *_: object) -> None:
        self.stop()
        await self.join()


class Queue(BaseQueue[Coroutine[Any, Any, str]]):
    def __init__(self, client: "Client", name: str) -> None:
        super().__init__(name)
        self._client = client

    def work(self, handler: Callable[[Message], Awaitable[object]], concurrency: int = 1, *, ttl: float = TTL,
             retry_delay: float = 1) -> Worker:
        if not callable(handler):
            raise TypeError("handler must be a coroutine function.")
        return Worker(self._client._consume(self.name, handler, concurrency, ttl, retry_delay))

    async def _publish(self, command: Command, is_numbered: bool) -> str:
        return await self._client._cluster.publish(command, is_numbered)


class _Cancellation:
    """The cancellation of the current task by a loss, which must be told from one that others asked for."""

    def __init__(self) -> None:
        self._task, self._was_sent = asyncio.current_task(), False
        if sys.version_info >= (3, 11) and self._task:
            self._earlier = self._task.cancelling()

    def changed(self, state: State) -> None:
        if state is State.LOST and self._task:
            self._was_sent = self._task.cancel()

    def withdraw(self) -> bool:
        """Returns whether the loss alone has cancelled the task."""
        if sys.version_info >= (3, 11) and self._task and self._was_sent:
            return self._task.uncancel() <= self._earlier
        return self._was_sent


class Client(BaseClient[AbstractAsyncContextManager[Grant]]):
    """A client that the tasks of one event loop may share. Code that blocks the loop also stops the renewals."""

    @asynccontextmanager
    async def session(self, ttl: float = TTL, *, namespace: str = "default", label: str = "", lock_delay: float = 0,
                      owner: str = "") -> AsyncIterator[Session]:
        session = await self._cluster.open(SessionSettings(ttl, namespace, label or own_label(), lock_delay, owner))
        try:
            yield Session(self, session)
        finally:
            await session.close()

    async def leader(self, name: str, *, namespace: str = "default") -> Leader | None:
        return await self._cluster.leader(name, namespace)

    def queue(self, name: str) -> Queue:
        return Queue(self, name)

    async def call(self, command: str, *words: str | bytes | int) -> Any:
        return await self._cluster.call([command, *words])

    async def close(self) -> None:
        await self._close()

    async def __aenter__(self) -> "Client":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def _driver(self) -> TaskDriver:
        return TaskDriver(self._settings)

    @asynccontextmanager
    async def _holding(self, source: Source, claim: Claim, on_change: Listener | None) -> AsyncIterator[Grant]:
        cancellation = _Cancellation()
        hold = await self._hold(source, claim, on_change, cancellation.changed)
        try:
            yield Grant(hold)
        except BaseException as error:
            await hold.end(None if cancellation.withdraw() and isinstance(error, asyncio.CancelledError) else error)
            raise
        cancellation.withdraw()
        await hold.end(None)
