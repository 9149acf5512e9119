# SPDX-License-Identifier: Apache-2.0
"""The methods of queues, for threads and tasks."""

import inspect
import time
from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Any, Literal

from ._base import BaseClient
from ._blocks import BaseGrant
from ._core import arguments
from ._core.arguments import Span, milliseconds
from ._core.connection import Command, expect, number, record, string
from ._core.errors import UNANSWERED, Duplicate, Error, LeaseLost, Refused, has_code
from ._core.messages import Message, header_words, read_offer, reason_words
from ._core.nodes import Retries
from ._core.worker import PASSING, BaseWorker, Spawn
from ._io.waits import now

YEAR = 366 * 86_400
UNRUN = "The handler returned work that has not run, such as a generator or a coroutine that nothing awaits."


def is_handler(handler: object) -> bool:
    """The body of a generator would never run, and yet its message would be acknowledged."""
    return callable(handler) and not inspect.isgeneratorfunction(handler) and not inspect.isasyncgenfunction(handler)


def lease_milliseconds(lease: Span) -> int:
    return milliseconds(arguments.seconds("lease", lease, 0.001, 43_200))


def delay_milliseconds(delay: Span | datetime) -> int:
    span = max(delay.timestamp() - time.time(), 0) if isinstance(delay, datetime) else delay
    return milliseconds(arguments.seconds("delay", span, 0, YEAR))


