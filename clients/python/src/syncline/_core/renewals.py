# SPDX-License-Identifier: Apache-2.0
"""The rounds in which a client renews its sessions and consumers."""

import functools
import logging
from collections.abc import Callable, Iterable
from typing import NamedTuple

from .._io.scheduler import Scheduler, log
from .._io.waits import Signal, Wait, now
from .connection import Command, number
from .errors import UNANSWERED, Error
from .lease import RENEWAL, renewal_patience
from .nodes import ReservedNodes

# The most commands that are sent before their answers are read.
MAX_BATCH = 16_384
# The most rounds, each with a connection, over which the groups with a failed renewal are spread.
MAX_ROUNDS = 16


class Group(NamedTuple):
    """A namespace or a queue, whose renewals depend on the same shards."""

    nodes: ReservedNodes
    name: str


class Question(NamedTuple):
    command: Command
    take: Callable[[int | Error, float], Error | None]
    """Gets the answer and the moment of sending, and returns the error if the question has to be repeated."""


class Renewal(NamedTuple):
    group: Group
    ttl: float
    due: float
    questions: Callable[[], list[Question]]
    """Returns the renewal itself, and then what is asked along with it."""


class Renewals:
    """All that is due at one node shares a round, because each call of the system may have to win the GIL back.

    A shard without a leader holds up the answers behind its own. So after a failure the groups go apart until they
    succeed, and those that have held up a round go last.
    """

    def __init__(self, scheduler: Scheduler, has_changed: Signal) -> None:
        self._scheduler = scheduler
        self._has_changed = has_changed
        self._rounds = 0
        self._under_way: set[Group] = set()
        # The groups whose last round has failed, with the number of rounds that each has held up.
        self._suspects: dict[Group, int] = {}

    def start(self, renewals: Iterable[Renewal], moment: float) -> None:
        groups: dict[Group, list[Renewal]] = {}
        for renewal in renewals:
            # Those that are nearly due go along, so that many sessions need few rounds.
            if renewal.due - renewal.ttl * RENEWAL / 2 <= moment:
                groups.setdefault(renewal.group, []).append(renewal)
        self._suspects = {group: count for group, count in self._suspects.items() if group in groups}
        groups = {group: members for group, members in groups.items() if group not in self._under_way}
        for planned in self._plan(list(groups)):
            members = [renewal for group in planned for renewal in groups[group]]
            if any(renewal.due <= moment for renewal in members):
                self._rounds += 1
                self._under_way.update(planned)
                self._scheduler.spawn(functools.partial(self._renew, members))

    def _plan(self, groups: list[Group]) -> list[list[Group]]:
        together: dict[object, list[Group]] = {}
        apart: dict[object, list[Group]] = {}
        for group in sorted(groups, key=lambda each: self._suspects.get(each, 0)):
            (apart if group in self._suspects else together).setdefault(group.nodes.current, []).append(group)
        free = MAX_ROUNDS - self._rounds
        return [*together.values(), *(suspects[first::free] for suspects in apart.values() for first in range(free))]

    async def _renew(self, renewals: list[Renewal]) -> None:
        groups = {renewal.group for renewal in renewals}
        # A shared round gives up early, so that its healthy groups are renewed again before their jeopardy.
        patience = renewal_patience(min(renewal.ttl for renewal in renewals)) / min(len(groups), 2)
        failures = await self._ask(renewals, patience)
        for group in groups - failures.keys():
            self._suspects.pop(group, None)
            self._under_way.remove(group)
        if failures:
            self._suspects |= {group: self._suspects.get(group, 0) for group in failures}
            culprit, failure = next(iter(failures.items()))
            self._suspects[culprit] += 1
            is_passing = all(isinstance(each, UNANSWERED) for each in failures.values())
            log.log(logging.INFO if is_passing else logging.WARNING, "A renewal failed: %s", failure)
            await Wait(patience / 20 if is_passing else patience)
            self._under_way -= failures.keys()
        self._rounds -= 1
        self._has_changed.set()

    async def _ask(self, renewals: list[Renewal], patience: float) -> dict[Group, Exception]:
        """Returns the groups that were not fully served, in the order of the questions."""
        failures: dict[Group, Exception] = {}
        answered = 0

        def take(group: Group, question: Question, answer: int | Error) -> None:
            nonlocal answered
            answered += 1
            if failure := question.take(answer, sent):
                failures.setdefault(group, failure)

        each_own = [(renewal.group, renewal.questions()) for renewal in renewals]
        asked = [(group, own[0]) for group, own in each_own]
        asked += [(group, question) for group, own in each_own for question in own[1:]]
        nodes = renewals[0].group.nodes
        try:
            while batch := asked[answered:answered + MAX_BATCH]:
                sent = now()
                connection = await nodes.send([question.command for _, question in batch], patience)
                await nodes.answers(connection, [functools.partial(take, *each) for each in batch], number, patience)
        except Exception as error:
            for group, _ in asked[answered:]:
                failures.setdefault(group, error)
        return failures
