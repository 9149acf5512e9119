# SPDX-License-Identifier: Apache-2.0
"""Messages as they are published and delivered."""

import math
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, ClassVar

from .._io.waits import now
from . import arguments
from .connection import Command, expect, number, record, string
from .errors import LeaseLost


class Delivery:
    """What the client knows of a message's lease."""

    def __init__(self, receipt: str = "", ends: float = math.inf) -> None:
        self.receipt = receipt
        self.ends = ends
        self.deadline = math.inf
        """The moment at which its consumer may have expired."""
        self.has_ended = False
        self.on_settled: Callable[[str], object] = str

    def __reduce__(self) -> tuple[type["Delivery"], tuple[str]]:
        # A copy, as for a pool of processes, hears nothing of renewals.
        return Delivery, (self.receipt,)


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

    _delivery: ClassVar[Delivery] = Delivery()

    @property
    def text(self) -> str:
        return self.body.decode()

    @property
    def receipt(self) -> str:
        return self._delivery.receipt

    @property
    def is_lost(self) -> bool:
        """Whether its lease has ended or could not be renewed in time, so that another worker may have it."""
        return self._delivery.has_ended or now() >= min(self._delivery.ends, self._delivery.deadline)

    def check(self) -> None:
        """Raises `LeaseLost` if the message is lost. It does not wait, and so is not awaited."""
        if self.is_lost:
            raise LeaseLost(f"The lease of message {self.id} has ended.")


def read_message(answer: object) -> Message:
    get = expect(dict, answer).get
    message = Message(
        id=string(get("id")), body=expect(bytes, get("body")), attempts=number(get("attempts")), key=string(get("key")),
        priority=number(get("priority")), headers=expect(dict, get("headers")), cause=string(get("cause")),
        dead_letter=record(get("dead_letter", {})) or None)
    vars(message)["_delivery"] = Delivery(string(get("receipt")), ends=now() + number(get("lease_ms")) / 1_000)
    return message


def read_messages(answer: object) -> list[Message]:
    return list(map(read_message, expect(list, answer)))


def read_offer(answer: object) -> tuple[str, str]:
    get = expect(dict, answer).get
    return string(get("id")), string(get("status"))


def header_words(headers: Mapping[str, str | bytes]) -> Command:
    if not isinstance(headers, Mapping):
        raise TypeError("headers must be a mapping.")
    pairs = [(arguments.text("A header's name", name, 65_536).encode(), arguments.data("A header's value", value))
             for name, value in headers.items()]
    if len(pairs) > 64 or sum(len(name) + len(value) for name, value in pairs) > 65_536:
        raise ValueError("There may be 64 headers, of 65536 bytes in all.")
    return [word for pair in pairs for word in (b"HEADER", *pair)]


def reason_words(text: str) -> Command:
    return ["REASON", text.encode(errors="replace")[:1_024].decode(errors="ignore")]
