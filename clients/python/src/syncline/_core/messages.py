# SPDX-License-Identifier: Apache-2.0
"""Messages as they are published and delivered."""

import abc
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Generic, TypeVar

from . import arguments
from .arguments import milliseconds
from .connection import Command, expect, number, string
from .hold import BaseGrant

Published = TypeVar("Published")
YEAR = 366 * 86_400


class Reject(Exception):
    """A handler raises this to make its message a dead letter at once. The text becomes the reason."""


@dataclass(frozen=True)
class Message:
    id: str
    body: bytes
    attempts: int = 1
    """The number of this attempt."""
    key: str = ""
    priority: int = 0
    headers: Mapping[str, bytes] = field(default_factory=dict)
    cause: str = "none"
    """The reason why it came back, such as `nacked` or `lease_expired`."""
    dead_letter: Mapping[str, Any] | None = None
    """The `cause`, `reason`, `origin` and `attempts` of a dead letter."""

    @property
    def text(self) -> str:
        return self.body.decode()


class Delivery:
    def __init__(self, answer: Any) -> None:
        self.receipt, self.lease = string(answer["receipt"]), number(answer["lease_ms"]) / 1_000
        letter = expect(dict, answer.get("dead_letter", {}))
        self.message = Message(
            string(answer["id"]), expect(bytes, answer["body"]), number(answer["attempts"]), string(answer["key"]),
            number(answer["priority"]), expect(dict, answer["headers"]), string(answer["cause"]),
            {name: string(value) if isinstance(value, bytes) else value for name, value in letter.items()} or None)


def header_words(headers: Mapping[str, str | bytes]) -> Command:
    if not isinstance(headers, Mapping):
        raise TypeError("headers must be a mapping.")
    pairs = [(arguments.text("A header's name", name, 65_536).encode(), arguments.data("A header's value", value))
             for name, value in headers.items()]
    if len(pairs) > 64 or sum(len(name) + len(value) for name, value in pairs) > 65_536:
        raise ValueError("There may be 64 headers, of 65536 bytes in all.")
    return [word for pair in pairs for word in (b"HEADER", *pair)]


class BaseQueue(abc.ABC, Generic[Published]):
    def __init__(self, name: str) -> None:
        self.name = arguments.text("name", name, without="#")

    def publish(self, body: str | bytes, *, key: str = "", delay: float = 0, at: float | None = None,
                priority: int = 0, ttl: float = 0, tenant: str = "", id: str = "",
                headers: Mapping[str, str | bytes] | None = None, lock: BaseGrant | None = None,
                producer: str | None = None, sequence: int | None = None, declare: bool = True) -> Published:
        """Stores a message once, however often it has to be sent, and returns its id.

        The options are those of QUEUE.PUBLISH in seconds, and `at` counts from 1970. `producer` and `sequence` replace
        the client's own numbers, for a program that repeats a publish after its restart.
        """
        options: dict[str, str | int] = {
            "KEY": arguments.text("key", key, least=0),
            "DELAY": milliseconds(arguments.seconds("delay", delay, 0, YEAR)),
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
            "QUEUE.PUBLISH", self.name, arguments.data("body", body), *header_words({} if headers is None else headers),
            *(word for option in options.items() if option[1] for word in option), *([] if declare else ["NODECLARE"])]
        return self._publish(command, is_numbered=producer is not None)

    @abc.abstractmethod
    def _publish(self, command: Command, is_numbered: bool) -> Published: ...
