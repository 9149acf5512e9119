# SPDX-License-Identifier: Apache-2.0
"""Syncline, the floor, Redis and Valkey all speak the Redis protocol."""

import functools
import hashlib
import json
import secrets
from abc import abstractmethod
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from ..loads import BODY, LEASE_SECONDS, MGET_KEYS, PREFETCH, READ_KEYS, READS_PER_WRITE, SCRIPT, Load
from .base import HOST, BenchError, Connection, Server, compile_c, free_ports

BATCH = 200
SCRIPT_DIGEST = hashlib.sha1(SCRIPT.encode()).hexdigest()
ADMIN_TOKEN = secrets.token_hex(20)
USER = "application"
USER_TOKEN = secrets.token_hex(20)


def encode(*words: object) -> bytes:
    """Returns the bytes of a command."""
    parts = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts)


def http_get(path: str, *fields: str) -> bytes:
    """Returns the bytes of an HTTP request."""
    return "\r\n".join([f"GET {path} HTTP/1.1", f"Host: {HOST}", *fields, "", ""]).encode()


def http_body(http: Connection) -> bytes:
    """Returns the body of the next answer."""
    headers = dict(line.lower().partition(b": ")[::2] for line in iter(http.read_line, b""))
    return http.read(int(headers[b"content-length"]))


def cache_request(kind: str, key: str, place: int) -> bytes:
    """Returns the request at this place of a client's list."""
    if kind == "http":
        return http_get(f"/v1/cache/{key}")
    if kind == "token":
        return encode("SET", key, BODY, "EX", LEASE_SECONDS)
    if kind == "scripts":
        return encode("EVALSHA", SCRIPT_DIGEST, 1, key)
    is_write = kind == "set" or kind == "mixed" and place % (READS_PER_WRITE + 1) == 0
    return encode("SET", key, BODY) if is_write else encode("GET", key)


@functools.cache
def cache_requests(load: Load, client: int) -> list[bytes]:
    """Returns the requests for one client's keys."""
    keys = load.keys(client)
    if load.kind == "mget":
        return [encode("MGET", *keys[start:start + MGET_KEYS]) for start in range(0, len(keys), MGET_KEYS)]
    return [cache_request(load.kind, key, place) for place, key in enumerate(keys, start=client)]


def hot_request(load: Load, key: str) -> bytes:
    """Returns the request that adds one to a key."""
    if load.kind == "script":
        return encode("EVALSHA", SCRIPT_DIGEST, 1, key)
    if load.kind == "multi":
        return encode("MULTI") + encode("INCR", key) + encode("EXPIRE", key, LEASE_SECONDS) + encode("EXEC")
    return encode("INCR", key)


def check_leaders(http: Connection) -> None:
    """Fails until each shard has its preferred leader, so that two clusters divide their work in the same way."""
    http.socket.sendall(http_get("/v1/cluster/shards", f"Authorization: Bearer {ADMIN_TOKEN}"))
    shards = json.loads(http_body(http)).get("shards")
    if not shards or any([shard["leader"]] != shard["holders"][:1] for shard in shards):
        raise BenchError("Some shards do not have their preferred leaders.")
    http.socket.sendall(http_get("/readyz"))
    if http_body(http) != b"ok\n":
        raise BenchError("The node is not ready.")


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

    def log_in(self, *credentials: str) -> "RESPConnection":
        """Returns the connection itself."""
        self.call("AUTH", *credentials)
        return self

    def create_user(self) -> None:
        """Makes Syncline's principal for the load with a token."""
        self.log_in(ADMIN_TOKEN).call("TOKEN.CREATE", USER, "GRANT", "read,write cache:token:*", "SECRET", USER_TOKEN)


