# SPDX-License-Identifier: Apache-2.0
"""Counts the instructions, retains and allocations of an operation on three nodes, stage by stage.

Counts, unlike times, are the same on a busy machine.
"""

import argparse
import platform
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

from ..compare.servers.base import BenchError
from . import cores, nodes
from .costs import Costs, by_stage

PAGE = Path(__file__).resolve().parents[2] / "docs/PERFORMANCE.md"


def parse_options() -> argparse.Namespace:
    """Returns the checked options."""
    parser = argparse.ArgumentParser(prog="python3 -m benchmarks.stages", description=__doc__)
    parser.add_argument("--cores", type=Path, metavar="PROGRAM", help="The release build of stage-bench.")
    parser.add_argument("--nodes", type=Path, metavar="PROGRAM", help="The release build of syncline.")
    action = parser.add_mutually_exclusive_group()
    action.add_argument("--check", action="store_true", help="Fail if a sum is over 2 %% above docs/PERFORMANCE.md.")
    action.add_argument("--write", action="store_true", help="Put the sums into docs/PERFORMANCE.md.")
    options = parser.parse_args()
    if not options.cores and not options.nodes:
        parser.error("Name a program with --cores or --nodes.")
    return options


def describe_build() -> str:
    """Names what the counts depend on, apart from the source."""
    printed = subprocess.run(["swift", "--version"], capture_output=True, text=True, check=True).stdout
    return f"Swift {printed.partition('Swift version ')[2].split()[0]} on {platform.machine()}"


def in_fresh_folder(measure: Callable[[Path, Path], Costs], program: Path) -> Costs:
    """Takes one measurement, and removes its files."""
    with tempfile.TemporaryDirectory() as folder:
        return measure(program, Path(folder))


def main() -> None:
    """Measures the programs that are named. The exit status is 1 if a check fails."""
    options, page, build = parse_options(), PAGE.read_text("utf-8"), describe_build()
    for ending in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(ending, lambda number, _: sys.exit(128 + number))
    if options.check and not (shutil.which("valgrind") and build in page):
        reason = "valgrind is not installed" if build in page else f"docs/PERFORMANCE.md has no figures of {build}"
        print(f"skipped: The costs are not compared, because {reason}.")
        return
    risen: list[str] = []
    for program, measure, table in [(options.cores, cores.measure, cores.TABLE),
                                    (options.nodes, nodes.measure, nodes.TABLE)]:
        if not program:
            continue
        costs = in_fresh_folder(measure, program)
        print(by_stage(costs, table.title), flush=True)
        if options.write:
            page = table.write(re.sub(r"Swift [\d.]+ on (x86_64|aarch64)", build, page), costs)
            PAGE.write_text(page, "utf-8")
        if options.check:
            risen += table.check(page, costs, lambda: in_fresh_folder(measure, program))
    if risen:
        print("\nOperations cost more than docs/PERFORMANCE.md says:", *risen, sep="\n  ")
        sys.exit("Find out why. If it is worth it, record the sums with `make bench-stages ARGS=--write`, and say so.")


if __name__ == "__main__":
    try:
        main()
    except (BenchError, OSError, subprocess.SubprocessError) as failure:
        sys.exit(f"bench-stages: {failure}")
