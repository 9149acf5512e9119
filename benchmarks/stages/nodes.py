# SPDX-License-Identifier: Apache-2.0
"""This counts all that three nodes of the real program do for an operation, outside the kernel."""

import functools
import hashlib
import itertools
import json
import random
from collections.abc import Callable
from pathlib import Path

from ..compare.loads import BODY, LEASE_SECONDS, MGET_KEYS, SCRIPT, SKEW
from ..compare.servers.base import BenchError
from ..compare.servers.resp import SCRIPT_DIGEST, USER_TOKEN, cache_request, encode, http_body, http_get
from .callgrind import Profile
from .costs import Cost, Costs
from .lockstep import Client, GuardedLockstep, Lockstep, SpreadLockstep
from .symbols import costs_by_stage

CONNECTIONS = 16
CACHED = [f"cached:{number}" for number in range(100)]
READER = "return redis.call('GET', KEYS[1])"
READER_DIGEST = hashlib.sha1(READER.encode()).hexdigest()
TRANSFER = "redis.call('DECR', KEYS[1]) return redis.call('INCR', KEYS[2])"
MGET = "MGET of ten hits"
BY_HTTP = "GET hit by HTTP"
WITH_TOKEN = "SET EX with a token"
ACROSS_SHARDS, SPREAD_SET = "script over two shards", "SET of spread keys"
# The clients of these are all at the node that leads the keys, as those of Sentinel soon are.
LEADER_SET, LEADER_MULTI, LEADER_MIX, LEADER_HSET, LEADER_SETS, LEADER_PIPELINE = AT_LEADER = (
    "SET at the leader", "MULTI of three keys at the leader", "nine GETs to one SET at the leader",
    "HSET of a new key at the leader", "pipelined SET at the leader", "mixed pipeline at the leader")
FOLLOWER_MULTI, FOLLOWER_MIX = AT_FOLLOWER = (
    "MULTI of three keys at a follower", "nine GETs to one SET in a pipeline at a follower")
CROWD = 48
SKEWED = [f"skewed:{number}" for number in range(2_000)]
# The operations whose batches go over one connection.
PIPELINED = ("pipelined script", "GET hit behind a SET", LEADER_PIPELINE, FOLLOWER_MIX)


def mixed_request(keys: list[str], client: str, place: int, number: int) -> bytes:
    """Returns a GET or a SET, which is the same in every run."""
    chance = random.Random(f"{client} {place} {number}")
    key = chance.choices(keys, cum_weights=SKEW[:len(keys)])[0]
    return cache_request("mixed", key, place=chance.randrange(100))


def transaction(client: str, place: int, number: int) -> bytes:
    """Returns the commands of a transaction on three new keys."""
    name = f"{client}:{place}:{number}"
    commands: list[tuple[object, ...]] = [
        ("MULTI",), ("HSET", f"hash:{name}", "field", number), ("EXPIRE", f"hash:{name}", LEASE_SECONDS),
        ("INCR", f"count:{name}"), ("SET", f"set:{name}", BODY), ("EXEC",)]
    return b"".join(encode(*words) for words in commands)


def mixed_command(client: str, place: int, number: int) -> bytes:
    """Returns a write or a read of a string or a list, by its place in the pipeline."""
    name = f"{client}:{place // 4}:{number}"
    return [encode("SET", f"set:{name}", BODY), encode("LPUSH", "list", BODY), encode("GET", f"set:{name}"),
            encode("RPOP", "list")][place % 4]


def new_key(client: str, place: int, number: int) -> bytes:
    """Returns a SET of a key that no other request has."""
    return encode("SET", f"set:{client}:{place}:{number}", BODY)


