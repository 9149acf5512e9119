# SPDX-License-Identifier: Apache-2.0
"""Child processes with a deadline and a log, which leave nothing behind."""

import contextlib
import os
import re
import select
import signal
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence
from contextvars import ContextVar
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from .results import Result

ROOT = Path(__file__).resolve().parents[2]
LOGS = ROOT / ".build-logs"
# A script says with such a line that it has left out a part of its work.
SKIP_LINE = re.compile(r"^skipped: (.*)", re.MULTILINE)
TIMED_OUT = 124
SECONDS_BETWEEN_LOOKS = 20

# The processor seconds of each process that the current step has run, with those of the children that it waited for.
processor_seconds: ContextVar[list[float]] = ContextVar("processor_seconds")
_groups: set[int] = set()


@dataclass(frozen=True)
class Ending:
    status: int
    seconds: float
    log: Path

    @property
    def output(self) -> str:
        return self.log.read_text(errors="replace")

    @property
    def explanation(self) -> str:
        cause = "ran out of time" if self.status == TIMED_OUT else f"ended with status {self.status}"
        tail = "\n".join(self.output.splitlines()[-30:])
        return f"The process {cause}. Its output is in {os.path.relpath(self.log, ROOT)} and ends so:\n{tail}"


def log_path(name: str, suffix: str) -> Path:
    """Returns a place for a file of this step, at which no earlier run has left one."""
    LOGS.mkdir(exist_ok=True)
    path = LOGS / (re.sub(r"\W+", "-", name).strip("-") + suffix)
    path.unlink(missing_ok=True)
    return path


@dataclass
class Progress:
    """The growth of a log, which shows that a build or a script still advances."""

    log: Path
    show: Callable[[str], None]
    size: int = 0
    silent_seconds: int = 0

    def look(self) -> None:
        output = self.log.read_bytes().rstrip()
        if len(output) == self.size:
            self.silent_seconds += SECONDS_BETWEEN_LOOKS
            return
        self.size = len(output)
        self.silent_seconds = 0
        lines = output.decode(errors="replace").splitlines()
        # A build's numbered steps tell more than the compiler's remarks between them.
        steps = [line for line in lines if line.startswith("[")]
        self.show((steps or lines)[-1][:100])


def execute(name: str, words: Sequence[str | Path], minutes: int, env: Mapping[str, str] = {},
            show: Callable[[str], None] | None = None) -> Ending:
    """With `show`, which gets the newest line now and then, only minutes without output count towards the limit."""
    log, start = log_path(name, ".log"), time.monotonic()
    with log.open("wb") as output:
        # `timeout` also makes a process group, by which the nodes of a test that crashed are found.
        child = subprocess.Popen(["timeout", "--kill-after=10", "0" if show else f"{minutes}m", *words], cwd=ROOT,
                                 env={**os.environ, **env}, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    _groups.add(child.pid)
    wait = partial(_wait, child)
    status = wait_while_it_advances(wait, Progress(log, show), minutes) if show else wait(None)
    _kill(child.pid)
    return Ending(status, time.monotonic() - start, log)


def _wait(child: subprocess.Popen[bytes], seconds: float | None) -> int:
    """Waits as `Popen.wait` does, which would throw the child's processor time away."""
    with open(os.pidfd_open(child.pid), "rb", buffering=0) as end:
        if not select.select([end], [], [], seconds)[0]:
            raise subprocess.TimeoutExpired(child.args, seconds or 0)
    _, status, usage = os.wait4(child.pid, 0)
    processor_seconds.get([]).append(usage.ru_utime + usage.ru_stime)
    child.returncode = os.waitstatus_to_exitcode(status)
    return child.returncode


def wait_while_it_advances(wait: Callable[[float], int], progress: Progress, minutes: int) -> int:
    while progress.silent_seconds < minutes * 60:
        try:
            return wait(SECONDS_BETWEEN_LOOKS)
        except subprocess.TimeoutExpired:
            progress.look()
    return TIMED_OUT


def command(name: str, *words: str | Path, show: Callable[[str], None] = print) -> list[Result]:
    """Runs a build or a script as one check."""
    ending = execute(name, words, minutes=60, show=show)
    if ending.status != 0:
        return [Result(name, "failed", ending.seconds, ending.explanation, is_test=False)]
    skips = [Result(name, "skipped", detail=reason, is_test=False) for reason in SKIP_LINE.findall(ending.output)]
    return skips or [Result(name, "passed", ending.seconds, is_test=False)]


def kill_all() -> None:
    for group in list(_groups):
        _kill(group)


def _kill(group: int) -> None:
    _groups.discard(group)
    with contextlib.suppress(ProcessLookupError):
        os.killpg(group, signal.SIGKILL)
