# SPDX-License-Identifier: Apache-2.0
"""A session, and its numbered requests."""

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
from .nodes import Nodes, Retries

# The seconds after which a silent wait is sent again. It keeps its place, and finds a grant whose answer was lost.
RESEND = 10
# The seconds beyond its timeout for which an `acquire` waits for the answer, and again for its withdrawal.
OVERTIME = 0.25
IN_DOUBT = "The session was given up, because it is unknown what it holds."


class SessionSettings:
    def __init__(self, ttl: Span, namespace: str, label: str, lock_delay: Span = 0, owner: str = "") -> None:
        self.ttl = arguments.seconds("ttl", ttl, 1, 3_600)
        self.namespace = arguments.namespace(namespace)
        self.words: Command = [
            "TTL", milliseconds(self.ttl), "NAMESPACE", namespace, "LABEL", arguments.text("label", label, 256, 0),
            "LOCKDELAY", milliseconds(arguments.seconds("lock_delay", lock_delay, 0, 60)),
            "OWNER", arguments.text("owner", owner, 256, 0)]


class Claim(NamedTuple):
    """Locks, permits or a leadership, with the command that takes them and those that give each name back."""

    acquire: Command
    releases: Mapping[str, Command]
    wait: float
    operands: Command = ()
    """The words that follow all options."""
    limit: float = math.inf
    """The time after which the caller goes on, even if the cluster has not answered."""

    @property
    def kind(self) -> str:
        return str(self.acquire[0]).partition(".")[0]

    def tokens(self, answer: object) -> dict[str, int]:
        """Returns none if nothing was granted."""
        if answer is None:
            return {}
        tokens = expect(list, answer) if self.operands else [answer]
        return {name: number(token) for name, token in itertools.zip_longest(self.releases, tokens)}


class OpenSession:
    def __init__(self, nodes: Nodes, id: str, namespace: str, lease: Lease) -> None:
        self.id = id
        self.namespace = namespace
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
                return cls(nodes, id, settings.namespace, lease)
            # This one may be about to expire, and holds nothing.
            await retries.after(Unavailable("Opening a session took more than a third of its TTL."))

    def numbered(self, command: Command) -> Command:
        return [*command, "SESSION", self.id, "SEQ", next(self._numbers)]

    async def acquire(self, claim: Claim, end: float, in_doubt: list[Command]) -> dict[str, int]:
        """Leaves its request in `in_doubt` unless that was certainly not granted."""
        while True:
            command = self.numbered(claim.acquire)
            retries = Retries(max(end - now(), 0) + self._nodes.timeout)
            in_doubt[:] = [command]
            try:
                tokens = await self._wait(claim, command, end, retries)
            except Refused as refusal:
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

    async def _wait(self, claim: Claim, command: Command, end: float, retries: Retries) -> dict[str, int]:
        nodes = self._nodes
        # Closing this before the next attempt has taken its place would cancel the wait.
        silent: Connection | None = None
        try:
            while not self.lease.loss:
                left = max(end - now(), 0)
                try:
                    wait: Command = ["WAIT", "FOREVER" if left == math.inf else milliseconds(left)]
                    connection = await nodes.send([[*command, *wait, *claim.operands]], nodes.patience)
                    if await nodes.listen(connection, min(left + nodes.patience, RESEND), lambda: self.lease.loss):
                        return await nodes.answer(connection, claim.tokens, nodes.patience)
                    if silent:
                        silent.close()
                    silent = connection
                    raise OutcomeUnknown(f"{connection.node} did not answer.")
                except UNANSWERED as error:
                    await retries.after(error)
        finally:
            if silent:
                silent.close()
        raise LockLost(self.lease.loss)