class BaseQueue:
    def __init__(self, client: BaseClient, name: str) -> None:
        self.name = arguments.text("name", name, without="#")
        self._client = client

    async def _declare(self, *, lanes: int | None = None, lease: Span | None = None, max_attempts: int | None = None,
                       dead_letter: str | None = None, max_length: int | None = None, max_bytes: int | None = None,
                       overflow: Literal["reject", "drop_oldest"] | None = None, ttl: Span | None = None,
                       dedup: Span | None = None, per_key: int | None = None) -> None:
        """Creates the queue with the settings of QUEUE.DECLARE. It may exist already, with the same settings."""
        command: list[str | int] = ["QUEUE.DECLARE", self.name]
        for word, name, count in [("LANES", "lanes", lanes), ("MAXATTEMPTS", "max_attempts", max_attempts),
                                  ("MAXLEN", "max_length", max_length), ("MAXBYTES", "max_bytes", max_bytes),
                                  ("PERKEY", "per_key", per_key)]:
            if count is not None:
                command += word, arguments.integer(name, count, 0, 2 ** 63 - 1)
        for name, span in ("lease", lease), ("ttl", ttl), ("dedup", dedup):
            if span is not None:
                command += name.upper(), milliseconds(arguments.seconds(name, span, 0, YEAR))
        if dead_letter is not None:
            command += "DEADLETTER", arguments.text("dead_letter", dead_letter, without="#")
        if overflow is not None:
            if overflow not in ("reject", "drop_oldest"):
                raise ValueError("overflow must be 'reject' or 'drop_oldest'.")
            command += "OVERFLOW", overflow.replace("_", "").upper()
        await self._client._cluster().queues.call(command, bool)

    async def _stats(self) -> dict[str, Any]:
        """Returns the fields of QUEUE.STATS, such as `ready`, `in_flight`, `delayed` and `dead`."""
        return await self._client._cluster().queues.read(["QUEUE.STATS", self.name], record)

    async def _publish(self, body: str | bytes, *, key: str = "", delay: Span | datetime = 0,
                       at: float | datetime | None = None, priority: int = 0, ttl: Span = 0, tenant: str = "",
                       id: str = "", headers: Mapping[str, str | bytes] | None = None, lock: BaseGrant | None = None,
                       producer: str | None = None, sequence: int | None = None, declare: bool = True,
                       unique: bool = False) -> str:
        """Stores a message once, however often it has to be sent, and returns its id.

        The options are those of QUEUE.PUBLISH in seconds, and `at` counts from 1970. `producer` and `sequence` replace
        the client's own numbers, for a program that repeats a publish after its restart. A duplicate gets the first
        message's id, or with `unique` raises `Duplicate`.
        """
        at = at.timestamp() if isinstance(at, datetime) else at
        options: dict[str, str | int] = {
            "KEY": arguments.text("key", key, least=0),
            "DELAY": delay_milliseconds(delay),
            "AT": 0 if at is None else milliseconds(arguments.seconds("at", at, 0, 2 ** 40)),
            "PRIORITY": arguments.integer("priority", priority, 0, 9),
            "TTL": milliseconds(arguments.seconds("ttl", ttl, 0, YEAR)),
            "TENANT": arguments.text("tenant", tenant, 128, 0),
            "ID": arguments.text("id", id, least=0),
        }
        if delay and at is not None:
            raise ValueError("delay and at exclude each other.")
        if lock is not None:
            if not isinstance(lock, BaseGrant):
                raise TypeError("lock must be a grant.")
            options |= {"LOCK": lock.name, "TOKEN": lock.token, "NAMESPACE": lock.namespace}
        if producer is not None or sequence is not None:
            options["PRODUCER"] = arguments.text("producer", producer)
            options["SEQUENCE"] = arguments.integer("sequence", sequence, 1, 2 ** 63 - 1)
        command: Command = [
            "QUEUE.OFFER" if unique else "QUEUE.PUBLISH", self.name, arguments.data("body", body),
            *header_words({} if headers is None else headers),
            *(word for option in options.items() if option[1] for word in option), *([] if declare else ["NODECLARE"])]
        cluster = self._client._cluster()
        if not unique:
            return await cluster.publish(command, string, is_numbered=producer is not None)
        first, status = await cluster.publish(command, read_offer, is_numbered=producer is not None)
        # Under the client's own numbers, a repetition is that of this call after a lost answer.
        if status == "duplicate" or (status == "repeated" and producer is not None):
            raise Duplicate(first)
        return first

    async def _publish_many(self, bodies: Iterable[str | bytes]) -> list[str]:
        """Stores up to 4,096 messages with one request, which is not repeated after a lost answer."""
        if isinstance(bodies, str | bytes):
            raise TypeError("bodies must be a collection of bodies.")
        if not (words := [arguments.data("A body", body) for body in bodies]):
            return []
        arguments.integer("The number of bodies", len(words), 1, 4_096)
        return await self._client._cluster().queues.call(
            ["QUEUE.PUBLISHMANY", self.name, *words], lambda ids: list(map(string, expect(list, ids))),
            may_repeat=False)

    async def _receive(self, count: int = 1, wait: Span | None = 0, *, lease: Span | None = None,
                       per_key: int = 1) -> list[Message]:
        """Returns up to `count` messages, or none after `wait`. Settle each before its lease or this client ends."""
        options: list[str | int] = ["COUNT", arguments.integer("count", count, 1, 1_024)]
        if lease is not None:
            options += "LEASE", lease_milliseconds(lease)
        if arguments.integer("per_key", per_key, 1, 1_024) > 1:
            options += "PERKEY", per_key
        end = now() + arguments.wait(wait)
        cluster = self._client._cluster()
        retries = Retries(end - now() + cluster.queues.timeout)
        consumer = cluster.consumer(self.name)
        try:
            consumer.keep(extends=False)
            while not cluster.keeper.is_closed:
                try:
                    messages = await consumer.receive(options, end, lambda: cluster.keeper.is_closed)
                    for message in messages:
                        message._delivery.on_settled = consumer.forget
                    if messages or now() >= end:
                        return messages
                except Error as error:
                    if not isinstance(error, UNANSWERED) and not has_code(error, *PASSING):
                        raise
                    await retries.after(error)
            raise RuntimeError("The client is closed.")
        finally:
            consumer.finish()

    async def _ack(self, message: Message) -> None:
        """Removes a message. Like the next three methods, it raises `LeaseLost` if the delivery has ended."""
        await self._settle("QUEUE.ACK", message)

    async def _nack(self, message: Message, delay: Span | datetime = 0, reason: str = "") -> None:
        """Counts a failed attempt, and lets the message come again after `delay`."""
        await self._settle("QUEUE.NACK", message, "DELAY", delay_milliseconds(delay), *reason_words(str(reason)))

    async def _reject(self, message: Message, reason: str = "") -> None:
        """Makes a message a dead letter."""
        await self._settle("QUEUE.REJECT", message, *reason_words(str(reason)))

    async def _extend(self, message: Message, lease: Span) -> None:
        """Lets a message's lease begin anew."""
        sent = now()
        if not await self._send("QUEUE.EXTEND", message, "LEASE", span := lease_milliseconds(lease)):
            raise LeaseLost(f"Message {message.id} no longer exists.")
        message._delivery.ends = sent + span / 1_000

    async def _settle(self, verb: str, message: Message, *words: str | bytes | int) -> None:
        await self._send(verb, message, *words)
        message._delivery.on_settled(message.receipt)

    async def _send(self, verb: str, message: Message, *words: str | bytes | int) -> int:
        if not isinstance(message, Message) or not message.receipt:
            raise TypeError("message must be one that was received.")
        try:
            return await self._client._cluster().queues.call([verb, self.name, message.receipt, *words], number)
        except Refused as refusal:
            if refusal.code == "STALE":
                raise LeaseLost(str(refusal)) from None
            raise

    def _start(self, worker: BaseWorker, spawn: Spawn) -> None:
        workers = self._client._cluster().workers
        try:
            workers.add(worker)
            spawn(lambda: self._run(worker, spawn, workers))
        except BaseException:
            worker.stop()
            workers.discard(worker)
            raise

    async def _run(self, worker: BaseWorker, spawn: Spawn, workers: set[BaseWorker]) -> None:
        """As a method of the queue, it keeps the client alive for as long as the worker runs."""
        try:
            await worker._run(spawn)
        finally:
            workers.discard(worker)
