# SPDX-License-Identifier: Apache-2.0
"""All that one client has in one process."""

import itertools
import os
import secrets
import socket
from collections.abc import Callable
from typing import Any, TypeVar

from .._io.background import Background, Pool
from .._io.names import Names
from .._io.waits import Gate, Work
from . import arguments
from .arguments import Span
from .connection import Command
from .consumer import Consumer
from .crowd import Crowd
from .keeper import Keeper
from .nodes import MAX_CALLS, Choice, Nodes, ReservedNodes, Retries
from .settings import Settings
from .worker import BaseWorker

T = TypeVar("T")
TTL = 10.0
# The commands that would change a connection for its next user.
STATEFUL = b"AUTH CLIENT HELLO LOCK.WATCH MULTI QUEUE.SUBSCRIBE QUIT RESET SELECT SUBSCRIBE WATCH".split()


def own_label() -> str:
    return f"{socket.gethostname()[:64]}:{os.getpid()}"


class Cluster:
    def __init__(self, settings: Settings) -> None:
        names = Names(settings.addresses, settings.spreads)
        # A node may serve only some of the services, so each finds its own.
        self.locks = Nodes(settings, Choice(names))
        self.queues = Nodes(settings, Choice(names))
        self._others = Nodes(settings, Choice(names))
        self._reserved_queues = ReservedNodes(self.queues)
        self.keeper = Keeper(self.locks)
        self.background = Background()
        self.handlers = Pool()
        self.lock_waits = Crowd(self.locks, self.background)
        self._receives = Crowd(self.queues, self.background)
        self.workers: set[BaseWorker] = set()
        # A producer has one publish at a time, so that the queue still remembers its number when it is repeated.
        self._producers = [(secrets.token_hex(12), itertools.count(1)) for _ in range(MAX_CALLS)]
        self._publishes = Gate(MAX_CALLS, longest=4 * settings.timeout)

    async def call(self, words: Command) -> Any:
        command = [b"%d" % word if type(word) is int else arguments.data("A word", word) for word in words]
        if command[0].upper() in STATEFUL:
            raise ValueError("This command needs a connection of its own, so send it with a Redis client.")
        return await self._others.call(command, lambda answer: answer, may_repeat=False)

    async def publish(self, command: Command, shape: Callable[[object], T], *, is_numbered: bool) -> T:
        def send(place: int) -> Work[T]:
            name, numbers = self._producers[place]
            return self.queues.call([*command, "PRODUCER", name, "SEQUENCE", next(numbers)], shape, retries=retries)

        if is_numbered:
            return await self.queues.call(command, shape)
        retries = Retries(self.queues.timeout)
        return await self._publishes.run(send)

    def consumer(self, queue: str, ttl: Span = TTL) -> Consumer:
        ttl = arguments.seconds("ttl", ttl, 1, 3_600)
        return Consumer(self._receives, self._reserved_queues, self.keeper, queue=queue, label=own_label(), ttl=ttl)

    async def stop_workers(self) -> None:
        for worker in (workers := self.workers.copy()):
            worker.stop()
        for worker in workers:
            await worker._await_end()

    def stop(self) -> None:
        self.keeper.stop()
        self.background.close()
        self.handlers.close()
        for nodes in self.locks, self.queues, self._others, self._reserved_queues:
            nodes.close()
