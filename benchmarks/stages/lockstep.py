# SPDX-License-Identifier: Apache-2.0
"""Three real nodes run under callgrind, one at a time and on a clock that stands still while they are measured.

What a node finds in its sockets, and so each batch, then depends on the requests alone and not on the machine.
"""

import contextlib
import ctypes
import itertools
import mmap
import os
import random
import select
import signal
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import TypeVar

from ..compare.servers.base import BenchError, compile_c, processor_clock
from ..compare.servers.resp import GuardedSyncline, RESPConnection, Syncline, check_leaders
from .callgrind import CALLGRIND, DETERMINISTIC, without_debug_information

Value = TypeVar("Value")
# The clock lies far ahead of all real ones, so a wait that the kernel times does not end by itself.
EPOCH_NANOSECONDS = 4 * 10 ** 18
TICK_NANOSECONDS = 10 ** 7
MAX_TICKS = 3000
# The ticks after the elections, in which feature levels and rule sets begin.
START_TICKS = 50
# A step takes milliseconds, unless the nodes get only the processor time that others leave.
STEP_SECONDS = 1200
POLL_SECONDS, LONGEST_POLL_SECONDS = 0.0003, 0.05


class Shared(ctypes.Structure):
    """This is the structure of the same name in clock.c."""

    _fields_ = [("now", ctypes.c_uint64), ("phase", ctypes.c_uint64), ("events", ctypes.c_uint64)]


def is_asleep(pid: int) -> bool:
    """Tells whether all threads wait. One that wakes another during the look shows in the processor time."""
    before = time.clock_gettime_ns(processor_clock(pid))
    try:
        for thread in os.listdir(f"/proc/{pid}/task"):
            with open(f"/proc/{pid}/task/{thread}/stat", "rb", buffering=0) as stat:
                if not stat.read(100).rpartition(b") ")[2].startswith(b"S"):
                    return False
    except (FileNotFoundError, ProcessLookupError):
        return False
    return time.clock_gettime_ns(processor_clock(pid)) == before


class Lockstep(Syncline):
    """All nodes are stopped, except during their steps."""

    # A node takes long to bind its ports here, and the tests of the comparison may choose theirs meanwhile.
    unused_ports = iter(random.sample(range(6_700, 7_700), 1000))
    settings: tuple[str, ...] = ()

    def start(self) -> None:
        """Starts the nodes, and returns when each shard has its preferred leader."""
        library, file = self.folder / "clock.so", self.folder / "shared"
        compile_c(Path(__file__).with_name("clock"), library, "-shared", "-fPIC")
        file.write_bytes(bytes(Shared(now=EPOCH_NANOSECONDS)))
        with file.open("r+b") as opened:
            self.shared = Shared.from_buffer(mmap.mmap(opened.fileno(), 0))
        program = without_debug_information(Path(self.program), self.folder)
        self.http_ports = self.spawn_nodes(
            [*CALLGRIND, "--instr-atstart=no", "--callgrind-out-file=profile-%p", program, "node",
             "--wal-segment-bytes", "8MiB", *self.settings], LD_PRELOAD=library, LOCKSTEP_FILE=file, **DETERMINISTIC)
        for node in range(self.nodes):
            self.pause(node)
        self.retry(lambda: check_leaders(Client(self, self.http_ports[0])))
        for _ in range(START_TICKS):
            self.tick()
        for port in self.ports:
            self.retry(lambda: self.check_shards(Client(self, port)))

    def pause(self, node: int) -> None:
        """Stops a node when it has nothing more to do."""
        process, began = self.processes[node], time.monotonic()
        while process.poll() is None and not is_asleep(process.pid):
            if (waited := time.monotonic() - began) > STEP_SECONDS:
                raise BenchError(f"A node has been busy for {STEP_SECONDS} s.")
            time.sleep(min(POLL_SECONDS + waited / 4, LONGEST_POLL_SECONDS))
        process.send_signal(signal.SIGSTOP)
        if process.returncode is not None:
            raise BenchError(f"A node has ended. The log ends with: {self.log_end()}")
        os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def settle(self, first: int = 0) -> None:
        """Gives the nodes steps in a circle, until none has anything to do."""
        steps_left = self.nodes
        for node in (number % self.nodes for number in itertools.count(first)):
            events = self.shared.events
            self.processes[node].send_signal(signal.SIGCONT)
            self.pause(node)
            steps_left = steps_left - 1 if self.shared.events == events else self.nodes - 1
            if steps_left == 0:
                return

    def tick(self) -> None:
        """Lets some time pass."""
        self.shared.now += TICK_NANOSECONDS
        if self.shared.now > EPOCH_NANOSECONDS + MAX_TICKS * TICK_NANOSECONDS:
            raise TimeoutError(f"The nodes do not answer in {MAX_TICKS} ticks. The log ends with: {self.log_end()}")
        self.settle()

    def retry(self, action: Callable[[], Value]) -> Value:
        """Repeats an action after each tick until it succeeds."""
        while True:
            with contextlib.suppress(ConnectionError, BenchError):
                return action()
            self.tick()

    @contextlib.contextmanager
    def profile(self) -> Iterator[list[Path]]:
        """Yields the files that will have the nodes' profiles of this block."""
        self.shared.phase += 1
        self.settle()
        yield [self.folder / f"profile-{process.pid}.{self.shared.phase // 2 + 1}" for process in self.processes]
        self.shared.phase += 1
        self.settle()


class GuardedLockstep(Lockstep, GuardedSyncline):
    """These nodes also require tokens."""


class SpreadLockstep(Lockstep):
    """These nodes have the keys in all shards."""

    settings = ("--key-shards", "16")


class Client(RESPConnection):
    """It lets the nodes work when it waits for an answer, and lets time pass only if that does not bring one."""

    def __init__(self, cluster: Lockstep, port: int) -> None:
        super().__init__(port)
        self.cluster = cluster

    def is_readable(self) -> bool:
        """Tells whether something has arrived."""
        return bool(select.select([self.socket], [], [], 0)[0])

    def read_line(self) -> bytes:
        """Returns a line without its end."""
        if not self.is_readable():
            self.cluster.settle()
        while not self.is_readable():
            self.cluster.tick()
        return super().read_line()
