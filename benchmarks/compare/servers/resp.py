# SPDX-License-Identifier: Apache-2.0
"""Syncline and Redis both speak the Redis protocol."""

from abc import abstractmethod
from typing import Any

from ..loads import BODY, KEYS, LEASE_SECONDS, PREFETCH, Load, choose
from .base import HOST, BenchError, Connection, Server, free_ports

BATCH = 200


def encode(*words: object) -> bytes:
    """Returns the bytes of a command."""
    parts = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts)


class RESPConnection(Connection):
    """Sends the commands that prepare a load."""

    def call(self, *words: object) -> Any:
        """Returns the answer to a command."""
        self.socket.sendall(encode(*words))
        return self.answer()

    def answer(self) -> Any:
        """Returns bytes, or a flat list for an array or a map."""
        line = self.read_line()
        kind, rest = line[:1], line[1:]
        if kind == b"-":
            raise BenchError(f"The server refused a command: {rest.decode()}")
        if kind == b"$":
            return self.read(int(rest) + 2)[:-2] if int(rest) >= 0 else None
        if kind in b"*%>":
            return [self.answer() for _ in range(int(rest) * (2 if kind == b"%" else 1))]
        return rest


class RESPServer(Server):
    """Both servers get the very same bytes for the cache."""

    protocol = "resp"
    is_filled = False

    def prepare(self, load: Load, name: str) -> list[RESPConnection]:
        """Gives each connection its commands."""
        connections = [RESPConnection(port) for port in self.spread(load)]
        for_keys = self.cache_requests(load) if load.bench == "cache" else None
        for index, connection in enumerate(connections):
            connection.requests = choose(for_keys, index) if for_keys else self.requests(load, name, connection, index)
        return connections

    @abstractmethod
    def requests(self, load: Load, name: str, connection: RESPConnection, index: int) -> list[bytes]:
        """Prepares one connection for locks or a queue, and returns its commands."""

    def cache_requests(self, load: Load) -> list[bytes]:
        """Returns a command for each key. Keys that will be read are written, and read once at every node."""
        keys = [f"{load.kind}:{number}" for number in range(KEYS)]
        if load.kind == "set":
            return [encode("SET", key, BODY) for key in keys]
        if not self.is_filled:
            nodes = [RESPConnection(port) for port in self.ports]
            for batch in (keys[start:start + BATCH] for start in range(0, KEYS, BATCH)):
                nodes[0].call("MSET", *(word for key in batch for word in (key, BODY)))
                for node in nodes:
                    node.call("MGET", *batch)
            self.is_filled = True
        return [encode("GET", key) for key in keys]


class Syncline(RESPServer):
    """This is the server under test."""

    name = "Syncline"
    kinds = {"lock", "contend", "publish", "deliver", "get", "set"}
    setup = ("Three nodes run with the default settings, and a majority syncs each change before it is answered. "
             "All locks are in one Raft group, and so is the queue, but keys are spread over all shards. "
             "Each node answers reads from its own memory. Deliveries are logged, and each ack is answered.")

    def start(self) -> None:
        """Starts three nodes."""
        self.read_version()
        peer_ports, http_ports = free_ports(self.nodes), free_ports(self.nodes)
        peers = ",".join(f"node-{index}={HOST}:{port}" for index, port in enumerate(peer_ports))
        for index, port in enumerate(self.ports):
            self.spawn(self.program, "node", "--node-id", f"node-{index}", "--data-dir", f"node-{index}",
                       "--client-port", port, "--http-port", http_ports[index], "--peer-port", peer_ports[index],
                       "--peers", peers)
        for port in self.ports:
            # The count needs an answer from the leader of every shard.
            self.retry(lambda: RESPConnection(port).call("DBSIZE"))

    def requests(self, load: Load, name: str, connection: RESPConnection, index: int) -> list[bytes]:
        """Opens a session for locks, or subscribes a consumer."""
        if load.bench == "locks":
            session = connection.call("SESSION.OPEN", "TTL", LEASE_SECONDS * 1000)
            lock = (load.lock_name(name, index), "SESSION", session)
            return [encode("LOCK.ACQUIRE", *lock, "WAIT", "FOREVER"), encode("LOCK.RELEASE", *lock)]
        if index == 0:
            connection.call("QUEUE.DECLARE", name)
        if index < load.clients:
            return [encode("QUEUE.PUBLISH", name, BODY)]
        connection.call("HELLO", 3)
        connection.call("QUEUE.SUBSCRIBE", name, "CREDIT", PREFETCH)
        return []

    def remove_queue(self, name: str) -> int:
        """Deletes the queue."""
        return int(RESPConnection(self.ports[0]).call("QUEUE.DELETE", name))


class Redis(RESPServer):
    """Redis has no replication by consensus, so it shows what one node can do."""

    name = "Redis"
    command = "redis-server"
    kinds = {"lock", "publish", "get", "set"}
    nodes = 1
    weaker = "one node"
    setup = ("One node runs with appendfsync always, so it syncs each change but replicates nothing. "
             "A lock is SET NX PX with a script to release it, and has no wait queue and no fencing token. "
             "A publish is XADD. Commands run on one core, whereas three nodes can use several.")
    RELEASE = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1])"

    def start(self) -> None:
        """Starts the node."""
        self.read_version()
        self.spawn(self.program, "--bind", HOST, "--port", self.ports[0], "--save", "", "--appendonly", "yes",
                   "--appendfsync", "always")
        self.retry(lambda: RESPConnection(self.ports[0]).call("PING"))

    def requests(self, load: Load, name: str, connection: RESPConnection, index: int) -> list[bytes]:
        """Loads the script for locks."""
        if load.bench == "queues":
            return [encode("XADD", name, "*", "body", BODY)]
        lock, script = load.lock_name(name, index), connection.call("SCRIPT", "LOAD", self.RELEASE)
        return [encode("SET", lock, index, "NX", "PX", LEASE_SECONDS * 1000), encode("EVALSHA", script, 1, lock, index)]

    def remove_queue(self, name: str) -> int:
        """Deletes the stream."""
        connection = RESPConnection(self.ports[0])
        length = int(connection.call("XLEN", name))
        connection.call("DEL", name)
        return length
