# SPDX-License-Identifier: Apache-2.0
"""The order of a client's waits, and which of them have one of its few connections.

A node keeps one wait for each connection, and cancels it when that closes. So waits for the same name stand in a line
inside the client, and only its front asks the cluster. There it waits on a *seat*. Without one it only tries, and is
then *parked* until a probe shows a change.
"""

import itertools
from collections import OrderedDict
from collections.abc import Callable, Collection, Hashable, Sequence

from .._io.waits import Signal, now
from .probes import Name, Probe

MAX_SEATS = 32
# The most waits of one line that ask at once, if they can be granted together.
MAX_TOGETHER = 8
# The seconds for which a wait keeps its seat while others need one. It doubles for one that has been passed over.
SITTING = 1.0


class Turn:
    """One wait. Those of the same `company` can be granted together, and `held` gives what its session holds."""

    def __init__(self, end: float, lines: Sequence[Hashable], company: object, probe: Probe,
                 is_over: Callable[[], object], held: Callable[[], Collection[Name]] = tuple) -> None:
        self.end = end
        self.lines = lines
        self.company = company
        self.probe = probe
        self.is_over = is_over
        self.held = held
        self.bell = Signal()
        self.is_behind = False
        self.has_seat = False
        self.is_exempt = False
        """Whether it waits at the cluster to its end, beside the seats."""
        self.sitting = SITTING

    @property
    def is_seated(self) -> bool:
        return self.has_seat or self.is_exempt

    @property
    def wait(self) -> float:
        """The seconds for which its next request may wait at the cluster."""
        return max(self.end - now(), 0) if self.is_seated else 0


class Usher:
    """Only one thread uses it. `taken` is the number of seats that it does not manage."""

    def __init__(self, taken: Callable[[], int]) -> None:
        self.turns: set[Turn] = set()
        self.parked: dict[Turn, None] = {}
        self._taken = taken
        self._lines: dict[Hashable, OrderedDict[Turn, None]] = {}
        # The moment from which each seat may be taken away.
        self._seats: dict[Turn, float] = {}
        # Those that ask for a seat. The latest of the hopeful goes first, since the earlier ones tend to wait long.
        self._passed_over: OrderedDict[Turn, None] = OrderedDict()
        self._hopeful: OrderedDict[Turn, None] = OrderedDict()

    def join(self, turn: Turn) -> None:
        self.turns.add(turn)
        for name in turn.lines:
            self._lines.setdefault(name, OrderedDict())[turn] = None
        turn.is_behind = not self._is_at_front(turn)
        self._advance([] if turn.is_behind else [turn])

    def leave(self, turn: Turn) -> None:
        if turn not in self.turns:
            return
        self.turns.remove(turn)
        self._forget(turn)
        for name in turn.lines:
            del self._lines[name][turn]
            if not self._lines[name]:
                del self._lines[name]
        fronts = [each for name in turn.lines for each in self._front(name)]
        self._advance([each for each in fronts if each.is_behind and self._is_at_front(each)])

    def park(self, turn: Turn) -> None:
        """Is due after a request that brought nothing."""
        if turn.is_seated:
            turn.bell.set()
        elif turn in self.turns:
            self.parked[turn] = None
            self._seats.pop(turn, None)
            self._advance([])

    def wake(self, turn: Turn, is_passed_over: bool = False) -> None:
        if turn in self.parked:
            del self.parked[turn]
            if is_passed_over:
                self._hopeful.pop(turn, None)
                self._passed_over[turn] = None
            self._advance([])
            turn.bell.set()

    def exempt(self, turn: Turn) -> None:
        self._forget(turn)
        turn.is_behind = False
        turn.is_exempt = True
        turn.bell.set()

    def rotate(self, includes_all: bool) -> None:
        """Frees seats for those that ask for one. With `includes_all`, or if all fit, each parked wait asks."""
        if includes_all or len(self.parked) <= self._room:
            for turn in self.parked:
                if turn not in self._hopeful and turn not in self._passed_over:
                    self._hopeful[turn] = None
                    self._hopeful.move_to_end(turn, last=False)
        self._advance([])
        needed = len(self._passed_over) + len(self._hopeful)
        for turn in sorted(self._seats, key=self._seats.__getitem__)[:needed]:
            if self._seats[turn] <= now():
                turn.has_seat = False

    @property
    def _room(self) -> int:
        return MAX_SEATS - self._taken() - len(self._seats)

    def _front(self, name: Hashable) -> list[Turn]:
        line = itertools.islice(self._lines.get(name, ()), MAX_TOGETHER)
        if not (first := next(line, None)):
            return []
        return [first, *itertools.takewhile(lambda each: first.company and each.company == first.company, line)]

    def _is_at_front(self, turn: Turn) -> bool:
        return all(turn in self._front(name) for name in turn.lines)

    def _advance(self, arrived: Sequence[Turn]) -> None:
        """Deals out the free seats, and calls those that have just come to the front."""
        for turn in arrived:
            turn.is_behind = False
            self._hopeful[turn] = None
        while self._room > 0 and (self._passed_over or self._hopeful):
            if self._passed_over:
                turn, _ = self._passed_over.popitem(last=False)
                turn.sitting *= 2
            else:
                turn, _ = self._hopeful.popitem()
            self._seats[turn] = now() + turn.sitting
            self.parked.pop(turn, None)
            turn.has_seat = True
            turn.bell.set()
        for turn in arrived:
            turn.bell.set()

    def _forget(self, turn: Turn) -> None:
        for place in self.parked, self._seats, self._passed_over, self._hopeful:
            place.pop(turn, None)
