# SPDX-License-Identifier: Apache-2.0
"""Measures large scripts, pipelines and snapshots, and runs the libraries' large day under a memory limit.

The last part needs the right to make a control group.
"""

import argparse
import contextlib
import itertools
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import Cluster, Node, eventually
from support.certificates import metric, settled
from support.growth import begun

from .applications import APPLICATIONS
from .memory_figures import LIMIT, MIB, confine, peak, report
from .stall_run import Command, loop_time, pipeline, transaction


@contextlib.contextmanager
def running(nodes: int, *flags: object) -> Iterator[Cluster]:
    with Cluster(nodes, flags=flags) as cluster:
        cluster.start()
        begun(cluster)
        settled(cluster)
        yield cluster


def scripts() -> None:
    script = "for n = 1, ARGV[2] do redis.call('HSET', ARGV[1] .. n, 'state', 1) end"
    with running(1) as (node,):
        client, costs = node.resp(), []
        for keys in 400, 40_000:
            before = loop_time(node)
            for call in range(120_000 // keys):
                client.must("EVAL", script, 0, f"job:{keys}:{call}:", keys)
            costs.append((loop_time(node) - before) / 120)
            report(f"µs of the loop for a key in a script of {keys:,} keys", costs[-1])
        report("the second against the first", costs[1] / costs[0])


def syncs() -> None:
    def count(connections: int, commands: Sequence[Command], rounds: int = 1) -> float:
        clients, before = [node.resp() for _ in range(connections)], metric(node, "wal_fsync_seconds_count")
        for _ in range(rounds):
            # The commands must arrive together on any machine.
            node.pause()
            for client in clients:
                for command in commands:
                    client.send(*command)
            node.resume()
            assert all(isinstance(client.reply(), int) for client in clients for _ in commands)
        return float(metric(node, "wal_fsync_seconds_count") - before) / connections / rounds

    with running(1) as (node,):
        report("syncs for 200 pushes to 200 lists", count(1, [("RPUSH", number, 1) for number in range(200)]))
        limiter: list[Command] = [("INCR", "hot"), ("EXPIRE", "hot", 60)]
        report("syncs for INCR with EXPIRE of a hot key, 50 clients", count(50, limiter, rounds=4))


def longest_wait(node: Node, command: Command, until: Callable[[], bool]) -> tuple[float, float]:
    """Returns the milliseconds of the longest wait, and the most of them that the loop worked during one."""
    client, longest, held = node.resp(), 0.0, 0.0
    while not until():
        began, before = time.monotonic(), loop_time(node)
        client.must(*command)
        longest = max(longest, 1_000 * (time.monotonic() - began))
        held = max(held, loop_time(node) - before)
        time.sleep(0.002)
    return longest, held


def disturbances(cluster: Cluster) -> float:
    return float(sum(node.log().count("role changed") + metric(node, "cache_lease_losses_total") for node in cluster))


def largest() -> None:
    requests: dict[str, Sequence[Command]] = {
        "100,000 keys and 124 MiB": transaction([("SET", f"key:{number}", "x" * 1_300) for number in range(100_000)]),
        "SADD of a million members": [("SADD", "set", *range(1_000_000))],
    }
    for (name, commands), shards in itertools.product(requests.items(), (1, 16)):
        with running(3, "--key-shards", shards) as cluster, ThreadPoolExecutor() as pool:
            before = disturbances(cluster)
            cluster[0].resp().must("SESSION.OPEN", "ID", "other", "TTL", 3_000)
            began = time.monotonic()
            work = pool.submit(pipeline, cluster[0], commands)
            # A renewal fails if the session has expired.
            renewals = pool.submit(longest_wait, cluster[0], ("SESSION.RENEW", "other"), work.done)
            longest, _ = longest_wait(cluster[0], ("GET", "other"), work.done)
            work.result()
            renewals.result()
            report(f"seconds for {name} in {shards} shards", time.monotonic() - began)
            report("ms that another key's reader waited at most", longest)
            report("changes of role and lost cache leases meanwhile", disturbances(cluster) - before)


def high_water(node: Node) -> int:
    return int(Path(f"/proc/{node.process.pid}/status").read_text().split("VmHWM:")[1].split()[0])


def is_serving(node: Node) -> bool:
    try:
        return bool(node.resp()("PING") == "PONG")
    except OSError:
        return False


def loading() -> None:
    def write(first: int, end: int) -> None:
        pipeline(leader, [("SET", f"key:{number}", "x" * 1_000) for number in range(first, end)])

    def has_caught_up() -> bool:
        time.sleep(0.5)
        return bool(metric(away, "cache_store_bytes") == metric(leader, "cache_store_bytes"))

    with running(3, "--shards", 1, "--cache-store-bytes", "2GiB") as cluster:
        *_, away = nodes = sorted(cluster, key=lambda node: -metric(node, "raft_leader_shards"))
        leader = nodes[0]
        write(0, 900_000)
        away.stop()
        write(900_000, 1_020_000)
        # A snapshot releases the log only when that has half its size.
        write(0, 800_000)
        away.start(wait=False)
        eventually("the node answers", lambda: is_serving(away), 120)
        with ThreadPoolExecutor() as pool:
            work = pool.submit(eventually, "the node has caught up", has_caught_up, 300)
            _, held = longest_wait(away, ("PING",), work.done)
            work.result()
        assert metric(away, "raft_snapshots_installed_total"), "The node has caught up from the log."
        size = metric(away, "cache_store_bytes") / MIB
        report(f"ms of the loop while a shard of {size:.0f} MiB is loaded", held)
        report("that node's peak memory against its leader's", high_water(away) / high_water(leader))


def limited() -> None:
    with contextlib.ExitStack() as stack:
        cluster = confine(stack, Cluster(3), nodes=3)
        cluster.start()
        begun(cluster)
        ended = threading.Event()
        with ThreadPoolExecutor() as pool:
            peaks = [pool.submit(peak, node, ended) for node in cluster]
            try:
                for name in APPLICATIONS:
                    if name.startswith("large-"):
                        cluster[0].resp().must("FLUSHALL")
                        APPLICATIONS[name]([node.port for node in cluster])
            finally:
                ended.set()
        assert all(node.process.poll() is None for node in cluster), "The kernel has killed a node."
        report(f"the large day's peak against {LIMIT // MIB} MiB", max(each.result() for each in peaks) / LIMIT)


def main() -> None:
    parts = {part.__name__: part for part in (scripts, syncs, largest, loading, limited)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", help=f"Some of {', '.join(parts)}.")
    for name in parser.parse_args().parts or parts:
        parts[name]()


if __name__ == "__main__":
    main()
