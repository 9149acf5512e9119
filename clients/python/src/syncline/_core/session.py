# SPDX-License-Identifier: Apache-2.0
"""A session, and its numbered requests."""

import functools
import itertools
import math
import secrets
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from .._io.waits import Signal, T, now
from . import arguments
from .arguments import Span, milliseconds
from .connection import Command, Connection, expect, field, number, string
from .errors import UNANSWERED, Error, LockLost, OutcomeUnknown, Refused, Unavailable, has_code
from .lease import ENDED, RENEWAL, Lease
from .nodes import LOOK, Nodes, Retries
from .probes import Name, Need
from .turns import Turn

# The seconds after which a silent wait is sent again. It keeps its place, and finds a grant whose answer was lost.
RESEND = 10
# The seconds beyond its timeout for which an `acquire` waits for the answer, and again for its withdrawal.
OVERTIME = 0.25
IN_DOUBT = "The session was given up, because it is unknown what it holds."


class SessionSettings:
    def __init__(self, ttl: Span, namespace: str, label: str, lock_delay: Span = 0, owner: str = "") -> None:
        self.ttl = arguments.seconds("ttl", ttl, 1, 3_600)
        self.namespace = arguments.namespace(namespace)
        self.has_owner = bool(owner)
        self.words: Command = [
            "TTL", milliseconds(self.ttl), "NAMESPACE", namespace, "LABEL", arguments.text("label", label, 256, 0),
            "LOCKDELAY", milliseconds(arguments.seconds("lock_delay", lock_delay, 0, 60)),
            "OWNER", arguments.text("owner", owner, 256, 0)]


class Claim(NamedTuple):
    """Locks, permits or a leadership, with the command that takes them and those that give each name back."""

    acquire: Command
    releases: Mapping[str, Command]
    needs: Mapping[str, Need]
    wait: float
    operands: Command = ()
    """The words that follow all options."""
    limit: float = math.inf
    """The time after which the caller goes on, even if the cluster has not answered."""

    @property
    def kind(self) -> str:
        return str(self.acquire[0]).partition(".")[0]

    @property
    def is_shareable(self) -> bool:
        """Whether two like it can be granted together."""
        return {"exclusive", "update"}.isdisjoint(self.needs.values())

    def tokens(self, answer: object) -> dict[str, int]:
        """Returns none if nothing was granted."""
        if answer is None:
            return {}
        tokens = expect(list, answer) if self.operands else [answer]
        return {name: number(token) for name, token in itertools.zip_longest(self.releases, tokens)}


