# SPDX-License-Identifier: Apache-2.0
"""Prints what a job costs on three nodes with the default settings, when its workers use Sentinel's node."""

import argparse
import contextlib
import statistics
import time
from collections.abc import Iterable

from harness import Cluster, Node
from support.certificates import metric, settled
from support.growth import begun

from .cache_figures import heading, rate, ratio, row
from .workers import run_jobs

# The jobs of one round.
LIBRARIES = {"bullmq": 2_000, "rq": 500}
# A leader follows its writers after 10 s.
FOLLOWING_SECONDS = 13
# A node publishes its counts four times a second.
PUBLISHING_SECONDS = 0.3


def named_node(cluster: Cluster) -> Node:
    """Returns Sentinel's node, after it has taken writes for so long that a leader may have followed them."""
    port = int(cluster[0].resp().must("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "syncline")[1])
    node: Node = next(each for each in cluster if each.port == port)
    client, end = node.resp(), time.monotonic() + FOLLOWING_SECONDS
    while time.monotonic() < end:
        client.must("INCR", "count")
    return node


def entries(cluster: Iterable[Node]) -> float:
    time.sleep(PUBLISHING_SECONDS)
    return float(sum(metric(node, "raft_proposals_total") for node in cluster))


def measure(node: Node, library: str, backlog: int) -> tuple[float, float]:
    """Returns the jobs a second, and the log entries of a job."""
    node.resp().must("FLUSHALL")
    marks: list[tuple[int, float]] = []
    jobs = run_jobs(library, [node.port] * 3, backlog, later=0,
                    at_gate=lambda left: marks.append((left, entries(node.cluster))))
    [(left, before)] = marks
    return jobs, (entries(node.cluster) - before) / left


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--old", required=True, help="The program to compare with.")
    parser.add_argument("--rounds", type=int, default=3, choices=range(2, 101), metavar="N")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        nodes = []
        for binary in options.old, None:
            cluster = stack.enter_context(Cluster(3, binary=binary))
            cluster.start()
            begun(cluster)
            settled(cluster)
            nodes.append(named_node(cluster))
        heading("Two workers", "Old jobs", "Jobs", "Ratio", "Old entries of a job", "Entries of a job")
        for library, backlog in LIBRARIES.items():
            old, new = zip(*[[measure(node, library, backlog) for node in nodes] for _ in range(options.rounds)])
            (old_rates, old_entries), (rates, new_entries) = zip(*old), zip(*new)
            row(library, rate(old_rates), rate(rates), ratio(rates, old_rates),
                *(f"{statistics.median(each):.1f}" for each in (old_entries, new_entries)))


if __name__ == "__main__":
    main()
