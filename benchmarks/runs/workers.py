# SPDX-License-Identifier: Apache-2.0
"""Runs the job programs in programs/, with the producer at one port and a worker at each of two others.

A program takes its server from the variable PORT, and its part from ROLE:

    work    runs jobs. Each appends its number to the file NOTES, and then waits while the file `gate` is locked.
    send    makes a job of each number from FIRST to before END.
    ask     does the same, puts the last job off for a second, and checks the results if the library has any.
    bulk    adds the jobs in one call, lets them fall due together, and removes them in one call while they are run.

A worker prints only errors, so any output is a failure.
"""

import collections
import contextlib
import fcntl
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from harness import ROOT, eventually, spawn

FOLDER = Path(__file__).resolve().parent / "programs"
PYTHON = [sys.executable, "-Bu", "-Wignore"]
PHP_CLIENTS = "phpredis", "predis"
PATIENCE = 300
Command = Sequence[object]
JOBS: dict[str, Command] = {
    "sidekiq": ["ruby", FOLDER / "sidekiq_jobs.rb"],
    **{name: [*PYTHON, FOLDER / f"{name}_jobs.py"] for name in ("celery", "rq", "dramatiq", "huey", "bullmq")},
    "arq": [ROOT / ".build-tools/arq/bin/python", *PYTHON[1:], FOLDER / "arq_jobs.py"],
    **{f"laravel-queue-{client}": ["php", FOLDER / "laravel_jobs.php", client] for client in PHP_CLIENTS},
}
WORKERS = JOBS | {"sidekiq": ["sidekiq", "-e", "production", "-c", 10, "-r", FOLDER / "sidekiq_jobs.rb"],
                  "taskiq": [*PYTHON, FOLDER / "taskiq_jobs.py"]}


class Programs:
    """Processes in one folder, which are ended together with their children."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.stack, self.folder = stack, Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self.workers: dict[str, subprocess.Popen[bytes]] = {}

    def start(self, name: str, command: Command, env: dict[str, object]) -> subprocess.Popen[bytes]:
        def end() -> None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()

        with open(self.folder / f"{name}.log", "w") as log:
            process: subprocess.Popen[bytes] = spawn(*command, env=env, cwd=self.folder, stdout=log, stderr=log,
                                                     start_new_session=True)
        self.stack.callback(end)
        return process

    def read(self, name: str) -> str:
        path = self.folder / name
        return path.read_text(errors="replace") if path.exists() else ""

    def wait(self, what: str, condition: Callable[[], bool]) -> None:
        def holds() -> bool:
            for name, process in self.workers.items():
                output = self.read(f"{name}.log")
                assert not output and process.poll() is None, f"{name} failed:\n{output[-3_000:]}"
            return condition()

        eventually(what, holds, within=PATIENCE)

    def run(self, name: str, command: Command, env: dict[str, object]) -> None:
        process = self.start(name, command, env)
        self.wait(f"the {name} ends", lambda: process.poll() is not None)
        assert process.returncode == 0, f"the {name} failed:\n{self.read(f'{name}.log')[-3_000:]}"

    def start_workers(self, library: str, ports: list[int]) -> None:
        for name, port in zip(["worker-1", "worker-2"], ports):
            self.workers[name] = self.start(name, WORKERS[library], variables("work", port, notes=name))

    def runs(self) -> collections.Counter[int]:
        return collections.Counter(map(int, "".join(map(self.read, self.workers)).split()))

    def finish(self, numbers: range) -> None:
        """Waits until these jobs have run. No job at all may have run twice."""
        self.wait(f"{len(numbers)} jobs have run", lambda: self.runs().keys() >= set(numbers))
        repeated = {number: count for number, count in self.runs().items() if count > 1}
        assert not repeated, f"these jobs ran more than once: {repeated}"


@contextlib.contextmanager
def programs() -> Iterator[Programs]:
    with contextlib.ExitStack() as stack:
        yield Programs(stack)


def variables(role: str, port: int, first: int = 0, end: int = 0, notes: str = "") -> dict[str, object]:
    return {"ROLE": role, "PORT": port, "FIRST": first, "END": end, "NOTES": notes, "C_FORCE_ROOT": 1}


def run_jobs(library: str, ports: list[int], backlog: int = 100, later: int = 50) -> float:
    """The workers finish a backlog, and then jobs for which they wait. The result is the backlog's jobs a second."""
    with programs() as running:
        running.run("producer", JOBS[library], variables("send", ports[0], end=backlog))
        # The gate makes both workers take part, and keeps their start out of the measured time.
        with open(running.folder / "gate", "w") as gate:
            fcntl.flock(gate, fcntl.LOCK_EX)
            running.start_workers(library, ports[1:])
            running.wait("each worker has a job", lambda: all(map(running.read, running.workers)))
            left = backlog - running.runs().total()
            began = time.perf_counter()
        running.finish(range(backlog))
        rate = left / (time.perf_counter() - began)
        if later:
            running.run("producer", JOBS[library], variables("ask", ports[0], backlog, backlog + later))
            running.finish(range(backlog + later))
    return rate


def run_large_day(library: str, ports: list[int], count: int = 10_000) -> None:
    """A refusal would leave the jobs in place, and so the ordinary ones that follow are the last check."""
    with programs() as running:
        (running.folder / "gate").touch()
        running.start_workers(library, ports[1:])
        running.run("producer", JOBS[library], variables("bulk", ports[0], end=count))
        assert running.runs(), "none of the jobs has run"
        running.run("producer", JOBS[library], variables("send", ports[0], count, count + 20))
        running.finish(range(count, count + 20))
