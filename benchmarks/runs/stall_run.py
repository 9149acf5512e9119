# SPDX-License-Identifier: Apache-2.0
"""Sends the largest requests to a node with a million keys, and prints how long each keeps a loop from its sockets.

A second connection sends PINGs meanwhile. The figure is the most processor time that the loops used during one PING,
so other work on the machine does not count. Each request is sent three times, and the median is printed.
A request on collections may also be refused, if the refusal names a limit.
"""

import argparse
import contextlib
import re
import statistics
import sys
import time
from collections.abc import Iterator, Sequence
from multiprocessing import get_context
from pathlib import Path

from harness import Cluster
from harness.client import Refusal
from harness.node import Node
from support.growth import begun

from .members import ADD, COUNT, Command, additions, member

MILLION = 1_000_000
NAMES_A_LIMIT = re.compile(r"\d (MiB|members|arguments|bytes of memory)")


def loop_time(node: Node) -> float:
    """Returns the milliseconds of processor time that the node's event loops have used."""
    nanoseconds = 0
    for thread in Path(f"/proc/{node.process.pid}/task").iterdir():
        # Other threads come and go.
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if "NIO-ELT" in (thread / "comm").read_text():
                nanoseconds += int((thread / "schedstat").read_text().split()[0])
    return nanoseconds / 1e6


def pipeline(node: Node, commands: Sequence[Command], may_refuse: bool = False) -> None:
    client = node.resp()
    for first in range(0, len(commands), 500):
        part = commands[first:first + 500]
        for command in part:
            client.send(*command)
        replies = [client.reply() for _ in part]
        if part[-1][0] == "EXEC" and isinstance(replies[-1], list):
            replies += replies.pop()
        refusals = [reply for reply in replies if isinstance(reply, Refusal)]
        if refusals and may_refuse and NAMES_A_LIMIT.search(refusals[0]):
            print(f"  The next request was refused: {refusals[0]}", flush=True)
        elif refusals:
            sys.exit(f"{commands[0][0]!r} was refused: {refusals[0]}")


def stall(node: Node, commands: Sequence[Command], may_refuse: bool = False) -> float:
    other, longest, after = node.resp(), 0.0, 50
    # A thread would keep the PING's answer waiting for the interpreter, and the loop's work meanwhile would count.
    work = get_context("fork").Process(target=pipeline, args=(node, commands, may_refuse))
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