class RESPServer(Server):
    """These servers get the very same bytes for the cache."""

    protocol = "resp"
    is_filled = False

    def connect(self, load: Load) -> list[RESPConnection]:
        """Opens the connections of a load."""
        connections = [RESPConnection(port) for port in self.spread(load)]
        return [each.log_in(USER, USER_TOKEN) for each in connections] if load.kind == "token" else connections

    def prepare(self, load: Load, name: str) -> list[RESPConnection]:
        """Gives each connection its commands."""
        connections = self.connect(load)
        if load.reads and not self.is_filled:
            self.fill()
        if load.kind == "mixed":
            # Its writes take the keys out of the nodes' memory.
            self.is_filled = False
        if load.kind in ("script", "scripts"):
            for connection in connections[:self.nodes]:
                connection.call("SCRIPT", "LOAD", SCRIPT)
        for index, connection in enumerate(connections):
            if load.bench in ("cache", "applications"):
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
    kinds = {"lock", "contend", "publish", "scatter", "deliver", "get", "set", "incr", "script", "multi", "mget",
             "http", "mixed", "token", "scripts"}
    # The nodes that require tokens, which run only during the load that has one.
    guarded: "Syncline | None" = None
    setup = ("Three nodes run with the default settings, and a majority syncs each change before it is answered. "
             "All locks are in one Raft group, and so are each queue and all keys. "
             "Each node answers reads from its own memory. Deliveries are logged, and each ack is answered.")

    def start(self) -> None:
        """Starts three nodes."""
        self.read_version()
        self.http_ports = self.spawn_nodes([self.program, "node"])
        self.retry(lambda: check_leaders(Connection(self.http_ports[0])))
        for port in self.ports:
            self.retry(lambda: self.check_shards(RESPConnection(port)))

    @staticmethod
    def check_shards(connection: RESPConnection) -> None:
        """Counts the keys, which needs an answer from the leader of every shard."""
        connection.call("DBSIZE")

    def connect(self, load: Load) -> list[RESPConnection]:
        """Leads a load by HTTP, or with a token, to the ports for it."""
        if load.kind == "http":
            return [RESPConnection(self.http_ports[self.ports.index(port)]) for port in self.spread(load)]
        if load.kind != "token":
            return super().connect(load)
        self.guarded = GuardedSyncline(self.program, self.folder / f"guarded-{self.first_node}")
        self.guarded.start()
        RESPConnection(self.guarded.ports[0]).create_user()
        return RESPServer.connect(self.guarded, load)

    def process_ids(self) -> list[int]:
        """Returns the nodes that take the load."""
        return self.guarded.process_ids() if self.guarded else super().process_ids()

    def stop_guarded(self) -> None:
        """Kills the nodes that require tokens."""
        if self.guarded:
            self.guarded.stop()
        self.guarded = None

    def clean_up(self, load: Load, name: str) -> int | None:
        """Also ends the nodes that the load has needed."""
        self.stop_guarded()
        return super().clean_up(load, name)

    def stop(self) -> None:
        """Kills all nodes."""
        self.stop_guarded()
        super().stop()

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


class GuardedSyncline(Syncline):
    """These nodes require tokens."""

    def spawn_nodes(self, command: list[object], **variables: object) -> list[int]:
        """Gives the nodes an admin token."""
        file = self.folder / "admin-token"
        file.touch(mode=0o600)
        file.write_text(ADMIN_TOKEN)
        return super().spawn_nodes(command, SYNCLINE_ADMIN_TOKEN_FILE=file, **variables)

    @staticmethod
    def check_shards(connection: RESPConnection) -> None:
        """Logs in first."""
        Syncline.check_shards(connection.log_in(ADMIN_TOKEN))


class OldSyncline(Syncline):
    """Another program of Syncline shows what a change has gained."""

    name = "Old Syncline"
    setup = "The program that the option --old names runs in the same way as Syncline."


class Floor(Syncline):
    """The floor gets Syncline's commands, and shows what the machine allows."""

    name = "Floor"
    # Nobody would wait for a lock, and it knows neither MGET, HTTP nor tokens.
    kinds = Syncline.kinds - {"contend", "mget", "http", "token"}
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
    # Valkey's package has a program of this name too.
    folders: Sequence[Path] = []
    kinds = {"lock", "publish", "scatter", "get", "set", "incr", "script", "multi", "mget", "mixed", "token", "scripts"}
    nodes = 1
    weaker = "one node"
    setup = ("One node runs with appendfsync always, so it syncs each change but replicates nothing. "
             "A lock is SET NX PX with a script to release it, and has no wait queue and no fencing token. "
             "A publish is XADD. Commands run on one core, whereas three nodes can use several.")
    RELEASE = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1])"

    def start(self) -> None:
        """Starts the node."""
        self.read_version()
        self.spawn_node(self.ports[0])
        rights = ("on", f">{USER_TOKEN}", "~token:*", "+@all")
        self.retry(lambda: RESPConnection(self.ports[0]).call("ACL", "SETUSER", USER, *rights))

    def spawn_node(self, port: int, *settings: object) -> None:
        """Starts a process that syncs each write."""
        # It listens only on loopback, but the protected mode of Redis 7.0 would take CLIENT_HOST for another machine.
        self.spawn(self.program, "--bind", HOST, "--port", port, "--save", "", "--appendonly", "yes",
                   "--appendfsync", "always", "--protected-mode", "no", *settings)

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


class Valkey(Redis):
    """Valkey is a fork of Redis, and runs in the same way."""

    name = "Valkey"
    command = "valkey-server"
    folders = Server.folders
