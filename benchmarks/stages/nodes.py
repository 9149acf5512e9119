# SPDX-License-Identifier: Apache-2.0
"""This counts all that three nodes of the real program do for an operation, outside the kernel."""

import hashlib
import itertools
import random
from collections.abc import Callable
from pathlib import Path

from ..compare.loads import BODY, LEASE_SECONDS, MGET_KEYS, SCRIPT, SKEW
from ..compare.servers.base import BenchError
from ..compare.servers.resp import SCRIPT_DIGEST, USER_TOKEN, cache_request, encode, http_body, http_get
from .callgrind import Profile
from .costs import Cost, Costs
from .lockstep import Client, GuardedLockstep, Lockstep
from .symbols import costs_by_stage

CONNECTIONS = 16
CACHED = [f"cached:{number}" for number in range(100)]
READER = "return redis.call('GET', KEYS[1])"
READER_DIGEST = hashlib.sha1(READER.encode()).hexdigest()
TRANSFER = "redis.call('DECR', KEYS[1]) return redis.call('INCR', KEYS[2])"
MGET = "MGET of ten hits"
BY_HTTP = "GET hit by HTTP"
WITH_TOKEN = "SET EX with a token"
# The operations whose batches go over one connection.
PIPELINED = ("pipelined script", "GET hit behind a SET")


def mixed_request(client: str, place: int, number: int) -> bytes:
    """Returns a GET or a SET, which is the same in every run."""
    chance = random.Random(f"{client} {place} {number}")
    key = chance.choices(CACHED, cum_weights=SKEW[:len(CACHED)])[0]
    return cache_request("mixed", key, place=chance.randrange(100))


# Each of these returns a request, given its connection's name, its place there, and the round's number.
REQUESTS: dict[str, Callable[[str, int, int], bytes]] = {
    "SET": lambda client, place, number: encode("SET", f"set:{client}:{place}:{number}", BODY),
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
    "nine GETs to one SET": mixed_request,
    "pipelined script": lambda client, place, number: cache_request("scripts", f"user:{client}:{place}", place),
    "script over two shards": lambda client, place, number: encode("EVAL", TRANSFER, 2, "ada", "eve"),
    "push": lambda client, place, number: encode("RPUSH", "waiting", BODY),
    "BLMOVE": lambda client, place, number: encode("BLMOVE", "waiting", "active", "LEFT", "RIGHT", 0),
    WITH_TOKEN: lambda client, place, number: cache_request("token", f"token:{client}:{place}:{number}", place),
}
# The operation, how many are sent at a time, and how often that is done at each node.
CELLS = [("SET", 1, 16), ("SET", 16, 4), ("SET", 256, 2), ("publish", 1, 16), ("publish", 16, 4), ("publish", 256, 2),
         ("lock request", 1, 16), ("lock request", 16, 4), ("script on one key", 1, 8), ("script on one key", 16, 2),
         ("GET hit", 1, 16), ("GET hit", 256, 2), ("GET hit behind a SET", 256, 2), (MGET, 1, 8),
         ("read-only script", 1, 8), (BY_HTTP, 1, 8), ("nine GETs to one SET", 256, 2), ("pipelined script", 64, 1),
         ("script over two shards", 1, 4), ("push", 16, 2), ("BLMOVE", 1, 4), (WITH_TOKEN, 256, 2)]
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
                if self.clients[node][name].answer() is None:
                    raise BenchError(f"The answer to {command!r} is null.")

    def run(self, operation: str, together: int, rounds: int) -> None:
        """Sends batches to the nodes in turn."""
        connections = 1 if operation in PIPELINED else min(together, CONNECTIONS)
        request = REQUESTS[operation]
        for number in itertools.islice(self.rounds, rounds):
            for node, clients in enumerate(self.clients):
                if operation == BY_HTTP:
                    self.fetch(node, request("", 0, number))
                    continue
                self.exchange(node, {name: [request(name, place, number) for place in range(together // connections)]
                                     for name in list(clients)[:connections]})

    def measure(self, operation: str, together: int, rounds: int) -> dict[str, Cost]:
        """Returns the cost of each stage."""
        if operation == MGET:
            # Followers apply these only with the next write, so they must not come before the cells of writes.
            self.exchange(0, {"client-0-0": [encode("SET", key, BODY) for key in CACHED]})
        self.run(operation, together, WARM_UP_ROUNDS)
        with self.cluster.profile() as files:
            self.run(operation, together, rounds)
        profile = Profile()
        for file in files:
            profile.add(file.read_text().splitlines())
        return costs_by_stage(profile, together * rounds * self.cluster.nodes)


def measure(program: Path, folder: Path) -> Costs:
    """Measures the cells one after another. Those with a token have a cluster of their own."""
    costs: Costs = {}
    for has_token, cells in itertools.groupby(CELLS, lambda cell: cell[0] == WITH_TOKEN):
        kind = GuardedLockstep if has_token else Lockstep
        cluster = kind(str(program), folder / kind.__name__)
        try:
            cluster.start()
            driver = Driver(cluster)
            costs |= {(name, count): driver.measure(name, count, rounds) for name, count, rounds in cells}
        finally:
            cluster.stop()
    return costs
