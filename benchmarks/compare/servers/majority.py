# SPDX-License-Identifier: Apache-2.0
"""Three Valkeys that wait for a majority come nearest to Syncline's promise among the servers of Redis' protocol."""

import itertools

from ..loads import Load
from .base import HOST, BenchError, free_ports
from .resp import RESPConnection, Valkey, encode

WAIT = encode("WAIT", 1, 0)
REPLICAS = 2


class Majority(Valkey):
    """All clients use the primary, because a replica may answer with an old value."""

    name = "Majority"
    weaker = ""
    setup = ("A Valkey and two replicas run with appendfsync always, and each write or pipeline of writes is followed "
             "by WAIT 1 0. A read may see a write that no replica has, and a failover may lose a confirmed one. "
             "Locks and publishes are those of one Valkey.")

    @property
    def title(self) -> str:
        """The name alone would not say which program runs."""
        return f"Three Valkeys {self.version}"

    def spawn_node(self, port: int, *settings: object) -> None:
        """Starts the primary on this port, and its replicas."""
        for index, own in enumerate([port, *free_ports(REPLICAS)]):
            (folder := self.folder / f"node-{index}").mkdir()
            super().spawn_node(own, *settings, "--dir", folder, "--repl-diskless-sync-delay", 0,
                               *(["--replicaof", HOST, port] if index else []))
        self.retry(self.check_replicas)

    def check_replicas(self) -> None:
        """Fails until both replicas confirm writes, which begins up to a second after they count as online."""
        primary = RESPConnection(self.ports[0])
        primary.call("SET", "started", 1)
        if int(primary.call("WAIT", REPLICAS, 100)) != REPLICAS:
            raise BenchError("A replica does not follow its primary.")

    def batch(self, load: Load) -> int:
        """One WAIT covers a whole pipeline, since it holds up the commands behind it."""
        return 1 if load.reads else load.depth

    def prepare(self, load: Load, name: str) -> list[RESPConnection]:
        """Lets the writes wait."""
        connections, batch = super().prepare(load, name), self.batch(load)
        for connection in connections:
            circle = itertools.cycle(connection.requests)
            count = max(1, len(connection.requests) // batch)
            batches = (b"".join(itertools.islice(circle, batch)) for _ in range(count))
            connection.requests = [each if each.split(b"\r\n", 3)[2] in (b"GET", b"MGET") else each + WAIT
                                   for each in batches]
        return connections
