# SPDX-License-Identifier: Apache-2.0
"""Measures what messages, keys and connections cost a node, what it gives back, and its peak under a limit.

The part `export` measures the command line instead.
Memory is that of the process without mapped files. The last three parts need the right to make a control group.
"""

import argparse
import contextlib
import itertools
import os
import re
import resource
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import HOST, Client, Cluster, Node, Refusal, eventually, spawn
from support.redis_server import redis_server

from .stall_run import Command, loop_time

MIB, BATCH, MANY, LIMIT = 1 << 20, 200, 1_000_000, 256 << 20
# The retention and the deduplication window of an SQS queue.
QUEUE = ("QUEUE.DECLARE", "jobs", "TTL", 345_600_000, "DEDUP", 300_000)
PURGE, DELETE = ("QUEUE.PURGE", "jobs"), ("QUEUE.DELETE", "jobs")
# Each load has its preparation, its command for one entry, and its removal.
LOADS: dict[str, tuple[Command, Callable[[int], Command], Command]] = {
    "standard": (QUEUE, lambda _: ("QUEUE.PUBLISH", "jobs", "x" * 100), PURGE),
    "fifo": (QUEUE, lambda n: ("QUEUE.PUBLISH", "jobs", "x" * 100, "KEY", f"{n:036}", "ID", f"{n:064}"), DELETE),
    "keys": (("PING",), lambda n: ("SET", f"key:{n:012}", "x" * 100, "EX", 3_600), ("FLUSHALL",)),
}


def report(what: str, figure: float) -> None:
    print(f"{figure:9.2f}  {what}", flush=True)


def memory(node: Node) -> int:
    return int(Path(f"/proc/{node.process.pid}/status").read_text().split("RssAnon:")[1].split()[0]) << 10


def refusals(client: Client, command: Callable[[int], Command], first: int) -> list[Refusal]:
    lines = (" ".join(map(str, command(number))) + "\r\n" for number in range(first, first + BATCH))
    client.socket.sendall("".join(lines).encode())
    return [reply for reply in [client.reply() for _ in range(BATCH)] if isinstance(reply, Refusal)]


def burst(name: str) -> None:
    preparation, command, removal = LOADS[name]
    with Cluster(1) as cluster:
        cluster.start()
        node, client, longest = cluster[0], cluster[0].resp(), 0.0
        client.must(*preparation)
        idle = memory(node)
        for first in range(0, MANY, BATCH):
            before = loop_time(node)
            if refused := refusals(client, command, first):
                sys.exit(refused[0])
            longest = max(longest, loop_time(node) - before)
        report(f"{name}: milliseconds of the loops for the slowest batch of {BATCH}", longest)
        grown = memory(node) - idle
        report(f"{name}: bytes for each entry as the burst ends", grown / MANY)
        time.sleep(30)
        report(f"{name}: bytes for each entry 30 s later", (memory(node) - idle) / MANY)
        client.must(*removal)
        time.sleep(60)
        report(f"{name}: share that is still held a minute after {removal[0]!s}", (memory(node) - idle) / grown)


def connections() -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with Cluster(1) as cluster:
        cluster.start()
        idle, clients = memory(cluster[0]), [cluster[0].resp() for _ in range(3_000)]
        for size in 100, 20_000:
            for client in clients:
                client.must("ECHO", "x" * size)
            time.sleep(25)
            each = (memory(cluster[0]) - idle) / len(clients) / 1024
            report(f"KiB for an idle connection after a command of {size} bytes", each)


@contextlib.contextmanager
def control_group(name: str) -> Iterator[Path]:
    """Makes a group within this process's own, so that the limits of that one hold too."""
    own = dict(line.split(":", 2)[1:] for line in Path("/proc/self/cgroup").read_text().splitlines())
    kind, file = ("memory", "memory.limit_in_bytes") if "memory" in own else ("", "memory.max")
    group = Path(f"/sys/fs/cgroup/{kind}{own[kind]}/syncline-{os.getpid()}-{name}")
    group.mkdir()
    try:
        (group / file).write_text(str(LIMIT))
        yield group
    finally:
        group.rmdir()


