# SPDX-License-Identifier: Apache-2.0
"""Prints the cache's figures in docs/PERFORMANCE.md, from three nodes and a real Redis.

Keys have 16 bytes and values 100. The servers take turns, so that a busy moment of the machine affects all alike.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import itertools
import pathlib
import random
import statistics
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import NamedTuple

from harness import DEADLINE, Client, Cluster, Node, connect, same
from support.certificates import settled
from support.growth import begun
from support.redis_server import redis_server

VALUE = b"$100\r\n" + b"v" * 100 + b"\r\n"
GET = b"*2\r\n$3\r\nGET\r\n$16\r\nkey:%012d\r\n"
SET = b"*3\r\n$3\r\nSET\r\n$16\r\nkey:%012d\r\n" + VALUE
EXPIRING_SET = b"*5" + SET[2:] + b"$2\r\nEX\r\n$4\r\n3600\r\n"
OK = b"+OK\r\n"
# One key counts so much against `cache-store-bytes`.
KEY_BYTES = 16 + 100 + 48
CONNECTIONS, DEPTH, ROUNDS = 12, 100, 5


class Server(NamedTuple):
    ports: list[int]
    pids: list[int]
    control: Client
    http_ports: tuple[int, ...] = ()
    nodes: tuple[Node, ...] = ()

    def size(self) -> int:
        return int(self.control.must("DBSIZE"))

    def resident(self) -> list[int]:
        texts = [pathlib.Path(f"/proc/{pid}/status").read_text() for pid in self.pids]
        return [1024 * int(text.partition("RssAnon:")[2].split()[0]) for text in texts]

    def processor_seconds(self) -> float:
        """Reads the clocks that Linux's clock_getcpuclockid names. They also count the threads that have ended."""
        return sum(time.clock_gettime(~pid << 3 | 2) for pid in self.pids)


@contextlib.contextmanager
def syncline(limit: int = 0, binary: str | None = None) -> Iterator[Server]:
    """With a limit in bytes, this and `redis` evict by `allkeys-lru`."""
    flags = ["--cache-store-bytes", limit, "--cache-store-policy", "allkeys-lru"] if limit else []
    with Cluster(3, binary=binary, flags=flags) as cluster:
        cluster.start()
        begun(cluster)
        settled(cluster)
        yield Server([node.port for node in cluster], [node.process.pid for node in cluster], cluster[0].resp(),
                     tuple(node.http_port for node in cluster), tuple(cluster))


@contextlib.contextmanager
def redis(limit: int = 0) -> Iterator[Server]:
    settings = f"maxmemory {limit}\nmaxmemory-policy allkeys-lru" if limit else ""
    with tempfile.TemporaryDirectory() as folder, redis_server(folder, settings=settings) as (port, client):
        yield Server([port], [client.info()["process_id"]], Client(port))


def clients_of(ports: list[int], count: int) -> list[Client]:
    return [Client(connection=connect(ports[number % len(ports)])) for number in range(count)]


def encode(command: bytes, keys: Iterable[int]) -> bytes:
    return b"".join([command % key for key in keys])


def batches(command: bytes, count: int, first: int = 0) -> list[bytes]:
    return [encode(command, range(at, at + DEPTH)) for at in range(first, first + count, DEPTH)]


def expect(client: Client, wanted: bytes) -> None:
    while wanted:
        found = client.input.read1(len(wanted))
        assert found and wanted.startswith(found), f"the answers include {set(found.splitlines())}"
        wanted = wanted[len(found):]


def pump(ports: list[int], load: list[bytes], answer: bytes, database: int = 0) -> float:
    """Keeps one batch under way on each connection, checks every answer, and returns the commands in a second."""
    clients, answers = clients_of(ports, CONNECTIONS), answer * DEPTH
    for client in clients:
        client.must("SELECT", database)
    began = time.perf_counter()
    for number, client in zip(range(len(load) + CONNECTIONS), itertools.cycle(clients)):
        if number >= CONNECTIONS:
            expect(client, answers)
        if number < len(load):
            client.socket.sendall(load[number])
    return len(load) * DEPTH / (time.perf_counter() - began)


