# SPDX-License-Identifier: Apache-2.0
"""The client for threads."""

import inspect
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from typing import Any

from ._base import TTL, BaseClient, BaseSession, BaseWorker, Source, own_label
from ._core.connection import Command
from ._core.hold import BaseGrant
from ._core.lease import Listener
from ._core.locks import Leader
from ._core.messages import BaseQueue, Message
from ._core.session import Claim, SessionSettings
from ._drivers.threads import ThreadDriver, run


class Grant(BaseGrant):
    """A lock, permits or a leadership, for the time of a block."""

    def check(self) -> None:
        """Waits while the session is in jeopardy, and raises `LockLost` when it is lost."""
        run(self._hold.check())


class Session(BaseSession[AbstractContextManager[Grant]]):
    """One owner of several locks, with reentry and deadlock detection. Its users do not exclude each other."""

    def leader(self, name: str) -> Leader | None:
        return run(self._client._cluster.leader(name, self.namespace))


class Worker(BaseWorker):
    """A consumer that runs in the background. The end of its block stops it and waits for it."""

    def join(self) -> None:
        """Waits until the worker has stopped, and raises the error that stopped it, if any."""
        run(self._join())

    def __enter__(self) -> "Worker":
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()
        self.join()


class Queue(BaseQueue[str]):
    def __init__(self, client: "Client", name: str) -> None:
        super().__init__(name)
        self._client = client

    def work(self, handler: Callable[[Message], object], concurrency: int = 1, *, ttl: float = TTL,
             retry_delay: float = 1) -> Worker:
        """Starts to run `handler` for each message, and extends the message's lease meanwhile.

        A return acknowledges, `Reject` rejects, and any other exception nacks with `retry_delay`, which doubles with
        each attempt. If the process dies, its messages return after `ttl`.
        """
        async def handle(message: Message) -> None:
            if inspect.isawaitable(handler(message)):
                raise TypeError("A handler that has to be awaited needs syncline.asyncio.")

        if not callable(handler) or inspect.iscoroutinefunction(handler):
            raise TypeError("handler must be a plain function.")
        return Worker(self._client._consume(self.name, handle, concurrency, ttl, retry_delay))

    def _publish(self, command: Command, is_numbered: bool) -> str:
        return run(self._client._cluster.publish(command, is_numbered))


class Client(BaseClient[AbstractContextManager[Grant]]):
    """A client that threads may share. Each block of `lock`, `semaphore` or `campaign` has a session of its own."""

    @contextmanager
    def session(self, ttl: float = TTL, *, namespace: str = "default", label: str = "", lock_delay: float = 0,
                owner: str = "") -> Iterator[Session]:
        """Keeps a session open for a block. The options are those of SESSION.OPEN, in seconds."""
        session = run(self._cluster.open(SessionSettings(ttl, namespace, label or own_label(), lock_delay, owner)))
        try:
            yield Session(self, session)
        finally:
            run(session.close())

    def leader(self, name: str, *, namespace: str = "default") -> Leader | None:
        return run(self._cluster.leader(name, namespace))

    def queue(self, name: str) -> Queue:
        return Queue(self, name)

    def call(self, command: str, *words: str | bytes | int) -> Any:
        """Sends any other command. It is tried at another node only if it was certainly not carried out."""
        return run(self._cluster.call([command, *words]))

    def close(self) -> None:
        """Stops the workers and waits for them. Blocks that still run lose their locks."""
        run(self._close())

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _driver(self) -> ThreadDriver:
        return ThreadDriver(self._settings)

    @contextmanager
    def _holding(self, source: Source, claim: Claim, on_change: Listener | None) -> Iterator[Grant]:
        hold = run(self._hold(source, claim, on_change))
        try:
            yield Grant(hold)
        except BaseException as error:
            run(hold.end(error))
            raise
        run(hold.end(None))
