# SPDX-License-Identifier: Apache-2.0
"""etcd is measured over gRPC, because its JSON gateway is slower."""

import functools
import itertools
import struct

from ..loads import BODY, LEASE_SECONDS, Load
from .base import HOST, BenchError, Connection, Server, free_ports

DATA, HEADERS, SETTINGS, PING, WINDOW_UPDATE = 0, 1, 4, 6, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
COMMON_HEADERS = [(":method", "POST"), (":scheme", "http"), (":authority", HOST),
                  ("content-type", "application/grpc"), ("te", "trailers")]
# The first call puts the common headers into HPACK's dynamic table, whose latest entry has the index 62.
INDEXED_HEADERS = bytes(0x80 | 62 + index for index in reversed(range(len(COMMON_HEADERS))))
# This begins a literal header whose name, `:path`, is entry 4 of the static table.
PATH_HEADER = b"\x04"


def varint(number: int) -> bytes:
    """Encodes a number for Protocol Buffers."""
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def sized(value: str | bytes) -> bytes:
    """Puts the length first. Below 127 bytes, HPACK and Protocol Buffers agree on how."""
    data = value.encode() if isinstance(value, str) else value
    return varint(len(data)) + data


def frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    """Encodes an HTTP/2 frame."""
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


def call(path: str, *fields: int | str | bytes, headers: bytes = INDEXED_HEADERS) -> bytes:
    """Encodes a call whose message has the fields 1, 2 and so on. The generator replaces the stream's id."""
    message = b"".join(varint(tag << 3) + varint(value) if isinstance(value, int)
                       else varint(tag << 3 | 2) + sized(value) for tag, value in enumerate(fields, 1))
    return (frame(HEADERS, END_HEADERS, 1, PATH_HEADER + sized(path) + headers)
            + frame(DATA, END_STREAM, 1, struct.pack(">BI", 0, len(message)) + message))


@functools.cache
def puts(load: Load, client: int) -> list[bytes]:
    """Returns the calls that write one client's keys."""
    return [call("/etcdserverpb.KV/Put", key, BODY) for key in load.keys(client)]


class GRPCConnection(Connection):
    """Each connection has a lease, which is etcd's session."""

    leases = itertools.count(1)

    def __init__(self, port: int) -> None:
        super().__init__(port)
        self.lease = next(self.leases)
        headers = b"".join(b"\x40" + sized(name) + sized(value) for name, value in COMMON_HEADERS)
        # The window is so large that the generator never has to enlarge it.
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0)
                            + frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 2 ** 30))
                            + call("/etcdserverpb.Lease/LeaseGrant", LEASE_SECONDS, self.lease, headers=headers))
        is_granted, kind, flags = False, None, 0
        while not (kind == HEADERS and flags & END_STREAM):
            length, kind, flags, _ = struct.unpack(">IBBI", b"\0" + self.read(9))
            payload = self.read(length)
            is_granted |= kind == DATA
            if kind in (SETTINGS, PING) and not flags & ACK:
                self.socket.sendall(frame(kind, ACK, 0, payload if kind == PING else b""))
        if not is_granted:
            raise BenchError("etcd did not grant a lease.")


class Etcd(Server):
    """etcd is the peer for locks and durable writes."""

    name = "etcd"
    command = "etcd"
    protocol = "grpc"
    kinds = {"lock", "contend", "set"}
    setup = ("Three nodes run with the default settings, and a majority syncs each change before it is answered. "
             "Locks use its lock service over gRPC, with a lease for each client. "
             "A SET is a Put, which also keeps the key's earlier revisions.")

    def start(self) -> None:
        """Starts three nodes."""
        self.read_version()
        peers = [f"http://{HOST}:{port}" for port in free_ports(self.nodes)]
        cluster = ",".join(f"node-{index}={peer}" for index, peer in enumerate(peers))
        for index, port in enumerate(self.ports):
            url = f"http://{HOST}:{port}"
            self.spawn(self.program, "--name", f"node-{index}", "--initial-cluster", cluster,
                       "--listen-client-urls", url, "--advertise-client-urls", url,
                       "--listen-peer-urls", peers[index], "--initial-advertise-peer-urls", peers[index],
                       "--logger", "zap", "--log-level", "error")
        for port in self.ports:
            self.retry(lambda: GRPCConnection(port))

    def prepare(self, load: Load, name: str) -> list[GRPCConnection]:
        """Gives each connection its calls."""
        connections = [GRPCConnection(port) for port in self.spread(load)]
        for index, connection in enumerate(connections):
            lock = load.lock_name(name, index)
            # The key that a grant returns is always made of the lock's name and the lease.
            connection.requests = puts(load, index) if load.kind == "set" else [
                call("/v3lockpb.Lock/Lock", lock, connection.lease),
                call("/v3lockpb.Lock/Unlock", f"{lock}/{connection.lease:x}")]
        return connections
