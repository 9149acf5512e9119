# SPDX-License-Identifier: Apache-2.0
"""What one block has at the cluster. Its caller takes that, and the keeper gives it back."""

import contextlib
import math
from collections.abc import Callable
from typing import cast

from .._io.scheduler import log
from .._io.waits import Signal, Wait, ends_by, now
from .connection import Command, number
from .crowd import Crowd
from .errors import UNANSWERED, Error, LockLost, NotAcquired, Refused, Unavailable, has_code
from .lease import EXPIRED, Listener, State
from .nodes import LOOK, Nodes
from .probes import LockProbe, Name
from .session import IN_DOUBT, Claim, OpenSession, SessionSettings
from .turns import Turn

BROKEN = "The lock was broken, or its session was closed."
DESERTED = "The thread or task that acquired the lock has ended."
# The claim of a block that only keeps a session open.
NOTHING = Claim(acquire=["SESSION"], releases={}, needs={}, wait=0)
Source = OpenSession | SessionSettings


class Hold:
    """Each step is noted before it is taken, so the keeper can clean up wherever an interrupt stops the caller."""

    def __init__(self, crowd: Crowd, source: Source, claim: Claim, owner: Callable[[], object],
                 on_change: Listener | None) -> None:
        self._crowd = crowd
        self.source = source
        self.session = source if isinstance(source, OpenSession) else None
        self.owns_session = self.session is None
        self.claim = claim
        self.owner = owner
        """A weak reference, which dies when the block is left."""
        self.is_deserted: Callable[[], bool] = bool
        """Whether the only thread or task that could release it has ended."""
        self.waiter_is_gone: Callable[[], bool] = bool
        """Whether the event loop has closed on which it is being waited for, so that it would block its line."""
        self.listeners = [on_change] if on_change else []
        self.dispatch: Callable[[Callable[[], None]], None] = lambda call: call()
        """The way from the keeper's thread to that of the listeners."""
        self.tokens: dict[str, int] = {}
        self.has_begun = False
        self.given_back = Signal()
        self.grace = 0.0
        """The moment until which the keeper leaves the release to the caller."""
        self._in_doubt: list[Command] = []
        # The numbered releases, so that the keeper repeats the very one that the caller has begun.
        self._releases: dict[str, Command] = {}
        self._broken: set[str] = set()
        # The loss at the moment of leaving. Caller and keeper may both append, and the first counts.
        self._ends: list[str] = []
        self._told = State.LIVE

    @property
    def is_left(self) -> bool:
        return bool(self._ends)

    @property
    def loss(self) -> str:
        """The reason why the block is not protected, or was not to its end."""
        of_session = self.session.lease.loss if self.session else ""
        if self._ends:
            return self._ends[0] or (BROKEN if self._broken else "")
        return of_session or (BROKEN if any(map(self._is_broken, self.tokens)) else "")

    @property
    def state(self) -> State:
        return State.LOST if self.is_left or self.loss or not self.session else self.session.lease.state

    async def begin(self, on_open: Callable[[OpenSession], None]) -> None:
        turn = self._turn(self.claim, self.session)
        waiting = self._crowd.run(turn, lambda: self._attempt(turn, on_open))
        if is_granted := await ends_by(waiting, now() + self.claim.limit):
            return
        if self._is_over():
            raise LockLost(self.loss)
        # Only the cluster's own answer shows that the lock was busy.
        if is_granted is None and (failure := self._crowd.nodes.failure):
            raise Unavailable(f"{self._names} was not granted, because no node served the request: {failure}")
        raise NotAcquired(f"{self._names} was not granted within {self.claim.wait} s.")

    async def check(self) -> None:
        pause = 0.01
        while (state := self.state) is State.JEOPARDY:
            await Wait(pause)
            # Many holders that look often would keep the GIL from the renewal for which they wait.
            pause = min(2 * pause, LOOK)
        if state is State.LOST:
            raise LockLost(self.loss or f"The block that held {self._names} has ended.")

    async def convert(self, session: OpenSession, name: str, mode: str, wait: float) -> None:
        await self.check()
        claim = Claim(["LOCK.CONVERT", name, "MODE", mode], {name: []}, {name: mode}, wait)
        in_doubt: list[Command] = []
        turn = self._turn(claim, session)
        before = session.changed.get(name, 0)
        session.changed[name] = math.inf
        try:
            tokens = await self._crowd.run(turn, lambda: session.acquire(claim, turn, in_doubt))
        except Refused as refusal:
            if refusal.code != "NOTHELD":
                raise
            self._broken.add(name)
            raise LockLost(BROKEN) from None
        finally:
            if not in_doubt:
                session.changed[name] = before
        if not tokens:
            await self.check()
            raise NotAcquired(f"'{name}' was not converted within {wait} s.")
        self.tokens = self.tokens | tokens
        session.changed |= tokens
        await self.check()

    def leave(self, loss: str = "") -> None:
        if self.is_left:
            return
        if self.session:
            self.session.leaving[self.given_back] = self.claim
        self._ends.append(self.loss or loss)

    def leave_if_forsaken(self) -> None:
        if self.owner() is None or self.waiter_is_gone():
            self.leave()
        elif self.is_deserted() and not self.is_left:
            log.warning("%s is released, because the thread or task that acquired it has ended.", self._names)
            self.leave(DESERTED)

    def forget(self) -> None:
        if session := self.session:
            session.leaving.pop(self.given_back, None)
            for name in self.claim.releases:
                if session.campaigns.get(name) is self:
                    del session.campaigns[name]
        self.given_back.set()

    def tell(self, state: State) -> None:
        if self._told in (state, State.LOST):
            return
        self._told = state
        for listener in self.listeners.copy():
            try:
                listener(state)
            except (Exception, SystemExit):
                log.exception("A callback for the state of a session failed.")

    async def doubt(self, nodes: Nodes, session: OpenSession, name: str) -> None:
        """Is due when a token is no longer current. A conversion or further permits also change it."""
        if (self.claim.kind == "SEMAPHORE" or name in session.changed) and await session.may_hold(nodes, name):
            return
        if not self.is_left:
            self._broken.add(name)

    async def release_at_once(self, nodes: Nodes) -> bool:
        """Makes one attempt for a plain block of a session, on a connection that is open."""
        if self.owns_session or self.loss or len(self.tokens) != 1 or not nodes.has_idle or not self.session:
            return False
        [name] = self.tokens
        try:
            connection = await nodes.send([self._release_of(self.session, name)], nodes.patience)
            self._released(self.session, name, left=await nodes.answer(connection, number, nodes.patience))
        except Error:
            return False
        return True

    async def give_back(self, nodes: Nodes) -> None:
        if not (session := self.session) or self.given_back.is_set:
            return
        try:
            await (self._close if self.owns_session else self._release)(nodes, session)
        except Exception:
            session.lease.end(IN_DOUBT)

    @property
    def _names(self) -> str:
        return ", ".join(f"'{name}'" for name in self.claim.releases)

    def _is_over(self) -> bool:
        """A wait with a session of its own goes on in a new one after an outage."""
        loss = self.loss
        return self.is_left or bool(loss) and (self.has_begun or not self.owns_session or loss != EXPIRED)

    def _turn(self, claim: Claim, session: OpenSession | None) -> Turn:
        needs = {Name(self.source.namespace, name): need for name, need in claim.needs.items()}
        # A session that stood in line for what it holds would wait for those who wait for it.
        lines = [each for each in needs if not (session and session.holds(each.name))]
        turn = Turn(now() + claim.wait, lines, company=claim.needs if claim.is_shareable else None,
                    probe=LockProbe(needs, session.id if session else ""), is_over=self._is_over,
                    held=session.held if session else tuple)
        # Its deadlocks may run through sessions of which this client knows nothing.
        turn.is_exempt = self.source.has_owner
        return turn

    async def _attempt(self, turn: Turn, on_open: Callable[[OpenSession], None]) -> bool:
        nodes = self._crowd.nodes
        session = self.session
        while not self.is_left:
            try:
                if not session:
                    on_open(session := await self._open(nodes, cast(SessionSettings, self.source)))
                if not self.claim.releases or await self._acquire(nodes, session, turn):
                    await self.check()
                    self.has_begun = True
                elif self.loss:
                    raise LockLost(self.loss)
                break
            except (LockLost, *UNANSWERED) as error:
                is_outage = not isinstance(error, LockLost) or self.loss == EXPIRED
                if not (is_outage and self.owns_session and now() < turn.end):
                    raise
                log.warning("The wait for %s goes on: %s", self._names, error)
                session = None
        return self.has_begun

    def _is_broken(self, name: str) -> bool:
        """After a break, an older block must not release what a newer one of its session holds."""
        if self.session and self.session.acquired.get(name, 0) > self.tokens.get(name, math.inf):
            self._broken.add(name)
        return name in self._broken

    async def _open(self, nodes: Nodes, settings: SessionSettings) -> OpenSession:
        # The cluster gives the old session a new life after an outage, and its wait would be granted first.
        if self.session:
            with contextlib.suppress(Refused):
                await nodes.call(["SESSION.CLOSE", self.session.id], number)
        self.tokens = {}
        # A caller with little time must leave a silent node sooner.
        self.session = await OpenSession.open(nodes, settings, timeout=min(nodes.timeout, 2 * self.claim.limit))
        return self.session

    async def _acquire(self, nodes: Nodes, session: OpenSession, turn: Turn) -> bool:
        for given_back, other in session.leaving.copy().items():
            if other.releases.keys() & self.claim.releases.keys():
                await given_back.wait(nodes.timeout)
        # The cluster does not count campaigns, so the first block's end would resign for both.
        for name in self.claim.releases if self.claim.kind == "ELECTION" else []:
            if session.campaigns.setdefault(name, self) is not self:
                raise ValueError("The session already campaigns in this election.")
        # Further permits would hide that the earlier ones were broken.
        for name in self.claim.releases if self.claim.kind == "SEMAPHORE" else []:
            if (latest := session.changed.get(name)) and not await session.may_hold(nodes, name):
                session.acquired[name] = latest + 1
        self.tokens = await session.acquire(self.claim, turn, self._in_doubt)
        for name, token in self.tokens.items():
            known = session.changed.get(name, 0)
            if self.claim.kind == "SEMAPHORE":
                session.changed[name] = max(token, known)
            elif token > max(session.acquired.get(name, 0), known):
                session.acquired[name] = token
        return bool(self.tokens)

    async def _close(self, nodes: Nodes, session: OpenSession) -> None:
        session.lease.end(self.loss or "The session was closed.")
        try:
            released = await nodes.call(["SESSION.CLOSE", session.id], number)
        except Error as error:
            released = 0 if has_code(error, "NOSESSION") else len(self.tokens)
        if released < len(self.tokens):
            self._broken.update(self.tokens)

    async def _release(self, nodes: Nodes, session: OpenSession) -> None:
        if self._in_doubt and not self.tokens:
            self.tokens = await session.settle(nodes, self.claim, self._in_doubt[0])
        for name in self.tokens:
            left = 0
            try:
                if not self._is_broken(name):
                    left = await session.insist(nodes, self._release_of(session, name), number)
            except Refused as refusal:
                if refusal.code not in ("NOTHELD", "NOSESSION", "WRONGKIND"):
                    raise
                self._broken.add(name)
            self._released(session, name, left)

    def _release_of(self, session: OpenSession, name: str) -> Command:
        return self._releases.setdefault(name, session.numbered(self.claim.releases[name]))

    def _released(self, session: OpenSession, name: str, left: int) -> None:
        if not left and session.acquired.get(name, 0) <= self.tokens[name]:
            session.acquired.pop(name, None)
            session.changed.pop(name, None)
