# SPDX-License-Identifier: Apache-2.0
"""Prints the table of transactions and scripts in docs/PERFORMANCE.md, from three nodes and a real Redis.

    transaction_figures [ROUNDS]

The servers and the kinds of call take turns in each round, so that a busy moment of the machine affects all alike.
"""

import collections
import concurrent.futures
import csv
import itertools
import statistics
import sys
import time

import redis

from harness import HOST, Cluster, run, same
from support.counter import count
from support.redis_server import redis_server

from .django_counter import by_django_redis

ROUNDS = int(sys.argv[1]) if len(sys.argv) > 1 else 10
READ = "return redis.call('GET', KEYS[1])"
MOVE = "redis.call('SET', KEYS[1], redis.call('GET', KEYS[1]) - 1) return redis.call('INCR', KEYS[2])"


def keys_by_shard(node):
    shards = collections.defaultdict(list)
    for key in (f"key:{number}" for number in range(400)):
        shards[node.http("GET", f"/v1/cache/{key}/line").json["shard"]].append(key)
    return sorted(shards.values(), key=len, reverse=True)


def calls(client, shards):
    """Each kind of call visits the shards in turn, because a shard's home may be this node or another."""
    def lock(keys):
        with client.lock(f"lock:{keys[0]}", timeout=60):
            pass

    def set_all(keys):
        pipeline = client.pipeline()
        for key in keys:
            pipeline.set(key, "value")
        pipeline.execute()

    read = client.register_script(READ)
    return {
        "`SET`": lambda keys: client.set(keys[0], "value"),
        "Lock taken and released": lock,
        "`EXEC` of 10 `SET`s in one shard": lambda keys: set_all(keys[:10]),
        "`EXEC` of 10 `SET`s in 10 shards": lambda keys: set_all([keys[0], *[k[0] for k in shards if k != keys][:9]]),
        "`GET`": lambda keys: client.get(keys[0]),
        "Script that only reads": lambda keys: read(keys[:1]),
    }


def latencies(ports, shards):
    samples = collections.defaultdict(lambda: [[] for _ in ports])
    works = [calls(redis.Redis(HOST, port), shards) for port in ports]
    for _, (column, kinds) in itertools.product(range(ROUNDS), enumerate(works)):
        for (name, work), keys in itertools.product(kinds.items(), 3 * shards):
            began = time.perf_counter()
            work(keys)
            samples[name][column].append(1_000 * (time.perf_counter() - began))
    return {name: [statistics.median(each) for each in columns] for name, columns in samples.items()}


def reading_rate(port):
    """Python would be the limit with 50 clients, so redis-benchmark sends these."""
    client = redis.Redis(HOST, port)
    client.set("read", "value")
    command = ["EVALSHA", client.script_load(READ), 1, "read"]
    same(client.execute_command(*command), b"value")
    done = run("redis-benchmark", "-h", HOST, "-p", port, "-c", 50, "-n", 5_000 * ROUNDS, "--csv", *command)
    return float(list(csv.reader(done.stdout.splitlines()))[-1][1])


def hot_rate(ports, keys, way):
    """Six clients change the same two keys, and the result is the number of commits in a second."""
    def work(port):
        client, done = redis.Redis(HOST, port), 0
        while time.monotonic() < began + ROUNDS / 4:
            if way == "`EXEC`":
                client.pipeline().decr(keys[0]).incr(keys[1]).execute()
            else:
                client.eval(MOVE, 2, *keys)
            done += 1
        return done

    client = redis.Redis(HOST, ports[0])
    client.mset(dict.fromkeys(keys, 0))
    began = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        total = sum(pool.map(work, itertools.islice(itertools.cycle(ports), 6)))
    seconds = time.monotonic() - began
    same([int(value) for value in client.mget(keys)], [-total, total])
    return total / seconds


def row(*cells):
    print("|", " | ".join(cells), "|", flush=True)


with Cluster(3, flags=["--key-shards", 16]) as cluster, redis_server(cluster.folder) as (plain, _):
    with redis_server(cluster.folder, settings="appendonly yes\nappendfsync always") as (syncing, _):
        cluster.start()
        shards = [keys for keys in keys_by_shard(cluster[0]) if len(keys) >= 10]
        assert len(shards) >= 10, shards
        ports = [plain, syncing, cluster[0].port]
        row("Figure", "Redis", "Redis, `appendfsync always`", "Syncline", "Syncline's ratio")
        print("|---" * 5 + "|")
        medians = latencies(ports, shards)
        for name, columns in medians.items():
            base = "`GET`" if name in ("`GET`", "Script that only reads") else "`SET`"
            ratio = "" if name == base else f"{columns[2] / medians[base][2]:.1f} × its {base}"
            row(name, *[f"{each:.2f} ms" for each in columns], ratio)
        rates = [statistics.median(each) for each in zip(*[map(reading_rate, ports) for _ in range(3)])]
        row("Scripts that only read, 50 clients", *[f"{each:,.0f}/s" for each in rates],
            f"{rates[2] / rates[0]:.2f} × Redis")
        places = {"one shard": shards[0][:2], "two shards": [shards[0][0], shards[1][0]]}
        for way, (place, keys) in itertools.product(["`EXEC`", "Script"], places.items()):
            rates = [hot_rate(each, keys, way) for each in ([plain], [syncing], [node.port for node in cluster])]
            row(f"{way} on two hot keys in {place}", *[f"{each:,.0f}/s" for each in rates], "")
        seconds = statistics.median(count(cluster, way=by_django_redis) for _ in range(3))
        row("Counter of django-redis, 4 × 100", "", "", f"{seconds:.2f} s", "")
