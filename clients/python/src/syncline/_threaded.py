# SPDX-License-Identifier: Apache-2.0
"""The client for threads."""

import functools
import inspect
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any, cast

from ._base import BaseClient, BaseSession, Locks
from ._blocks import BaseBlock, BaseGrant, BaseLock, Entry, Terms, end_actor, finished, per_statement, refuse_generators
from ._core.arguments import Span
from ._core.cluster import TTL
from ._core.errors import LockLost, NotAcquired
from ._core.lease import Listener
from ._core.messages import Message
from ._core.worker import BaseWorker, Call
from ._io.threads import P, blocking, run
from ._io.waits import Result, T
from ._queues import UNRUN, BaseQueue, is_handler


class Grant(BaseGrant):
    """A lock, permits or a leadership, for the time of a block."""

    check = blocking(BaseGrant._check)
    convert = blocking(BaseGrant._convert)


class Block(BaseBlock[T]):
    def __enter__(self) -> T:
        return self._enter(self._entry_of_block())

    @per_statement
    def __exit__(self, kind: object, error: BaseException | None, trace: object, entry: Entry[T] | None = None) -> None:
        self._exit(self._leave(entry), error)

    def __call__(self, function: Callable[P, Result]) -> Callable[P, Result]:
        """Runs each call of a function in a block, and a generator from its first step to its end."""
        def call(*given: P.args, **named: P.kwargs) -> Result:
            with self:
                return finished(function(*given, **named))

        def generate(*given: P.args, **named: P.kwargs) -> Any:
            with self:
                return (yield from cast(Any, function(*given, **named)))

        if inspect.isgeneratorfunction(function):
            return functools.wraps(function)(generate)
        refuse_generators(function)
        if inspect.iscoroutinefunction(function):
            raise TypeError("Only a lock of syncline.asyncio can protect a coroutine.")
        return functools.wraps(function)(call)

    def _enter(self, entry: Entry[T]) -> T:
        try:
            return run(self._begin(entry))
        except BaseException:
            run(entry.keeper.end(self._leave(entry).hold))
            raise

    def _exit(self, entry: Entry[T], error: BaseException | None) -> None:
        run(entry.keeper.end(entry.hold, is_calm=error is None))
        entry.judge(error)


class Lock(Block[T], BaseLock[T]):
    """A context manager and decorator, which threads may share and use again."""

    def acquire(self, blocking: bool = True, timeout: Span | None = None) -> bool:
        """Returns whether it was granted within `timeout`, or else within the lock's own `wait`.

        It keeps to `timeout` also if no node answers, and then raises `Unavailable`.
        """
        try:
            self._enter(self._entry_of_call(blocking, timeout))
        except NotAcquired:
            return False
        return True

    def release(self) -> None:
        """Raises `LockLost` if the lock was not held until now."""
        self._exit(self._leave(self._held_entry()), None)

    locked = blocking(BaseLock._locked)


class ThreadLocks(Locks[Lock[Grant], Lock[dict[str, Grant]]]):
    def _one(self, terms: Terms) -> Lock[Grant]:
        return Lock(terms, lambda hold, session: Grant(hold, session, *hold.tokens))

    def _several(self, terms: Terms) -> Lock[dict[str, Grant]]:
        return Lock(terms, lambda hold, session: {name: Grant(hold, session, name) for name in hold.tokens})


class Session(BaseSession, ThreadLocks):
    """One owner of several locks, with reentry and deadlock detection. Its users do not exclude each other."""

    leader = blocking(BaseSession._leader)


class Worker(BaseWorker):
    """A consumer that runs in the background. The end of its block stops it and waits for it."""

    join = blocking(BaseWorker._join)

    def __enter__(self) -> "Worker":
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()
        self.join()


class Queue(BaseQueue):
    declare = blocking(BaseQueue._declare)
    publish = blocking(BaseQueue._publish)
    publish_many = blocking(BaseQueue._publish_many)
    receive = blocking(BaseQueue._receive)
    ack = blocking(BaseQueue._ack)
    nack = blocking(BaseQueue._nack)
    reject = blocking(BaseQueue._reject)
    extend = blocking(BaseQueue._extend)
    stats = blocking(BaseQueue._stats)

    def work(self, handler: Callable[[Message], object], concurrency: int = 1, *, ttl: Span = TTL,
             retry_delay: Span = 1, time_limit: Span | None = None) -> Worker:
        """Starts to run `handler` for each message, and extends the message's lease meanwhile.

        A return acknowledges, `Reject` rejects, and any other exception nacks with `retry_delay`, which doubles with
        each attempt. So does a handler that runs for longer than `time_limit`, whose thread cannot be stopped. If the
        process dies, its messages return after `ttl`. A future that the handler returns is waited for.
        """
        def handle(call: Call) -> None:
            with call:
                try:
                    result = handler(call.message)
                    if inspect.isawaitable(finished(result.result() if isinstance(result, Future) else result, UNRUN)):
                        raise TypeError(UNRUN)
                finally:
                    end_actor()
            call.ended.set()

        if not is_handler(handler) or inspect.iscoroutinefunction(handler):
            raise TypeError("handler must be a plain function.")
        cluster = self._client._cluster()
        worker = Worker(cluster.consumer(self.name, ttl), lambda call: cluster.handlers.start(lambda: handle(call)),
                        concurrency, retry_delay, time_limit)
        self._start(worker, cluster.background.spawn)
        return worker


class Client(BaseClient, ThreadLocks):
    """A client that threads may share. Each block of `lock`, `semaphore` or `campaign` has a session of its own."""

    leader = blocking(BaseClient._leader)
    call = blocking(BaseClient._call)
    close = blocking(BaseClient._close)

    def session(self, ttl: Span = TTL, *, namespace: str = "default", label: str = "", lock_delay: Span = 0,
                owner: str = "") -> Block[Session]:
        """Keeps a session open for a block. The options are those of SESSION.OPEN, in seconds."""
        terms = self._session_terms(ttl, namespace=namespace, label=label, lock_delay=lock_delay, owner=owner)
        return Block(terms, lambda _, session: Session(self, session))

    def lead(self, name: str, value: str | bytes, work: Callable[[Grant], T], ttl: Span = TTL, *,
             namespace: str = "default", on_change: Listener | None = None) -> T:
        """Runs `work` as the leader, and campaigns again after each loss. Returns what it returns while it leads."""
        while True:
            grant = None
            try:
                with self.campaign(name, value, ttl=ttl, namespace=namespace, on_change=on_change) as grant:
                    return finished(work(grant))
            except LockLost:
                if self._is_closed or not (grant and grant._hold.loss):
                    raise

    def queue(self, name: str) -> Queue:
        return Queue(self, name)

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
