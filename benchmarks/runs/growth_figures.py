# SPDX-License-Identifier: Apache-2.0
"""Measures what clients feel when members change, how fast a dead node is replaced, and what an idle node costs.

    growth_figures [scaling] [restart] [failover] [replace] [idle] [--seconds 10] [--mebibytes 1024]

Without a name it measures all five, which takes about eight minutes and needs a quiet machine. The clients are those of
checked_load.py, so a figure is printed only if nothing was lost.
"""

import argparse
import concurrent.futures
import os
import pathlib
import statistics
import time

from harness import Cluster, Node, eventually
from support.certificates import metric
from support.checked_load import READS, CheckedLoad, longest
from support.growth import ask_to_leave, at_rest, change, discard, has_left, join, member, status

BODY_BYTES = 256 << 10
# The driver gives the system shard only to a node that has been active for this long.
SYSTEM_SHARD_SECONDS = 60


def show(figure, value):
    print(f"{figure:<78}{value}", flush=True)


def fill(cluster, mebibytes):
    """Spreads messages over all shards. Their bodies lie on the disks, so memory does not limit the amount."""
    def publish(worker):
        client, body = cluster[worker % 3].resp(), os.urandom(BODY_BYTES)
        for number in range(worker, (mebibytes << 20) // BODY_BYTES, 4):
            eventually("a message is stored", lambda: not client("QUEUE.PUBLISH", f"ballast-{number % 128}", body, "ID",
                                                                 number).startswith(("BUSY", "UNAVAILABLE", "UNKNOWN")))

    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(publish, range(4)))
    client = cluster[0].resp()
    stats = [client("QUEUE.STATS", f"ballast-{number}") for number in range(128)]
    stored = sum(each[each.index("ready") + 1] for each in stats if isinstance(each, list))
    assert stored * BODY_BYTES == mebibytes << 20, f"only {stored} messages were stored"


def timed(action):
    began = time.monotonic()
    action()
    return began, time.monotonic()


def scaling():
    def rate(span):
        return len(load.between(*span)) / (span[1] - span[0])

    def steady():
        return timed(lambda: time.sleep(options.seconds))

    def grow():
        change(cluster, "PATCH", body={"moves": True})
        # The questions take time from the clients, which are threads of this process.
        at_rest(cluster, load=load, pause=1)

    def shrink():
        for node in nodes:
            ask_to_leave(node)
        for node in nodes:
            has_left(node)

    mebibytes = options.mebibytes // 4
    with Cluster(3, seeded=True) as cluster:
        cluster.start()
        fill(cluster, mebibytes)
        at_rest(cluster)
        with CheckedLoad(cluster, pause=0) as load:
            three = steady()
            # Two more processes on the same cores cost throughput by themselves, so that is measured apart.
            change(cluster, "PATCH", body={"moves": False})
            nodes = join(cluster, 2)
            spans = [(steady(), timed(step)) for step in (grow, shrink)]
    show(f"3 → 5 → 3 with {mebibytes} MiB: requests that failed for good · longest",
         f"0 of {len(load.requests)} · {longest(load.requests) * 1000:.0f} ms")
    show("two nodes have joined and nothing moves yet: throughput against three nodes",
         f"{rate(spans[0][0]) / rate(three):.2f} ({rate(spans[0][0]):.0f} of {rate(three):.0f} requests/s)")
    for name, (before, during) in zip(("3 → 5", "5 → 3"), spans):
        show(f"{name}, which took {during[1] - during[0]:.1f} s: longest request · before",
             f"{longest(load.between(*during)) * 1000:.0f} ms · {longest(load.between(*before)) * 1000:.0f} ms")
        show(f"{name}: throughput against before",
             f"{rate(during) / rate(before):.2f} ({rate(during):.0f} of {rate(before):.0f} requests/s)")


def restart():
    def longest_write(span):
        return longest(request for request in load.between(*span) if request.command not in READS) * 1000

    def restart_and_settle(node):
        node.restart()
        # The node takes its shards back meanwhile.
        time.sleep(options.seconds / 3)

    with Cluster(3) as cluster:
        cluster.start()
        with CheckedLoad(cluster) as load:
            before = timed(lambda: time.sleep(options.seconds / 2))
            spans = [timed(lambda node=node: restart_and_settle(node)) for node in cluster]
    show("a planned restart of each of three nodes: longest write · before",
         f"{', '.join(f'{longest_write(span):.0f}' for span in spans)} ms · {longest_write(before):.0f} ms")


