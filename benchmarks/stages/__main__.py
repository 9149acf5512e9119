# SPDX-License-Identifier: Apache-2.0
"""Counts the instructions, retains and allocations of an operation on three nodes, stage by stage.

Counts, unlike times, are the same on a busy machine.
"""

import argparse
import json
import platform
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from ..compare.servers.base import BenchError
from . import nodes
from .costs import Costs, by_stage, check, sums

BASELINE = Path(__file__).with_name("baseline.json")


def parse_options() -> argparse.Namespace:
    """Returns the checked options."""
    parser = argparse.ArgumentParser(prog="python3 -m benchmarks.stages", description=__doc__)
    parser.add_argument("--nodes", type=Path, required=True, metavar="PROGRAM", help="The release build of syncline.")
    action = parser.add_mutually_exclusive_group()
    action.add_argument("--check", action="store_true", help="Fail if a sum is over 2 %% above baseline.json.")
    action.add_argument("--write", action="store_true", help="Put the sums into baseline.json.")
    return parser.parse_args()


def describe_build() -> str:
    """Names what the counts depend on, apart from the source."""
    printed = subprocess.run(["swift", "--version"], capture_output=True, text=True, check=True).stdout
    return f"Swift {printed.partition('Swift version ')[2].split()[0]} on {platform.machine()}"


def measure(program: Path) -> Costs:
    """Takes one measurement, and removes its files."""
    with tempfile.TemporaryDirectory() as folder:
        return nodes.measure(program, Path(folder))


def main() -> None:
    """The exit status is 1 if the check fails."""
    options = parse_options()
    baseline = json.loads(BASELINE.read_text())
    build = describe_build()
    for ending in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(ending, lambda number, _: sys.exit(128 + number))
    is_comparable = build == baseline["build"]
    if options.check and not (is_comparable and shutil.which("valgrind")):
        reason = "valgrind is not installed" if is_comparable else f"the baseline has no figures of {build}"
        print(f"skipped: The costs are not compared, because {reason}.")
        return
    costs = measure(options.nodes)
    print(by_stage(costs), flush=True)
    if options.write:
        BASELINE.write_text(json.dumps({"build": build, "sums": sums(costs)}, indent=2) + "\n")
    if options.check and (risen := check(baseline["sums"], costs, lambda: measure(options.nodes))):
        print("\nOperations cost more than benchmarks/stages/baseline.json says:", *risen, sep="\n  ")
        sys.exit("Find out why. If it is worth it, record the sums with `make bench-stages ARGS=--write`, and say so.")


if __name__ == "__main__":
    try:
        main()
    except (BenchError, OSError, subprocess.SubprocessError) as failure:
        sys.exit(f"bench-stages: {failure}")
