# SPDX-License-Identifier: Apache-2.0
"""Sends each of Redis' commands to Syncline and to three Valkeys that wait for a majority, and ranks the ratios."""

import argparse

from ..compare.bench import FAILURES, bench, exit_after, parse_options
from ..compare.measure import wait_until_idle
from ..compare.results import Results, Series
from ..compare.servers.base import BenchError
from ..compare.servers.majority import Majority
from .calls import FULL, SHAPES
from .report import ranking, text_line
from .rows import Row, read_rows
from .target import Target
from .trial import Choice, Trial


def choose(rows: list[Row], shapes: list[str], trial: Trial) -> list[Choice]:
    """Returns the loads in an order in which the keys seldom have to be made anew."""
    choices = [choice for row in rows for shape in shapes if (choice := trial.choose(row, shape))]
    return sorted(choices, key=lambda choice: (repr(choice.calls.data(FULL)), choice.writes))


def run_rounds(choice: Choice, targets: list[Target], rounds: int) -> dict[str, Series]:
    """Lets the servers take turns, so that a slow spell of the machine hits all of them alike."""
    requests = choice.calls.requests(FULL)
    series = {target.server.name: Series(target.server.title, target.server.weaker) for target in targets}
    for target in targets:
        target.prepare(choice, requests)
    size = len(requests) // rounds
    for number in range(rounds):
        # The calls keep their order, because a later XTRIM leaves an earlier one nothing to do.
        share = requests[number * size:(number + 1) * size] if choice.writes else requests
        for turn in range(len(targets)):
            target = targets[(number + turn) % len(targets)]
            wait_until_idle([each.server for each in targets])
            series[target.server.name].samples.append(target.measure(share, choice.writes))
    return series


def main() -> Results:
    """Runs the sweep."""
    rows = read_rows()
    parser = argparse.ArgumentParser(prog="python3 -m benchmarks.sweep", description=__doc__)
    parser.add_argument("--commands", nargs="+", type=str.upper, choices=[row.name for row in rows], metavar="NAME",
                        help="The commands to send (default: all).")
    parser.add_argument("--shapes", nargs="+", choices=SHAPES, default=list(SHAPES),
                        help="Small values, a large one, or many keys or members in one call (default: all).")
    parser.add_argument("--spread", action="store_true",
                        help="Clients at all of Syncline's nodes, instead of the one that leads the keys.")
    options = parse_options(parser, seconds=0.25, warmup=0.25)
    if options.rounds > FULL.large_keys:
        parser.error(f"--rounds must be at most {FULL.large_keys}.")
    rows = [row for row in rows if not options.commands or row.name in options.commands]
    with bench(options, [Majority], "sweep") as (servers, generator, results):
        if not isinstance(servers[-1], Majority):
            raise BenchError(" ".join(results.failures) or "The sweep needs valkey-server. Put it on the path.")
        choices = choose(rows, options.shapes, Trial(servers[-1].ports[0]))
        targets = [Target(server, generator, options.spread) for server in servers]
        for number, choice in enumerate(choices, start=1):
            try:
                results.loads[choice.calls.title] = series = run_rounds(choice, targets, options.rounds)
                print(f"{number} of {len(choices)}: {text_line(choice.calls.title, series)}", flush=True)
            except FAILURES as error:
                results.failures.append(f"The load {choice.calls.title} failed. {error}")
    timed = {choice.calls.row for choice in choices}
    (options.output / "sweep.txt").write_text(text := ranking(results, [row.name for row in rows if row not in timed]))
    print(f"\n{text}")
    return results


if __name__ == "__main__":
    exit_after(main)
