# SPDX-License-Identifier: Apache-2.0
"""The connections to a cluster, the choice of a node, and retries."""

import contextlib
from collections import deque
from collections.abc import Callable, Sequence
from typing import Any

from .connection import Command, Connection, T
from .driver import Address, Driver
from .errors import UNANSWERED, AccessError, Error, OutcomeUnknown, Unavailable

# The most requests under way, apart from waits and renewals, and the most idle connections.
MAX_CALLS = 32
# The seconds between a wait's looks at whether it is still wanted.
LOOK = 0.2
# What reading an answer of another shape raises.
MALFORMED = ValueError, TypeError, LookupError


class Retries:
    """The attempts of one request."""

    def __init__(self, io: Driver, timeout: float) -> None:
        self._io, self._began, self._timeout = io, io.now(), timeout
        self._pause = 0.0
        self.is_unknown = False

    @property
    def patience(self) -> float:
        """The time for the next attempt. It grows, so that a silent node is left soon and a slow one is heard."""
        used = self._io.now() - self._began
        return max(self._timeout / 5, min(used, self._timeout - used))

    async def after(self, error: Error) -> None:
        """Returns when it is time for the next attempt, and raises if there is none."""
        self.is_unknown |= isinstance(error, OutcomeUnknown)
        if self._io.now() + self._pause >= self._began + self._timeout:
            if self.is_unknown:
                raise OutcomeUnknown(f"The request may or may not have been carried out: {error}") from None
            raise Unavailable(f"No node served the request in time, and nothing was done: {error}") from None
        await self._io.sleep(self._pause)
        self._pause = min(2 * self._pause + 0.005, 0.25)


class Choice:
    """The node that gets all requests until it fails."""

    def __init__(self, addresses: Sequence[Address]) -> None:
        self._addresses, self.current = addresses, addresses[0]

    def leave(self, address: Address) -> None:
        if self.current == address:
            self.current = self._addresses[(self._addresses.index(address) + 1) % len(self._addresses)]


class Nodes:
    """A pool of connections, of which each request has one to itself."""

    def __init__(self, io: Driver, choice: Choice, timeout: float) -> None:
        self.io, self.timeout, self.patience = io, timeout, timeout / 5
        self._choice = choice
        self._idle: deque[Connection] = deque()
        self._calls = io.semaphore(MAX_CALLS)
        self._is_closed = False

    async def call(self, command: Command, shape: Callable[[Any], T], *, may_repeat: bool = True,
                   retries: Retries | None = None) -> T:
        retries = retries or Retries(self.io, self.timeout)
        while True:
            try:
                await self._calls.acquire()
                try:
                    connection = await self.send([command], retries.patience)
                    return await self.answer(connection, shape, retries.patience if may_repeat else self.timeout)
                finally:
                    self._calls.release()
            except UNANSWERED as error:
                if isinstance(error, OutcomeUnknown) and not may_repeat:
                    raise
                await retries.after(error)
            except Error as error:
                if retries.is_unknown:
                    raise OutcomeUnknown(f"One attempt got no answer, and the next was refused: {error}") from error
                raise

    async def send(self, commands: Sequence[Command], patience: float) -> Connection:
        """Returns the connection, which the caller must close or pass to `answer` or `answers`."""
        address = self._choice.current
        try:
            connection = await self._reuse() or await self._connect(address, patience)
        except Error:
            # Even a refused certificate or token may be the fault of this one node.
            self._choice.leave(address)
            raise
        try:
            await connection.send(commands, patience)
        except BaseException as error:
            raise self._failed(connection, error, OutcomeUnknown) from None
        return connection

    async def listen(self, connection: Connection, seconds: float, is_over: Callable[[], bool]) -> bool:
        """Returns whether an answer begins in time. It gives up early on a node that other requests have left."""
        began = self.io.now()
        try:
            while not await connection.has_input(LOOK):
                limit = seconds if connection.address == self._choice.current else 1
                if is_over() or self.io.now() - began >= limit:
                    return False
        except BaseException:
            connection.close()
            raise
        return True

    async def answer(self, connection: Connection, shape: Callable[[Any], T], patience: float) -> T:
        [answer] = await self.answers(connection, 1, shape, patience)
        if isinstance(answer, Error):
            raise answer
        return answer

    async def answers(self, connection: Connection, count: int, shape: Callable[[Any], T],
                      patience: float) -> list[T | Error]:
        try:
            read = [await connection.read(patience) for _ in range(count)]
            answers = [each if isinstance(each, Error) else shape(each) for each in read]
        except BaseException as error:
            raise self._failed(connection, error, OutcomeUnknown) from None
        if has_failed := isinstance(answers[-1], UNANSWERED):
            self._choice.leave(connection.address)
        if has_failed or self._is_closed or len(self._idle) >= MAX_CALLS:
            connection.close()
        else:
            self._idle.append(connection)
        return answers

    def close(self) -> None:
        self._is_closed = True
        with contextlib.suppress(IndexError):
            while True:
                self._idle.pop().close()

    async def _reuse(self) -> Connection | None:
        with contextlib.suppress(IndexError):
            while True:
                connection = self._idle.pop()
                if connection.address == self._choice.current and not await connection.has_input(0):
                    return connection
                connection.close()
        return None

    async def _connect(self, address: Address, patience: float) -> Connection:
        token = self.io.token()
        try:
            connection = Connection(self.io, address, await self.io.connect(address, patience))
        except OSError as error:
            raise Unavailable(f"{address} cannot be reached ({error}).") from None
        try:
            await connection.send([["HELLO", 3, "AUTH", "default", token] if token else ["HELLO", 3]], patience)
            # No error repeats this answer, in which another kind of server may quote the token.
            greeting = await connection.read(patience)
            if isinstance(greeting, dict):
                return connection
            if str(greeting).startswith(("NOAUTH", "WRONGPASS")):
                raise AccessError(f"{address} {'refused the' if token else 'requires a'} token.")
            if "TLS" in str(greeting):
                raise AccessError(f"{address} requires TLS.")
            raise ConnectionError("it is starting, has too many clients, or is no node of Syncline")
        except BaseException as error:
            raise self._failed(connection, error, Unavailable) from None

    def _failed(self, connection: Connection, error: BaseException, kind: type[Error]) -> BaseException:
        connection.close()
        if not isinstance(error, (OSError, *MALFORMED)):
            return error
        self._choice.leave(connection.address)
        fault = f"did not answer ({error})" if isinstance(error, OSError) else "sent a malformed or oversized answer"
        return kind(f"{connection.address} {fault}.")
