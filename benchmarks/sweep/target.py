# SPDX-License-Identifier: Apache-2.0
"""This gives one server its keys, and times calls on them."""

from collections.abc import Sequence
from typing import Any

from ..compare.loads import Load
from ..compare.measure import Generator, Sample, sample
from ..compare.servers.base import BenchError, Server
from ..compare.servers.majority import WAIT, Majority
from ..compare.servers.resp import RESPConnection, Syncline
from .calls import FULL
from .data import Data
from .trial import Choice

CLIENTS = 24
LOADING_BATCH = 200
LOADING_SECONDS = 600


class Target:
    """It remembers which keys its server has, so that the loads that only read can share them."""

    def __init__(self, server: Server, generator: Generator, is_spread: bool) -> None:
        self.server, self.generator, self.is_spread = server, generator, is_spread
        self.loaded: Data | None = None

    def ports(self) -> list[int]:
        """Returns the nodes that get the clients."""
        if self.is_spread or not isinstance(self.server, Syncline):
            return self.server.ports
        line = RESPConnection(self.server.ports[0]).call("LINE", "key")
        return [self.server.ports[int(line[line.index(b"home") + 1].removeprefix(b"node-"))]]

    def send(self, requests: Sequence[bytes], clients: int, seconds: float, once: bool) -> list[dict[str, Any]]:
        """Deals the requests out to new connections, and returns the counts of the generator's processes."""
        try:
            ports, clients = self.ports(), min(clients, len(requests))
            connections = [RESPConnection(ports[index % len(ports)]) for index in range(clients)]
            for index, connection in enumerate(connections):
                connection.requests = requests[index::clients]
            load = Load("sweep", "sweep", "command", "Sweep", clients)
            return self.generator.lasting(seconds).run_side_by_side("resp", load, connections, once)
        except BenchError as error:
            raise BenchError(f"{self.server.name}: {error}") from None

    def prepare(self, choice: Choice, requests: Sequence[bytes]) -> None:
        """Makes the keys. Calls that only read are also sent for a warm-up."""
        keys, loaded = choice.calls.data(FULL), self.loaded
        self.loaded = None
        if loaded != keys:
            commands = keys.commands()
            batch = min(LOADING_BATCH, 1 + keys.keys // LOADING_BATCH)
            self.send([b"".join(commands[at:at + batch]) for at in range(0, len(commands), batch)], 1,
                      LOADING_SECONDS, once=True)
        if not choice.writes:
            self.send(requests, CLIENTS, self.generator.warmup, once=False)
            self.loaded = keys

    def measure(self, requests: Sequence[bytes], writes: bool) -> Sample:
        """A write is sent only once, because a second time it might have nothing to do."""
        if writes and isinstance(self.server, Majority):
            requests = [request + WAIT for request in requests]
        before = self.server.processor_seconds()
        parts = self.send(requests, CLIENTS, self.generator.seconds, once=writes)
        used, count = self.server.processor_seconds() - before, sum(part["all_operations"] for part in parts)
        # The answers after the end count too, since one call may take longer than the whole measurement.
        return sample(parts, count / max(part["seconds"] for part in parts), used / count)
