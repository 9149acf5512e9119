# SPDX-License-Identifier: Apache-2.0
"""A consumer at the cluster, by which the messages of a lost answer return without a counted attempt."""

import contextlib
import math
import secrets
from collections.abc import Callable

from .._io.waits import Signal, Wait, now
from .arguments import milliseconds
from .connection import Command, number, record, string
from .crowd import Crowd
from .errors import Error, OutcomeUnknown, Refused
from .keeper import Keeper
from .lease import LOSS, RENEWAL
from .messages import Delivery, Message, read_messages
from .nodes import LOOK, Nodes, ReservedNodes
from .probes import QueueProbe
from .renewals import Group, Question, Renewal
from .turns import Turn

RECEIVE_WAIT = 20
# A worker's lease outlasts a receive that has gone silent, whatever the queue's own lease is.
WORKER_LEASE = 60


class Consumer:
    def __init__(self, crowd: Crowd, reserved: ReservedNodes, keeper: Keeper, queue: str, label: str,
                 ttl: float) -> None:
        self.nodes = crowd.nodes
        self.queue = queue
        self.held: dict[str, Delivery] = {}
        self._crowd = crowd
        self._bell = Signal()
        self._reserved = reserved
        self._keeper = keeper
        self._ttl = ttl
        self._id = secrets.token_hex(12)
        self._opening = self._about("OPEN", "TTL", milliseconds(ttl), "CREDIT", 4_096, "LABEL", label)
        self._confirmed = 0.0
        self._is_in_step = False
        self._has_received = False
        self._span = min(ttl, WORKER_LEASE)
        self._due = math.inf
        self._extends = False
        self._extends_singly = False
        self._is_gone: Callable[[], bool] = bool
        self._is_done = False
        self._was_open = False

    def keep(self, extends: bool, is_gone: Callable[[], bool] = bool) -> None:
        """Lets the keeper renew it, until `finish` and the end of its deliveries or until its user is gone."""
        self._extends = extends
        self._is_gone = is_gone
        self._keeper.start()

    def finish(self) -> None:
        self._is_done = True
        self._close_if_unused()

    def forget(self, receipt: str) -> None:
        if delivery := self.held.pop(receipt, None):
            delivery.has_ended = True
        if not self.held:
            self.interrupt()
        self._close_if_unused()

    def interrupt(self) -> None:
        """Lets a receive that waits inside the client look at once whether it is over."""
        self._bell.set()

    async def receive(self, options: Command, end: float, is_over: Callable[[], bool]) -> list[Message]:
        """Waits until `end`, and makes no further attempt after a failure."""
        # The cluster may keep messages from a consumer that has some, so no other must stand behind that one.
        was_busy = bool(self.held)
        turn = Turn(end, lines=[] if was_busy else [self.queue], company=self.queue, probe=QueueProbe(self.queue),
                    is_over=lambda: is_over() or self._is_done or self._is_gone() or was_busy and not self.held)
        self._bell = turn.bell
        return await self._crowd.run(turn, lambda: self._attempt(options, turn, is_over)) or []

    async def return_unseen(self) -> None:
        """Returns what the last receive may have taken, which would otherwise wait for the close."""
        if not self._is_in_step:
            with contextlib.suppress(Error):
                await self._open()

    async def close(self, nodes: Nodes) -> None:
        if self._was_open:
            self._was_open = False
            with contextlib.suppress(Error):
                await nodes.call(self._about("CLOSE"), number)

    def _about(self, verb: str, *words: str | int) -> Command:
        return ["QUEUE.CONSUMER", verb, self.queue, self._id, *words]

    async def _attempt(self, options: Command, turn: Turn, is_over: Callable[[], bool]) -> list[Message]:
        async def exchange() -> list[Message] | None:
            command: Command = ["QUEUE.RECEIVE", self.queue, *options, "WAIT", milliseconds(wait), "CONSUMER", self._id]
            connection = await nodes.send([command], nodes.patience)
            if await nodes.listen(connection, wait + nodes.patience, lambda: is_over() or wait and not turn.is_seated):
                return await nodes.answer(connection, read_messages, nodes.timeout)
            connection.close()
            if wait and not turn.is_seated:
                return None
            raise OutcomeUnknown(f"{connection.node} did not answer.")

        nodes = self.nodes
        if not self._is_in_step:
            await self._open()
        self._is_in_step = False
        self._has_received = True
        wait = min(turn.wait, RECEIVE_WAIT)
        earliest = now() + min(wait, LOOK)
        if (messages := await nodes.limited(exchange, is_wait=wait > 0)) is None:
            await self.return_unseen()
        if messages is None or is_over():
            return []
        for message in messages:
            message._delivery.deadline = self._confirmed + LOSS * self._ttl
            self.held[message.receipt] = message._delivery
        self._is_in_step = True
        if not messages:
            # An empty answer that comes early must not make the consumer spin.
            await Wait(earliest - now())
        return messages

    async def _open(self) -> None:
        sent = now()
        await self.nodes.call(self._opening, string)
        if self._has_received:
            sent = now()
            await self.nodes.call(self._about("RESUME", *self.held.copy()), record)
        self._confirmed = sent
        self._was_open = True
        self._is_in_step = True
        self._reserved.prepare()
        self._due = min(self._due, sent + RENEWAL * self._span)
        self._keeper.tend(self._renewal, self._due)

    def _close_if_unused(self) -> None:
        if self._is_done and self._was_open and not self.held:
            self._keeper.scheduler.spawn(lambda: self.close(self._reserved))

    def _renewal(self) -> Renewal | None:
        if self._is_gone() or not self._was_open:
            return None
        # A close would return unsettled messages without a counted attempt, so the consumer is left to expire.
        if self._is_done and (self._extends or all(each.ends <= now() for each in self.held.copy().values())):
            return None
        return Renewal(Group(self._reserved, self.queue), self._span, self._due, self._questions)

    def _questions(self) -> list[Question]:
        held = list(self.held.copy().values()) if self._extends else []
        size = 1 if self._extends_singly else max(len(held), 1)
        self._extends_singly = False
        extensions = [self._extension(held[first:first + size]) for first in range(0, len(held), size)]
        return [Question(self._about("RENEW"), self._renewed), *extensions]

    def _renewed(self, answer: int | Error, sent: float) -> Error | None:
        if isinstance(answer, int):
            self._confirmed = sent
            for delivery in self.held.copy().values():
                delivery.deadline = sent + LOSS * self._ttl
        elif not isinstance(answer, Refused):
            return answer
        self._due = sent + RENEWAL * self._span
        return None

    def _extension(self, deliveries: list[Delivery]) -> Question:
        def extended(answer: int | Error, sent: float) -> Error | None:
            if not isinstance(answer, int | Refused):
                self._due = sent
                return answer
            if answer == len(deliveries):
                for delivery in deliveries:
                    delivery.ends = sent + WORKER_LEASE
            elif len(deliveries) == 1:
                deliveries[0].has_ended = True
            else:
                # The answer does not tell which of them have ended.
                self._extends_singly = True
                self._due = sent
            return None

        receipts = [delivery.receipt for delivery in deliveries]
        return Question(["QUEUE.EXTEND", self.queue, *receipts, "LEASE", milliseconds(WORKER_LEASE)], extended)
