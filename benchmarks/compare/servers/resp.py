# SPDX-License-Identifier: Apache-2.0
"""Syncline, the floor and Redis all speak the Redis protocol."""

import functools
import hashlib
import json
from abc import abstractmethod
from pathlib import Path
from typing import Any

from ..loads import BODY, LEASE_SECONDS, PREFETCH, READ_KEYS, SCRIPT, Load
from .base import HOST, BenchError, Connection, Server, compile_c, free_ports

BATCH = 200
SCRIPT_DIGEST = hashlib.sha1(SCRIPT.encode()).hexdigest()


def encode(*words: object) -> bytes:
    """Returns the bytes of a command."""
    parts = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts)


@functools.cache
def cache_requests(load: Load, client: int) -> list[bytes]:
    """Returns a command for each of one client's keys."""
    return [encode("SET", key, BODY) if load.kind == "set" else encode("GET", key) for key in load.keys(client)]


def hot_request(load: Load, key: str) -> bytes:
    """Returns the request that adds one to a key."""
    if load.kind == "script":
        return encode("EVALSHA", SCRIPT_DIGEST, 1, key)
    if load.kind == "multi":
        return encode("MULTI") + encode("INCR", key) + encode("EXPIRE", key, LEASE_SECONDS) + encode("EXEC")
    return encode("INCR", key)


def check_leaders(http: Connection) -> None:
    """Fails until each shard has its preferred leader, so that two clusters divide their work in the same way."""
    http.socket.sendall(f"GET /v1/cluster/shards HTTP/1.1\r\nHost: {HOST}\r\n\r\n".encode())
    headers = dict(line.lower().partition(b": ")[::2] for line in iter(http.read_line, b""))
    shards = json.loads(http.read(int(headers[b"content-length"]))).get("shards")
    if not shards or any([shard["leader"]] != shard["holders"][:1] for shard in shards):
        raise BenchError("Some shards do not have their preferred leaders.")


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
    """These servers get the very same bytes for the cache."""

    protocol = "resp"
    is_filled = False

    def prepare(self, load: Load, name: str) -> list[RESPConnection]:
        """Gives each connection its commands."""
        connections = [RESPConnection(port) for port in self.spread(load)]
        if load.kind == "get" and not self.is_filled:
            self.fill()
        if load.kind == "script":
            for connection in connections[:self.nodes]:
                connection.call("SCRIPT", "LOAD", SCRIPT)
        for index, connection in enumerate(connections):
            if load.bench == "cache":
                connection.requests = cache_requests(load, index)
            elif load.bench == "hot-keys":
                connection.requests = [hot_request(load, name)]
            else:
                connection.requests = self.requests(load, name, connection, index)
        return connections

    @abstractmethod
    def requests(self, load: Load, name: str, connection: RESPConnection, index: int) -> list[bytes]:
        """Prepares one connection for locks or a queue, and returns its commands."""

    def fill(self) -> None:
        """Writes the keys that will be read, and reads them once at every node."""
        keys = [f"get:{number}" for number in range(READ_KEYS)]
        nodes = [RESPConnection(port) for port in self.ports]
        for batch in (keys[start:start + BATCH] for start in range(0, READ_KEYS, BATCH)):
            nodes[0].call("MSET", *(word for key in batch for word in (key, BODY)))
            for node in nodes:
                node.call("MGET", *batch)
        self.is_filled = True

    def remove_counter(self, name: str) -> int:
        """Deletes the key."""
        connection = RESPConnection(self.ports[0])
        count = int(connection.call("GET", name) or 0)
        connection.call("DEL", name)
        return count


