# SPDX-License-Identifier: Apache-2.0
"""A consumer session that hands its deliveries to a handler."""

import contextlib
from collections import deque
from collections.abc import Awaitable, Callable
from contextvars import ContextVar

from . import arguments
from .arguments import milliseconds
from .connection import Command, expect, number, string
from .errors import UNANSWERED, Error, OutcomeUnknown, has_code
from .keeper import log
from .lease import renewal_patience
from .messages import Delivery, Message, Reject
from .nodes import LOOK, Nodes

RECEIVE_WAIT, MAX_RETRY_DELAY = 20, 300
# The refusals after which a worker begins anew. It may well start before its queue exists.
PASSING = "NOQUEUE", "NOCONSUMER", "NOCREDIT", "ENDED", "CANCELLED", "PAUSED", "LIMIT"
HANDLING: ContextVar[object] = ContextVar("syncline.handling", default=None)


def reason(text: str) -> Command:
    return ["REASON", text.encode(errors="replace")[:1_024].decode(errors="ignore")]


class Consumer:
    """One thread or task receives, one renews and extends, and `concurrency` of them run the handler."""

    def __init__(self, nodes: Nodes, queue: str, label: str, handler: Callable[[Message], Awaitable[object]],
                 concurrency: int, ttl: float, retry_delay: float) -> None:
        io = nodes.io
        self._nodes, self._io, self._queue, self._label, self._handler = nodes, io, queue, label, handler
        self._concurrency = arguments.integer("concurrency", concurrency, 1, 1_024)
        self._ttl = self._lease = arguments.seconds("ttl", ttl, 1, 3_600)
        self._retry_delay = arguments.seconds("retry_delay", retry_delay, 0, MAX_RETRY_DELAY)
        self._id = io.new_id()
        self._receipts: set[str] = set()
        # None tells a runner to end.
        self._inbox: deque[Delivery | None] = deque()
        self._filled, self._finished = io.semaphore(0), io.semaphore(0)
        self._has_room, self._lease_changed, self._ended = io.signal(), io.signal(), io.signal()
        self._is_stopping = self._is_drained = self._was_open = False
        self.failure: BaseException | None = None

    def stop(self) -> None:
        # This takes no lock, so that a signal handler may call it.
        self._is_stopping = True

    async def join(self) -> None:
        if HANDLING.get() is self:
            raise RuntimeError("A handler cannot wait for its own worker; call stop() instead.")
        while not self._io.is_inherited and not await self._ended.wait(60):
            pass

    async def run(self) -> None:
        try:
            self._io.spawn(self._tend())
            for _ in range(self._concurrency):
                self._io.spawn(self._run_handlers())
            await self._consume()
            for _ in range(self._concurrency):
                self._hand_over(None)
            for _ in range(self._concurrency):
                await self._finished.acquire()
            with contextlib.suppress(Error):
                if self._was_open:
                    await self._resume()
                    await self._nodes.call(self._about("CLOSE"), number)
        finally:
            self._is_drained = True
            self._lease_changed.set()
            self._ended.set()

    def _about(self, verb: str, *words: str | int) -> Command:
        return ["QUEUE.CONSUMER", verb, self._queue, self._id, *words]

    def _hand_over(self, delivery: Delivery | None) -> None:
        self._inbox.append(delivery)
        self._filled.release()

    async def _resume(self) -> None:
        """Deliveries whose answer was lost return without a counted attempt."""
        await self._nodes.call(self._about("RESUME", *self._receipts.copy()), dict)

    async def _consume(self) -> None:
        opening = self._about("OPEN", "TTL", milliseconds(self._ttl), "CREDIT", 4_096, "LABEL", self._label)
        reported = ""
        while not self._is_stopping:
            try:
                await self._nodes.call(opening, string)
                self._was_open = True
                await self._resume()
                while not self._is_stopping:
                    await self._receive()
                    reported = ""
            except Exception as error:
                if not isinstance(error, UNANSWERED) and not has_code(error, *PASSING):
                    log.error("The worker of %s has failed: %s", self._queue, error)
                    self.failure, self._is_stopping = error, True
                elif not self._is_stopping:
                    if reported != str(error):
                        log.warning("The worker of %s keeps trying: %s", self._queue, reported := str(error))
                    await self._io.sleep(LOOK)

    async def _receive(self) -> None:
        nodes = self._nodes
        self._has_room.clear()
        if not (room := self._concurrency - len(self._receipts)):
            await self._has_room.wait(LOOK)
            return
        terms: Command = ["COUNT", room, "WAIT", milliseconds(RECEIVE_WAIT), "CONSUMER", self._id]
        connection = await nodes.send([["QUEUE.RECEIVE", self._queue, *terms]], nodes.patience)
        if not await nodes.listen(connection, RECEIVE_WAIT + nodes.patience, lambda: self._is_stopping):
            connection.close()
            raise OutcomeUnknown(f"{connection.address} did not answer.")
        received = await nodes.answer(connection, lambda all: list(map(Delivery, expect(list, all))), nodes.timeout)
        for delivery in [] if self._is_stopping else received:
            self._receipts.add(delivery.receipt)
            if self._lease != delivery.lease:
                self._lease = delivery.lease
                self._lease_changed.set()
            self._hand_over(delivery)

    async def _tend(self) -> None:
        has_failed = False
        while True:
            span = max(min(self._ttl, self._lease), 0.1)
            patience = renewal_patience(span)
            await self._lease_changed.wait(patience / 10 if has_failed else span / 3)
            self._lease_changed.clear()
            if self._is_drained:
                return
            commands = [self._about("RENEW")]
            if receipts := self._receipts.copy():
                commands.append(["QUEUE.EXTEND", self._queue, *receipts, "LEASE", milliseconds(self._lease)])
            try:
                connection = await self._nodes.send(commands, patience)
                answers = await self._nodes.answers(connection, len(commands), number, patience)
                has_failed = any(isinstance(answer, UNANSWERED) for answer in answers)
            except Exception as error:
                has_failed = isinstance(error, UNANSWERED)

    async def _run_handlers(self) -> None:
        HANDLING.set(self)
        try:
            while True:
                await self._filled.acquire()
                if (delivery := self._inbox.popleft()) is None:
                    return
                await self._handle(delivery)
                self._receipts.discard(delivery.receipt)
                self._has_room.set()
        except BaseException as error:
            # A handler's exit or cancellation ends the worker, and `join` raises it.
            log.error("The worker of %s was ended by %r.", self._queue, error)
            self.failure, self._is_stopping = error, True
        finally:
            self._finished.release()

    async def _handle(self, delivery: Delivery) -> None:
        message, which = delivery.message, (self._queue, delivery.receipt)
        try:
            await self._handler(message)
            command: Command = ["QUEUE.ACK", *which]
        except Reject as rejection:
            command = ["QUEUE.REJECT", *which, *reason(str(rejection))]
        except Exception as error:
            log.exception("Attempt %d of message %s of %s failed.", message.attempts, message.id, self._queue)
            delay = milliseconds(min(self._retry_delay * 2 ** min(message.attempts - 1, 32), MAX_RETRY_DELAY))
            command = ["QUEUE.NACK", *which, "DELAY", delay, *reason(f"{type(error).__name__}: {error}")]
        try:
            await self._nodes.call(command, number)
        except Exception as error:
            log.warning("Message %s of %s may be delivered again: %s", message.id, self._queue, error)
