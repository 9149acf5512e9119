# SPDX-License-Identifier: Apache-2.0
"""The parts of `with` blocks, locks and grants that are the same for threads and tasks."""

import functools
import inspect
import threading
import weakref
from collections.abc import AsyncGenerator, Callable, Generator
from typing import Any, Generic, NamedTuple, cast

from ._core import arguments
from ._core.arguments import Mode, Span
from ._core.cluster import Cluster
from ._core.connection import field, number
from ._core.errors import LockLost
from ._core.hold import Hold, Source
from ._core.keeper import Keeper
from ._core.lease import Listener, State
from ._core.session import OVERTIME, Claim, OpenSession
from ._io.waits import T, now

THREAD = threading.local()
# A weak reference to a thread's identity or to a task.
Actor = Callable[[], object]
NOT_HELD = "This thread or task does not hold the lock."
UNPROTECTED = "The lock would be released before this code runs, so use a block inside it."


class Identity:
    """What stands for a thread until it ends. Its number would be used again."""


class BaseGrant:
    def __init__(self, hold: Hold, session: OpenSession, name: str) -> None:
        self._hold = hold
        self._session = session
        self.name: str = name
        self.namespace: str = session.namespace
        self.session: str = session.id
        self.token: int = hold.tokens[name]
        """The fencing token, which is higher than those of all earlier grants of this name."""

    @property
    def state(self) -> State:
        """The state by the clock of this moment. After its block, a grant counts as lost."""
        return self._hold.state

    async def _check(self) -> None:
        """Waits while the session is in jeopardy, and raises `LockLost` when the lock is lost."""
        await self._hold.check()

    async def _convert(self, mode: Mode, wait: Span | None = None) -> None:
        """Changes the lock's mode without releasing it. A stronger mode brings a new `token`."""
        await self._hold.convert(self._session, self.name, arguments.mode(mode), arguments.wait(wait))
        self.token = self._hold.tokens[self.name]


class Terms(NamedTuple):
    """What a block asks for each time that it is entered."""

    cluster: Callable[[], Cluster]
    source: Source
    claim: Claim
    on_change: Listener | None = None


class Entry(Generic[T]):
    """One passage through a block."""

    value: T

    def __init__(self, keeper: Keeper, hold: Hold, actor: Actor) -> None:
        self.keeper = keeper
        self.hold = hold
        self.actor = actor
        self.withdraw_cancellation: Callable[[], bool] = bool

    def judge(self, error: BaseException | None) -> None:
        """Raises if the block was not protected to its end, unless it ended by an interrupt or already says so."""
        if (loss := self.hold.loss) and self.hold.tokens:
            self.hold.tell(State.LOST)
            if isinstance(error, Exception | None) and not isinstance(error, LockLost):
                raise LockLost(loss) from error


class PerStatement:
    """An `__exit__` of which each `with` statement gets an object of its own, before it calls `__enter__`.

    Nothing else refers to that object, not even a traceback. So its end tells the keeper that the block was left, also
    if an interrupt came before the first line of `__exit__` and the lock lives on in a variable.
    """

    def __init__(self, method: Callable[..., object]) -> None:
        self._method = method

    def __get__(self, block: object, kind: object = None) -> Callable[..., object]:
        if block is None:
            return self._method
        statement = functools.partial(self._method, block, entry=None)
        THREAD.statement = weakref.ref(statement)
        return statement

    @staticmethod
    def take(block: object) -> "weakref.ref[functools.partial[object]] | None":
        reference: weakref.ref[functools.partial[object]] | None = vars(THREAD).pop("statement", None)
        return reference if reference and getattr(reference(), "args", None) == (block,) else None


def per_statement(method: T) -> T:
    return cast(T, PerStatement(cast(Any, method)))


