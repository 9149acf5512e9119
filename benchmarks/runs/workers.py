# SPDX-License-Identifier: Apache-2.0
"""Runs the job programs in programs/, with the producer at one port and a worker at each of two others.

A program takes its server from the variable PORT, and its part from ROLE:

    work    runs jobs. Each appends its number to the file NOTES, and then waits while the file `gate` is locked.
    send    makes a job of each number from FIRST to before END.
    ask     does the same, puts the last job off for a second, and checks the results if the library has any.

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
PATIENCE = 120
Command = Sequence[object]
JOBS: dict[str, Command] = {
    "sidekiq": ["ruby", FOLDER / "sidekiq_jobs.rb"],
    **{name: [*PYTHON, FOLDER / f"{name}_jobs.py"] for name in ("celery", "rq", "dramatiq", "huey", "bullmq")},
    "arq": [ROOT / ".build-tools/arq/bin/python", *PYTHON[1:], FOLDER / "arq_jobs.py"],
    **{f"laravel-queue-{client}": ["php", FOLDER / "laravel_jobs.php", client] for client in PHP_CLIENTS},
}
WORKERS = JOBS | {"sidekiq": ["sidekiq", "-e", "production", "-c", 10, "-r", FOLDER / "sidekiq_jobs.rb"]}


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


@contextlib.contextmanager
def programs() -> Iterator[Programs]:
    with contextlib.ExitStack() as stack:
        yield Programs(stack)


def run_jobs(library: str, ports: list[int], backlog: int = 100, later: int = 50) -> float:
    """The workers finish a backlog, and then jobs for which they wait. The result is the backlog's jobs a second."""
    def variables(role: str, port: int, first: int = 0, end: int = 0, notes: str = "") -> dict[str, object]:
        return {"ROLE": role, "PORT": port, "FIRST": first, "END": end, "NOTES": notes, "C_FORCE_ROOT": 1}

    def notes() -> str:
        return "".join(map(running.read, running.workers))

    def finish(count: int) -> None:
        running.wait(f"{count} jobs have run", lambda: notes().count("\n") >= count)
        runs = collections.Counter(map(int, notes().split()))
        wrong = {number: runs[number] for number in range(count) if runs[number] != 1}
        assert not wrong, f"these jobs did not run once: {wrong}"

    with programs() as running:
        running.run("producer", JOBS[library], variables("send", ports[0], end=backlog))
        # The gate makes both workers take part, and keeps their start out of the measured time.
        with open(running.folder / "gate", "w") as gate:
            fcntl.flock(gate, fcntl.LOCK_EX)
            for name, port in zip(["worker-1", "worker-2"], ports[1:]):
                running.workers[name] = running.start(name, WORKERS[library], variables("work", port, notes=name))
            running.wait("each worker has a job", lambda: all(map(running.read, running.workers)))
            left, began = backlog - notes().count("\n"), time.perf_counter()
        finish(backlog)
        rate = left / (time.perf_counter() - began)
        if later:
            running.run("producer", JOBS[library], variables("ask", ports[0], backlog, backlog + later))
            finish(backlog + later)
    return rate
