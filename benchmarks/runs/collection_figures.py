# SPDX-License-Identifier: Apache-2.0
"""Prints the figures of collections, counters and bitmaps beside those of a real Redis.

The servers are measured in turns, so that a busy moment of the machine affects all alike.
"""

import argparse
import contextlib
import functools
import itertools
import statistics
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence

from harness import Client, Refusal, run, same
from support.redis_server import redis_server

from .cache_figures import Server, clients_of, heading, rate, ratio, redis, row, syncline
from .command_costs import Work, fill_pending, flip_bits, list_jobs, log_entries, microseconds, stream_jobs, take_jobs
from .members import ADD, COUNT, Command, additions, member
from .workers import run_jobs

FEW, CALLS = 5_000, 24
SCRIPT = "return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))"
# The jobs of one round.
JOBS = {"sidekiq": 5_000, "celery": 1_000, "rq": 500, "bullmq": 2_000}
Rounds = Sequence[float]


@contextlib.contextmanager
def syncing_redis() -> Iterator[Server]:
    settings = "appendonly yes\nappendfsync always\nauto-aof-rewrite-percentage 0"
    with tempfile.TemporaryDirectory() as folder, redis_server(folder, settings=settings) as (port, client):
        yield Server([port], [client.info()["process_id"]], Client(port))


def fill(server: Server, kind: str, key: str, count: int) -> None:
    for command in additions(kind, key, count):
        server.control.must(*command)
    same(server.control.must(COUNT[kind], key), count)


def operations(kind: str, at: int) -> list[Command]:
    """Returns commands without their key. Together they leave the collection as large as it was."""
    name = member(at)
    by_kind: dict[str, list[Command]] = {
        "hash": [("HGET", name), ("HDEL", name), ("HSET", name, name)],
        "set": [("SISMEMBER", name), ("SREM", name), ("SADD", name)],
        "sorted set": [("ZRANK", name), ("ZRANGEBYSCORE", at, at + 9), ("ZREM", name), ("ZADD", at, name)],
        "list": [("LINDEX", at), ("LPOP",), ("RPUSH", name)],
        "stream": [("XRANGE", at + 1, "+", "COUNT", 10), ("XDEL", f"{at + 1}-0"), ("XADD", "*", "f", name)],
    }
    return by_kind[kind]


