# SPDX-License-Identifier: Apache-2.0
"""Nodes that find each other by seeds, and the first frames that such nodes exchange."""

import contextlib
import os
import re
import socket
import socketserver
import ssl
import struct
import threading
from collections.abc import Callable, Iterator, Sequence

from harness import DEADLINE, HOST, Cluster, Node, eventually, run

SMALL = ["--wal-segment-bytes", "1MiB"]


class Seeded(Node):
    """Its seeds are nodes, or texts. `label` names its files, so that two nodes can have one name."""

    def __init__(self, cluster: Cluster, label: str, *flags: object, seeds: Sequence["Seeded | str"] = (),
                 name: str | None = None) -> None:
        super().__init__(cluster, label, seeded=True)
        self.name, self.flags, self.seeds = name or label, list(flags), seeds
        self.place = ["--node-id", self.name, "--data-dir", self.data]
        cluster.append(self)

    @property
    def address(self) -> str:
        return f"{HOST}:{self.peer_port}"

    def settings(self) -> list[object]:
        return [*self.place, "--client-port", self.port, "--http-port", self.http_port, "--peer-port", self.peer_port,
                *SMALL, *self.flags]

    def command(self) -> list[object]:
        seeds = ",".join(getattr(seed, "address", seed) for seed in self.seeds)
        return [self.binary, "node", *self.settings(), "--seeds", seeds]

    def waits_for(self, what: str) -> None:
        eventually(f"{self.name} waits for {what}", lambda: what in self.http("GET", "/readyz").text)
        assert what in self.log() and not os.path.exists(f"{self.data}/identity")

    def fails(self, reason: str) -> None:
        said = run(*self.command(), status=1).stderr
        assert reason in said, said

    def cluster_id(self) -> str:
        return re.findall(r'"cluster":"(\w+)"', self.log())[-1]

    def members(self) -> list[str]:
        return [node["name"] for node in self.http("GET", "/v1/cluster").json["nodes"]]


def start(*nodes: Node) -> None:
    for node in nodes:
        node.start(wait=False)
    for node in nodes:
        node.wait_ready()


def frame(kind: int, body: bytes) -> bytes:
    checksum = 0xFFFFFFFF
    for byte in bytes([kind]) + body:
        checksum ^= byte
        for _ in range(8):
            checksum = checksum >> 1 ^ 0x82F63B78 * (checksum & 1)
    return struct.pack("<IBI", len(body), kind, checksum ^ 0xFFFFFFFF) + body


def who(name: str) -> bytes:
    return frame(4, bytes([len(name)]) + name.encode() + b"\x01\x00\x08")


def exchange(node: Node, question: bytes, tls: ssl.SSLContext | None = None) -> bytes:
    """Returns the first frame of the answer, or nothing if the node hangs up."""
    with socket.create_connection((HOST, node.peer_port), DEADLINE) as plain, contextlib.suppress(ConnectionError):
        connection = tls.wrap_socket(plain, server_hostname=HOST) if tls else plain
        connection.sendall(question)
        reader = connection.makefile("rb")
        header = reader.read(9)
        return header and header + reader.read(struct.unpack("<I", header[:4])[0])
    return b""


@contextlib.contextmanager
def answering(port: int, answer: Callable[[int], bytes]) -> Iterator[None]:
    """Stands in for a node, and gives `answer(type of the first frame)` to everybody."""

    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with contextlib.suppress(OSError, IndexError):
                self.request.sendall(answer(self.request.recv(1 << 16)[4]))

    class Server(socketserver.TCPServer):
        allow_reuse_address = True

    with Server((HOST, port), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()
