# SPDX-License-Identifier: Apache-2.0
"""The parts of clients, sessions and workers that are the same for threads and tasks."""

import abc
import os
import socket
import ssl
import threading
from collections.abc import Awaitable, Callable, Iterable

from ._core.cluster import Cluster
from ._core.consumer import Consumer
from ._core.driver import Driver
from ._core.hold import Hold
from ._core.lease import Listener, State
from ._core.locks import Block, Locks
from ._core.messages import Message
from ._core.session import Claim, OpenSession, SessionSettings
from ._settings import File, Settings, Token

TTL = 10.0
Source = OpenSession | SessionSettings


def own_label() -> str:
    return f"{socket.gethostname()[:64]}:{os.getpid()}"


class BaseClient(Locks[Block]):
    def __init__(self, addresses: str | Iterable[str] | None = None, *, token: Token | None = None,
                 ca: File | None = None, tls: bool | ssl.SSLContext | None = None, timeout: float = 15) -> None:
        """Connects when it is first used. What is None comes from the variables of the command line.

        `token` may be a function, which is asked for each new connection. `ca` is a PEM file of authorities, and turns
        TLS on. `timeout` is the seconds for which a request is tried at one node after another, beyond a `wait`.
        """
        self._settings = Settings(addresses, token, ca, tls, timeout)
        # Both go by the process, because a fork can use neither its parent's connections nor a held mutex.
        self._clusters: dict[int, Cluster] = {}
        self._mutexes: dict[int, threading.Lock] = {}
        self._is_closed = False

    @abc.abstractmethod
    def _driver(self) -> Driver: ...

    @abc.abstractmethod
    def _holding(self, source: Source, claim: Claim, on_change: Listener | None) -> Block: ...

    @property
    def _cluster(self) -> Cluster:
        with self._mutexes.setdefault(pid := os.getpid(), threading.Lock()):
            if pid not in self._clusters and not self._is_closed:
                self._clusters[pid] = Cluster(self._driver(), self._settings.addresses, self._settings.timeout)
        if self._is_closed or self._clusters[pid].is_closed:
            raise RuntimeError("The client is closed, or its event loop has ended.")
        return self._clusters[pid]

    def _block(self, claim: Claim, ttl: float | None, namespace: str | None, on_change: Listener | None) -> Block:
        ttl, namespace = TTL if ttl is None else ttl, "default" if namespace is None else namespace
        return self._holding(SessionSettings(ttl, namespace, own_label()), claim, on_change)

    async def _hold(self, source: Source, claim: Claim, on_change: Listener | None, *listeners: Listener) -> Hold:
        session = source if isinstance(source, OpenSession) else await self._cluster.open(source)
        hold = Hold(session, claim, owns_session=session is not source, on_change=on_change)
        await hold.begin(*listeners)
        return hold

    def _consume(self, queue: str, handler: Callable[[Message], Awaitable[object]], concurrency: int, ttl: float,
                 retry_delay: float) -> Consumer:
        cluster = self._cluster
        return cluster.start(Consumer(cluster.queues, queue, own_label(), handler, concurrency, ttl, retry_delay))

    async def _close(self) -> None:
        try:
            if cluster := self._clusters.get(os.getpid()):
                await cluster.close()
        finally:
            self._is_closed = True


class BaseSession(Locks[Block]):
    def __init__(self, client: BaseClient[Block], session: OpenSession) -> None:
        self._client, self._session = client, session
        self.id: str = session.lease.session
        self.namespace: str = session.lease.namespace

    @property
    def state(self) -> State:
        return self._session.lease.state

    def _block(self, claim: Claim, ttl: float | None, namespace: str | None, on_change: Listener | None) -> Block:
        if ttl is not None or namespace is not None:
            raise ValueError("ttl and namespace belong to the session.")
        return self._client._holding(self._session, claim, on_change)


class BaseWorker:
    def __init__(self, consumer: Consumer) -> None:
        self._consumer = consumer

    def stop(self) -> None:
        """Takes no more messages and lets running handlers finish. It returns at once, so a handler may call it."""
        self._consumer.stop()

    async def _join(self) -> None:
        await self._consumer.join()
        if self._consumer.failure:
            raise self._consumer.failure
