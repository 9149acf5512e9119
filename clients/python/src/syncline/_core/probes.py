# SPDX-License-Identifier: Apache-2.0
"""The questions by which a wait without a connection learns that it should try again."""

import enum
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple, Protocol

from .connection import expect, field, number, string

Question = tuple[str | int, ...]
# The mode of a lock, or a number of permits.
Need = str | int
# The modes beside which each mode can be held.
BESIDE = {"shared": ["shared", "update"], "update": ["shared"], "exclusive": []}


class Name(NamedTuple):
    """A lock, a semaphore or an election."""

    namespace: str
    name: str

    @property
    def info(self) -> Question:
        return "LOCK.INFO", self.name, "NAMESPACE", self.namespace


class Change(enum.Enum):
    NONE = enum.auto()
    POSSIBLE = enum.auto()
    SEEN = enum.auto()
    """Others have taken or given back what is waited for, so the wait may be passed over."""


class Probe(Protocol):
    def questions(self) -> Sequence[Question]: ...

    def change(self, answers: Sequence[Any]) -> Change:
        """Gets an answer for each question, none of which is an error."""


class QueueProbe(NamedTuple):
    queue: str

    def questions(self) -> Sequence[Question]:
        return [("QUEUE.PEEK", self.queue, "COUNT", 1)]

    def change(self, answers: Sequence[Any]) -> Change:
        return Change.SEEN if answers[0] else Change.NONE


class LockProbe:
    """It judges by the holders and waiters of each name whether `session` could have what it needs."""

    def __init__(self, needs: Mapping[Name, Need], session: str) -> None:
        self._needs = needs
        self._session = session
        self._tokens: list[int] | None = None
        # It asks whether a holder that is certain to be in the way is still there, which has a much shorter answer.
        self._check: Question = ()

    def questions(self) -> Sequence[Question]:
        return [self._check] if self._check else [name.info for name in self._needs]

    def change(self, answers: Sequence[Any]) -> Change:
        if self._check:
            if answers[0]:
                return Change.NONE
            self._check = ()
            self._tokens = None
            return Change.SEEN
        infos = {name: info for name, info in zip(self._needs, answers) if info}
        before = self._tokens
        self._tokens = [number(field(each, "token")) for info in infos.values() for each in holders(info)]
        if before is not None and before != self._tokens:
            return Change.SEEN
        return Change.NONE if any(self._is_blocked(name, info) for name, info in infos.items()) else Change.POSSIBLE

    def _is_blocked(self, name: Name, info: object) -> bool:
        need = self._needs[name]
        is_closed = bool(field(info, "delayed") or field(info, "waiter-count"))
        if isinstance(need, int):
            taken = sum(number(field(each, "count")) for each in holders(info))
            return is_closed or taken + need > number(field(info, "limit"))
        others = [each for each in holders(info) if string(field(each, "session")) != self._session]
        if others and need == "exclusive":
            token = number(field(others[0], "token"))
            self._check = "LOCK.CHECK", name.name, "TOKEN", token, "NAMESPACE", name.namespace
        # A conversion goes before those that wait.
        is_holder = len(others) < len(holders(info))
        return is_closed and not is_holder or any(string(field(each, "mode")) not in BESIDE[need] for each in others)


def holders(info: object) -> list[object]:
    return expect(list, field(info, "holders"))