def collection_cases(kind: str, turn: int) -> Iterator[tuple[str, int, Sequence[Command]]]:
    """Yields each request's name, the members that the key `large` must have before it, and its commands.

    Each turn adds and removes other members, so that none finds its work done.
    """
    def request(line: str, size: int = MILLION) -> tuple[str, int, Sequence[Command]]:
        return f"{kind} of {size:,}: {line}", size, [line.split()]

    title = f"{kind} of {MILLION:,}"
    new = (2 + turn) * MILLION
    whole, *others = {
        "hash": ["HGETALL large", "HKEYS large", "HSCAN large 0 COUNT 1000000", "HRANDFIELD large 8000 WITHVALUES"],
        "set": ["SMEMBERS large", "SRANDMEMBER large -1000000", "SPOP large 8000", "SPOP large 400000"],
        "sorted set": ["ZRANGE large 0 -1 WITHSCORES", "ZREVRANGEBYSCORE large +inf -inf", "ZPOPMIN large 200000",
                       "ZREMRANGEBYRANK large 1 8000", "ZREMRANGEBYSCORE large 250000 750000"],
        "list": ["LRANGE large 0 -1", "LPOS large none", "LINSERT large BEFORE none x", "LREM large 0 none",
                 "LPOP large 400000", "LTRIM large 500000 500009"],
        "stream": ["XRANGE large - +", "XTRIM large MAXLEN 10", "XTRIM large MAXLEN 500000"],
    }[kind]
    yield request(whole)
    yield f"{title}: MULTI that reads all", MILLION, transaction([whole.split()])
    reader = "return #redis.call(unpack(ARGV))"
    yield f"{title}: script that reads all", MILLION, [("EVAL", reader, 0, *whole.split())]
    yield request("COPY large result")
    combinations = {"set": ["SUNION", "SINTER", "SDIFF", "SUNIONSTORE result"],
                    "sorted set": ["ZUNIONSTORE result 2", "ZINTERSTORE result 2"]}.get(kind, [])
    yield from (request(f"{line} large other") for line in combinations)
    yield from map(request, others)
    if kind != "stream":
        count = 32_000 if kind == "list" else 8_000
        yield f"{title}: {ADD[kind]} of {count:,}", MILLION, list(additions(kind, "large", count, new, count))
    singles = list(additions(kind, "large", 8_000, new + 50_000, step=1))
    if kind == "stream":
        singles = [("XADD", "large", "*", "f", member(0))] * 8_000
    yield f"{title}: MULTI of 8,000 {ADD[kind]}s", MILLION, transaction(singles)
    if removal := {"hash": "HDEL", "set": "SREM", "sorted set": "ZREM"}.get(kind):
        yield f"{title}: {removal} of 8,000", MILLION, [(removal, "large", *map(member, range(turn, MILLION, 125)))]
    if kind == "stream":
        ids = [f"{number + 1}-0" for number in range(turn, MILLION, 125)]
        yield f"{title}: XDEL of 8,000", MILLION, [("XDEL", "large", *ids)]
    if kind == "list":
        pushes: list[Command] = [("RPUSH", "large", *["kept", "gone"] * 1_000)] * 500
        yield f"{title}: LREM of every second member", 0, [*pushes, ("LREM", "large", 0, "gone")]
    yield request("DEL large")


def string_stalls(node: Node, only: str) -> Iterator[tuple[str, list[float]]]:
    listed = list(cases([f"key:{number:07}" for number in range(MILLION)]))
    # A request relies on the preparations of those before it.
    while listed and only not in listed[-1][0]:
        listed.pop()
    for name, preparation, commands in listed:
        times = []
        for attempt in range(3 if only in name else 1):
            # Only what a request removes has to be stored again.
            if attempt == 0 or commands[0][0] in ("DEL", "QUEUE.RECEIVE", "QUEUE.PURGE", "FLUSHALL"):
                pipeline(node, preparation)
            times.append(stall(node, commands) if only in name else 0)
        if only in name:
            yield name, times


def collection_stalls(node: Node, only: str) -> Iterator[tuple[str, list[float]]]:
    def attempt(kind: str, size: int, commands: Sequence[Command]) -> float:
        ask = node.resp().must
        ask("DEL", "result")
        # The key `other` shares half of its members with `large`.
        for key, first in [("large", 0), ("other", size // 2)][:2 if "other" in commands[0] else 1]:
            # A few more or fewer do not change the figure, and to fill a key takes long.
            if abs(ask(COUNT[kind], key) - size) > size // 10:
                ask("DEL", key)
                for command in additions(kind, key, size, first, step=8_000):
                    ask(*command)
        return stall(node, commands, may_refuse=True)

    for kind in ADD:
        node.resp().must("FLUSHALL")
        for turns in zip(*(collection_cases(kind, turn) for turn in range(3))):
            if only in (name := turns[0][0]):
                yield name, [attempt(kind, size, commands) for _, size, commands in turns]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", help="The text that the name of a request must contain.")
    only = parser.parse_args().only
    with Cluster(1, flags=["--request-timeout-ms", 30_000]) as cluster:
        cluster.start()
        begun(cluster)
        for stalls in string_stalls, collection_stalls:
            for name, times in stalls(cluster[0], only):
                print(f"{name:62} {statistics.median(times):4.0f} ms, at most {max(times):4.0f}", flush=True)


if __name__ == "__main__":
    main()
