# SPDX-License-Identifier: Apache-2.0
"""A worker, which hands the messages of a consumer to a handler."""

import os
from collections import deque
from collections.abc import Callable
from contextvars import ContextVar

from .._io.scheduler import log
from .._io.waits import Signal, Wait, Work, pop
from . import arguments
from .arguments import Span, milliseconds
from .connection import Command, number
from .consumer import RECEIVE_WAIT, WORKER_LEASE, Consumer
from .errors import UNANSWERED, has_code
from .messages import Message, Reject, reason_words
from .nodes import LOOK

MAX_RETRY_DELAY = 300
# The refusals after which a receive begins anew.
PASSING = "NOCONSUMER", "NOCREDIT", "ENDED", "CANCELLED"
HANDLING: ContextVar[object] = ContextVar("syncline.handling", default=None)
# A call of the user's handler, which returns whatever that has raised.
Handler = Callable[[Message], Work[BaseException | None]]


def text_of(error: BaseException) -> str:
    try:
        return str(error)
    except Exception:
        return ""


class BaseWorker:
    """One thread or task receives, and `concurrency` of them run the handler."""

    def __init__(self, consumer: Consumer, handler: Handler, concurrency: int, retry_delay: Span) -> None:
        self._consumer = consumer
        self._handler = handler
        self._concurrency = arguments.integer("concurrency", concurrency, 1, 1_024)
        self._retry_delay = arguments.seconds("retry_delay", retry_delay, 0, MAX_RETRY_DELAY)
        self._pid = os.getpid()
        self._inbox: deque[Message] = deque()
        # The signals of the runners that have nothing to do.
        self._idle: deque[Signal] = deque()
        self._has_room = Signal()
        self._ended = Signal()
        self._is_stopping = False
        self._is_gone: Callable[[], bool] = bool
        self._failure: BaseException | None = None

    def stop(self) -> None:
        """Takes no more messages and lets running handlers finish. It returns at once, so a handler may call it."""
        self._is_stopping = True

    async def _join(self) -> None:
        """Waits until the worker has stopped, and raises the error that stopped it, if any."""
        await self._await_end()
        if self._failure:
            raise self._failure

    async def _await_end(self) -> None:
        if HANDLING.get() is self:
            raise RuntimeError("A handler cannot wait for its own worker; call stop() instead.")
        while not self._has_ended():
            await self._ended.wait(1)

    def _has_ended(self) -> bool:
        return self._ended.is_set or os.getpid() != self._pid or self._is_gone()

    async def _run(self, spawn: Callable[[Work[None]], object]) -> None:
        consumer = self._consumer
        try:
            consumer.keep(extends=True, is_gone=self._is_gone)
            for _ in range(self._concurrency):
                spawn(self._run_handlers())
            await self._consume()
            while consumer.held and not self._has_ended():
                await self._has_room.wait(LOOK)
                self._has_room.clear()
            await consumer.close(consumer.nodes)
        except Exception as error:
            self._fail(error)
        finally:
            consumer.finish()
            self._ended.set()
            while idle := pop(self._idle):
                idle.set()

    def _fail(self, error: BaseException) -> None:
        log.error("The worker of %s was ended by %r.", self._consumer.queue, error)
        self._failure = error
        self.stop()

    async def _consume(self) -> None:
        reported = ""
        while not self._is_stopping and not self._has_ended():
            try:
                await self._receive()
                reported = ""
            except Exception as error:
                # A worker may well start before its queue exists.
                if not isinstance(error, UNANSWERED) and not has_code(error, *PASSING, "NOQUEUE", "PAUSED", "LIMIT"):
                    self._fail(error)
                elif not self._is_stopping:
                    if reported != str(error):
                        log.warning("The worker of %s keeps trying: %s", self._consumer.queue, reported := str(error))
                    await Wait(LOOK)
        if self._consumer.held and not self._has_ended():
            await self._consumer.return_unseen()

    async def _receive(self) -> None:
        self._has_room.clear()
        if not (room := self._concurrency - len(self._consumer.held)):
            await self._has_room.wait(LOOK)
            return
        options: Command = ["COUNT", room, "LEASE", milliseconds(WORKER_LEASE)]
        for message in await self._consumer.receive(options, RECEIVE_WAIT, lambda: self._is_stopping):
            self._inbox.append(message)
            if idle := pop(self._idle):
                idle.set()

    async def _run_handlers(self) -> None:
        HANDLING.set(self)
        while not self._has_ended():
            if message := pop(self._inbox):
                await self._settle(message, await self._handler(message))
                self._consumer.forget(message.receipt)
                self._has_room.set()
                continue
            self._idle.append(idle := Signal())
            # A message that came just before must wake a runner too.
            if self._inbox and (first := pop(self._idle)):
                first.set()
            while not self._has_ended() and not await idle.wait(1):
                pass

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