# Each of these returns a request, given its connection's name, its place there, and the round's number.
REQUESTS: dict[str, Callable[[str, int, int], bytes]] = {
    "SET": new_key,
    "publish": lambda client, place, number: encode("QUEUE.PUBLISH", "queue", BODY),
    "lock request": lambda client, place, number: encode(
        "LOCK.RELEASE" if number % 2 else "LOCK.ACQUIRE", f"lock:{client}:{place}", "SESSION", client),
    "script on one key": lambda client, place, number: encode("EVALSHA", SCRIPT_DIGEST, 1, "counter"),
    "GET hit": lambda client, place, number: encode("GET", "cached"),
    "GET hit behind a SET": lambda client, place, number: (
        encode("GET", "cached") if place else encode("SET", f"set:{client}:{number}", BODY)),
    MGET: lambda client, place, number: encode("MGET", *CACHED[:MGET_KEYS]),
    "read-only script": lambda client, place, number: encode("EVALSHA", READER_DIGEST, 1, "cached"),
    BY_HTTP: lambda client, place, number: http_get("/v1/cache/cached"),
    "nine GETs to one SET": functools.partial(mixed_request, CACHED),
    "pipelined script": lambda client, place, number: cache_request("scripts", f"user:{client}:{place}", place),
    ACROSS_SHARDS: lambda client, place, number: encode("EVAL", TRANSFER, 2, "ada", "eve"),
    "push": lambda client, place, number: encode("RPUSH", "waiting", BODY),
    "BLMOVE": lambda client, place, number: encode("BLMOVE", "waiting", "active", "LEFT", "RIGHT", 0),
    WITH_TOKEN: lambda client, place, number: cache_request("token", f"token:{client}:{place}:{number}", place),
    LEADER_SET: new_key,
    LEADER_MULTI: transaction,
    LEADER_MIX: functools.partial(mixed_request, SKEWED),
    LEADER_HSET: lambda client, place, number: encode("HSET", f"hash:{client}:{place}:{number}", "field", BODY),
    LEADER_SETS: new_key,
    LEADER_PIPELINE: mixed_command,
    FOLLOWER_MULTI: transaction,
    FOLLOWER_MIX: functools.partial(mixed_request, CACHED),
    SPREAD_SET: new_key,
}
# The operation, how many are sent at a time, and how often that is done at each node.
CELLS = [("SET", 1, 16), ("SET", 16, 4), ("SET", 256, 2), ("publish", 1, 16), ("publish", 16, 4), ("publish", 256, 2),
         ("lock request", 1, 16), ("lock request", 16, 4), ("script on one key", 1, 8), ("script on one key", 16, 2),
         ("GET hit", 1, 16), ("GET hit", 256, 2), ("GET hit behind a SET", 256, 2), (MGET, 1, 8),
         ("read-only script", 1, 8), (BY_HTTP, 1, 8), ("nine GETs to one SET", 256, 2), ("pipelined script", 64, 1),
         ("push", 16, 2), ("BLMOVE", 1, 4), (LEADER_SET, CROWD, 16), (LEADER_MULTI, CROWD, 4), (LEADER_MIX, CROWD, 16),
         (LEADER_HSET, CROWD, 4), (LEADER_SETS, 16 * CROWD, 2), (LEADER_PIPELINE, 20, 4), (FOLLOWER_MULTI, CROWD, 4),
         (FOLLOWER_MIX, 16, 16),
         (SPREAD_SET, 256, 2), (ACROSS_SHARDS, 1, 4), (WITH_TOKEN, 256, 2)]
# The operations that do not run on a cluster with the default settings.
CLUSTERS = {SPREAD_SET: SpreadLockstep, ACROSS_SHARDS: SpreadLockstep, WITH_TOKEN: GuardedLockstep}
# Buffers grow and types are set up in these first rounds. A lock needs an even number, to be free again.
WARM_UP_ROUNDS = 2


