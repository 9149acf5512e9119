# SPDX-License-Identifier: Apache-2.0
"""The connections to a cluster, the choice of a node, and retries."""

from collections import deque
from collections.abc import Callable, Sequence
from typing import Any

from .._io.names import Names, Node
from .._io.streams import Broken, NoDescriptor, Sockets, Stream, Untrusted
from .._io.waits import Gate, T, Wait, Work, now, pop
from .connection import Command, Connection
from .errors import UNANSWERED, AccessError, Error, OutcomeUnknown, Unavailable
from .settings import Settings

# The most requests under way, apart from waits and renewals, and the most idle connections.
MAX_CALLS = 32
# The seconds between a wait's looks at whether it is still wanted.
LOOK = 0.2
# The seconds for which an idle connection is trusted not to have been closed by a node or a proxy.
FRESH = 30


class Retries:
    """The attempts of one request."""

    def __init__(self, timeout: float) -> None:
        self._began = now()
        self._timeout = timeout
        self._pause = 0.0
        self.is_unknown = False

    @property
    def patience(self) -> float:
        """The time for the next attempt. It grows, so that a silent node is left soon and a slow one is heard."""
        used = now() - self._began
        return max(self._timeout / 5, min(used, self._timeout - used))

    async def after(self, error: Error) -> None:
        """Returns when it is time for the next attempt, and raises if there is none."""
        self.is_unknown |= isinstance(error, OutcomeUnknown)
        if now() + self._pause >= self._began + self._timeout:
            if self.is_unknown:
                raise OutcomeUnknown(f"The request may or may not have been carried out: {error}") from None
            raise Unavailable(f"No node served the request in time, and nothing was done: {error}") from None
        await Wait(self._pause)
        self._pause = min(2 * self._pause + 0.005, 0.25)


class Choice:
    """The node that gets all requests until it fails."""

    def __init__(self, names: Names) -> None:
        self._names = names
        self.current: Node | None = None

    async def first(self, timeout: float) -> Node:
        if not (node := await self._names.first(timeout)):
            raise Unavailable("No node's name could be looked up. Check the endpoints and DNS.")
        self.current = self.current or node
        return self.current

    def leave(self, node: Node) -> None:
        if self.current == node:
            nodes = self._names.nodes
            self.current = nodes[(nodes.index(node) + 1) % len(nodes) if node in nodes else 0]
            self._names.refresh()


