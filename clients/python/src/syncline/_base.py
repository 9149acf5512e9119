# SPDX-License-Identifier: Apache-2.0
"""The parts of clients and sessions that are the same for threads and tasks."""

import abc
import inspect
import os
import ssl
import weakref
from collections.abc import Iterable, Mapping
from typing import Any, Generic, NamedTuple, TypeVar

from ._blocks import Terms
from ._core import arguments
from ._core.arguments import Mode, Span
from ._core.cluster import TTL, Cluster, own_label
from ._core.connection import Command, expect, number, string
from ._core.errors import LockLost
from ._core.hold import NOTHING, Source
from ._core.lease import Listener, State
from ._core.probes import Need
from ._core.session import Claim, OpenSession, SessionSettings
from ._core.settings import File, Settings, Token

# The blocks of one name, and of several.
One = TypeVar("One")
Several = TypeVar("Several")


class Leader(NamedTuple):
    """The winner of an election."""

    session: str
    value: bytes
    token: int


def leader_or_none(answer: object) -> Leader | None:
    if answer is None:
        return None
    get = expect(dict, answer).get
    return Leader(session=string(get("session")), value=expect(bytes, get("value")), token=number(get("token")))


def single(acquire: Command, release: Command, need: Need, wait: Span | None) -> Claim:
    name = arguments.text("name", acquire[1])
    return Claim(acquire, {name: release}, {name: need}, arguments.wait(wait))


def priority_words(priority: int) -> Command:
    return ["PRIORITY", arguments.integer("priority", priority, -1_000_000, 1_000_000)]


class Locks(abc.ABC, Generic[One, Several]):
    """Each method returns a `Lock`, which waits in line for `wait` seconds, or without end for None.

    `ttl` (10 s) and `namespace` are those of the block's own session, so only a client takes them. `on_change` gets
    each new `State` on the thread that renews, or on the block's event loop, and must not block.
    """

    def lock(self, name: str, wait: Span | None = None, ttl: Span | None = None, mode: Mode = "exclusive", *,
             priority: int = 0, namespace: str | None = None, on_change: Listener | None = None) -> One:
        """Holds a lock. In a deadlock, the wait with the lowest `priority` is given up."""
        acquire = ["LOCK.ACQUIRE", name, "MODE", arguments.mode(mode), *priority_words(priority)]
        claim = single(acquire, ["LOCK.RELEASE", name], mode, wait)
        return self._one(self._terms(claim, ttl, namespace, on_change))

    def lock_all(self, names: Iterable[str] | Mapping[str, Mode], wait: Span | None = None, ttl: Span | None = None, *,
                 priority: int = 0, namespace: str | None = None, on_change: Listener | None = None) -> Several:
        """Holds all of the locks or none, and gives their grants by name. A mapping names the mode of each."""
        if isinstance(names, str):
            raise TypeError("names must be a collection of names.")
        modes = names if isinstance(names, Mapping) else dict.fromkeys(names, "exclusive")
        arguments.integer("The number of names", len(modes), 1, 128)
        operands = [word for name in modes for word in (arguments.text("name", name), arguments.mode(modes[name]))]
        claim = Claim(["LOCK.ACQUIREALL", *priority_words(priority)], {name: ["LOCK.RELEASE", name] for name in modes},
                      dict(modes), arguments.wait(wait), operands)
        return self._several(self._terms(claim, ttl, namespace, on_change))

    def semaphore(self, name: str, limit: int, wait: Span | None = None, ttl: Span | None = None, *,
                  permits: int = 1, namespace: str | None = None, on_change: Listener | None = None) -> One:
        """Holds some of a semaphore's permits. All its users must name the same `limit`."""
        arguments.integer("permits", permits, 1, arguments.integer("limit", limit, 1, 1_000_000_000))
        claim = single(["SEMAPHORE.ACQUIRE", name, "LIMIT", limit, "PERMITS", permits],
                       ["SEMAPHORE.RELEASE", name, "PERMITS", permits], permits, wait)
        return self._one(self._terms(claim, ttl, namespace, on_change))

    def campaign(self, name: str, value: str | bytes, wait: Span | None = None, ttl: Span | None = None, *,
                 namespace: str | None = None, on_change: Listener | None = None) -> One:
        """Leads an election, and announces `value` meanwhile."""
        claim = single(["ELECTION.CAMPAIGN", name, "VALUE", arguments.data("value", value, 4_096)],
                       ["ELECTION.RESIGN", name], "exclusive", wait)
        return self._one(self._terms(claim, ttl, namespace, on_change))

    def _terms(self, claim: Claim, ttl: Span | None, namespace: str | None, on_change: Listener | None) -> Terms:
        if on_change is not None and (not callable(on_change) or inspect.iscoroutinefunction(on_change)):
            raise TypeError("on_change must be a plain function.")
        return Terms(self._cluster, self._source(ttl, namespace), claim, on_change)

    @abc.abstractmethod
    def _cluster(self) -> Cluster: ...

    @abc.abstractmethod
    def _source(self, ttl: Span | None, namespace: str | None) -> Source: ...

    @abc.abstractmethod
    def _one(self, terms: Terms) -> One: ...

    @abc.abstractmethod
    def _several(self, terms: Terms) -> Several: ...