def confine(stack: contextlib.ExitStack, cluster: Cluster, nodes: int) -> Cluster:
    """Gives the first nodes the limit, and leaves it to the stack to end the cluster."""
    groups = [stack.enter_context(control_group(str(number))) for number in range(nodes)]
    stack.enter_context(cluster)
    for node, group in zip(cluster, groups):
        launch = f'#!/bin/sh\necho $$ >{group}/cgroup.procs && exec {node.binary} "$@"\n'
        node.binary = cluster.write(f"limited-{node.name}", launch)
        os.chmod(node.binary, 0o700)
    return cluster


def fill_and_empty(node: Node, name: str) -> None:
    preparation, command, removal = LOADS[name]
    client, refused = node.resp(), 0
    client.must(*preparation)
    for first in itertools.count(0, BATCH):
        if found := refusals(client, command, first):
            refused += 1
            time.sleep(0.3)
        if refused == 20:
            print(f"After {first} entries: {found[0]}")
            break
    assert node.process.poll() is None, "The kernel has killed the node."
    node.kill()
    node.start()
    client = node.resp()
    eventually("the removal is taken", lambda: not isinstance(client(*removal), Refusal))
    # The next load should find the node empty, but how much it gives back is a figure.
    with contextlib.suppress(AssertionError):
        eventually("the memory is given back", lambda: memory(node) < LIMIT / 4, within=60)
    eventually("new data is taken", lambda: client("SET", "again", 1) == "OK")


def peak(node: Node, ended: threading.Event) -> int:
    most = 0
    while not ended.wait(0.005):
        # The node is gone for a moment when it is restarted.
        with contextlib.suppress(OSError, IndexError, AttributeError):
            most = max(most, memory(node))
    return most


def limit(size: int, limited: int) -> None:
    """The first nodes of the cluster have the limit, and the first of all is killed when they are full."""
    with contextlib.ExitStack() as stack:
        cluster = confine(stack, Cluster(size, flags=["--cache-store-bytes", "1GiB"]), nodes=limited)
        cluster.start()
        for name in "fifo", "keys":
            ended = threading.Event()
            with ThreadPoolExecutor() as pool:
                peaks = [pool.submit(peak, node, ended) for node in cluster[:limited]]
                try:
                    fill_and_empty(cluster[0], name)
                finally:
                    ended.set()
            assert all(node.process.poll() is None for node in cluster), "The kernel has killed a node."
            most = max(each.result() for each in peaks) / LIMIT
            report(f"{name}: peak against the limit of {limited} of {size} nodes", most)


def export_peak(keys: int) -> int:
    """Returns the most KiB that the command was seen to hold. Every tenth key is a hash of ten fields."""
    def command(number: int) -> Command:
        pairs = (word for field in range(10) for word in (field, "x" * 100))
        return LOADS["keys"][1](number) if number % 10 else ("HSET", f"hash:{number}", *pairs)

    with Cluster(1) as cluster, redis_server(cluster.folder) as (port, real):
        cluster.start()
        client, most = cluster[0].resp(), 0
        for first in range(0, keys, BATCH):
            if refused := refusals(client, command, first):
                sys.exit(refused[0])
        words = ["cache", "export", f"redis://{HOST}:{port}", "--endpoint", cluster[0].endpoint]
        with spawn(cluster.binary, *words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            while process.poll() is None:
                status = Path(f"/proc/{process.pid}/status").read_text()
                most = max([most, *map(int, re.findall(r"RssAnon:\s*(\d+)", status))])
                time.sleep(0.01)
        assert process.returncode == 0 and real.dbsize() == keys, "The export has failed."
        return most


def export() -> None:
    for keys in 20_000, 200_000:
        report(f"export: MiB at the peak for {keys} keys", export_peak(keys) / 1_024)


def main() -> None:
    others: dict[str, Callable[[], None]] = {
        "connections": connections, "export": export, "limit": lambda: limit(size=1, limited=1),
        "replicas": lambda: limit(size=3, limited=3), "follower": lambda: limit(size=3, limited=1)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", help=f"Some of {', '.join([*LOADS, *others])}.")
    for part in parser.parse_args().parts or [*LOADS, *others]:
        if part in LOADS:
            burst(part)
        else:
            others[part]()


if __name__ == "__main__":
    main()