class Syncline(RESPServer):
    """This is the server under test."""

    name = "Syncline"
    kinds = {"lock", "contend", "publish", "scatter", "deliver", "get", "set", "incr", "script", "multi"}
    setup = ("Three nodes run with the default settings, and a majority syncs each change before it is answered. "
             "All locks are in one Raft group, and so is each queue, but keys are spread over all shards. "
             "Each node answers reads from its own memory. Deliveries are logged, and each ack is answered.")

    def start(self) -> None:
        """Starts three nodes."""
        self.read_version()
        http_ports = self.spawn_nodes([self.program, "node"])
        self.retry(lambda: check_leaders(Connection(http_ports[0])))
        for port in self.ports:
            # The count needs an answer from the leader of every shard.
            self.retry(lambda: RESPConnection(port).call("DBSIZE"))

    def spawn_nodes(self, command: list[object], **variables: object) -> list[int]:
        """Runs the command for each node, and returns the HTTP ports."""
        peer_ports, http_ports = (free_ports(self.nodes, self.unused_ports) for _ in range(2))
        peers = ",".join(f"node-{index}={HOST}:{port}" for index, port in enumerate(peer_ports))
        for index, port in enumerate(self.ports):
            self.spawn(*command, "--node-id", f"node-{index}", "--data-dir", f"node-{index}", "--client-port", port,
                       "--http-port", http_ports[index], "--peer-port", peer_ports[index], "--peers", peers,
                       **variables)
        return http_ports

    def requests(self, load: Load, name: str, connection: RESPConnection, index: int) -> list[bytes]:
        """Opens a session for locks, or subscribes a consumer."""
        if load.bench == "locks":
            session = connection.call("SESSION.OPEN", "TTL", LEASE_SECONDS * 1000)
            lock = (load.lock_name(name, index), "SESSION", session)
            return [encode("LOCK.ACQUIRE", *lock, "WAIT", "FOREVER"), encode("LOCK.RELEASE", *lock)]
        if index == 0:
            for queue in load.queue_names(name):
                connection.call("QUEUE.DECLARE", queue)
        if index < load.clients:
            return [encode("QUEUE.PUBLISH", queue, BODY) for queue in load.queue_names(name)]
        connection.call("HELLO", 3)
        connection.call("QUEUE.SUBSCRIBE", name, "CREDIT", PREFETCH)
        return []

    def remove_queue(self, name: str) -> int:
        """Deletes the queue."""
        return int(RESPConnection(self.ports[0]).call("QUEUE.DELETE", name))


class OldSyncline(Syncline):
    """Another program of Syncline shows what a change has gained."""

    name = "Old Syncline"
    setup = "The program that the option --old names runs in the same way as Syncline."


class Floor(Syncline):
    """The floor gets Syncline's commands, and shows what the machine allows."""

    name = "Floor"
    # Nobody would wait for a lock.
    kinds = Syncline.kinds - {"contend"}
    keeps_data = False
    weaker = "keeps nothing"
    setup = ("Three processes in C forward the bytes of Syncline's commands to one leader, replicate them, and answer "
             "when two have synced them. They apply nothing and elect nobody. A GET is answered at once. A message "
             "is pushed to a consumer at its producer's node without a further log entry, and its ack is logged.")

    @classmethod
    def find(cls) -> str:
        """Returns the folder of the sources."""
        return str(Path(__file__).parent.with_name("floor"))

    def start(self) -> None:
        """Builds and starts the program, which forks into three nodes."""
        compile_c(Path(self.program), self.folder / "floor")
        self.spawn(self.folder / "floor", *self.ports)
        for port in self.ports:
            self.retry(lambda: RESPConnection(port).call("PING"))


class Redis(RESPServer):
    """Redis has no replication by consensus, so it shows what one node can do."""

    name = "Redis"
    command = "redis-server"
    kinds = {"lock", "publish", "scatter", "get", "set", "incr", "script", "multi"}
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
            return [encode("XADD", queue, "*", "body", BODY) for queue in load.queue_names(name)]
        lock, script = load.lock_name(name, index), connection.call("SCRIPT", "LOAD", self.RELEASE)
        return [encode("SET", lock, index, "NX", "PX", LEASE_SECONDS * 1000), encode("EVALSHA", script, 1, lock, index)]

    def remove_queue(self, name: str) -> int:
        """Deletes the stream."""
        connection = RESPConnection(self.ports[0])
        length = int(connection.call("XLEN", name))
        connection.call("DEL", name)
        return length
