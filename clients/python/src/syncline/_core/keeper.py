# SPDX-License-Identifier: Apache-2.0
"""The thread that renews a client's sessions and releases its locks. No signal handler or cancellation reaches it."""

import atexit
import contextlib
import math
import os
import sys
import weakref
from collections import Counter, deque
from collections.abc import Callable

from .._io.scheduler import Scheduler, log
from .._io.threads import run
from .._io.waits import Signal, Wait, now
from .errors import Error, has_code
from .hold import Hold
from .lease import ENDED, JEOPARDY, LOSS, RENEWAL, State
from .nodes import Nodes, ReservedNodes
from .renewals import Group, Question, Renewal, Renewals
from .session import OVERTIME, OpenSession

CLOSED = "The client was closed."
# The most releases of one namespace that are under way.
MAX_RELEASES = 16
KEEPERS: "weakref.WeakSet[Keeper]" = weakref.WeakSet()
# What gives a consumer's next renewal, or None if it needs no more.
Tenant = Callable[[], Renewal | None]


class Keeper:
    def __init__(self, callers: Nodes) -> None:
        self.scheduler = Scheduler()
        self.is_closed = False
        self._callers = callers
        self._nodes = ReservedNodes(callers)
        self._pid = os.getpid()
        # The holds, each with the state of which its listeners know.
        self._holds: dict[Hold, State] = {}
        self._returning: set[Hold] = set()
        # For each namespace, the holds whose release has not begun, and the coroutines that work on them.
        self._backlog: dict[str, deque[Hold]] = {}
        self._releasers: Counter[str] = Counter()
        self._tenants: set[Tenant] = set()
        self._changed = Signal()
        self._renewals = Renewals(self.scheduler, self._changed)
        self._due = math.inf
        KEEPERS.add(self)

    def start(self) -> None:
        self.scheduler.start(self._run)

    async def begin(self, hold: Hold) -> None:
        self.start()
        self._holds[hold] = State.LIVE
        if self.is_closed:
            hold.leave(CLOSED)
            hold.given_back.set()
        await hold.begin(on_open=self._opened)

    def tend(self, tenant: Tenant, due: float) -> None:
        self._tenants.add(tenant)
        self._look_by(due)

    def leave(self, hold: Hold) -> None:
        hold.leave()
        self.scheduler.spawn(lambda: self._give_back(hold))

    async def end(self, hold: Hold, is_calm: bool = False) -> None:
        """Waits for the release, which goes on by itself if this is interrupted or takes too long.

        Two changes of thread would cost a tenth of a block's time, so one that ends calmly makes the first attempt.
        """
        try:
            hold.grace = now() + self._callers.patience
            is_open = hold in self._holds and hold not in self._returning
            if is_calm and is_open and await hold.release_at_once(self._callers):
                hold.forget()
                self._holds.pop(hold, None)
        finally:
            if not hold.given_back.is_set:
                self.leave(hold)
        if not sys.is_finalizing():
            await self._await_release(hold, began=now())
        elif os.getpid() == self._pid:
            # No other thread runs any more.
            await hold.give_back(self._nodes)

    def stop(self) -> None:
        """Lets the thread release everything and end."""
        self.is_closed = True
        for hold in self._holds.copy():
            hold.leave(CLOSED)
        self._changed.set()

    async def await_releases(self) -> None:
        began = now()
        for hold in self._holds.copy():
            if hold.is_left:
                await self._await_release(hold, began)

    async def _await_release(self, hold: Hold, began: float) -> None:
        if hold.session and hold in self._holds and os.getpid() == self._pid and not self.scheduler.is_current:
            # Beyond the TTL there is little to gain from waiting.
            end = min(max(hold.session.lease.moment(1), began + 0.5), began + self._nodes.timeout)
            is_in_a_hurry = not hold.has_begun and hold.claim.limit < math.inf
            await hold.given_back.wait(OVERTIME if is_in_a_hurry else end - now())

    def _opened(self, session: OpenSession) -> None:
        self._nodes.prepare()
        self._look_by(session.lease.moment(RENEWAL))

    def _look_by(self, due: float) -> None:
        if due < self._due:
            self._changed.set()

    async def _run(self) -> None:
        while self._holds or not self.is_closed:
            self._due = self._look(now())
            # A stream of changes must leave time for the renewals.
            await Wait(0.02)
            await self._changed.wait(self._due - now())
            self._due = math.inf
            self._changed.clear()
        self._nodes.close()

    def _look(self, moment: float) -> float:
        """Returns the time of the next look. That is soon, because timers stand still while a machine sleeps."""
        sessions: dict[OpenSession, list[Hold]] = {}
        for hold in self._holds.copy():
            if self.is_closed:
                hold.leave(CLOSED)
            hold.leave_if_forsaken()
            self._announce(hold)
            if hold.is_left:
                if hold not in self._returning and hold.grace <= moment:
                    self.leave(hold)
            elif (session := hold.session) and not session.lease.loss:
                sessions.setdefault(session, []).append(hold)
        renewals = [self._renewal(session, holds) for session, holds in sessions.items()]
        for tenant in self._tenants.copy():
            if renewal := tenant():
                renewals.append(renewal)
            else:
                self._tenants.remove(tenant)
        self._renewals.start(renewals, moment)
        changes = [session.lease.moment(share) for session in sessions for share in (JEOPARDY, LOSS)]
        return min(at for at in [moment + 1, *changes, *(renewal.due for renewal in renewals)] if at > moment)

    def _announce(self, hold: Hold) -> None:
        state = hold.state
        if hold.has_begun and state is not self._holds.get(hold, state) and (hold.loss or not hold.is_left):
            self._holds[hold] = state
            try:
                hold.dispatch(lambda: hold.tell(state))
            except BaseException:
                log.exception("A callback for the state of a session was interrupted.")

    async def _give_back(self, hold: Hold) -> None:
        if hold not in self._holds:
            # An interrupt may have come before it was known here.
            return hold.forget()
        if hold in self._returning:
            return
        self._returning.add(hold)
        namespace = hold.source.namespace
        backlog = self._backlog.setdefault(namespace, deque())
        backlog.append(hold)
        if self._releasers[namespace] >= MAX_RELEASES:
            return
        self._releasers[namespace] += 1
        while backlog:
            await self._release(backlog.popleft())
        self._releasers[namespace] -= 1
        if not self._releasers[namespace]:
            del self._releasers[namespace], self._backlog[namespace]

    async def _release(self, hold: Hold) -> None:
        await hold.give_back(self._nodes)
        self._holds.pop(hold, None)
        self._returning.remove(hold)
        hold.forget()
        # Other blocks of its session may have lost their locks with it.
        if self.is_closed and not self._holds or not hold.claim.releases:
            self._changed.set()

    def _renewal(self, session: OpenSession, holds: list[Hold]) -> Renewal:
        def renewed(answer: int | Error, sent: float) -> Error | None:
            if isinstance(answer, int):
                lease.renewed(sent, answer / 1_000)
            elif has_code(answer, "NOSESSION"):
                lease.end(ENDED)
            else:
                return answer
            return None

        def questions() -> list[Question]:
            held = [(hold, name) for hold in holds if hold.has_begun and not hold.loss for name in hold.tokens]
            return [Question(["SESSION.RENEW", session.id], renewed), *(self._check(session, *each) for each in held)]

        lease = session.lease
        return Renewal(Group(self._nodes, session.namespace), lease.ttl, lease.moment(RENEWAL), questions)

    def _check(self, session: OpenSession, hold: Hold, name: str) -> Question:
        """A session lives on when its lock is broken, so each renewal also asks for the tokens."""
        async def doubt() -> None:
            with contextlib.suppress(Error):
                await hold.doubt(self._nodes, session, name)
                self._changed.set()

        def checked(answer: int | Error, _: float) -> None:
            if answer == 0:
                self.scheduler.spawn(doubt)

        return Question(["LOCK.CHECK", name, "TOKEN", hold.tokens[name], "NAMESPACE", session.namespace], checked)


@atexit.register
def finish_releases() -> None:
    for keeper in list(KEEPERS):
        run(keeper.await_releases())