class Driver:
    """It has connections to each node, and sends a batch to one node at a time."""

    def __init__(self, cluster: Lockstep) -> None:
        self.cluster, self.rounds = cluster, itertools.count()
        self.clients = [{f"client-{node}-{number}": Client(cluster, port) for number in range(CONNECTIONS)}
                        for node, port in enumerate(cluster.ports)]
        first = self.clients[0]["client-0-0"]
        if isinstance(cluster, GuardedLockstep):
            first.create_user()
            self.greet(lambda name: [encode("AUTH", USER_TOKEN)])
            return
        self.http = [Client(cluster, port) for port in cluster.http_ports]
        first.call("QUEUE.DECLARE", "queue")
        first.call("SET", "cached", BODY)
        self.greet(lambda name: [encode("SESSION.OPEN", "ID", name, "TTL", LEASE_SECONDS * 1000),
                                 encode("SCRIPT", "LOAD", SCRIPT), encode("SCRIPT", "LOAD", READER)])

    def greet(self, commands: Callable[[str], list[bytes]]) -> None:
        """Sends each connection the commands for its name."""
        for node, clients in enumerate(self.clients):
            self.exchange(node, {name: commands(name) for name in clients})

    def fetch(self, node: int, request: bytes) -> None:
        """Reads the cached value by HTTP."""
        self.http[node].socket.sendall(request)
        if (body := http_body(self.http[node])) != BODY:
            raise BenchError(f"The answer to {request!r} is {body!r}.")

    def exchange(self, node: int, requests: dict[str, list[bytes]]) -> None:
        """Sends all requests before the node reads any, and checks the answers."""
        for name, commands in requests.items():
            self.clients[node][name].socket.sendall(b"".join(commands))
        self.cluster.settle(first=node)
        for name, commands in requests.items():
            for command in commands:
                # No word of a request begins with an asterisk.
                if None in [self.clients[node][name].answer() for _ in command.split(b"\n*")]:
                    raise BenchError(f"The answer to {command!r} is null.")

    def nodes_for(self, operation: str) -> list[int]:
        """Returns the nodes that take the operation, and gives them the connections for it."""
        if operation not in AT_LEADER + AT_FOLLOWER:
            return list(range(self.cluster.nodes))
        self.http[0].socket.sendall(http_get("/v1/cache/cached/line"))
        node = int(json.loads(http_body(self.http[0]))["home"].removeprefix("node-"))
        node = (node + (operation in AT_FOLLOWER)) % self.cluster.nodes
        for number in range(len(self.clients[node]), CROWD):
            self.clients[node][f"client-{node}-{number}"] = Client(self.cluster, self.cluster.ports[node])
        if operation == LEADER_MIX:
            for commands in [encode("SET", key, BODY) for key in SKEWED], [encode("GET", key) for key in SKEWED]:
                for start in range(0, len(commands), 250):
                    self.exchange(node, {f"client-{node}-0": commands[start:start + 250]})
        return [node]

    def run(self, operation: str, together: int, rounds: int, nodes: list[int]) -> None:
        """Sends batches to the nodes in turn."""
        most = CROWD if operation in AT_LEADER + AT_FOLLOWER else CONNECTIONS
        connections = 1 if operation in PIPELINED else min(together, most)
        request = REQUESTS[operation]
        for number in itertools.islice(self.rounds, rounds):
            for node in nodes:
                if operation == BY_HTTP:
                    self.fetch(node, request("", 0, number))
                    continue
                self.exchange(node, {name: [request(name, place, number) for place in range(together // connections)]
                                     for name in list(self.clients[node])[:connections]})

    def measure(self, operation: str, together: int, rounds: int) -> dict[str, Cost]:
        """Returns the cost of each stage."""
        if operation == MGET:
            # Followers apply these only with the next write, so they must not come before the cells of writes.
            self.exchange(0, {"client-0-0": [encode("SET", key, BODY) for key in CACHED]})
        nodes = self.nodes_for(operation)
        self.run(operation, together, WARM_UP_ROUNDS, nodes)
        with self.cluster.profile() as files:
            self.run(operation, together, rounds, nodes)
        profile = Profile()
        for file in files:
            profile.add(file.read_text().splitlines())
        return costs_by_stage(profile, together * rounds * len(nodes))


def measure(program: Path, folder: Path) -> Costs:
    """Measures the cells one after another."""
    costs: Costs = {}
    for kind, cells in itertools.groupby(CELLS, lambda cell: CLUSTERS.get(cell[0], Lockstep)):
        cluster = kind(str(program), folder / kind.__name__)
        try:
            cluster.start()
            driver = Driver(cluster)
            costs |= {(name, count): driver.measure(name, count, rounds) for name, count, rounds in cells}
        finally:
            cluster.stop()
    return costs
