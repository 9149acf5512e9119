# SPDX-License-Identifier: Apache-2.0
"""The time from a grant to the end of its block."""

from .errors import LockLost
from .keeper import announce
from .lease import Listener, State
from .session import Claim, OpenSession


class Hold:
    def __init__(self, session: OpenSession, claim: Claim, owns_session: bool, on_change: Listener | None) -> None:
        self._session, self._owns_session = session, owns_session
        self.claim, self.lease = claim, session.lease
        self.token = 0
        self.is_held = False
        self._listeners: list[Listener] = []
        self._on_change, self._told = on_change, State.LIVE

    async def begin(self, *listeners: Listener) -> None:
        # The cluster does not count campaigns, so the first block's end would resign for both.
        if self.claim.acquire[0] == "ELECTION.CAMPAIGN":
            if self._session.campaigns.setdefault(self.claim.name, self) is not self:
                raise ValueError("The session already campaigns in this election.")
        try:
            self.token = await self._session.acquire(self.claim, takes_back=not self._owns_session)
            self.is_held = True
            await self.lease.check()
        except BaseException:
            await self._give_back()
            raise
        self._listeners = [self._tell, *listeners]
        self.lease.listeners += self._listeners

    async def check(self) -> None:
        if not self.is_held:
            raise LockLost(f"The block that held '{self.claim.name}' has ended.")
        await self.lease.check()

    async def end(self, error: BaseException | None) -> None:
        """Raises if the block was not protected to its end, unless it ended by an interrupt or already says so."""
        for listener in self._listeners:
            self.lease.listeners.remove(listener)
        reason = self.lease.reason if self.lease.is_lost() else ""
        if not await self._give_back():
            reason = reason or "The lock was broken, or its session was closed."
        if reason:
            announce([self._tell], State.LOST)
        if reason and isinstance(error, Exception | None) and not isinstance(error, LockLost):
            raise LockLost(reason) from error

    def _tell(self, state: State) -> None:
        if self._on_change and self._told not in (state, State.LOST):
            self._told = state
            self._on_change(state)

    async def _give_back(self) -> bool:
        was_held, self.is_held = self.is_held, False
        try:
            if self._owns_session:
                return await self._session.close() != 0
            return was_held and not self.lease.is_lost() and await self._session.release(self.claim, self.token)
        finally:
            if self._session.campaigns.get(self.claim.name) is self:
                del self._session.campaigns[self.claim.name]


class BaseGrant:
    def __init__(self, hold: Hold) -> None:
        self._hold = hold
        self.name: str = hold.claim.name
        self.namespace: str = hold.lease.namespace
        self.session: str = hold.lease.session
        self.token: int = hold.token
        """The fencing token, which is higher than those of all earlier grants of this name."""

    @property
    def state(self) -> State:
        """The state by the clock of this moment. After its block, a grant counts as lost."""
        return self._hold.lease.state if self._hold.is_held else State.LOST
