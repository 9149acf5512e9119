# SPDX-License-Identifier: Apache-2.0
"""A session, and its numbered requests."""

import contextlib
import itertools
import math
from dataclasses import dataclass

from . import arguments
from .arguments import milliseconds
from .connection import Command, Connection, number, string
from .errors import UNANSWERED, Error, LockLost, NotAcquired, OutcomeUnknown, Refused, Unavailable, has_code
from .keeper import ENDED, Keeper
from .lease import RENEWAL, Lease
from .nodes import Nodes, Retries

# The seconds after which a silent wait is sent again. It keeps its place, and finds a grant whose answer was lost.
RESEND = 10
NOT_HELD = "NOTHELD", "NOSESSION"
IN_DOUBT = "The session was given up, because it is unknown what it holds."


class SessionSettings:
    def __init__(self, ttl: float, namespace: str, label: str, lock_delay: float = 0, owner: str = "") -> None:
        self.ttl, self.namespace = arguments.seconds("ttl", ttl, 1, 3_600), arguments.namespace(namespace)
        self.words: Command = [
            "TTL", milliseconds(ttl), "NAMESPACE", namespace, "LABEL", arguments.text("label", label, 256, 0),
            "LOCKDELAY", milliseconds(arguments.seconds("lock_delay", lock_delay, 0, 60)),
            "OWNER", arguments.text("owner", owner, 256, 0)]


@dataclass(frozen=True)
class Claim:
    """A lock, permits or a leadership, with the commands that take it and give it back."""

    name: str
    acquire: Command
    release: Command
    wait: float


def token_or_none(answer: object) -> int | None:
    return None if answer is None else number(answer)


class OpenSession:
    def __init__(self, nodes: Nodes, keeper: Keeper, lease: Lease) -> None:
        self._nodes, self._io, self._keeper, self.lease = nodes, nodes.io, keeper, lease
        self._numbers = itertools.count(1)
        # The latest token of each held lock. After a break, an older block must not release a newer one's hold.
        self._tokens: dict[str, int] = {}
        self.campaigns: dict[str, object] = {}

    @classmethod
    async def open(cls, nodes: Nodes, keeper: Keeper, settings: SessionSettings) -> "OpenSession":
        io, retries = nodes.io, Retries(nodes.io, nodes.timeout)
        while True:
            sent = io.now()
            name = await nodes.call(["SESSION.OPEN", "ID", io.new_id(), *settings.words], string)
            lease = Lease(io, name, settings.namespace, settings.ttl, sent)
            if io.now() < lease.moment(RENEWAL):
                keeper.add(lease)
                return cls(nodes, keeper, lease)
            # This one may be about to expire, and holds nothing.
            await retries.after(Unavailable("Opening a session took more than a third of its TTL."))

    async def close(self) -> int | None:
        """Returns how many locks that released, or None if the session is left to expire."""
        if self._io.is_inherited:
            return None
        self._keeper.end(self.lease, "The session was closed.")
        # Beyond its TTL there is little to gain from asking.
        left = min(max(self.lease.moment(1) - self._io.now(), 0.5), self._nodes.timeout)
        try:
            return await self._clean_up(["SESSION.CLOSE", self.lease.session], left)
        except Error as error:
            return 0 if has_code(error, "NOSESSION") else None

    async def acquire(self, claim: Claim, takes_back: bool) -> int:
        """Returns the token. A caller that closes the session after a failure needs nothing taken back."""
        end = self._io.now() + claim.wait
        while True:
            command = self._numbered(claim.acquire)
            try:
                token = await self._wait(command, end)
            except Refused as refusal:
                if has_code(refusal, "NOSESSION", "SESSIONENDED"):
                    self._keeper.end(self.lease, ENDED)
                    raise LockLost(ENDED) from None
                if not has_code(refusal, "CANCELLED", "STALESEQ"):
                    raise
                # A late copy of the request may have taken its place, so the number's fate must be known first.
                if (token := await self._settle(command)) is None:
                    continue
            except BaseException as error:
                if takes_back and (isinstance(error, OutcomeUnknown) or not isinstance(error, Error)):
                    with contextlib.suppress(Error):
                        if (token := await self._settle(command)) is not None:
                            await self.release(claim, token)
                raise
            if token is None:
                raise NotAcquired(f"'{claim.name}' was not granted within {claim.wait} s.")
            if claim.acquire[0] == "LOCK.ACQUIRE":
                self._tokens[claim.name] = token
            return token

    async def release(self, claim: Claim, token: int) -> bool:
        """Returns false if it turns out not to have been held."""
        if self._tokens.get(claim.name, 0) > token:
            return False
        try:
            left = await self._clean_up(self._numbered(claim.release), self._nodes.timeout)
        except Error as error:
            left = -1 if has_code(error, *NOT_HELD) else 0
        if left <= 0 and self._tokens.get(claim.name) == token:
            self._tokens.pop(claim.name, None)
        return left >= 0

    async def _clean_up(self, command: Command, timeout: float, may_repeat: bool = True) -> int:
        """Carries a command through one cancellation. If its fate stays unknown, no renewal may keep the lock."""
        try:
            return await self._nodes.call(command, number, retries=Retries(self._io, timeout))
        except BaseException as error:
            if may_repeat and not isinstance(error, (Exception, GeneratorExit)):
                with contextlib.suppress(Error):
                    await self._clean_up(command, timeout, may_repeat=False)
            elif not has_code(error, *NOT_HELD):
                self._keeper.end(self.lease, IN_DOUBT)
            raise

    def _numbered(self, command: Command) -> Command:
        return [*command, "SESSION", self.lease.session, "SEQ", next(self._numbers)]

    async def _settle(self, command: Command) -> int | None:
        """Sends a request again without a wait, which ends it, and returns its token if it was granted."""
        try:
            return await self._nodes.call(command, token_or_none)
        except BaseException as error:
            if any(has_code(each, "CANCELLED", "DEADLOCK", "NOSESSION") for each in (error, error.__cause__)):
                return None
            self._keeper.end(self.lease, IN_DOUBT)
            raise

    async def _wait(self, command: Command, end: float) -> int | None:
        nodes = self._nodes
        retries = Retries(self._io, max(end - self._io.now(), 0) + nodes.timeout)
        # Closing this before the next attempt has taken its place would cancel the wait.
        silent: Connection | None = None
        try:
            while not self.lease.is_lost():
                left = max(end - self._io.now(), 0)
                try:
                    wait: Command = ["WAIT", "FOREVER" if left == math.inf else milliseconds(left)]
                    connection = await nodes.send([[*command, *wait]], nodes.patience)
                    if await nodes.listen(connection, min(left + nodes.patience, RESEND), self.lease.is_lost):
                        return await nodes.answer(connection, token_or_none, nodes.patience)
                    if silent:
                        silent.close()
                    silent = connection
                    raise OutcomeUnknown(f"{connection.address} did not answer.")
                except UNANSWERED as error:
                    await retries.after(error)
                except Error as error:
                    # Unlike a refusal by the shard, this says nothing about the earlier attempts.
                    if retries.is_unknown and not isinstance(error, Refused):
                        self._keeper.end(self.lease, IN_DOUBT)
                    raise
        finally:
            if silent:
                silent.close()
        raise LockLost(self.lease.reason)