def failover() -> None:
    keys = [f"page:{number}" for number in range(256)]

    def lost_leases(nodes: list[Node]) -> int:
        return int(sum(metric(node, "cache_lease_losses_total") for node in nodes))

    def wait_for_writes(dead: Node, others: list[Node]) -> float:
        # A write has to wait longest for a key of which the dead node has a copy.
        dead.resp().must("MGET", *keys)
        writers = [node.resp() for node in others]

        def write_all() -> None:
            dead.kill()
            for number, key in enumerate(keys):
                writers[number % 2].send("SET", key, 1)
            assert all(writers[number % 2].reply() == "OK" for number in range(len(keys))), "a write has failed"

        began, ended = timed(write_all)
        return float(ended - began)

    waits, losses = [], 0
    with Cluster(3) as cluster:
        cluster.start()
        with CheckedLoad(cluster) as load:
            for dead in 3 * list(cluster):
                # The nodes take their shards back, and return to short leases.
                time.sleep(1.5 * options.seconds)
                others = [node for node in cluster if node is not dead]
                before = lost_leases(others)
                waits.append(wait_for_writes(dead, others))
                load.advance()
                losses += lost_leases(others) - before
                dead.start()
    show("kill -9 of each node, three times: until keys take writes, median · longest",
         f"{statistics.median(waits):.2f} s · {max(waits):.2f} s")
    show("meanwhile: longest request · caches that the other nodes lost", f"{longest(load.requests):.2f} s · {losses}")


def replace():
    with Cluster(3, seeded=True) as cluster:
        cluster.start()
        change(cluster, "PATCH", body={"moves": False, "replace_after_ms": 5_000})
        (spare,), joined = join(cluster), time.monotonic()
        fill(cluster, options.mebibytes)
        time.sleep(max(0, joined + SYSTEM_SHARD_SECONDS - time.monotonic()))
        assert member(cluster, spare.name)["copies"] == 0, "the spare node has copies already"
        dead = cluster[1]
        dead.kill()
        discard(dead)
        eventually("the grace period is over", lambda: (member(cluster, dead.name) or {}).get("membership") != "active")

        def is_whole():
            view = status(spare)
            copies = next(each["copies"] for each in view["nodes"] if each["self"])
            return copies == view["shards"] and not view["moves"] and not view["missing_copies"]

        began, ended = timed(lambda: eventually("all copies are there", is_whole, within=240))
    show(f"a dead node with {options.mebibytes} MiB: all copies are there, after the grace period",
         f"{ended - began:.1f} s")


def idle():
    def processor_seconds(node):
        user, system = pathlib.Path(f"/proc/{node.process.pid}/stat").read_text().rpartition(")")[2].split()[11:13]
        return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")

    for shards in 16, 256:
        with Cluster(3, flags=["--shards", shards], seeded=True) as cluster:
            cluster.start()
            at_rest(cluster)
            time.sleep(options.seconds / 2)
            before = [processor_seconds(node) for node in cluster]
            time.sleep(options.seconds)
            shares = [(processor_seconds(node) - used) / options.seconds for node, used in zip(cluster, before)]
        show(f"three idle nodes with {shards} shards: share of a core", ", ".join(f"{each:.1%}" for each in shares))


FIGURES = {figure.__name__: figure for figure in (scaling, restart, failover, replace, idle)}
parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
parser.add_argument("figures", nargs="*")
parser.add_argument("--seconds", type=float, default=10, help="A steady state is watched for this long.")
parser.add_argument("--mebibytes", type=int, default=1024, help="The dead node holds this much, and others a quarter.")
options = parser.parse_intermixed_args()
if set(options.figures) - set(FIGURES) or options.seconds <= 0 or options.mebibytes < 0:
    parser.error(f"the figures are {', '.join(FIGURES)}, and the amounts must be positive")
for chosen in options.figures or FIGURES:
    FIGURES[chosen]()