class BaseBlock(Generic[T]):
    def __init__(self, terms: Terms, value: Callable[[Hold, OpenSession], T]) -> None:
        self._terms = terms
        self._value = value
        self._entries: dict[Entry[T], None] = {}

    def _actor(self) -> Actor:
        return weakref.ref(vars(THREAD).setdefault("identity", Identity()))

    def _has_ended(self, actor: object) -> bool:
        return actor is None

    def _new_entry(self, owner: Callable[[], object], claim: Claim) -> Entry[T]:
        cluster = self._terms.cluster()
        hold = Hold(cluster.lock_waits, self._terms.source, claim, owner=owner, on_change=self._terms.on_change)
        return Entry(cluster.keeper, hold, self._actor())

    def _entry_of_block(self) -> Entry[T]:
        statement = PerStatement.take(self)
        entry = self._new_entry(statement or weakref.ref(self), self._terms.claim)
        if statement:
            getattr(statement(), "keywords", {})["entry"] = entry
        return entry

    async def _begin(self, entry: Entry[T]) -> T:
        await entry.keeper.begin(entry.hold)
        entry.value = self._value(entry.hold, cast(OpenSession, entry.hold.session))
        for earlier in self._entries.copy():
            if earlier.hold.owner() is None or earlier.hold.is_deserted():
                self._entries.pop(earlier, None)
        self._entries[entry] = None
        return entry.value

    def _own_entry(self) -> Entry[T] | None:
        """Returns the latest entry of this thread or task."""
        actor = self._actor()
        own = [each for each in self._entries.copy() if each.actor == actor and each.hold.owner()]
        return own[-1] if own else None

    def _leave(self, entry: Entry[T] | None) -> Entry[T]:
        """An `ExitStack` may be closed by another thread or task than the one that filled it."""
        if not (entry := entry or self._own_entry()):
            if len(entries := [each for each in self._entries.copy() if each.hold.owner() is self]) != 1:
                raise RuntimeError(NOT_HELD)
            [entry] = entries
        entry.hold.grace = now() + 1
        entry.hold.leave()
        self._entries.pop(entry, None)
        return entry


class BaseLock(BaseBlock[T]):
    @property
    def grant(self) -> T:
        """What a block would get, after an `acquire()` of this thread or task."""
        return self._held_entry().value

    def owned(self) -> bool:
        """Returns whether this thread or task holds it, as far as the client knows."""
        entry = self._own_entry()
        return entry is not None and entry.hold.state is not State.LOST

    async def _locked(self) -> bool:
        """Asks the cluster whether anybody holds it."""
        nodes = self._terms.cluster().locks
        for name in self._terms.claim.releases:
            command = ["LOCK.INFO", name, "NAMESPACE", self._terms.source.namespace]
            if await nodes.read(command, lambda info: info and number(field(info, "holder-count"))):
                return True
        return False

    def _held_entry(self) -> Entry[T]:
        if not (entry := self._own_entry()):
            raise RuntimeError(NOT_HELD)
        return entry

    def _entry_of_call(self, blocking: bool, timeout: Span | None) -> Entry[T]:
        claim = self._terms.claim
        if timeout is not None and timeout != -1:
            if not blocking:
                raise ValueError("A call that does not block has no timeout.")
            wait = arguments.wait(timeout, "timeout")
            # However short the timeout, there must be time to connect and get a free lock.
            claim = claim._replace(wait=wait, limit=max(wait + OVERTIME, 1))
        # The reference is strong, because the code after `client.lock(name).acquire()` counts on its lock.
        entry = self._new_entry(lambda: self, claim if blocking else claim._replace(wait=0))
        actor = entry.actor
        entry.hold.is_deserted = lambda: self._has_ended(actor())
        return entry


def end_actor() -> None:
    """Gives up the locks that this thread has acquired and not released, before it turns to other work."""
    vars(THREAD).pop("identity", None)


def refuse_generators(function: Callable[..., object]) -> None:
    if not callable(function):
        raise TypeError("Only a function can be decorated.")
    if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
        raise TypeError(UNPROTECTED)


def finished(result: T, refusal: str = UNPROTECTED) -> T:
    """Refuses a result whose work has yet to be done, such as that of a coroutine behind another decorator."""
    if inspect.iscoroutine(result):
        result.close()
    # The results of `contextmanager` and `asynccontextmanager` keep their generator in `gen`.
    inner = getattr(result, "gen", None) if type(result).__module__ == "contextlib" else result
    if isinstance(inner, Generator | AsyncGenerator) or inspect.iscoroutine(inner):
        raise TypeError(refusal)
    return result
