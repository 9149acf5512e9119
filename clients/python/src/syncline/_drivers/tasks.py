# SPDX-License-Identifier: Apache-2.0
"""The driver for asyncio. It avoids `wait_for`, which can swallow a cancellation before Python 3.12."""

import asyncio
import ssl
from collections.abc import Coroutine
from typing import Any, cast

from .._core.driver import Address
from . import BaseDriver, refused

MAX_UNREAD_BYTES = 1 << 20
# The loop keeps only weak references to its tasks.
TASKS: set[asyncio.Task[None]] = set()


def wake(waiter: asyncio.Future[None]) -> None:
    if not waiter.done():
        waiter.set_result(None)


class Signal:
    def __init__(self) -> None:
        self._is_set = False
        self._waiters: set[asyncio.Future[None]] = set()

    def set(self) -> None:
        self._is_set = True
        for waiter in self._waiters:
            wake(waiter)

    def clear(self) -> None:
        self._is_set = False

    async def wait(self, timeout: float) -> bool:
        if not self._is_set:
            loop = asyncio.get_running_loop()
            self._waiters.add(waiter := loop.create_future())
            timer = loop.call_later(timeout, wake, waiter)
            try:
                await waiter
            finally:
                timer.cancel()
                self._waiters.remove(waiter)
        return self._is_set


class Stream(asyncio.Protocol):
    def __init__(self) -> None:
        self._unread, self._has_ended, self._arrived = b"", False, Signal()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        self._unread += data
        if len(self._unread) > MAX_UNREAD_BYTES:
            self._transport.pause_reading()
        self._arrived.set()

    def connection_lost(self, error: Exception | None) -> None:
        self._has_ended = True
        self._arrived.set()

    async def send(self, data: bytes, timeout: float) -> None:
        self._transport.write(data)

    async def receive(self, timeout: float) -> bytes | None:
        if timeout > 0 and not self._has_ended:
            await self._arrived.wait(timeout)
        self._arrived.clear()
        data, self._unread = self._unread, b""
        if len(data) > MAX_UNREAD_BYTES and not self._has_ended:
            self._transport.resume_reading()
        return data if data or self._has_ended else None

    def close(self) -> None:
        if not self._has_ended:
            self._transport.abort()


class TaskDriver(BaseDriver):
    def signal(self) -> Signal:
        return Signal()

    def semaphore(self, permits: int) -> asyncio.Semaphore:
        return asyncio.Semaphore(permits)

    def spawn(self, work: Coroutine[Any, Any, None]) -> None:
        TASKS.add(task := asyncio.create_task(work, name="syncline"))
        task.add_done_callback(TASKS.discard)

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def connect(self, address: Address, timeout: float) -> Stream:
        loop = asyncio.get_running_loop()
        task = loop.create_task(loop.create_connection(Stream, address.host, address.port, ssl=self._settings.tls))
        try:
            await asyncio.wait([task], timeout=timeout)
        except asyncio.CancelledError:
            if not task.cancel() and not task.cancelled() and not task.exception():
                task.result()[1].close()
            raise
        if task.cancel():
            raise TimeoutError("timed out")
        try:
            return task.result()[1]
        except ssl.SSLCertVerificationError as error:
            raise refused(address, error) from None
