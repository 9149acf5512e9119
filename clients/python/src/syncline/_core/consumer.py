# SPDX-License-Identifier: Apache-2.0
"""A consumer at the cluster, by which the messages of a lost answer return without a counted attempt."""

import contextlib
import functools
import secrets
from collections.abc import Callable

from .._io.waits import Signal, now
from .arguments import milliseconds
from .connection import Command, expect, number, record, string
from .errors import UNANSWERED, Error, OutcomeUnknown, Refused
from .keeper import Keeper
from .lease import LOSS, renewal_patience
from .messages import Delivery, Message, read_message
from .nodes import Nodes, ReservedNodes

RECEIVE_WAIT = 20
# A worker's lease outlasts a receive that has gone silent, whatever the queue's own lease is.
WORKER_LEASE = 60


class Consumer:
    def __init__(self, nodes: Nodes, reserved: ReservedNodes, keeper: Keeper, queue: str, label: str,
                 ttl: float) -> None:
        self.nodes = nodes
        self.queue = queue
        self.held: dict[str, Delivery] = {}
        self._reserved = reserved
        self._keeper = keeper
        self._ttl = ttl
        self._id = secrets.token_hex(12)
        self._opening = self._about("OPEN", "TTL", milliseconds(ttl), "CREDIT", 4_096, "LABEL", label)
        self._confirmed = 0.0
        self._is_in_step = False
        self._has_received = False
        self._changed = Signal()
        self._is_done = False
        self._was_open = False

    def keep(self, extends: bool, is_gone: Callable[[], bool] = bool) -> None:
        """Lets the keeper renew it, until `finish` and the end of its deliveries or until its user is gone."""
        self._keeper.start()
        self._keeper.scheduler.spawn(functools.partial(self._tend, extends, is_gone))

    def finish(self) -> None:
        self._is_done = True
        self._changed.set()

    def forget(self, receipt: str) -> None:
        if delivery := self.held.pop(receipt, None):
            delivery.has_ended = True
        if self._is_done and not self.held:
            self._changed.set()

    async def receive(self, options: Command, wait: float, is_over: Callable[[], bool]) -> list[Message]:
        """Makes one attempt, which waits for at most `RECEIVE_WAIT`."""
        nodes = self.nodes
        if not self._is_in_step:
            await self._open()
        self._is_in_step = False
        self._has_received = True
        wait = min(max(wait, 0), RECEIVE_WAIT)
        command: Command = ["QUEUE.RECEIVE", self.queue, *options, "WAIT", milliseconds(wait), "CONSUMER", self._id]
        connection = await nodes.send([command], nodes.patience)
        if not await nodes.listen(connection, wait + nodes.patience, is_over):
            connection.close()
            raise OutcomeUnknown(f"{connection.node} did not answer.")
        messages = await nodes.answer(connection, lambda all: list(map(read_message, expect(list, all))), nodes.timeout)
        if is_over():
            return []
        for message in messages:
            message._delivery.deadline = self._confirmed + LOSS * self._ttl
            self.held[message.receipt] = message._delivery
        self._is_in_step = True
        return messages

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

    async def _open(self) -> None:
        sent = now()
        await self.nodes.call(self._opening, string)
        if self._has_received:
            sent = now()
            await self.nodes.call(self._about("RESUME", *self.held.copy()), record)
        self._confirmed = sent
        self._was_open = True
        self._reserved.prepare()

    async def _tend(self, extends: bool, is_gone: Callable[[], bool]) -> None:
        span = min(self._ttl, WORKER_LEASE)
        patience = renewal_patience(span)
        due = now() + span / 3
        while not is_gone():
            if self._is_done and not self.held:
                return await self.close(self._reserved)
            # A close would return unsettled messages without a counted attempt, so the consumer is left to expire.
            if self._is_done and (extends or all(each.ends <= now() for each in self.held.copy().values())):
                return
            if await self._changed.wait(due - now()):
                self._changed.clear()
                continue
            due = now() + span / 3
            try:
                if self._was_open:
                    await self._reserved.calls.run(lambda _: self._renew(extends, patience))
            except Exception as error:
                due = now() + (patience / 10 if isinstance(error, UNANSWERED) else patience)

    async def _renew(self, extends: bool, patience: float) -> None:
        async def ask(commands: list[Command]) -> list[int | Error]:
            answers: list[int | Error] = []
            connection = await self._reserved.send(commands, patience)
            await self._reserved.answers(connection, [answers.append] * len(commands), number, patience)
            for answer in answers:
                if isinstance(answer, Error) and not isinstance(answer, Refused):
                    raise answer
            return answers

        def extension(*receipts: str) -> Command:
            return ["QUEUE.EXTEND", self.queue, *receipts, "LEASE", milliseconds(WORKER_LEASE)]

        sent = now()
        held = self.held.copy()
        renewal, *extended = await ask([self._about("RENEW"), *([extension(*held)] if extends and held else [])])
        if extended and extended != [len(held)]:
            for delivery, answer in zip(held.values(), await ask(list(map(extension, held)))):
                delivery.has_ended = delivery.has_ended or answer != 1
        if isinstance(renewal, int):
            self._confirmed = sent
            for delivery in self.held.copy().values():
                delivery.deadline = sent + LOSS * self._ttl
        for delivery in held.values() if extends else []:
            delivery.ends = sent + WORKER_LEASE
