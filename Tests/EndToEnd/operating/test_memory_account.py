# SPDX-License-Identifier: Apache-2.0
"""Metrics, INFO, the overview and the doctor tell of one account of memory."""

import os
import re

import pytest

from harness import HOST, Cluster, Refusal, eventually, run, same
from support.cache import pipeline, store

PARTS = {"store", "copies", "log", "queues", "locks", "connections", "requests", "other"}


def parts(node):
    found = re.findall(r'^syncline_memory_part_bytes\{part="(\w+)"\} (\S+)', node.http("GET", "/metrics").text, re.M)
    return {part: float(value) for part, value in found}


def doctor(node):
    return run(node.binary, "doctor", "--http", f"{HOST}:{node.http_port}", status=None).stdout


def test_the_parts_follow_the_data_up_and_down():
    with Cluster(1, flags=["--shards", 1, "--cache-store-bytes", "1MiB"]) as cluster:
        cluster.start()
        node, client, grown = cluster[0], cluster[0].resp(), ["store", "copies", "queues", "locks"]
        keys = [f"key{number:02}" for number in range(100)]
        store(client, keys, "v" * 9_947)
        client.must("MGET", *keys)
        client.must("SESSION.OPEN", "ID", "s", "TTL", 600_000)
        names = [f"{number:0400}" for number in range(1_000)]
        pipeline(client, [("LOCK.ACQUIRE", name, "SESSION", "s") for name in names])
        pipeline(client, [("QUEUE.PUBLISH", "jobs", "x", "KEY", name) for name in names])
        eventually("the parts have grown", lambda: min(map(parts(node).get, grown)) > 450_000)
        same(set(parts(node)), PARTS)
        info = node.redis().info("memory")
        same((info["used_memory"], info["syncline_memory_store"], info["maxmemory"]), (1_000_000, 1_000_000, 1 << 20))
        report = node.http("GET", "/v1/cluster/overview").json["nodes"][0]["report"]
        same((report["memory_store_bytes"], report["store_full_percent"]), (1_000_000, 95))
        said = doctor(node)
        assert "fill 95 % of the store" in said and "for cached copies" in said, said
        pipeline(client, [("FLUSHALL",), ("QUEUE.PURGE", "jobs"), ("SESSION.CLOSE", "s")])
        eventually("the parts have shrunk", lambda: max(map(parts(node).get, grown)) < 300_000)


def test_the_doctor_names_a_store_limit_that_differs():
    with Cluster(3, flags=["--shards", 1]) as cluster:
        cluster[2].flags = ["--cache-store-bytes", "1MiB"]
        cluster.start()
        eventually("the doctor warns", lambda: "differ in cache-store-bytes" in doctor(cluster[0]))


@pytest.mark.needs("mounts")
def test_the_leaders_refuse_for_the_smallest_node_until_a_purge():
    with Cluster(3, flags=["--shards", 1]) as cluster:
        small, limit = cluster[2], 192 << 20
        mount = f"mount -t tmpfs none /sys/fs/cgroup && echo {limit} >/sys/fs/cgroup/memory.max"
        launch = f"""#!/bin/sh\nexec unshare -m sh -c '{mount} && exec "$0" "$@"' {small.binary} "$@"\n"""
        small.binary = cluster.write("limited", launch)
        os.chmod(small.binary, 0o700)
        cluster.start()
        client = cluster[0].resp()
        for first in range(0, limit // 500, 100):
            lines = [f"QUEUE.PUBLISH jobs x KEY {number:0500}\r\n" for number in range(first, first + 100)]
            client.socket.sendall("".join(lines).encode())
            replies = [client.reply() for _ in lines]
            is_refused = any(isinstance(each, Refusal) and "another node" in str(each) for each in replies)
            # A snapshot may end the first shortage before the doctor looks.
            if is_refused and f"{small.name} uses" in doctor(cluster[0]):
                break
        else:
            pytest.fail("More than the limit was stored.")
        client.must("QUEUE.PURGE", "jobs")
        eventually("new data is taken", lambda: client("SET", "again", 1) == "OK", within=90)
