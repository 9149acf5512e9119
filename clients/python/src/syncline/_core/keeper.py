# SPDX-License-Identifier: Apache-2.0
"""The renewal of a client's sessions."""

import logging
import math

from .connection import number
from .errors import UNANSWERED, has_code
from .lease import JEOPARDY, LOSS, RENEWAL, Lease, Listener, State, renewal_patience
from .nodes import Nodes

log = logging.getLogger("syncline")
ENDED = "The cluster has ended the session."
CLOSED = "The client was closed."
# The most renewals that are sent before their answers are read.
MAX_BATCH = 256
# A namespace and a TTL.
Group = tuple[str, float]


def announce(listeners: list[Listener], state: State) -> None:
    for listener in listeners.copy():
        try:
            listener(state)
        except (Exception, SystemExit):
            log.exception("A callback for the state of a session failed.")


class Keeper:
    """One thread or task keeps the time, and never waits for a node, so that it reports a loss when it is due.

    Each group is renewed on a connection of its own, or a shard without a leader would hold up the others' answers.
    """

    def __init__(self, nodes: Nodes) -> None:
        self._nodes, self._io = nodes, nodes.io
        # The leases, each with the state of which its listeners know.
        self._leases: dict[Lease, State] = {}
        self._renewing: set[Group] = set()
        self._changed, self._due = self._io.signal(), math.inf
        self.is_closed = False
        self._io.spawn(self._run())

    def add(self, lease: Lease) -> None:
        self._leases[lease] = State.LIVE
        if self.is_closed:
            lease.end(CLOSED)
        elif lease.moment(RENEWAL) < self._due:
            self._changed.set()

    def end(self, lease: Lease, reason: str) -> None:
        lease.end(reason)
        if lease.listeners:
            self._changed.set()
        else:
            self._leases.pop(lease, None)

    def close(self) -> None:
        self.is_closed = True
        for lease in self._leases.copy():
            lease.end(CLOSED)
        self._nodes.close()
        self._changed.set()

    async def _run(self) -> None:
        try:
            while not self.is_closed:
                self._due = self._look(self._io.now())
                await self._changed.wait(self._due - self._io.now())
                self._due = math.inf
                self._changed.clear()
        finally:
            # However this ends, nobody may believe that a session is still renewed.
            self.close()
            for lease in self._leases.copy():
                announce(lease.listeners, State.LOST)

    def _look(self, now: float) -> float:
        """Returns the time of the next look. That is soon, because timers stand still while a machine sleeps."""
        due = now + 1
        groups: dict[Group, list[Lease]] = {}
        for lease, known in self._leases.copy().items():
            if (state := lease.state) is not known:
                self._leases[lease] = state
                announce(lease.listeners, state)
            if state is State.LOST:
                self._leases.pop(lease, None)
                continue
            due = min([due, *(at for at in map(lease.moment, (RENEWAL, JEOPARDY, LOSS)) if at > now)])
            # Those that are nearly due go along, so that many sessions need few rounds.
            if lease.moment(RENEWAL / 2) <= now:
                groups.setdefault((lease.namespace, lease.ttl), []).append(lease)
        for group, leases in groups.items():
            if group not in self._renewing and any(lease.moment(RENEWAL) <= now for lease in leases):
                self._renewing.add(group)
                self._io.spawn(self._renew(group, leases))
        return due

    async def _renew(self, group: Group, leases: list[Lease]) -> None:
        patience = renewal_patience(leases[0].ttl)
        try:
            for first in range(0, len(leases), MAX_BATCH):
                await self._renew_batch(leases[first:first + MAX_BATCH], patience)
        except Exception as error:
            is_passing = isinstance(error, UNANSWERED)
            log.log(logging.INFO if is_passing else logging.WARNING, "A renewal failed: %s", error)
            await self._io.sleep(patience / 20 if is_passing else patience)
        finally:
            self._renewing.discard(group)
            self._changed.set()

    async def _renew_batch(self, leases: list[Lease], patience: float) -> None:
        sent, failure = self._io.now(), None
        connection = await self._nodes.send([["SESSION.RENEW", lease.session] for lease in leases], patience)
        for lease, answer in zip(leases, await self._nodes.answers(connection, len(leases), number, patience)):
            if isinstance(answer, int):
                lease.renewed(sent, answer / 1_000)
            elif has_code(answer, "NOSESSION"):
                lease.end(ENDED)
            else:
                failure = answer
        if failure:
            raise failure
