# SPDX-License-Identifier: Apache-2.0
"""Relays in front of the peer ports, which record what a cluster's nodes say to each other."""

import contextlib
import queue
import re
import socket
import threading
import time
from collections.abc import Callable, Iterator, Set
from dataclasses import dataclass

from harness import HOST, Cluster, connect, free_port


@dataclass
class SlowNode:
    """A node without TLS whose links are long or narrow. The figures may change at any time."""

    name: str = ""
    delay_seconds: float = 0
    bytes_per_second: float = float("inf")


def _in_background(work: Callable[..., None], *arguments: object) -> None:
    threading.Thread(target=work, args=arguments, daemon=True).start()


@contextlib.contextmanager
def tap_peers(cluster: Cluster, cut: Set[str] = frozenset(),
              slow: SlowNode | None = None) -> Iterator[list[bytearray]]:
    """Leads nodes that have not started to each other through relays, and yields the streams that those record.

    While `cut` holds the names of two nodes without TLS, nothing passes between them. One name cuts all its links.
    """
    streams, listeners = [], []

    def deliver(flying: queue.SimpleQueue[tuple[float, bytes]], target: socket.socket) -> None:
        with contextlib.suppress(OSError), target:
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for due, data in iter(flying.get, (0, b"")):
                time.sleep(max(0, due - time.monotonic()))
                target.sendall(data)
            target.shutdown(socket.SHUT_RDWR)

    def copy(source: socket.socket, target: socket.socket, ends: set[str]) -> None:
        streams.append(stream := bytearray())
        flying: queue.SimpleQueue[tuple[float, bytes]] = queue.SimpleQueue()
        _in_background(deliver, flying, target)
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if not stream and len(ends) < 2:
                    # A hello names its sender.
                    ends.update(re.findall(r"node-\d+", data.decode("latin-1"))[:1])
                stream += data
                link = slow if slow and slow.name in ends else SlowNode()
                if not (cut and cut <= ends):
                    flying.put((time.monotonic() + link.delay_seconds, data))
                time.sleep(len(data) / link.bytes_per_second)
        flying.put((0, b""))

    def relay(listener: socket.socket, name: str, port: int) -> None:
        with contextlib.suppress(OSError), listener:
            while True:
                near = listener.accept()[0]
                try:
                    far, ends = connect(port), {name}
                    _in_background(copy, near, far, ends)
                    _in_background(copy, far, near, ends)
                except OSError:
                    near.close()

    for node in cluster:
        node.announced_port = free_port()
        listeners.append(socket.create_server((HOST, node.announced_port)))
        # A narrow link must not hide behind a buffer that has grown to megabytes.
        listeners[-1].setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 17)
        _in_background(relay, listeners[-1], node.name, node.peer_port)
    try:
        yield streams
    finally:
        # Unlike a close, this wakes the thread that waits in accept.
        for listener in listeners:
            listener.shutdown(socket.SHUT_RDWR)
