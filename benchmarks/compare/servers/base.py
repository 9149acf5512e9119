# SPDX-License-Identifier: Apache-2.0
"""All servers are started, connected to and stopped in this way."""

import contextlib
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import TypeVar

from ..loads import Load

HOST = "127.0.0.1"
# Clients connect from this address, by which their packets are told from those between nodes.
CLIENT_HOST = "127.0.0.2"
SBIN = Path("/usr/sbin")
TOOLS = Path(__file__).resolve().parents[3] / ".build-tools"
START_SECONDS = 120
ANSWER_SECONDS = 30
Value = TypeVar("Value")
# These ports lie below those of outgoing connections, so that none of those takes one before its server does. They
# also lie below those of the tests, which run the comparison beside other clusters.
_ports = iter(random.sample(range(8_000, 10_000), 1000))


class BenchError(Exception):
    """A server could not be started or measured."""


def free_ports(count: int, among: Iterator[int] = _ports) -> list[int]:
    """Returns ports on which nothing listens."""
    found: list[int] = []
    while len(found) < count:
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind((HOST, port := next(among)))
            found.append(port)
    return found


def processor_clock(pid: int) -> int:
    """Returns what clock_getcpuclockid(3) does. /proc counts processor time only in steps of 10 ms."""
    return ~pid << 3 | 2


def compile_c(sources: Path, program: Path, *options: str) -> None:
    """Builds a program from the C files of a folder."""
    if not (compiler := shutil.which("cc") or shutil.which("clang")):
        raise BenchError("The benchmark needs a C compiler, but neither cc nor clang is on the path.")
    subprocess.run([compiler, "-O2", "-Wall", "-Wextra", *options, "-o", program, *sources.glob("*.c")], check=True)


class Connection:
    """It reads no byte ahead, so that the generator can take it over and send its `requests`."""

    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection((HOST, port), ANSWER_SECONDS, (CLIENT_HOST, 0))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.requests: Sequence[bytes] = []

    def read(self, count: int) -> bytes:
        """Returns exactly this many bytes."""
        data = b""
        while len(data) < count:
            if not (part := self.socket.recv(count - len(data))):
                raise BenchError("The server closed a connection.")
            data += part
        return data

    def read_line(self) -> bytes:
        """Returns a line without its end."""
        line = b""
        while not line.endswith(b"\r\n"):
            line += self.read(max(1, self.socket.recv(1024, socket.MSG_PEEK).find(b"\n") + 1))
        return line[:-2]


class Server(ABC):
    """A server runs on loopback with fresh data, apart from any installation that is in use."""

    name: str
    command: str
    # The program is looked for in these folders before the path, which often has an older version.
    folders: Sequence[Path] = [TOOLS / "peers/bin"]
    # This names what is missing, if not every version will do.
    needed = ""
    protocol: str
    kinds: set[str]
    # The report quotes this, so that its readers can judge the comparison.
    setup: str
    # This says in a few words what the server does less than three nodes that sync, if anything.
    weaker = ""
    nodes = 3
    # What a server keeps can be compared with what the generator counted.
    keeps_data = True
    unused_ports = _ports

    def __init__(self, program: str, folder: Path) -> None:
        self.program, self.folder = program, folder
        self.ports = free_ports(self.nodes, self.unused_ports)
        self.processes: list[subprocess.Popen] = []
        self.version = ""
        self.first_node = 0
        # Settings in the environment could lead a server to the data or the peers of a real installation.
        self.environment = {name: os.environ[name] for name in ("PATH", "LD_LIBRARY_PATH") if name in os.environ}
        self.environment |= {"HOME": str(folder), "LANG": "C.UTF-8"}
        folder.mkdir()

    @property
    def title(self) -> str:
        """The name is followed by the version, if there is one."""
        return f"{self.name} {self.version}".strip()

    @classmethod
    def find(cls) -> str | None:
        """Returns the path of the program if it is installed."""
        return shutil.which(cls.command, path=os.pathsep.join(map(str, [*cls.folders, *os.get_exec_path(), SBIN])))

    @abstractmethod
    def start(self) -> None:
        """Starts the nodes, and returns when they serve."""

    @abstractmethod
    def prepare(self, load: Load, name: str) -> Sequence[Connection]:
        """Makes the locks, queue or keys of one measurement, and returns its clients followed by its consumers."""

    def remove_queue(self, name: str) -> int:
        """Deletes a queue and returns how many messages it held."""
        raise NotImplementedError

    def remove_counter(self, name: str) -> int:
        """Deletes a key and returns the number that it held."""
        raise NotImplementedError

    def clean_up(self, load: Load, name: str) -> int | None:
        """Removes what a load has left, and returns how many operations that shows, if it shows them."""
        if not self.keeps_data:
            return None
        if load.bench == "queues":
            messages = sum(map(self.remove_queue, load.queue_names(name)))
            return None if load.consumers else messages
        return self.remove_counter(name) if load.bench == "hot-keys" else None

    def batch(self, load: Load) -> int:
        """Returns how many operations each of the prepared requests holds."""
        return 1

    def spread(self, load: Load) -> list[int]:
        """Returns a port for each connection of a load, taking the nodes in turn."""
        return [self.ports[(self.first_node + index) % self.nodes] for index in range(load.clients + load.consumers)]

    def run(self, *words: object) -> str:
        """Runs a tool and returns what it printed."""
        return subprocess.check_output(list(map(str, words)), env=self.environment, text=True, timeout=START_SECONDS)

    def read_version(self) -> None:
        """Asks the program for its version."""
        if not (found := re.search(r"\d+\.\d+\.\d+", self.run(self.program, "--version"))):
            raise BenchError(f"{self.program} does not tell its version.")
        self.version = found[0]

    def spawn(self, *words: object, **variables: object) -> None:
        """Starts a process in a group of its own, which also holds its children."""
        with (self.folder / "log").open("ab") as log:
            self.processes.append(subprocess.Popen(
                list(map(str, words)), env=self.environment | {name: str(value) for name, value in variables.items()},
                cwd=self.folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log, preexec_fn=os.setpgrp))

    def log_end(self) -> str:
        """Returns the last that the nodes have printed."""
        return (self.folder / "log").read_text(errors="replace")[-500:]

    def retry(self, action: Callable[[], Value]) -> Value:
        """Repeats an action that fails until the nodes have found each other."""
        deadline = time.monotonic() + START_SECONDS
        while True:
            try:
                return action()
            except (OSError, BenchError) as error:
                if time.monotonic() > deadline or any(process.poll() is not None for process in self.processes):
                    log = self.log_end()
                    raise BenchError(f"The server does not serve ({error}). Its log ends with: {log}") from None
                time.sleep(0.1)

    def process_ids(self) -> list[int]:
        """Returns the nodes' processes and their children."""
        groups, found = {process.pid for process in self.processes}, []
        for pid in map(int, filter(str.isdecimal, os.listdir("/proc"))):
            with contextlib.suppress(OSError):
                if os.getpgid(pid) in groups:
                    found.append(pid)
        return found

    def processor_seconds(self) -> float:
        """Returns the processor time that all nodes have used so far."""
        seconds = 0.0
        for pid in self.process_ids():
            with contextlib.suppress(OSError):
                seconds += time.clock_gettime(processor_clock(pid))
        return seconds

    def stop(self) -> None:
        """Kills the nodes, whose data is of no further use."""
        while self.processes:
            process = self.processes.pop()
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
