# SPDX-License-Identifier: Apache-2.0
"""All that one client has in one process."""

import itertools
from collections.abc import Iterator, Sequence
from typing import Any

from . import arguments
from .connection import Command, string
from .consumer import Consumer
from .driver import Address, Driver
from .errors import OutcomeUnknown, Unavailable
from .keeper import Keeper
from .locks import Leader, leader_or_none
from .nodes import MAX_CALLS, Choice, Nodes, Retries
from .session import OpenSession, SessionSettings

# The commands that would change a connection for its next user.
STATEFUL = b"AUTH CLIENT HELLO LOCK.WATCH MULTI QUEUE.SUBSCRIBE QUIT RESET SELECT SUBSCRIBE WATCH".split()


class Cluster:
    def __init__(self, io: Driver, addresses: Sequence[Address], timeout: float) -> None:
        self.io = io
        # A node may serve only some of the services, so each finds its own.
        choices = [Choice(addresses) for _ in range(3)]
        self._locks, self.queues, self._others = (Nodes(io, choice, timeout) for choice in choices)
        # Waits must not use up the connections that renew.
        self._keeper = Keeper(Nodes(io, choices[0], timeout))
        self._consumers: set[Consumer] = set()
        # A producer has one publish at a time, so that the queue still remembers its number when it is repeated.
        self._producers: list[tuple[str, Iterator[int]]] = [(io.new_id(), itertools.count(1)) for _ in range(MAX_CALLS)]
        self._free_producers = io.semaphore(MAX_CALLS)

    @property
    def is_closed(self) -> bool:
        return self._keeper.is_closed

    async def open(self, settings: SessionSettings) -> OpenSession:
        return await OpenSession.open(self._locks, self._keeper, settings)

    async def leader(self, name: str, namespace: str) -> Leader | None:
        command = ["ELECTION.LEADER", arguments.text("name", name), "NAMESPACE", arguments.namespace(namespace)]
        try:
            return await self._locks.call(command, leader_or_none)
        except OutcomeUnknown as error:
            raise Unavailable("No node said in time who leads.") from error

    async def call(self, words: Command) -> Any:
        command = [b"%d" % word if type(word) is int else arguments.data("A word", word) for word in words]
        if command[0].upper() in STATEFUL:
            raise ValueError("This command needs a connection of its own, so send it with a Redis client.")
        return await self._others.call(command, lambda answer: answer, may_repeat=False)

    async def publish(self, command: Command, is_numbered: bool) -> str:
        if is_numbered:
            return await self.queues.call(command, string)
        retries = Retries(self.io, self.queues.timeout)
        await self._free_producers.acquire()
        name, numbers = producer = self._producers.pop()
        try:
            command = [*command, "PRODUCER", name, "SEQUENCE", next(numbers)]
            return await self.queues.call(command, string, retries=retries)
        finally:
            self._producers.append(producer)
            self._free_producers.release()

    def start(self, consumer: Consumer) -> Consumer:
        async def run() -> None:
            await consumer.run()
            self._consumers.discard(consumer)

        self._consumers.add(consumer)
        self.io.spawn(run())
        return consumer

    async def close(self) -> None:
        try:
            for consumer in (consumers := self._consumers.copy()):
                consumer.stop()
            for consumer in consumers:
                await consumer.join()
        finally:
            # Sessions are closed by their own blocks, which may need time to learn of their loss.
            self._keeper.close()
            for nodes in self._locks, self.queues, self._others:
                nodes.close()
