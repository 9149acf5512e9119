# SPDX-License-Identifier: Apache-2.0
"""Measures Syncline's locks, queues and cache beside the peers that are installed, and writes a report."""

import argparse

from .bench import FAILURES, bench, exit_after, parse_options
from .loads import LOADS, Load
from .measure import Generator, wait_until_idle
from .report import report, text_table
from .results import Results, Series, figure
from .servers.base import Server
from .servers.etcd import Etcd
from .servers.majority import Majority
from .servers.nats import NATS
from .servers.rabbitmq import RabbitMQ
from .servers.resp import Floor, Redis, Valkey

PEERS = {peer.name.lower(): peer for peer in (Floor, Etcd, NATS, RabbitMQ, Majority, Valkey, Redis)}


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


def main() -> Results:
    """Runs the comparison."""
    parser = argparse.ArgumentParser(prog="python3 -m benchmarks.compare", description=__doc__)
    names = list(dict.fromkeys([load.bench for load in LOADS] + [load.name for load in LOADS]))
    parser.add_argument("--loads", nargs="+", choices=names, default=names, metavar="NAME",
                        help="The benches or loads to run, out of: %(choices)s.")
    parser.add_argument("--peers", nargs="*", type=str.lower, choices=PEERS, default=list(PEERS), metavar="NAME",
                        help="The servers to compare with, out of: %(choices)s.")
    options = parse_options(parser, seconds=3.0, warmup=1.0)
    loads = [load for load in LOADS if load.name in options.loads or load.bench in options.loads]
    peers = [peer for name, peer in PEERS.items()
             if name in options.peers and any(load.kind in peer.kinds for load in loads)]
    with bench(options, peers, "results") as (servers, generator, results):
        run_rounds(loads, servers, generator, results)
    report(results).save(options.output)
    print(f"\n{text_table(results)}")
    print(f"The report is in {options.output / 'report.html'} and {options.output / 'report.md'}.")
    return results


if __name__ == "__main__":
    exit_after(main)
