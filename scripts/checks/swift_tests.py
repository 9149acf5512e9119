# SPDX-License-Identifier: Apache-2.0
"""Lists and runs the Swift tests of a build, and reads their results from Swift Testing's stream of events."""

import json
import re
import threading
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from .processes import Ending, execute, log_path, processor_seconds
from .results import Outcome, Result

# The first variable adds tags and the reasons of cancellations to the events. The second keeps a process that crashes
# from spending minutes in the crash reporter.
ENVIRONMENT = {"SWT_EXPERIMENTAL_EVENT_STREAM_FIELDS_ENABLED": "1", "SWIFT_BACKTRACE": "enable=no"}

_listing = threading.Lock()


@dataclass(frozen=True)
class SwiftTest:
    # The form that `--filter` takes, such as `LockCoreTests.LockScriptTests/script(_:)`.
    name: str
    tags: frozenset[str]

    @property
    def module(self) -> str:
        return self.name.partition(".")[0]

    @property
    def suite(self) -> str:
        return self.name.rpartition("/")[0] or self.module


@dataclass(frozen=True)
class Bundle:
    """The one executable that has all tests of a build."""

    folder: Path

    @property
    def executable(self) -> Path:
        return self.folder / "synclinePackageTests.xctest"

    def tests(self) -> list[SwiftTest]:
        # Steps that run side by side would write to the same file.
        with _listing:
            ending, records = self._launch(f"list of {self.folder.parent.name}", ["--list-tests"], {}, minutes=2)
        if ending.status != 0:
            raise RuntimeError(f"The tests could not be listed. {ending.explanation}")
        return listed([record for record in records if "id" in record])

    def run(self, groups: Mapping[str, Sequence[SwiftTest]], env: Mapping[str, str], at_a_time: int) -> list[Result]:
        """Gives each group a process, which runs its tests one by one. A test that does not report has failed."""

        def one(label: str) -> list[Result]:
            names = [test.name for test in groups[label]]
            options = ["--no-parallel", "--filter", "|".join(f"^{re.escape(name)}" for name in names)]
            # A search gets only the time that builds and clusters leave.
            ending, records = self._launch(f"{self.folder.parent.name} {label}", options, env, minutes=60)
            return judged(label, names, records, ending)

        # New threads do not know the step for which they work.
        step = processor_seconds.get([])
        with ThreadPoolExecutor(at_a_time, initializer=processor_seconds.set, initargs=(step,)) as pool:
            return [result for results in pool.map(one, groups) for result in results]

    def _launch(self, label: str, options: list[str], env: Mapping[str, str], minutes: int) -> tuple[Ending, list[Any]]:
        events = log_path(label, ".jsonl")
        words: list[str | Path] = [self.executable, "--testing-library", "swift-testing",
                                   "--event-stream-version", "6.3", "--event-stream-output-path", events, *options]
        ending = execute(label, words, minutes, {**ENVIRONMENT, **env})
        # A process that crashes may leave half a line.
        lines = events.read_text(errors="replace").split("\n")[:-1] if events.exists() else []
        return ending, [json.loads(line)["payload"] for line in lines]


def name_of(identifier: str) -> str:
    return re.sub(r"/[^/]+\.swift:\d+:\d+$", "", identifier)


def listed(records: list[Any]) -> list[SwiftTest]:
    tags = {name_of(record["id"]): [tag.lstrip(".") for tag in record.get("_tags", [])] for record in records}

    def inherited(name: str) -> Iterator[str]:
        while name:
            yield from tags.get(name, [])
            name = name.rpartition("/")[0]

    names = {name_of(record["id"]) for record in records if record["kind"] == "function"}
    return [SwiftTest(name, frozenset(inherited(name))) for name in sorted(names)]


def judged(label: str, names: list[str], records: list[Any], ending: Ending) -> list[Result]:
    events = defaultdict(list)
    for record in records:
        if "testID" in record:
            events[name_of(record["testID"])].append(record)
    results = [result for name in names if (result := _result(name, events[name]))]
    reported = {result.name for result in results}
    if silent := [name for name in names if name not in reported]:
        running = ", ".join(name for name in silent if events[name]) or "no test"
        cause = f"{len(silent)} tests did not finish, and {running} was running. {ending.explanation}"
        results.append(Result(label, "failed", detail=cause, is_test=False))
    elif ending.status != 0 and all(result.outcome != "failed" for result in results):
        results.append(Result(label, "failed", detail=ending.explanation, is_test=False))
    return results


def _result(name: str, events: list[Any]) -> Result | None:
    def texts(event: Any) -> list[str]:
        return event.get("_comments") or [message["text"] for message in event["messages"]]

    issues, reasons = [], []
    for event in events:
        if event["kind"] == "issueRecorded" and event["issue"]["isFailure"]:
            place = event["issue"].get("sourceLocation")
            issues += [f"{place['fileID']}:{place['line']}"] if place else []
            issues += [message["text"] for message in event["messages"]]
        # A test of which one case was cancelled has not checked all that it should.
        if event["kind"] in ("testSkipped", "testCancelled", "testCaseCancelled"):
            reasons += texts(event) or ["It gave no reason."]
    times = {event["kind"]: event["instant"]["absolute"] for event in events}
    if not issues and "testEnded" not in times and "testSkipped" not in times:
        return None
    outcome: Outcome = "failed" if issues else "skipped" if reasons else "passed"
    seconds = times["testEnded"] - times["testStarted"] if "testEnded" in times else 0
    return Result(name, outcome, seconds, "\n".join(issues or reasons[:1]))
