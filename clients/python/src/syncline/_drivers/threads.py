# SPDX-License-Identifier: Apache-2.0
"""The driver whose coroutines block their thread and never suspend."""

import socket
import ssl
import threading
import time
from collections.abc import Coroutine
from typing import Any

from .._core.connection import T
from .._core.driver import Address
from . import BaseDriver, refused


def run(work: Coroutine[Any, Any, T]) -> T:
    try:
        work.send(None)
    except StopIteration as end:
        result: T = end.value
        return result
    raise RuntimeError("A coroutine of the threaded driver was suspended.")


class Stream:
    def __init__(self, connection: socket.socket) -> None:
        self._socket = connection

    async def send(self, data: bytes, timeout: float) -> None:
        self._socket.settimeout(timeout)
        self._socket.sendall(data)

    async def receive(self, timeout: float) -> bytes | None:
        self._socket.settimeout(timeout)
        try:
            return self._socket.recv(1 << 16)
        except (TimeoutError, BlockingIOError, ssl.SSLWantReadError):
            return None

    def close(self) -> None:
        self._socket.close()


class Signal:
    def __init__(self) -> None:
        self._event = threading.Event()
        self.set, self.clear = self._event.set, self._event.clear

    async def wait(self, timeout: float) -> bool:
        return self._event.wait(timeout)


class Semaphore:
    def __init__(self, permits: int) -> None:
        self._semaphore = threading.Semaphore(permits)
        self.release = self._semaphore.release

    async def acquire(self) -> None:
        self._semaphore.acquire()


class ThreadDriver(BaseDriver):
    def signal(self) -> Signal:
        return Signal()

    def semaphore(self, permits: int) -> Semaphore:
        return Semaphore(permits)

    def spawn(self, work: Coroutine[Any, Any, None]) -> None:
        threading.Thread(target=run, args=[work], name="syncline", daemon=True).start()

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    async def connect(self, address: Address, timeout: float) -> Stream:
        plain, tls = socket.create_connection(address, timeout), self._settings.tls
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        try:
            return Stream(tls.wrap_socket(plain, server_hostname=address.host) if tls else plain)
        except ssl.SSLCertVerificationError as error:
            raise refused(address, error) from None
