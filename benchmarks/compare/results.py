# SPDX-License-Identifier: Apache-2.0
"""This holds what a run has found, and on which machine."""

import os
import platform
import re
import socket
import statistics
import time
from collections.abc import Callable
from dataclasses import astuple, dataclass, field
from pathlib import Path

from .measure import CORES, Sample
from .servers.base import ANSWER_SECONDS, HOST

# Above this share of a core, the generator may have been what limited a rate.
GENERATOR_LIMIT = 0.8


@dataclass
class Series:
    """These are the rounds of one server under one load."""

    server: str
    weaker: str
    samples: list[Sample] = field(default_factory=list)

    @property
    def label(self) -> str:
        """A weaker guarantee stands beside the name wherever a figure is shown."""
        return f"{self.server} ({self.weaker})" if self.weaker else self.server

    @property
    def median(self) -> Sample:
        """Each figure is the median of its own values."""
        return Sample(*map(statistics.median, zip(*map(astuple, self.samples))))

    @property
    def rates(self) -> list[float]:
        """The rates of the rounds are in rising order."""
        return sorted(sample.rate for sample in self.samples)

    def ratios(self, peer: "Series") -> list[float]:
        """Divides the rates within each round, so that a slow spell of the machine cancels out."""
        return sorted(own.rate / other.rate for own, other in zip(self.samples, peer.samples) if other.rate)

    @property
    def rate_text(self) -> str:
        """A rate that the generator may have limited is a lower bound."""
        return ("≥ " if self.median.generator_busy > GENERATOR_LIMIT else "") + figure(self.median.rate)


@dataclass
class Results:
    """`loads` has a series for each name of a load and of a server."""

    machine: str
    rounds: int
    seconds: float
    warmup: float
    setups: dict[str, str] = field(default_factory=dict)
    missing: list[str] = field(default_factory=list)
    failures: list[str] = field(default_factory=list)
    loads: dict[str, dict[str, Series]] = field(default_factory=dict)


def figure(value: float) -> str:
    """Rounds to three digits, because further ones would be noise."""
    rounded = float(f"{value:.3g}")
    return f"{rounded:,.0f}" if rounded >= 100 else f"{rounded:g}"


def median_ms(action: Callable[[], object], prepare: Callable[[], object] = lambda: None) -> float:
    """Returns how long an action usually takes."""
    times = []
    for _ in range(50):
        prepare()
        began = time.perf_counter()
        action()
        times.append(time.perf_counter() - began)
    return statistics.median(times) * 1000


def round_trip_ms() -> float:
    """Measures a connection like those between nodes."""
    with (socket.create_server((HOST, 0)) as listener,
          socket.create_connection(listener.getsockname(), ANSWER_SECONDS) as one, listener.accept()[0] as other):
        return median_ms(lambda: (one.send(b"?"), other.send(other.recv(1)), one.recv(1)))


def describe_machine(folder: Path, link_ms: float, sync_ms: float) -> str:
    """Names the processor, and measures the links and the disk under the folder, with their delays."""
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    with (folder / "sync").open("wb", buffering=0) as file:
        sync = median_ms(lambda: os.fdatasync(file.fileno()), prepare=lambda: file.write(bytes(4096)))
    return (f"On {time.strftime('%Y-%m-%d')}, all nodes and the load generator shared {CORES} cores "
            f"({model[1] if model else platform.machine()}) and one disk. "
            + (f"Links between nodes were delayed by {link_ms:g} ms each way. " if link_ms else "")
            + (f"A pause of {sync_ms:g} ms took the place of each sync. " if sync_ms else "")
            + f"Before the run, an fdatasync took {sync:.2f} ms, a round trip between nodes took "
            f"{round_trip_ms():.2f} ms, and the load average was {os.getloadavg()[0]:.1f}.")
