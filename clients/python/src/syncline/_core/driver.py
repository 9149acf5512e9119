# SPDX-License-Identifier: Apache-2.0
"""What the core needs of the world. Times are in seconds, and a failed connection raises `OSError`."""

from collections.abc import Coroutine
from typing import Any, NamedTuple, Protocol


class Address(NamedTuple):
    host: str
    port: int

    def __str__(self) -> str:
        return f"{self.host}:{self.port}"


class Stream(Protocol):
    async def send(self, data: bytes, timeout: float) -> None: ...

    async def receive(self, timeout: float) -> bytes | None:
        """Returns None if nothing came in time, and no bytes at the end."""

    def close(self) -> None: ...


class Signal(Protocol):
    def set(self) -> None: ...

    def clear(self) -> None: ...

    async def wait(self, timeout: float) -> bool: ...


class Semaphore(Protocol):
    async def acquire(self) -> object: ...

    def release(self) -> None: ...


class Driver(Protocol):
    @property
    def is_inherited(self) -> bool:
        """Whether this process is a fork of the one that made the driver."""

    def now(self) -> float: ...

    def new_id(self) -> str: ...

    def token(self) -> str | None: ...

    def signal(self) -> Signal: ...

    def semaphore(self, permits: int) -> Semaphore: ...

    def spawn(self, work: Coroutine[Any, Any, None]) -> None: ...

    async def sleep(self, seconds: float) -> None: ...

    async def connect(self, address: Address, timeout: float) -> Stream: ...
