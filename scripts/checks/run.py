# SPDX-License-Identifier: Apache-2.0
"""One run of checks: its steps, some of them side by side, and their results."""

import os
import re
import time
import traceback
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path

from .processes import command, processor_seconds
from .results import Result, counts


class Run:
    def __init__(self, only: str = "") -> None:
        self.results: list[Result] = []
        self._processor_seconds: dict[str, float] = {}
        # A text to show before the count of results.
        self.appendix = ""
        self._only, self._start = re.compile(only), time.monotonic()

    def step(self, name: str, work: Callable[[], list[Result]]) -> bool:
        """Returns whether nothing failed. A step that raises has failed, and the others go on."""
        if not self._only.search(name):
            return True
        self._say(f"{name} …")
        start = time.monotonic()
        used: list[float] = []
        processor_seconds.set(used)
        try:
            results = work() or [Result(name, "failed", detail="The step found nothing to check.", is_test=False)]
        except Exception:
            results = [Result(name, "failed", detail=traceback.format_exc(), is_test=False)]
        self.results += results
        self._processor_seconds[name] = self._processor_seconds.get(name, 0) + sum(used)
        self._say(f"{name}: {counts(results)} in {time.monotonic() - start:.0f} s, "
                  f"with {sum(used):.0f} s of processor time")
        return all(result.outcome != "failed" for result in results)

    def command(self, name: str, *words: str | Path) -> bool:
        return self.step(name, lambda: command(name, *words, show=lambda line: self._say(f"{name}: {line}")))

    def processor_times(self) -> str:
        rows = [*self._processor_seconds.items(), ("All steps", sum(self._processor_seconds.values()))]
        return "\n".join(["── Processor time", *(f"{seconds:6.0f} s  {name}" for name, seconds in rows)])

    def _say(self, text: str) -> None:
        minutes, seconds = divmod(int(time.monotonic() - self._start), 60)
        print(f"{minutes:2}:{seconds:02}  {text}\n", end="", flush=True)


def beside(work: Callable[[], object], *, is_idle: bool) -> Future[object]:
    """Starts work in a thread. If it is idle, its processes get only the processor time that the others leave."""

    def begin() -> object:
        if is_idle:
            # On Linux this holds for the calling thread and its children alone.
            os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
        return work()

    return ThreadPoolExecutor(1).submit(begin)