class Nodes:
    """A pool of connections, of which each request has one to itself."""

    def __init__(self, settings: Settings, choice: Choice, reserve: int = 0) -> None:
        self.timeout = settings.timeout
        self.patience = settings.timeout / 5
        self._settings = settings
        self._choice = choice
        self._sockets = Sockets(reserve)
        self._idle: deque[Connection] = deque()
        self.calls = Gate(MAX_CALLS, longest=2 * self.timeout)
        self._is_closed = False
        self.failure = ""
        """The reason why the latest request was not served, or an empty text if it was."""

    @property
    def current(self) -> Node | None:
        return self._choice.current

    @property
    def has_idle(self) -> bool:
        return bool(self._idle)

    async def call(self, command: Command, shape: Callable[[Any], T], *, may_repeat: bool = True,
                   retries: Retries | None = None) -> T:
        retries = retries or Retries(self.timeout)

        async def attempt(_: int) -> T:
            connection = await self.send([command], retries.patience)
            return await self.answer(connection, shape, retries.patience if may_repeat else self.timeout)

        while True:
            try:
                return await self.calls.run(attempt)
            except UNANSWERED as error:
                if isinstance(error, OutcomeUnknown) and not may_repeat:
                    raise
                await retries.after(error)
            except Error as error:
                if retries.is_unknown:
                    raise OutcomeUnknown(f"One attempt got no answer, and the next was refused: {error}") from error
                raise

    async def read(self, command: Command, shape: Callable[[Any], T]) -> T:
        """Sends a command that changes nothing, so that its outcome cannot be unknown."""
        try:
            return await self.call(command, shape)
        except OutcomeUnknown as error:
            raise error.__cause__ or Unavailable(f"No node answered {command[0]!s} in time.") from None

    async def send(self, commands: Sequence[Command], patience: float) -> Connection:
        """Returns the connection, which the caller must close or pass to `answer` or `answers`."""
        try:
            connection = await self._connection(patience)
        except Unavailable as error:
            self.failure = str(error)
            raise
        try:
            await connection.send(commands, patience)
        except BaseException as error:
            self._fail(connection, error, OutcomeUnknown)
            raise
        return connection

    async def limited(self, exchange: Callable[[], Work[T]], is_wait: bool) -> T:
        """A wait has a seat, and one that only tries is a call like any other."""
        return await (exchange() if is_wait else self.calls.run(lambda _: exchange()))

    async def listen(self, connection: Connection, seconds: float, is_over: Callable[[], object]) -> bool:
        """Returns whether an answer begins in time. It gives up early on a node that other requests have left."""
        began = now()
        try:
            while not await connection.has_input(LOOK):
                if is_over() or now() - began >= (seconds if connection.node == self._choice.current else 1):
                    return False
        except BaseException:
            connection.close()
            raise
        return True

    async def answer(self, connection: Connection, shape: Callable[[Any], T], patience: float) -> T:
        found: list[T | Error] = []
        await self.answers(connection, [found.append], shape, patience)
        if isinstance(found[0], Error):
            raise found[0]
        return found[0]

    async def answers(self, connection: Connection, takers: Sequence[Callable[[T | Error], object]],
                      shape: Callable[[Any], T], patience: float) -> None:
        """Gives each answer to its taker as soon as it is read."""
        has_failed = False
        try:
            for take in takers:
                answer = await connection.read(patience)
                self.failure = str(answer) if isinstance(answer, UNANSWERED) else ""
                has_failed |= isinstance(answer, UNANSWERED)
                take(answer if isinstance(answer, Error) else shape(answer))
        except BaseException as error:
            self._fail(connection, error, OutcomeUnknown)
            raise
        if has_failed:
            self._choice.leave(connection.node)
        if has_failed or self._is_closed or len(self._idle) >= MAX_CALLS:
            self._drop(connection)
        else:
            self._idle.appendleft(connection)

    def close(self) -> None:
        self._is_closed = True
        self._sockets.close()
        self._drop_idle()

    def _drop_idle(self) -> None:
        while connection := pop(self._idle):
            self._drop(connection)

    async def _connection(self, patience: float) -> Connection:
        node = self._choice.current or await self._choice.first(patience)
        try:
            return await self._reuse(node) or await self._connect(node, patience)
        except NoDescriptor as error:
            raise Unavailable(f"No connection can be opened ({error}).") from None
        except Error:
            self._sockets.refill(node.family)
            # Even a refused certificate or token may be the fault of this one node.
            self._choice.leave(node)
            raise

    async def _reuse(self, node: Node) -> Connection | None:
        while connection := pop(self._idle):
            if connection.node == node and await self._is_usable(connection):
                return connection
            self._drop(connection)
        return None

    async def _is_usable(self, connection: Connection) -> bool:
        return not await connection.has_input(0)

    async def _connect(self, node: Node, patience: float) -> Connection:
        return await self._log_in(node, self._settings.token(), patience)

    async def _log_in(self, node: Node, token: str | None, patience: float) -> Connection:
        try:
            connection = Connection(node, await Stream.open(node, self._sockets, self._settings.tls, patience))
        except NoDescriptor:
            raise
        except Untrusted as error:
            raise AccessError(f"The certificate of {node} was refused ({error}).") from None
        except Broken as error:
            raise Unavailable(f"{node} cannot be reached ({error}).") from None
        try:
            await connection.send([["HELLO", 3, "AUTH", "default", token] if token else ["HELLO", 3]], patience)
            # No error repeats this answer, in which another kind of server may quote the token.
            greeting = await connection.read(patience)
            if isinstance(greeting, dict):
                self._settings.accepted_token = token
                return connection
            if str(greeting).startswith(("NOAUTH", "WRONGPASS")):
                raise AccessError(f"{node} {'refused the' if token else 'requires a'} token.")
            if "TLS" in str(greeting):
                raise AccessError(f"{node} requires TLS.")
            raise Broken("it is starting, has too many clients, or is no node of Syncline")
        except BaseException as error:
            self._fail(connection, error, Unavailable)
            raise

    def _drop(self, connection: Connection) -> None:
        connection.close()
        self._sockets.refill(connection.node.family)

    def _fail(self, connection: Connection, error: BaseException, kind: type[Error]) -> None:
        self._drop(connection)
        if isinstance(error, Broken):
            # The others would fail too, one after another.
            if connection.node == self._choice.current:
                self._drop_idle()
            self._choice.leave(connection.node)
            self.failure = f"{connection.node} did not answer ({error})."
            raise kind(self.failure) from None


class ReservedNodes(Nodes):
    """The keeper's connections, which need nothing that the application can use up."""

    def __init__(self, callers: Nodes) -> None:
        super().__init__(callers._settings, callers._choice, reserve=2)
        self._callers = callers

    def prepare(self) -> None:
        """Takes over a connection that a caller has just used, so that the first renewal need not open one."""
        if (node := self._choice.current) and not self._is_closed:
            self._sockets.refill(node.family)
            is_ready = any(each.node == node and now() - each.last_used < FRESH for each in self._idle.copy())
            if not is_ready and (connection := pop(self._callers._idle)):
                self._drop_idle()
                self._idle.appendleft(connection)

    async def _is_usable(self, connection: Connection) -> bool:
        # A look would cost a turn at the GIL, and all that the keeper sends may be repeated.
        return True

    async def _connect(self, node: Node, patience: float) -> Connection:
        # The source of the token may need a descriptor, or may block.
        try:
            return await self._log_in(node, self._settings.accepted_token, patience)
        except AccessError:
            return await super()._connect(node, patience)
