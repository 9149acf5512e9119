# SPDX-License-Identifier: Apache-2.0
"""The comparison and the sweep share these options, and start and end their servers in this way."""

import argparse
import contextlib
import dataclasses
import json
import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from .delay import delay
from .measure import Generator
from .results import Results, describe_machine
from .servers.base import BenchError, Server
from .servers.resp import OldSyncline, Syncline

FAILURES = (BenchError, OSError, subprocess.SubprocessError)
LONGEST_SECONDS = 600
LONGEST_DELAY_MS = 50


def parse_options(parser: argparse.ArgumentParser, seconds: float, warmup: float) -> argparse.Namespace:
    """Adds the shared options to a parser, and returns all options checked."""
    for name, default, meaning in [
        ("rounds", 3, "The number of measurements of each server under each load"),
        ("seconds", seconds, "The length of each measurement"),
        ("warmup", warmup, "The seconds of load before each measurement"),
        ("link-ms", 0.0, "The delay of each link between two nodes, each way"),
        ("sync-ms", 0.0, "The length of a pause that takes the place of each sync, or 0 for real syncs"),
        ("syncline", Path(os.environ.get("SYNCLINE_BINARY", ".build/release/syncline")), "The program to measure"),
        ("output", Path(".build-bench"), "The folder for the report, whose disk the servers also use"),
    ]:
        parser.add_argument(f"--{name}", type=type(default), default=default, help=f"{meaning} (default: %(default)s).")
    parser.add_argument("--old", type=Path, metavar="PROGRAM", help="An older Syncline to compare with.")
    options = parser.parse_args()
    if options.rounds < 1:
        parser.error("--rounds must be at least 1.")
    if not (0.01 <= options.seconds <= LONGEST_SECONDS and 0 <= options.warmup <= LONGEST_SECONDS):
        parser.error(f"--seconds must be from 0.01 to {LONGEST_SECONDS}, and --warmup from 0 to {LONGEST_SECONDS}.")
    if not all(0 <= each <= LONGEST_DELAY_MS for each in (options.link_ms, options.sync_ms)):
        parser.error(f"--link-ms and --sync-ms must be from 0 to {LONGEST_DELAY_MS}.")
    if not options.syncline.is_file():
        parser.error(f"{options.syncline} does not exist; run: make build")
    if options.old and not options.old.is_file():
        parser.error(f"{options.old} does not exist.")
    if os.environ.get("PROTECTED"):
        parser.error("The comparison runs without TLS. With PROTECTED, choose BENCH=locks, queues or cache.")
    return options


def start_servers(options: argparse.Namespace, peers: Sequence[type[Server]], data: Path, stack: contextlib.ExitStack,
                  results: Results) -> list[Server]:
    """Returns the servers that run. A peer that does not start is noted, and the others are still measured."""
    programs: dict[type[Server], str | None] = {Syncline: options.syncline}
    programs |= {OldSyncline: options.old} if options.old else {}
    programs |= {peer: peer.find() for peer in peers}
    servers: list[Server] = []
    for kind, program in programs.items():
        name = kind.needed or kind.name
        print(f"{kind.name} is starting." if program else f"{name} is not installed.", flush=True)
        if not program:
            results.missing.append(name)
            continue
        server = kind(os.path.abspath(program), data / kind.name)
        stack.callback(server.stop)
        try:
            server.start()
        except FAILURES as error:
            if kind is Syncline:
                raise
            server.stop()
            results.failures.append(f"{server.name} did not start. {error}")
            continue
        servers.append(server)
        results.setups[server.title] = server.setup
    return servers


@contextlib.contextmanager
def bench(options: argparse.Namespace, peers: Sequence[type[Server]],
          name: str) -> Iterator[tuple[list[Server], Generator, Results]]:
    """Runs Syncline and the peers, and afterwards saves the results under this name."""
    for ending in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(ending, lambda number, _: sys.exit(128 + number))
    options.output.mkdir(parents=True, exist_ok=True)
    with contextlib.ExitStack() as stack:
        # The system's temporary folder may be in memory, where a sync costs nothing.
        folder = tempfile.TemporaryDirectory(prefix="data-", dir=options.output.resolve(), ignore_cleanup_errors=True)
        data = Path(stack.enter_context(folder))
        if options.link_ms or options.sync_ms:
            delay(data, options.link_ms, options.sync_ms)
        machine = describe_machine(data, options.link_ms, options.sync_ms)
        print(machine, flush=True)
        results = Results(machine, options.rounds, options.seconds, options.warmup)
        generator = Generator(data, options.warmup, options.seconds)
        yield start_servers(options, peers, data, stack, results), generator, results
    (options.output / f"{name}.json").write_text(json.dumps(dataclasses.asdict(results), indent=1) + "\n")


def exit_after(main: Callable[[], Results]) -> None:
    """The exit status is 1 if a server failed."""
    try:
        if failures := main().failures:
            raise BenchError("\n".join(failures))
    except FAILURES as failure:
        sys.exit(f"bench: {failure}")
