# SPDX-License-Identifier: Apache-2.0
"""Measures Syncline's locks, queues and cache beside the peers that are installed, and writes a report."""

import argparse
import contextlib
import dataclasses
import json
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from .delay import delay
from .loads import LOADS, Load
from .measure import Generator, wait_until_idle
from .report import report, text_table
from .results import Results, Series, describe_machine, figure
from .servers.base import BenchError, Server
from .servers.etcd import Etcd
from .servers.nats import NATS
from .servers.rabbitmq import RabbitMQ
from .servers.resp import Floor, OldSyncline, Redis, Syncline, Valkey

PEERS = {peer.name.lower(): peer for peer in (Floor, Etcd, NATS, RabbitMQ, Valkey, Redis)}
FAILURES = (BenchError, OSError, subprocess.SubprocessError)
LONGEST_SECONDS = 600
LONGEST_DELAY_MS = 50


def parse_options() -> argparse.Namespace:
    """Returns the checked options, with `loads` as objects."""
    parser = argparse.ArgumentParser(prog="python3 -m benchmarks.compare", description=__doc__)
    for name, default, meaning in [
        ("rounds", 3, "The number of measurements of each server under each load"),
        ("seconds", 3.0, "The length of each measurement"),
        ("warmup", 1.0, "The seconds of load before each measurement"),
        ("link-ms", 0.0, "The delay of each link between two nodes, each way"),
        ("sync-ms", 0.0, "The length of a pause that takes the place of each sync, or 0 for real syncs"),
        ("syncline", Path(os.environ.get("SYNCLINE_BINARY", ".build/release/syncline")), "The program to measure"),
        ("output", Path(".build-bench"), "The folder for the report, whose disk the servers also use"),
    ]:
        parser.add_argument(f"--{name}", type=type(default), default=default, help=f"{meaning} (default: %(default)s).")
    parser.add_argument("--old", type=Path, metavar="PROGRAM", help="An older Syncline to compare with.")
    names = list(dict.fromkeys([load.bench for load in LOADS] + [load.name for load in LOADS]))
    parser.add_argument("--loads", nargs="+", choices=names, default=names, metavar="NAME",
                        help="The benches or loads to run, out of: %(choices)s.")
    parser.add_argument("--peers", nargs="*", type=str.lower, choices=PEERS, default=list(PEERS), metavar="NAME",
                        help="The servers to compare with, out of: %(choices)s.")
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
    options.loads = [load for load in LOADS if load.name in options.loads or load.bench in options.loads]
    return options


def start_servers(options: argparse.Namespace, data: Path, stack: contextlib.ExitStack,
                  results: Results) -> list[Server]:
    """Returns the servers that run. A peer that does not start is noted, and the others are still measured."""
    wanted = [peer for name, peer in PEERS.items()
              if name in options.peers and any(load.kind in peer.kinds for load in options.loads)]
    old = [(OldSyncline, options.old)] if options.old else []
    servers = []
    for kind, program in [(Syncline, options.syncline), *old, *((peer, peer.find()) for peer in wanted)]:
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


def run_rounds(loads: list[Load], servers: list[Server], generator: Generator, results: Results) -> None:
    """Lets the servers take turns, so that a slow spell of the machine hits all of them alike."""
    for load in loads:
        results.loads[load.name] = {server.name: Series(server.title, server.weaker)
                                    for server in servers if load.kind in server.kinds}
    for number in range(results.rounds):
        for load in loads:
            print(f"Round {number + 1} of {results.rounds}: {load.title}")
            rows = results.loads[load.name]
            able = [server for server in servers if server.name in rows]
            for turn in range(len(able)):
                server = able[(number + turn) % len(able)]
                server.first_node = number
                wait_until_idle(servers)
                try:
                    sample = generator.measure(server, load, f"{load.name}-{number}")
                except FAILURES as error:
                    # The median of only the good rounds would flatter the server.
                    del rows[server.name]
                    results.failures.append(f"{server.name} failed under the load {load.name}. {error}")
                    continue
                rows[server.name].samples.append(sample)
                print(f"  {server.name:14}{figure(sample.rate):>10} per second", flush=True)


def main() -> None:
    """Runs the comparison. The exit status is 1 if a server failed."""
    options = parse_options()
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
        run_rounds(options.loads, start_servers(options, data, stack, results), generator, results)
    (options.output / "results.json").write_text(json.dumps(dataclasses.asdict(results), indent=1) + "\n")
    report(results).save(options.output)
    print(f"\n{text_table(results)}")
    print(f"The report is in {options.output / 'report.html'} and {options.output / 'report.md'}.")
    if results.failures:
        raise BenchError("\n".join(results.failures))


if __name__ == "__main__":
    try:
        main()
    except FAILURES as failure:
        sys.exit(f"bench: {failure}")