class BaseClient:
    def __init__(self, addresses: str | Iterable[str] | None = None, *, token: Token | None = None,
                 ca: File | None = None, tls: bool | ssl.SSLContext | None = None, timeout: Span = 15,
                 spread: bool = True) -> None:
        """Connects when it is first used. What is None comes from the variables of the command line.

        `token` may be a function, which is asked for new connections. `ca` is a PEM file of authorities, and turns TLS
        on. `timeout` is the time for which a request is tried at one node after another, beyond a `wait`. Without
        `spread`, the nodes are tried in the given order instead of a random one.
        """
        self._settings = Settings(addresses, token=token, ca=ca, tls=tls, timeout=timeout, spreads=spread)
        # They go by the process, because a fork can use neither its parent's connections nor its thread.
        self._clusters: dict[int, Cluster] = {}
        self._is_closed = False

    def _cluster(self) -> Cluster:
        if self._is_closed:
            raise RuntimeError("The client is closed.")
        if (pid := os.getpid()) not in self._clusters:
            cluster = Cluster(self._settings.detached())
            # Blocks and workers refer to their client. At the program's end, those of daemon threads may still run.
            weakref.finalize(self, cluster.stop).atexit = False
            self._clusters.setdefault(pid, cluster)
        return self._clusters[pid]

    def _source(self, ttl: Span | None, namespace: str | None) -> Source:
        return SessionSettings(TTL if ttl is None else ttl, "default" if namespace is None else namespace, own_label())

    def _session_terms(self, ttl: Span, namespace: str, label: str, lock_delay: Span, owner: str) -> Terms:
        return Terms(self._cluster, SessionSettings(ttl, namespace, label or own_label(), lock_delay, owner), NOTHING)

    async def _leader(self, name: str, *, namespace: str = "default") -> Leader | None:
        command = ["ELECTION.LEADER", arguments.text("name", name), "NAMESPACE", arguments.namespace(namespace)]
        return await self._cluster().locks.read(command, leader_or_none)

    async def _call(self, command: str, *words: str | bytes | int) -> Any:
        """Sends any other command. It is tried at another node only if it was certainly not carried out."""
        return await self._cluster().call([command, *words])

    async def _close(self) -> None:
        """Stops the workers, waits for them and releases all locks. Blocks that still run lose theirs."""
        cluster = self._clusters.get(os.getpid())
        try:
            if cluster:
                await cluster.stop_workers()
        finally:
            self._is_closed = True
            if cluster:
                cluster.stop()
        if cluster:
            await cluster.keeper.await_releases()


class BaseSession:
    def __init__(self, client: BaseClient, session: OpenSession) -> None:
        self._client = client
        self._session = session
        self.id: str = session.id
        self.namespace: str = session.namespace

    @property
    def state(self) -> State:
        return self._session.lease.state

    def _cluster(self) -> Cluster:
        if loss := self._session.lease.loss:
            raise LockLost(loss)
        return self._client._cluster()

    def _source(self, ttl: Span | None, namespace: str | None) -> Source:
        if ttl is not None or namespace is not None:
            raise ValueError("ttl and namespace belong to the session.")
        return self._session

    async def _leader(self, name: str) -> Leader | None:
        return await self._client._leader(name, namespace=self.namespace)
