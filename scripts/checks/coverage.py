# SPDX-License-Identifier: Apache-2.0
"""Turns the counters of an instrumented run into an HTML report, and prints the share of lines for each module."""

import json
import os
import shutil
import subprocess
from collections import Counter
from collections.abc import Sequence
from pathlib import Path

from .processes import ROOT
from .swift_tests import Bundle

INSTRUMENTED = Bundle(ROOT / ".build-coverage/debug")
COUNTERS, REPORT = ROOT / ".build-coverage/counters", ROOT / ".build-coverage/html"


def start_counting() -> None:
    shutil.rmtree(COUNTERS, ignore_errors=True)
    # With %c a process writes to its file all the time, so one that is killed counts too.
    os.environ["LLVM_PROFILE_FILE"] = f"{COUNTERS}/%m%c.profraw"


def llvm(tool: str, *words: str | Path) -> str:
    # Another LLVM than Swift's may not read its counters.
    path = Path(shutil.which("swift") or "swift").resolve().with_name(tool)
    return subprocess.run([path, *words], check=True, stdout=subprocess.PIPE, text=True).stdout


def report(programs: Sequence[Path], folders: Sequence[str] = ("",), left_out: str = "^$") -> str:
    """Covers these folders of the sources, without the files whose paths match `left_out`."""
    profile, sources = COUNTERS / "merged.profdata", ROOT / "Sources"
    llvm("llvm-profdata", "merge", "--sparse", "-o", profile, *COUNTERS.glob("*.profraw"))
    inputs: list[str | Path] = [programs[0], *(f"--object={program}" for program in programs[1:]),
                                f"--instr-profile={profile}", f"--ignore-filename-regex={left_out}",
                                "--sources", *(sources / folder for folder in folders)]
    shutil.rmtree(REPORT, ignore_errors=True)
    llvm("llvm-cov", "show", "--format=html", "--show-directory-coverage", f"--output-dir={REPORT}", *inputs)
    lines, covered = Counter[str](), Counter[str]()
    for file in json.loads(llvm("llvm-cov", "export", "--summary-only", *inputs))["data"][0]["files"]:
        module = "/".join(Path(file["filename"]).relative_to(sources).parts[:2])
        lines[module] += file["summary"]["lines"]["count"]
        covered[module] += file["summary"]["lines"]["covered"]
    rows = [(name, covered[name], lines[name]) for name in sorted(lines)] + [("All", covered.total(), lines.total())]
    table = [f"{name:32}{100 * hit / count:5.1f} % of {count:7,} lines" for name, hit, count in rows if count]
    return "\n".join(["── Coverage", *table, f"The report is {REPORT.relative_to(ROOT)}/index.html."])
