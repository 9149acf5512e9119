# SPDX-License-Identifier: Apache-2.0
"""A bare client of the Redis protocol, and connections with or without TLS."""

import socket
import ssl

from .ports import HOST
from .waiting import DEADLINE


class Refusal(str):
    """An error reply, as text: noted states hold it, and compare it."""


class Client:
    """Speaks RESP2, and reads the maps of RESP3 as flat lists. Text comes back as Latin-1, so that any bytes do."""

    def __init__(self, port=None, timeout=10, connection=None):
        self.socket = connection or socket.create_connection(("127.0.0.1", port), timeout)
        self.input = self.socket.makefile("rb")

    def __call__(self, *words):
        self.send(*words)
        return self.reply()

    def send(self, *words):
        words = [word if isinstance(word, bytes) else str(word).encode() for word in words]
        frames = [b"$%d\r\n%s\r\n" % (len(word), word) for word in words]
        self.socket.sendall(b"*%d\r\n" % len(words) + b"".join(frames))

    def must(self, *words):
        answer = self(*words)
        if isinstance(answer, Refusal):
            raise AssertionError(f"{words[0]} was refused: {answer}")
        return answer

    def reply(self):
        line = self.input.readline()
        if not line:
            raise ConnectionError("the node closed the connection")
        kind, rest = line[:1], line[1:-2]
        if kind in b"+,":
            return rest.decode()
        if kind == b"-":
            return Refusal(rest.decode())
        if kind == b"_":
            return None
        count = int(rest)
        if kind == b":":
            return count
        if count < 0:
            return None
        if kind == b"$":
            return self.input.read(count + 2)[:-2].decode("latin-1")
        return [self.reply() for _ in range(2 * count if kind == b"%" else count)]


def fields(flat):
    """A flat list of names and values as a dictionary."""
    return dict(zip(flat[::2], flat[1::2]))


def connect(port, ca=None):
    plain = socket.create_connection((HOST, port), DEADLINE)
    plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return ssl.create_default_context(cafile=ca).wrap_socket(plain, server_hostname=HOST) if ca else plain
