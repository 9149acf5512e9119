# SPDX-License-Identifier: Apache-2.0
"""A worker, which hands the messages of a consumer to a handler."""

import functools
import math
import os
from collections.abc import Callable
from contextvars import ContextVar

from .._io.scheduler import log
from .._io.waits import Signal, Work
from . import arguments
from .arguments import Span, milliseconds
from .connection import Command, number
from .consumer import WORKER_LEASE, Consumer
from .errors import UNANSWERED, has_code
from .messages import Message, Reject, reason_words
from .nodes import LOOK

MAX_RETRY_DELAY = 300
# The most seconds between two attempts to receive.
MAX_PAUSE = 2
# The seconds that a handler gets to clean up after its time limit.
CLEAN_UP = 1
# The most handlers that run on beyond their time limit before the worker gives up.
MAX_OVERDUE = 64
# The refusals after which a receive begins anew.
PASSING = "NOCONSUMER", "NOCREDIT", "ENDED", "CANCELLED"
HANDLING: ContextVar[object] = ContextVar("syncline.handling", default=None)
Spawn = Callable[[Callable[[], Work[None]]], object]


class Call:
    """A call of the user's handler, in a thread or a task of its own."""

    def __init__(self, worker: "BaseWorker", message: Message) -> None:
        self.worker = worker
        self.message = message
        self.ended = Signal()
        self.failure: BaseException | None = RuntimeError("The handler did not run to its end.")
        self.cancel: Callable[[], object] = bool

    def __enter__(self) -> None:
        HANDLING.set(self.worker)

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> bool:
        HANDLING.set(None)
        self.failure = error
        return True


def text_of(error: BaseException) -> str:
    try:
        return str(error)
    except Exception:
        return ""


class BaseWorker:
    """One coroutine receives, and another sees each message through. `start` begins a call and returns at once."""

    def __init__(self, consumer: Consumer, start: Callable[[Call], None], concurrency: int, retry_delay: Span,
                 time_limit: Span | None) -> None:
        self._consumer = consumer
        self._start = start
        self._concurrency = arguments.integer("concurrency", concurrency, 1, 1_024)
        self._retry_delay = arguments.seconds("retry_delay", retry_delay, 0, MAX_RETRY_DELAY)
        self._time_limit = arguments.wait(time_limit, "time_limit", least=0.001)
        self._pid = os.getpid()
        self._overdue: list[Signal] = []
        self._has_changed = Signal()
        self._ended = Signal()
        self._is_stopping = False
        self._is_gone: Callable[[], bool] = bool
        self._failure: BaseException | None = None

    def stop(self) -> None:
        """Takes no more messages and lets running handlers finish. It returns at once, so a handler may call it."""
        self._is_stopping = True
        self._consumer.interrupt()
        self._has_changed.set()

    async def _join(self) -> None:
        """Waits until the worker has stopped, and raises the error that stopped it, if any."""
        await self._await_end()
        if self._failure:
            raise self._failure

    async def _await_end(self) -> None:
        if HANDLING.get() is self:
            raise RuntimeError("A handler cannot wait for its own worker; call stop() instead.")
        while not self._has_ended():
            # Nothing tells of the end of an event loop.
            await self._ended.sleep(math.inf if self._is_gone is bool else 1)

    def _has_ended(self) -> bool:
        return self._ended.is_set or os.getpid() != self._pid or self._is_gone()

    def _abandon(self) -> None:
        """Ends the worker without waiting for its handlers, whose messages return when the consumer expires."""
        self._ended.set()
        self.stop()

    async def _run(self, spawn: Spawn) -> None:
        consumer = self._consumer
        try:
            consumer.keep(extends=True, is_gone=self._is_gone)
            await self._consume(spawn)
            while consumer.held and not self._has_ended():
                await self._await_change()
            if not consumer.held:
                await consumer.close(consumer.nodes)
        except Exception as error:
            self._fail(error)
        finally:
            consumer.finish()
            self._ended.set()

    async def _await_change(self, timeout: float = math.inf) -> None:
        await self._has_changed.sleep(timeout)
        self._has_changed.clear()

    def _fail(self, error: BaseException) -> None:
        log.error("The worker of %s was ended by %r.", self._consumer.queue, error)
        self._failure = error
        self.stop()

    async def _consume(self, spawn: Spawn) -> None:
        reported = ""
        pause = LOOK
        while not self._is_stopping and not self._has_ended():
            try:
                await self._receive(spawn)
                reported = ""
                pause = LOOK
            except Exception as error:
                # A worker may well start before its queue exists.
                if not isinstance(error, UNANSWERED) and not has_code(error, *PASSING, "NOQUEUE", "PAUSED", "LIMIT"):
                    self._fail(error)
                elif not self._is_stopping:
                    if reported != str(error):
                        log.warning("The worker of %s keeps trying: %s", self._consumer.queue, reported := str(error))
                    await self._await_change(pause)
                    pause = min(2 * pause, MAX_PAUSE)
        if self._consumer.held and not self._has_ended():
            await self._consumer.return_unseen()

    async def _receive(self, spawn: Spawn) -> None:
        if not (room := self._concurrency - len(self._consumer.held)):
            return await self._await_change()
        options: Command = ["COUNT", room, "LEASE", milliseconds(WORKER_LEASE)]
        for message in await self._consumer.receive(options, math.inf, lambda: self._is_stopping):
            spawn(functools.partial(self._handle, message))

    async def _handle(self, message: Message) -> None:
        call = Call(self, message)
        try:
            self._start(call)
        except RuntimeError as error:
            # No thread can be started. The consumer's close returns the message without a counted attempt.
            self._fail(error)
        else:
            is_in_time = await call.ended.sleep(self._time_limit)
            await self._settle(message, call.failure if is_in_time else await self._cut_short(call))
        self._consumer.forget(message.receipt)
        self._has_changed.set()

    async def _cut_short(self, call: Call) -> TimeoutError:
        call.message._delivery.has_ended = True
        call.cancel()
        await call.ended.sleep(CLEAN_UP)
        self._overdue = [each for each in (*self._overdue, call.ended) if not each.is_set]
        if len(self._overdue) > MAX_OVERDUE:
            self._fail(TimeoutError(f"More than {MAX_OVERDUE} handlers run on beyond their time limit."))
        return TimeoutError(f"The handler ran for longer than its time limit of {self._time_limit} s.")

    async def _settle(self, message: Message, error: BaseException | None) -> None:
        queue = self._consumer.queue
        if os.getpid() != self._pid:
            return
        if error is None:
            command: Command = ["QUEUE.ACK", queue, message.receipt]
        elif isinstance(error, Reject):
            command = ["QUEUE.REJECT", queue, message.receipt, *reason_words(text_of(error))]
        else:
            log.error("Attempt %d of message %s of %s failed.", message.attempts, message.id, queue, exc_info=error)
            delay = milliseconds(min(self._retry_delay * 2 ** min(message.attempts - 1, 32), MAX_RETRY_DELAY))
            reason = reason_words(f"{type(error).__name__}: {text_of(error)}")
            command = ["QUEUE.NACK", queue, message.receipt, "DELAY", delay, *reason]
        if isinstance(error, SystemExit | KeyboardInterrupt):
            self._fail(error)
        try:
            await self._consumer.nodes.call(command, number)
        except Exception as failure:
            log.warning("Message %s of %s may be delivered again: %s", message.id, queue, failure)
