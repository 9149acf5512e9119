# SPDX-License-Identifier: Apache-2.0
"""Sends the largest requests to a node with a million keys, and fails if one keeps a loop from its sockets too long.

A second connection sends PINGs meanwhile. The figure is the most processor time that the loops used during one PING,
so other work on the machine does not count. Each request is sent three times, and the median is judged.
"""

import argparse
import contextlib
import statistics
import sys
import time
from collections.abc import Iterator, Sequence
from multiprocessing import get_context
from pathlib import Path

from harness import Cluster
from harness.client import Refusal
from harness.node import Node

BAR = 50
Command = Sequence[str | bytes | int]


def loop_time(node: Node) -> float:
    """Returns the milliseconds of processor time that the node's event loops have used."""
    nanoseconds = 0
    for thread in Path(f"/proc/{node.process.pid}/task").iterdir():
        # Other threads come and go.
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if "NIO-ELT" in (thread / "comm").read_text():
                nanoseconds += int((thread / "schedstat").read_text().split()[0])
    return nanoseconds / 1e6


def pipeline(node: Node, commands: Sequence[Command]) -> None:
    client = node.resp()
    for first in range(0, len(commands), 500):
        part = commands[first:first + 500]
        for command in part:
            client.send(*command)
        refusals = [reply for reply in [client.reply() for _ in part] if isinstance(reply, Refusal)]
        if refusals:
            sys.exit(f"{commands[0][0]!r} was refused: {refusals[0]}")


def stall(node: Node, commands: Sequence[Command]) -> float:
    other, longest, after = node.resp(), 0.0, 50
    # A thread would keep the PING's answer waiting for the interpreter, and the loop's work meanwhile would count.
    work = get_context("fork").Process(target=pipeline, args=(node, commands))
    work.start()
    while after > 0:
        before = loop_time(node)
        other.must("PING")
        longest = max(longest, loop_time(node) - before)
        time.sleep(0.002)
        after -= not work.is_alive()
    if work.exitcode:
        sys.exit(work.exitcode)
    return longest


def transaction(commands: Sequence[Command]) -> list[Command]:
    return [("MULTI",), *commands, ("EXEC",)]


def cases(keys: Sequence[str]) -> Iterator[tuple[str, Sequence[Command], Sequence[Command]]]:
    """Yields each request's name, the commands that prepare it, and its own."""
    def fill(names: Sequence[str], value: bytes, step: int = 2_000) -> list[Command]:
        return [("MSET", *(word for name in names[first:first + step] for word in (name, value)))
                for first in range(0, len(names), step)]

    many, long = keys[:65_000], [f"long:{number}" for number in range(7)]
    value, small = b"x" * (8 << 20), b"v" * 50
    yield "KEYS that finds 100,000 keys", fill(keys, small), [("KEYS", "key:00*")]
    yield "SCAN of 10,000 keys", [], [("SCAN", 0, "COUNT", 10_000)]
    yield "MGET of 4,000 keys", [], [("MGET", *keys[:4_000])]
    yield "MGET of 65,000 keys", [], [("MGET", *many)]
    yield "MSET of 4,000 keys", [], fill(keys[:4_000], b"w", 4_000)
    yield "MSET of 32,000 keys", [], fill(keys[:32_000], b"w", 32_000)
    yield "DEL of 65,000 keys", fill(many, small), [("DEL", *many)]
    yield "MULTI of 4,000 keys", [], transaction([("APPEND", key, "x") for key in keys[:4_000]])
    yield "MULTI of 65,000 commands", [], transaction([("SET", key, "x") for key in [*keys[:1_000]] * 65])
    yield "MSET of 24 MiB", [], fill(long[:3], value)
    yield "MGET of 56 MiB", fill(long, value, 1), [("MGET", *long)]
    yield "MULTI that reads 56 MiB", [], transaction([("GET", key) for key in long])
    yield "Script that returns 56 MiB", [], [("EVAL", "return redis.call('MGET', unpack(KEYS))", 7, *long)]
    rows = "[" + ",".join(f'{{"id":{number}}}' for number in range(150_000)) + "]"
    yield "Script that decodes 2 MB of JSON", [], [("EVAL", "return #cjson.decode(ARGV[1])", 0, rows)]
    dense = "local a = 0 " + "a=a+1 " * 40_000
    yield "Script of 240 KB", [], [("EVAL", f"return loadstring([[{dense}]])()", 0)]
    bodies: list[Command] = [("QUEUE.PUBLISHMANY", "long", *[b"m" * (1 << 20)] * 7)]
    yield "Publish of 7 MiB", [], bodies
    yield "Receive of 7 MiB", bodies, [("QUEUE.RECEIVE", "long", "COUNT", 7, "MAXBYTES", 8 << 20)]
    messages: list[Command] = [("QUEUE.PUBLISHMANY", "short", *["m"] * 1_000)] * (len(keys) // 1_000)
    yield "Purge of a million messages", messages, [("QUEUE.PURGE", "short")]
    yield "FLUSHALL", fill(keys, small), [("FLUSHALL",)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", help="The text that the name of a request must contain.")
    only, worst = parser.parse_args().only, 0.0
    with Cluster(1, flags=["--request-timeout-ms", 30_000]) as cluster:
        cluster.start()
        node = cluster[0]
        for name, preparation, commands in cases([f"key:{number:07}" for number in range(1_000_000)]):
            times = []
            for attempt in range(3 if only in name else 1):
                # Only what a request removes has to be stored again.
                if attempt == 0 or commands[0][0] in ("DEL", "QUEUE.RECEIVE", "QUEUE.PURGE", "FLUSHALL"):
                    pipeline(node, preparation)
                times.append(stall(node, commands) if only in name else 0)
            worst = max(worst, statistics.median(times))
            if only in name:
                print(f"{name:34} {statistics.median(times):4.0f} ms, at most {max(times):4.0f}", flush=True)
    sys.exit(f"A request kept a loop from its sockets for more than {BAR} ms." if worst > BAR else 0)


if __name__ == "__main__":
    main()