def row(*cells: str) -> None:
    print("|", " | ".join(cells), "|", flush=True)


def heading(*cells: str) -> None:
    print()
    row(*cells)
    print("|---" * len(cells) + "|")


def rate(rounds: Sequence[float]) -> str:
    return f"{statistics.median(rounds):,.0f}/s"


def ratio(rounds: Sequence[float], bases: Sequence[float]) -> str:
    ratios = [each / base for each, base in zip(rounds, bases)]
    return f"{statistics.median(ratios):.2f} ({min(ratios):.2f}–{max(ratios):.2f})"


def memory(keys: int = 1_000_000, rest: float = 20) -> None:
    heading(f"Growth of RssAnon for {keys:,} keys", "Redis", "Each node", "Largest against Redis")
    for name, command in ("Without a TTL", SET), ("With a TTL", EXPIRING_SET):
        with redis() as theirs, syncline() as ours:
            before, load = theirs.resident() + ours.resident(), batches(command, keys)
            for server in theirs, ours:
                pump(server.ports, load, OK)
            for moment, pause in ("just loaded", 0), (f"after {rest} s", rest):
                time.sleep(pause)
                base, *nodes = [(now - then) / 2**20 for now, then in zip(theirs.resident() + ours.resident(), before)]
                row(f"{name}, {moment}", f"{base:.0f} MiB", ", ".join(f"{each:.0f}" for each in nodes) + " MiB",
                    f"{max(nodes) / base:.2f} ×")
            same((theirs.size(), ours.size()), (keys, keys))


def cache_aside(client: Client, keys: list[int]) -> int:
    """Reads the keys, stores those that are missing, and returns the hits. A key that comes twice misses once."""
    client.socket.sendall(encode(GET, keys))
    answers = {key: client.reply() for key in keys}
    assert set(answers.values()) <= {None, "v" * 100}, set(answers.values())
    missing = [key for key, answer in answers.items() if answer is None]
    client.socket.sendall(encode(SET, missing))
    expect(client, OK * len(missing))
    return len(keys) - len(missing)


def exact_lru(keys: list[int], room: int) -> Iterator[bool]:
    held: collections.OrderedDict[int, None] = collections.OrderedDict()
    for key in keys:
        yield key in held
        held[key] = None
        held.move_to_end(key)
        if len(held) > room:
            held.popitem(last=False)


