# SPDX-License-Identifier: Apache-2.0
"""Runs checks. With the variable CI set, a skipped one fails the run unless .ci/allowed-skips names it."""

import argparse
import os
import signal
import sys
from types import FrameType

from . import tiers
from .processes import ROOT, kill_all, log_path
from .results import allowed_skips, counts, forbid_skips, summary
from .run import Run

TIERS = {"lint": tiers.lint, "quick": tiers.quick, "slow": tiers.slow, "deep": tiers.deep, "coverage": tiers.coverage,
         "sim-coverage": tiers.simulator_coverage}


def interrupted(number: int, _: FrameType | None) -> None:
    kill_all()
    # The other threads would go on to their next steps.
    os._exit(128 + number)


def main() -> int:
    parser = argparse.ArgumentParser(prog="python3 -m scripts.checks", description=__doc__)
    parser.add_argument("tiers", nargs="+", choices=TIERS)
    parser.add_argument("--only", default="", metavar="REGEX", help="the names of the steps to run")
    arguments = parser.parse_args()
    allowed = allowed_skips((ROOT / ".ci/allowed-skips").read_text())
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, interrupted)

    run = Run(arguments.only)
    for name in arguments.tiers:
        TIERS[name](run)
    if not run.results:
        parser.error(f"No step matches {arguments.only}.")
    results = forbid_skips(run.results, allowed) if os.environ.get("CI") else run.results
    rows = [f"{result.outcome}\t{result.seconds:.2f}\t{result.name}\n" for result in results]
    log_path(" ".join(arguments.tiers), ".tsv").write_text("".join(rows))
    print()
    print(*filter(None, [run.processor_times(), summary(results), run.appendix, counts(results)]), sep="\n\n")
    return int(any(result.outcome == "failed" for result in results))


sys.exit(main())
