# SPDX-License-Identifier: Apache-2.0
"""What became of each check, and what that means for the run."""

from collections import Counter
from dataclasses import dataclass, replace
from fnmatch import fnmatchcase
from typing import Literal

Outcome = Literal["passed", "failed", "skipped"]
SLOWEST = 20
# A report of CI may be cut, so one failure must not crowd out the others. The logs have the whole text.
DETAIL_LINES = 40


@dataclass(frozen=True)
class Result:
    name: str
    outcome: Outcome
    seconds: float = 0
    # The cause of a failure, or the reason for a skip.
    detail: str = ""
    # False for a build, a linter or another step that has no tests of its own.
    is_test: bool = True


def allowed_skips(text: str) -> list[str]:
    """Reads lines of the form `PATTERN: reason`, and returns the patterns."""
    patterns = []
    for line in text.splitlines():
        if line.strip() and not line.startswith("#"):
            pattern, _, reason = line.partition(": ")
            if not reason.strip():
                raise ValueError(f"This allowed skip needs a reason after ': ': {line}")
            patterns.append(pattern)
    return patterns


def forbid_skips(results: list[Result], allowed: list[str]) -> list[Result]:
    return [
        replace(result, outcome="failed", detail=f"CI does not allow this to be skipped. {result.detail}")
        if result.outcome == "skipped"
        and not any(fnmatchcase(text, pattern) for text in (result.name, result.detail) for pattern in allowed)
        else result
        for result in results
    ]


def counts(results: list[Result]) -> str:
    found = Counter(result.outcome for result in results)
    return f"{found['passed']} passed, {found['failed']} failed, {found['skipped']} skipped"


def shortened(text: str) -> str:
    lines = [line[:400] for line in text.strip().splitlines()]
    if len(lines) > DETAIL_LINES:
        lines[DETAIL_LINES * 3 // 4:-DETAIL_LINES // 4] = ["…"]
    return "\n".join(f"    {line}" for line in lines)


def summary(results: list[Result]) -> str:
    slowest = sorted((result for result in results if result.is_test), key=lambda result: -result.seconds)[:SLOWEST]
    failed = [result for result in results if result.outcome == "failed"]
    sections = {
        "Slowest tests": [f"{result.seconds:6.1f} s  {result.name}" for result in slowest],
        "Failures": [f"{result.name}\n{shortened(result.detail)}" for result in failed],
        "Skipped": [f"{result.name}: {result.detail}" for result in results if result.outcome == "skipped"],
        "Failed": [result.name for result in failed],
    }
    return "\n\n".join("\n".join([f"── {title}", *lines]) for title, lines in sections.items() if lines)