class OpenSession:
    def __init__(self, nodes: Nodes, id: str, settings: SessionSettings, lease: Lease) -> None:
        self.id = id
        self.namespace = settings.namespace
        self.has_owner = settings.has_owner
        self.lease = lease
        self._nodes = nodes
        self._numbers = itertools.count(1)
        # For each held name, the token below which its grants are broken ones.
        self.acquired: dict[str, float] = {}
        # The latest token that a conversion or further permits have brought, which is infinite while it is unknown.
        self.changed: dict[str, float] = {}
        self.campaigns: dict[str, object] = {}
        # The claims that the keeper is still giving back.
        self.leaving: dict[Signal, Claim] = {}

    @classmethod
    async def open(cls, nodes: Nodes, settings: SessionSettings, timeout: float) -> "OpenSession":
        retries = Retries(timeout)
        while True:
            lease = Lease(settings.ttl, sent=now())
            command: Command = ["SESSION.OPEN", "ID", secrets.token_hex(12), *settings.words]
            id = await nodes.call(command, string, retries=Retries(timeout))
            if now() < lease.moment(RENEWAL):
                return cls(nodes, id, settings, lease)
            # This one may be about to expire, and holds nothing.
            await retries.after(Unavailable("Opening a session took more than a third of its TTL."))

    def held(self) -> list[Name]:
        return [Name(self.namespace, name) for name in self.acquired | self.changed]

    def holds(self, name: str) -> bool:
        return name in self.acquired or name in self.changed

    def numbered(self, command: Command) -> Command:
        return [*command, "SESSION", self.id, "SEQ", next(self._numbers)]

    async def acquire(self, claim: Claim, turn: Turn, in_doubt: list[Command]) -> dict[str, int]:
        """Leaves its request in `in_doubt` unless that was certainly not granted."""
        while not turn.is_over():
            command = self.numbered(claim.acquire)
            retries = Retries(max(turn.end - now(), 0) + self._nodes.timeout)
            in_doubt[:] = [command]
            try:
                tokens = await self._wait(claim, command, turn, retries)
            except Refused as refusal:
                if has_code(refusal, "STALESEQ") and not retries.is_unknown:
                    # Many later requests of the session have overtaken its only copy, so nothing was done.
                    in_doubt.clear()
                    continue
                if has_code(refusal, "CANCELLED", "STALESEQ"):
                    # A late copy of the request may have taken its place, so the number's fate must be known first.
                    if tokens := await self.settle(self._nodes, claim, command):
                        return tokens
                    continue
                in_doubt.clear()
                if has_code(refusal, "NOSESSION", "SESSIONENDED"):
                    self.lease.end(ENDED)
                    raise LockLost(self.lease.loss) from None
                raise
            except Error:
                if not retries.is_unknown:
                    in_doubt.clear()
                raise
            if not tokens:
                in_doubt.clear()
            return tokens
        return {}

    async def may_hold(self, nodes: Nodes, name: str) -> bool:
        def is_listed(info: object) -> bool:
            held = expect(list, field(info, "held"))
            return name.encode() in held or len(held) < number(field(info, "held-count"))

        try:
            return await nodes.read(["SESSION.INFO", self.id], is_listed)
        except Refused as refusal:
            return refusal.code != "NOSESSION"

    async def settle(self, nodes: Nodes, claim: Claim, command: Command) -> dict[str, int]:
        """Sends a request again without a wait, which ends it, and returns its tokens if it was granted."""
        try:
            return await self.insist(nodes, [*command, *claim.operands], claim.tokens)
        except Refused:
            return {}

    async def insist(self, nodes: Nodes, command: Command, shape: Callable[[Any], T]) -> T:
        """Repeats a numbered command while the session lives. If its fate cannot be known, the session is given up."""
        while not self.lease.loss:
            try:
                return await nodes.call(command, shape)
            except Error as error:
                verdict = error.__cause__ or error
                if isinstance(verdict, Refused) and verdict.code != "STALESEQ":
                    raise verdict from None
                if not isinstance(verdict, UNANSWERED):
                    self.lease.end(IN_DOUBT)
        raise LockLost(self.lease.loss)

    async def _wait(self, claim: Claim, command: Command, turn: Turn, retries: Retries) -> dict[str, int]:
        async def exchange(left: float) -> dict[str, int]:
            wait: Command = ["WAIT", "FOREVER" if left == math.inf else milliseconds(left)]
            connection = await self._repeat([*command, *wait, *claim.operands], silent)
            if await nodes.listen(connection, min(left + nodes.patience, RESEND),
                                  is_over=lambda: self.lease.loss or left and not turn.is_seated):
                return await nodes.answer(connection, claim.tokens, nodes.patience)
            silent.append(connection)
            if len(silent) > 1:
                silent.pop(0).close()
            raise OutcomeUnknown(f"{connection.node} did not answer.")

        nodes = self._nodes
        # Closing this before the next attempt has taken its place would cancel the wait.
        silent: list[Connection] = []
        try:
            while not self.lease.loss:
                left = turn.wait
                try:
                    # One that has lost its seat ends its wait by asking again without one, and must not be held up.
                    return await nodes.limited(functools.partial(exchange, left), is_wait=bool(left or silent))
                except UNANSWERED as error:
                    await retries.after(error)
        finally:
            for connection in silent:
                connection.close()
        raise LockLost(self.lease.loss)

    async def _repeat(self, command: Command, silent: list[Connection]) -> Connection:
        """Returns the connection on which the answer will come."""
        try:
            connection = await self._nodes.send([command], self._nodes.patience)
        except Unavailable:
            # The earlier request stands, and a grant that nobody hears of would block all others.
            if silent and await silent[0].has_input(0):
                return silent.pop()
            raise
        try:
            # The earlier request is answered as soon as this one has taken its place.
            if silent and await silent[0].has_input(LOOK):
                silent.pop().close()
        except BaseException:
            connection.close()
            raise
        return connection