def latencies(server: Server, kind: str, counts: list[int], calls: int) -> list[dict[str, float]]:
    """Returns each operation's milliseconds for each size. All nodes are asked, so a key's home does not matter."""
    samples: dict[str, dict[str, list[float]]] = {"few": {}, "many": {}}
    sizes, clients = list(zip(samples, counts)), clients_of(server.ports, 3)
    for key, count in sizes:
        fill(server, kind, key, count)
    for call, (key, count) in itertools.product(range(2 * calls), sizes):
        for name, *words in operations(kind, call * count // (2 * calls)):
            label = f"`{name!s}` in a script" if call % 2 else f"`{name!s}`"
            start = ["EVAL", SCRIPT, 1, key, name] if call % 2 else [name, key]
            began = time.perf_counter()
            answer = clients[call % 3](*start, *words)
            samples[key].setdefault(label, []).append(1_000 * (time.perf_counter() - began))
            assert answer not in (None, []) and not isinstance(answer, Refusal), f"{label} answered {answer!r}"
    same([server.control.must(COUNT[kind], key) for key in samples], counts)
    server.control.must("DEL", *samples)
    return [{label: statistics.median(each) for label, each in times.items()} for times in samples.values()]


def benchmark(port: int, count: int, depth: int, command: Command) -> float:
    """Python would be the limit, so redis-benchmark sends these. It fails at the first error."""
    done = run("redis-benchmark", "-p", port, "-c", 50, "-P", depth, "-n", count, "-r", 10**9, "--csv", *command)
    return float(done.stdout.splitlines()[-1].split(",")[1].strip('"'))


def write_rate(server: Server, command: Command) -> float:
    server.control.must("DEL", "hot")
    return benchmark(server.ports[0], 20_000, 1, command)


class Figures:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.ours: Callable[[], contextlib.AbstractContextManager[Server]] = (
            syncing_redis if options.redis else syncline)

    def in_turns(self, *measures: Callable[[], float]) -> list[Rounds]:
        return list(zip(*[[measure() for measure in measures] for _ in range(self.options.rounds)]))

    def sizes(self) -> None:
        many, calls = self.options.members, CALLS * self.options.rounds
        heading("Operation", "Syncing Redis' ratio", f"{FEW:,} members", f"{many:,} members", "Ratio")
        with syncing_redis() as theirs, self.ours() as ours:
            for kind in ADD:
                their_few, their_many = latencies(theirs, kind, [FEW, many], calls)
                few, large = latencies(ours, kind, [FEW, many], calls)
                for name in few:
                    row(name, f"{their_many[name] / their_few[name]:.2f}", f"{few[name]:.3f} ms",
                        f"{large[name]:.3f} ms", f"{large[name] / few[name]:.2f}")

    def compare(self, servers: list[Server], measure: Callable[[Server, Command], float],
                commands: list[Command]) -> None:
        """Prints each command's rate against that of the first."""
        rates = self.in_turns(*[functools.partial(measure, *pair) for pair in itertools.product(servers, commands)])
        theirs, ours, names = rates[:len(commands)], rates[len(commands):], [f"`{each[0]!s}`" for each in commands]
        heading("On one key", "Syncing Redis", "Syncline", f"Against its {names[0]}")
        for name, their_rates, our_rates in zip(names, theirs, ours):
            row(name, rate(their_rates), rate(our_rates), ratio(our_rates, ours[0]))

    def reads(self) -> None:
        commands: list[Command] = [("GET", "string"), ("HGET", "hash", member(5))]
        with syncing_redis() as theirs, self.ours() as ours:
            for server in theirs, ours:
                fill(server, "hash", "hash", 10)
                server.control.must("SET", "string", member(5))
                same([server.control(*command) for command in commands], [member(5)] * 2)
            self.compare([theirs, ours], lambda at, words: benchmark(at.ports[0], 500_000, 50, words), commands)

    def writes(self) -> None:
        name = "job:__rand_int__"
        commands: list[Command] = [
            ("INCR", "hot"), ("HSET", "hot", name, name), ("LPUSH", "hot", name), ("ZADD", "hot", "__rand_int__", name)]
        with syncing_redis() as theirs, self.ours() as ours:
            self.compare([theirs, ours], write_rate, commands)

    def memory(self) -> None:
        heading(f"Growth of RssAnon for {self.options.members:,} members", "Redis", "Each node",
                "Largest against Redis")
        for kind in ADD:
            with redis() as theirs, self.ours() as ours:
                before = theirs.resident() + ours.resident()
                for server in ours, theirs:
                    fill(server, kind, "large", self.options.members)
                time.sleep(self.options.rest)
                base, *nodes = [(now - then) / 2**20 for now, then in zip(theirs.resident() + ours.resident(), before)]
                row(kind.capitalize(), f"{base:.0f} MiB", ", ".join(f"{each:.0f}" for each in nodes) + " MiB",
                    f"{max(nodes) / base:.2f}")

    def costs(self, title: str, names: tuple[str, str], base: Work, work: Work, streams: dict[str, int]) -> None:
        """Prints the processor time of all nodes for the work against its base, on streams with so much pending."""
        heading("Processor time", "Syncing Redis' ratio", *names, "Ratio")
        with syncing_redis() as theirs, self.ours() as ours:
            for server, (key, pending) in itertools.product((theirs, ours), streams.items()):
                fill_pending(server, key, pending)
            for clients in 1, 16:
                their_bases, their_times, bases, times = self.in_turns(*[
                    functools.partial(microseconds, server, each, clients)
                    for server in (theirs, ours) for each in (base, work)])
                row(f"{title}, {clients} at a time", ratio(their_times, their_bases),
                    *(f"{statistics.median(each):,.0f} µs" for each in (bases, times)), ratio(times, bases))

    def pending(self) -> None:
        few, many = 1_000, self.options.members
        self.costs("`XREADGROUP` and `XACK`", (f"{few:,} pending", f"{many:,} pending"), take_jobs("few"),
                   take_jobs("many"), {"few": few, "many": many})

    def groups(self) -> None:
        for title, is_waiting in ("A job that waits for its worker", False), ("A job whose worker waits", True):
            self.costs(title, ("In a list", "In a consumer group"), list_jobs(is_waiting), stream_jobs(is_waiting),
                       {"stream": 0})

    def counters(self) -> None:
        heading("Log entries of a command", "`SET`", "`PFADD`")
        with syncline() as ours:
            ours.control.must("PFADD", "counter", "seen")
            bases, counts = self.in_turns(lambda: log_entries(ours, ("SET", "string", "seen"), "OK"),
                                          lambda: log_entries(ours, ("PFADD", "counter", "seen"), 0))
        row("`PFADD` that changes nothing", *(f"{statistics.median(each):.2f}" for each in (bases, counts)))

    def bitmaps(self) -> None:
        self.costs("`SETBIT`", ("In 1 KB", "In 1 MB"), flip_bits("small", 1_000), flip_bits("large", 1_000_000), {})

    def jobs(self, library: str) -> None:
        def measure(server: Server) -> float:
            server.control.must("FLUSHALL")
            return run_jobs(library, (3 * server.ports)[:3], backlog, later=0)

        backlog = JOBS[library]
        heading(f"Two workers finish {backlog:,} jobs", "Syncing Redis", "Syncline", "Ratio")
        with syncing_redis() as theirs, self.ours() as ours:
            bases, rates = self.in_turns(lambda: measure(theirs), lambda: measure(ours))
        row(library, rate(bases), rate(rates), ratio(rates, bases))


def main() -> None:
    parts: dict[str, Callable[[Figures], None]] = {
        "sizes": Figures.sizes, "reads": Figures.reads, "writes": Figures.writes, "memory": Figures.memory,
        "pending": Figures.pending, "groups": Figures.groups, "counters": Figures.counters, "bitmaps": Figures.bitmaps,
        **{library: functools.partial(Figures.jobs, library=library) for library in JOBS}}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", help=f"Any of {', '.join(parts)}. The default is all.")
    parser.add_argument("--rounds", type=int, default=3, help="How often each rate is measured.")
    parser.add_argument("--members", type=int, default=1_000_000, help="The size of a large collection.")
    parser.add_argument("--rest", type=float, default=5, help="The seconds before memory is measured.")
    parser.add_argument("--redis", action="store_true", help="Put a Redis in Syncline's place, to see the noise.")
    options = parser.parse_args()
    if unknown := set(options.parts) - set(parts):
        parser.error(f"there is no part {min(unknown)}; choose from {', '.join(parts)}")
    if not 1 <= options.rounds <= 100 or options.members < FEW or options.rest < 0:
        parser.error(f"--rounds must be from 1 to 100, --members at least {FEW}, and --rest at least 0")
    figures = Figures(options)
    for name in options.parts or parts:
        parts[name](figures)


if __name__ == "__main__":
    main()
