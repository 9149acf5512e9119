# SPDX-License-Identifier: Apache-2.0
"""This tries a row's possible calls on a Redis, and chooses those that do real work."""

import re
from dataclasses import dataclass

from ..compare.servers.base import BenchError
from ..compare.servers.resp import RESPConnection
from .calls import KEY_NAMES, TRIAL, Calls, Place, candidates
from .data import Data
from .rows import Row


@dataclass(frozen=True)
class Choice:
    """Either each of the calls changes something, or none does."""

    calls: Calls
    writes: bool


class Trial:
    """The Redis has to sync each write."""

    def __init__(self, port: int) -> None:
        self.port, self.control = port, RESPConnection(port)
        self.loaded: Data | None = None

    def choose(self, row: Row, shape: str) -> Choice | None:
        """Returns the first calls that find something and, if their command writes, change something each time."""
        for calls in candidates(row, shape):
            try:
                changes = self.changes(calls)
            except (BenchError, OSError):
                continue
            if all(changes) or not any(changes) and not self.may_write(calls):
                return Choice(calls, writes=all(changes))
        return None

    def may_write(self, calls: Calls) -> bool:
        """Asks for the flags of the command, and of its subcommand if it has one."""
        names = calls.row.name, "|".join(word.text for word in calls.words[:2])
        return any(b"write" in info[2] for info in self.control.call("COMMAND", "INFO", *names) if info)

    def logged_bytes(self) -> list[bytes]:
        """Redis logs a command only if it has changed something."""
        return re.findall(rb"aof_current_size:\d+", self.control.call("INFO", "persistence"))

    def load(self, keys: Data) -> None:
        """Replaces the keys, unless they are as they should be."""
        if self.loaded != keys:
            self.control.socket.sendall(b"".join(keys.commands()))
            for _ in keys.commands():
                self.control.answer()
        self.loaded = keys

    def changes(self, calls: Calls) -> list[bool]:
        """Says of each call whether it has changed something. It fails if the calls are of no use."""
        self.load(keys := calls.data(TRIAL))
        first, client, changes = Place(0, 0, keys), RESPConnection(self.port), []
        size = int(self.control.call(keys.size_command, first.key))
        with client.socket:
            for call in range(TRIAL.calls):
                before = self.logged_bytes()
                answer = [client.call(*words) for words in calls.commands(call, keys)][-1]
                changes.append(self.logged_bytes() != before)
                self.loaded = None if any(changes) else keys
                if answer is None or answer == [] and calls.row.family != "Connections":
                    raise BenchError("The call has found nothing.")
            if client.call("PING", "last") not in (b"last", [b"pong", b"last"]):
                raise BenchError("The calls have more than one answer each.")
        if calls.shape == "large":
            left = int(self.control.call(keys.size_command, calls.meanings[KEY_NAMES[0]](first)))
            # A value of which each call takes many members would not last for a measurement.
            if size < TRIAL.members / 2 or 0 < left < size - TRIAL.calls * calls.width:
                raise BenchError("The value is not large, or does not stay so.")
        return changes
