# SPDX-License-Identifier: Apache-2.0
"""Sockets that never block."""

import errno
import os
import socket
import ssl
from collections import deque
from collections.abc import Callable

from .names import Node
from .waits import Inherited, T, Wait, Work, now, pop

PIECE_BYTES = 1 << 16


class Broken(Exception):
    """The failure of a connection."""


class NoDescriptor(Broken):
    """A failure that is this process's own, so that another node would not help."""


class Untrusted(Broken):
    """The refusal of a node's certificate."""


def translated(error: OSError) -> Exception:
    """An error without a number is not the system's but the caller's own, such as the `TimeoutError` of an alarm."""
    if error.errno is None:
        return error
    if isinstance(error, ssl.SSLCertVerificationError):
        return Untrusted(error.verify_message)
    return (NoDescriptor if error.errno in (errno.EMFILE, errno.ENFILE) else Broken)(str(error))


class Sockets:
    """A source of sockets, with `reserve` of them made beforehand for when the process has no descriptor left."""

    def __init__(self, reserve: int) -> None:
        self._reserve = reserve
        self._spares: deque[socket.socket] = deque()

    def make(self, family: int) -> socket.socket:
        if spare := pop(self._spares):
            if spare.family == family:
                return spare
            spare.close()
        return socket.socket(family)

    def refill(self, family: int) -> None:
        try:
            while len(self._spares) < self._reserve:
                self._spares.append(socket.socket(family))
        except OSError as error:
            if error.errno is None:
                raise

    def close(self) -> None:
        self._reserve = 0
        while spare := pop(self._spares):
            spare.close()


class Stream:
    def __init__(self, plain: socket.socket) -> None:
        self._socket = plain
        self._pid = os.getpid()

    @classmethod
    async def open(cls, node: Node, sockets: Sockets, tls: ssl.SSLContext | None, timeout: float) -> "Stream":
        stream = None
        try:
            stream = cls(sockets.make(node.family))
            if not await stream._connect(node, tls, end=now() + timeout):
                raise Broken("timed out")
            return stream
        except BaseException as error:
            if stream:
                stream.close()
            if isinstance(error, OSError):
                raise translated(error)
            raise

    async def send(self, data: bytes, timeout: float) -> None:
        end = now() + timeout
        rest = memoryview(data)
        while rest:
            if (sent := await self._retry(lambda: self._socket.send(rest), end, is_write=True)) is None:
                raise Broken("timed out")
            rest = rest[sent:]
        await Wait(0)

    def receive(self, timeout: float) -> Work[bytes | None]:
        """Returns None if nothing came in time, and no bytes at the end."""
        return self._retry(lambda: self._socket.recv(PIECE_BYTES), now() + timeout, is_write=False)

    def close(self) -> None:
        self._socket.close()

    async def _connect(self, node: Node, tls: ssl.SSLContext | None, end: float) -> bool:
        def connect() -> bool:
            code = self._socket.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) or self._socket.connect_ex(node.target)
            if code not in (0, errno.EISCONN):
                raise OSError(code, os.strerror(code))
            return True

        def shake_hands() -> bool:
            secure.do_handshake()
            return True

        self._socket.setblocking(False)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if not await self._retry(connect, end, is_write=True):
            return False
        if not tls:
            return True
        secure = tls.wrap_socket(self._socket, server_hostname=node.address.host, do_handshake_on_connect=False)
        self._socket = secure
        return bool(await self._retry(shake_hands, end, is_write=False))

    async def _retry(self, step: Callable[[], T], end: float, is_write: bool) -> T | None:
        """Tries before it waits, because each call of the system may have to win the GIL back."""
        while os.getpid() == self._pid:
            try:
                return step()
            except BlockingIOError:
                for_writing = is_write
            except (ssl.SSLWantReadError, ssl.SSLWantWriteError) as want:
                for_writing = isinstance(want, ssl.SSLWantWriteError)
            except OSError as error:
                raise translated(error)
            if (left := end - now()) <= 0:
                return None
            await Wait(left, self._socket.fileno(), for_writing)
        raise Inherited
