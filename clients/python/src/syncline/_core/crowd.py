# SPDX-License-Identifier: Apache-2.0
"""The waits of a client. The first few go straight to the cluster, and an usher in the background orders the rest."""

import contextlib
import functools
from collections.abc import Callable, Iterable
from typing import Any

from .._io.background import Background
from .._io.streams import Broken
from .._io.waits import T, Wait, Work, now
from .errors import Error
from .nodes import Nodes
from .probes import Change, Question
from .turns import Turn, Usher

# The most waits that go straight to the cluster, and keep their seats to the end.
MAX_DIRECT = 16
# The seconds between two rounds of probes. Each short or long answer adds to them, so that their cost stays the same.
PAUSE = 0.1
PAUSE_FOR_SHORT = 0.000_5
PAUSE_FOR_LONG = 0.004
# The seconds between two looks at all waits.
SWEEP = 1.0


class Crowd:
    def __init__(self, nodes: Nodes, background: Background) -> None:
        self.nodes = nodes
        self._background = background
        # The callers write these two, and all else belongs to the background.
        self._direct: set[Turn] = set()
        self._ushered: set[Turn] = set()
        self._usher = Usher(taken=lambda: min(len(self._direct), MAX_DIRECT))
        self._duties: set[Callable[[], Work[float]]] = set()

    async def run(self, turn: Turn, attempt: Callable[[], Work[T]]) -> T | None:
        """Calls `attempt` whenever it is worth it, until its result is true or the time has run out.

        Returns None if the turn is over, or has run out of time without a last attempt.
        """
        if turn.is_exempt or turn.end <= now():
            return await attempt()
        try:
            self._enter(turn)
            while await self._await_call(turn):
                if (result := await attempt()) or turn.end <= now():
                    return result
                if turn in self._ushered:
                    self._post(self._usher.park, turn)
                else:
                    turn.bell.set()
            return None
        finally:
            self._direct.discard(turn)
            if turn in self._ushered:
                self._post(self._leave, turn)

    def _enter(self, turn: Turn) -> None:
        self._direct.add(turn)
        if len(self._direct) <= MAX_DIRECT and not self._ushered:
            turn.has_seat = True
            turn.bell.set()
        else:
            self._direct.discard(turn)
            self._ushered.add(turn)
            self._post(self._usher.join, turn)

    async def _await_call(self, turn: Turn) -> bool:
        if not turn.is_over():
            await turn.bell.sleep(turn.end - now())
        turn.bell.clear()
        # Those before it show that it could not have been granted in time, unless they share or get no answer.
        return not turn.is_over() and bool(not turn.is_behind or turn.company or self.nodes.failure)

    def _post(self, step: Callable[[Turn], None], turn: Turn) -> None:
        async def work() -> None:
            step(turn)
            for duty in {self._sweep, self._look_for_changes, self._look_for_cycles} - self._duties:
                self._duties.add(duty)
                self._background.spawn(functools.partial(self._repeat, duty))

        self._background.spawn(work)

    def _leave(self, turn: Turn) -> None:
        self._usher.leave(turn)
        self._ushered.discard(turn)

    async def _repeat(self, duty: Callable[[], Work[float]]) -> None:
        """A duty returns the seconds until it is due again."""
        try:
            pause = PAUSE
            while self._usher.turns:
                await Wait(pause)
                pause = await duty()
        finally:
            self._duties.remove(duty)

    async def _sweep(self) -> float:
        """Ends the turns that are over, also those whose end an interrupt has skipped."""
        for turn in [each for each in self._direct | self._ushered | self._usher.turns if each.is_over()]:
            self._direct.discard(turn)
            self._leave(turn)
            turn.has_seat = False
            turn.bell.set()
        # The other waits of a deadlock must see this one at the cluster, or they would stay inside their clients too.
        self._usher.rotate(includes_all=any(turn.held() for turn in self._usher.turns if not turn.is_seated))
        return SWEEP

    async def _look_for_changes(self) -> float:
        asked = {turn: turn.probe.questions() for turn in self._usher.parked}
        answers, pause = await self._ask(question for questions in asked.values() for question in questions)
        for turn, questions in asked.items():
            # Without an answer the wait tries by itself, and so learns what is wrong.
            change = Change.POSSIBLE
            with contextlib.suppress(KeyError, Broken):
                change = turn.probe.change([answers[question] for question in questions])
            if change is not Change.NONE:
                self._usher.wake(turn, is_passed_over=change is Change.SEEN)
        return max(pause, PAUSE, len(asked) * PAUSE_FOR_SHORT)

    async def _look_for_cycles(self) -> float:
        """The cluster sees a deadlock only among its own waits, so it gets each for whose locks others wait."""
        # Many waits may share a session, and so what it holds.
        holdings = {held: held() for held in {turn.held for turn in self._usher.turns if not turn.is_exempt}}
        names = set().union(*holdings.values())
        answers, pause = await self._ask(name.info for name in names)
        wanted = {name for name in names if isinstance(info := answers.get(name.info), dict) and info["waiter-count"]}
        wanted |= names.intersection(name for turn in self._usher.parked for name in turn.lines)
        blocking = {held for held, own in holdings.items() if not wanted.isdisjoint(own)}
        for turn in self._usher.turns:
            if turn.held in blocking and not turn.is_exempt:
                self._usher.exempt(turn)
        return max(pause, SWEEP / 4)

    async def _ask(self, questions: Iterable[Question]) -> tuple[dict[Question, Any], float]:
        """Returns the answers that are no errors, and the pause that they call for."""
        answers: dict[Question, Any] = dict.fromkeys(questions, Error())
        if answers:
            takers = [functools.partial(answers.__setitem__, question) for question in answers]
            with contextlib.suppress(Exception):
                connection = await self.nodes.send(list(answers), self.nodes.patience)
                await self.nodes.answers(connection, takers, lambda answer: answer, self.nodes.patience)
        pause = sum(PAUSE_FOR_LONG if isinstance(each, dict) else PAUSE_FOR_SHORT for each in answers.values())
        return {question: answer for question, answer in answers.items() if not isinstance(answer, Error)}, pause