def hits(keys: int = 200_000, seconds: float = 40) -> None:
    """Both get the same reads at the same pace, which matters because Redis tells uses apart only by the second."""
    dice, weights = random.Random(1), list(itertools.accumulate(rank ** -0.99 for rank in range(1, keys + 1)))
    limit = keys // 10 * KEY_BYTES
    reads: list[int] = []
    with redis(2 * limit) as theirs, syncline(limit) as ours:
        servers, maxmemory = (theirs, ours), 2 * limit
        for server in servers:
            pump(server.ports, batches(SET, keys // 5, first=keys), OK)
        clients = [clients_of(server.ports, 3) for server in servers]
        shares, counts, end = [], [], time.monotonic() + seconds
        while time.monotonic() < end:
            load = [dice.choices(range(keys), cum_weights=weights, k=DEPTH) for _ in range(30)]
            reads += itertools.chain(*load)
            shares.append([statistics.mean(map(cache_aside, itertools.cycle(own), load)) / DEPTH for own in clients])
            counts.append([server.size() for server in servers])
            maxmemory += (counts[-1][1] - counts[-1][0]) * KEY_BYTES // 2
            theirs.control.must("CONFIG", "SET", "maxmemory", maxmemory)
    # The first half warms the caches up.
    share, count = ([statistics.mean(each) for each in zip(*rounds[len(rounds) // 2:])] for rounds in (shares, counts))
    share.append(statistics.mean(list(exact_lru(reads, round(count[1])))[len(reads) // 2:]))
    heading(f"Zipf 0.99 over {keys:,} keys, {len(reads) // 2:,} reads", "Keys held", "Hit ratio", "Against Redis")
    for name, held, each in zip(["Redis", "Syncline", "Exact LRU, computed"], [*count, count[1]], share):
        row(name, f"{held:,.0f}", f"{100 * each:.1f} %", f"{100 * (each - share[0]):+.1f} points")


def sets(keys: int = 100_000) -> None:
    limit = 2 * keys * KEY_BYTES
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(start(limit)) for start in (redis, redis, syncline, syncline)]
        for server in servers:
            pump(server.ports, batches(SET, 3 * keys), OK)
        rounds = []
        for number in range(ROUNDS):
            for empty in servers[::2]:
                empty.control.must("FLUSHALL")
            load = batches(SET, keys, first=(3 + number) * keys)
            rounds.append([pump(server.ports, load, OK) for server in servers])
        rates = list(zip(*rounds))
        heading("`SET`s of new keys", "Empty store", "Full store", "Full against empty", "Keys in the full store")
        for name, at in ("Redis", 0), ("Syncline", 2):
            same(servers[at].size(), keys)
            row(name, *map(rate, rates[at:at + 2]), ratio(rates[at + 1], rates[at]), f"{servers[at + 1].size():,}")


def gets(old: str | None, keys: int = 10_000, passes: int = 50) -> None:
    with contextlib.ExitStack() as stack:
        start, load = stack.enter_context, batches(GET, keys)
        plain = start(syncline())
        cases = [("The older program", start(syncline(binary=old)), 0)] if old else []
        cases += [("Without a policy", plain, 0), ("With `allkeys-lru`", start(syncline(1 << 30)), 0),
                  ("In database 1", plain, 1), ("Redis", start(redis()), 0)]
        for _, server, database in cases:
            pump(server.ports[:1], batches(SET, keys), OK, database)
            pump(server.ports[:1], load, VALUE, database)
        rates = list(zip(*[[pump(server.ports[:1], load * passes, VALUE, database) for _, server, database in cases]
                           for _ in range(ROUNDS)]))
        heading("Cached `GET`s at one node", "Rate", "Against the first row")
        for case, rounds in zip(cases, rates):
            row(case[0], rate(rounds), ratio(rounds, rates[0]))


def hot(keys: int = 1_000_000, share: float = 0.05) -> None:
    """Another key becomes hot in each round, so all rounds but the first begin with the last one's samples."""
    dice = random.Random(1)
    heading(f"A key with {share:.0%} of the GETs of {keys:,} keys", "Time until it leads the list", "Its share there")
    with syncline() as server, concurrent.futures.ThreadPoolExecutor(1) as pool:
        pump(server.ports, batches(SET, keys), OK)

        def wait_for(key: int) -> tuple[float, float]:
            began = time.monotonic()
            while time.monotonic() - began < DEADLINE:
                found = server.nodes[0].http("GET", "/v1/cluster/keys?limit=1").json
                if [each["key"] for each in found["hot"]] == [f"key:{key:012}"]:
                    return time.monotonic() - began, found["hot"][0]["rate"] / found["request_rate"]
                time.sleep(0.2)
            raise AssertionError("the key never leads the list")

        for number, key in enumerate(dice.sample(range(keys), ROUNDS), 1):
            named = pool.submit(wait_for, key)
            while not named.done():
                draws = (key if dice.random() < share else dice.randrange(keys) for _ in itertools.count())
                pump(server.ports, [encode(GET, itertools.islice(draws, DEPTH)) for _ in range(100)], VALUE)
            seconds, seen = named.result()
            row(f"Round {number}", f"{seconds:.1f} s", f"{seen:.1%}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", help="Any of memory, hits, sets, gets and hot. The default is all.")
    parser.add_argument("--old", help="An older program, with which the cached GETs are compared.")
    options = parser.parse_args()
    parts: dict[str, Callable[[], None]] = {
        "memory": memory, "hits": hits, "sets": sets, "gets": lambda: gets(options.old), "hot": hot}
    if unknown := set(options.parts) - set(parts):
        parser.error(f"there is no part {min(unknown)}; choose from {', '.join(parts)}")
    for name in options.parts or parts:
        parts[name]()


if __name__ == "__main__":
    main()
