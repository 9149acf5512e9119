# SPDX-License-Identifier: Apache-2.0
"""This counts all that three nodes of the real program do for an operation, outside the kernel."""

import itertools
from collections.abc import Callable
from pathlib import Path

from ..compare.loads import BODY, LEASE_SECONDS, SCRIPT
from ..compare.servers.base import BenchError
from ..compare.servers.resp import SCRIPT_DIGEST, encode
from .callgrind import Profile
from .costs import Cost, Costs
from .lockstep import Client, Lockstep
from .symbols import costs_by_stage

CONNECTIONS = 16
# Each of these returns a request, given its connection's name, its place there, and the round's number.
REQUESTS: dict[str, Callable[[str, int, int], bytes]] = {
    "SET": lambda client, place, number: encode("SET", f"set:{client}:{place}:{number}", BODY),
    "publish": lambda client, place, number: encode("QUEUE.PUBLISH", "queue", BODY),
    "lock request": lambda client, place, number: encode(
        "LOCK.RELEASE" if number % 2 else "LOCK.ACQUIRE", f"lock:{client}:{place}", "SESSION", client),
    "script on one key": lambda client, place, number: encode("EVALSHA", SCRIPT_DIGEST, 1, "counter"),
    "GET hit": lambda client, place, number: encode("GET", "cached"),
}
# The operation, how many are sent at a time, and how often that is done at each node.
CELLS = [("SET", 1, 16), ("SET", 16, 4), ("SET", 256, 2), ("publish", 1, 16), ("publish", 16, 4), ("publish", 256, 2),
         ("lock request", 1, 16), ("lock request", 16, 4), ("script on one key", 1, 8), ("script on one key", 16, 2),
         ("GET hit", 1, 16), ("GET hit", 256, 2)]
# Buffers grow and types are set up in these first rounds. A lock needs an even number, to be free again.
WARM_UP_ROUNDS = 2


class Driver:
    """It has connections to each node, and sends a batch to one node at a time."""

    def __init__(self, cluster: Lockstep) -> None:
        self.cluster, self.rounds = cluster, itertools.count()
        self.clients = [{f"client-{node}-{number}": Client(cluster, port) for number in range(CONNECTIONS)}
                        for node, port in enumerate(cluster.ports)]
        first = self.clients[0]["client-0-0"]
        first.call("QUEUE.DECLARE", "queue")
        first.call("SET", "cached", BODY)
        for node, clients in enumerate(self.clients):
            self.exchange(node, {name: [encode("SESSION.OPEN", "ID", name, "TTL", LEASE_SECONDS * 1000),
                                        encode("SCRIPT", "LOAD", SCRIPT)] for name in clients})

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
        """Sends batches to the nodes in turn. A batch is spread over as many connections as possible."""
        places = range(max(1, together // CONNECTIONS))
        for number in itertools.islice(self.rounds, rounds):
            for node, clients in enumerate(self.clients):
                self.exchange(node, {name: [REQUESTS[operation](name, place, number) for place in places]
                                     for name in list(clients)[:together]})

    def measure(self, operation: str, together: int, rounds: int) -> dict[str, Cost]:
        """Returns the cost of each stage."""
        self.run(operation, together, WARM_UP_ROUNDS)
        with self.cluster.profile() as files:
            self.run(operation, together, rounds)
        profile = Profile()
        for file in files:
            profile.add(file.read_text().splitlines())
        return costs_by_stage(profile, together * rounds * self.cluster.nodes)


def measure(program: Path, folder: Path) -> Costs:
    """Measures the cells one after another, on one cluster."""
    cluster = Lockstep(str(program), folder / "cluster")
    try:
        cluster.start()
        driver = Driver(cluster)
        return {(operation, count): driver.measure(operation, count, rounds) for operation, count, rounds in CELLS}
    finally:
        cluster.stop()
