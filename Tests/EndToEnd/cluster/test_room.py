# SPDX-License-Identifier: Apache-2.0
"""No disk fills up for good, and nothing moves to where it does not fit."""

import contextlib
import os
import shutil

import pytest

from harness import Cluster, eventually, same
from support.cache import pipeline
from support.growth import at_rest, begun, has_left, join, status, tool
from support.key_moves import arrived
from support.small_disk import fill, small_disk

VALUE = os.urandom(100_000)
KEYS = 300
SEGMENT = 4 << 20


@contextlib.contextmanager
def on_disks(count, size):
    """Yields a running cluster whose nodes each have a disk of so many bytes."""
    with contextlib.ExitStack() as stack:
        disks = [stack.enter_context(small_disk(size)) for _ in range(count)]
        cluster = stack.enter_context(Cluster(count, flags=["--wal-segment-bytes", SEGMENT]))
        for node, disk in zip(cluster, disks, strict=True):
            node.data = f"{disk}/data"
        cluster.start()
        arrived(cluster, 1)
        yield cluster, disks


def takes_writes(client, key="probe"):
    eventually("writes are taken", lambda: client("SET", key, VALUE) == "OK")


@pytest.mark.needs("mounts")
@pytest.mark.parametrize("count", [1, 3])
def test_a_disk_of_the_size_that_the_manual_asks_for_refuses_no_write(count):
    with on_disks(count, 2 * KEYS * len(VALUE) + 6 * SEGMENT) as (cluster, _):
        # Only a leader's own clients are slowed down before its disk is full.
        clients = [node.resp() for node in cluster]
        for number in range(4 * KEYS):
            clients[number // KEYS % count].must("SET", number % KEYS, VALUE)
        same([node.name for node in cluster if "new work is refused" in node.log()], [])


@pytest.mark.needs("mounts")
def test_a_command_that_is_longer_than_a_segment_needs_six_times_its_size_instead():
    words = [word for number in range(200) for word in (number, VALUE)]
    with on_disks(1, (2 + 6) * 200 * len(VALUE)) as (cluster, _):
        client = cluster[0].resp()
        for _ in range(20):
            client.must("MSET", *words)


@pytest.mark.needs("mounts")
def test_a_node_that_was_away_catches_up_on_disks_of_that_size():
    with on_disks(3, 2 * KEYS * len(VALUE) + 6 * SEGMENT) as (cluster, _):
        for away, other in [(2, 0), (0, 1), (1, 2)]:
            # The two that stay are a majority only if the one that was away before has caught up.
            cluster[away].kill()
            client = cluster[other].resp()
            for number in range(2 * KEYS):
                takes_writes(client, number % KEYS)
            cluster[away].start()


@pytest.mark.needs("mounts")
@pytest.mark.parametrize("count", [1, 3])
def test_keys_that_have_filled_the_disk_can_be_removed_after_a_kill_and_writes_go_on(count):
    with on_disks(count, 64 << 20) as (cluster, _):
        client = cluster[0].resp()
        answers = [client("SET", number, VALUE) for number in range(400)]
        assert answers[:200] == ["OK"] * 200 and "disk is full" in answers[-1], answers[-1]
        for node in cluster:
            node.kill()
        cluster.start()
        client = cluster[0].resp()
        for number in range(0, 400, 4):
            eventually("the key is removed", lambda: client("DEL", number) in (0, 1))
        for number in range(400):
            takes_writes(client, 1 + number % 3)
        same(client("STRLEN", 5), len(VALUE))


@pytest.mark.needs("mounts")
def test_a_node_recovers_by_itself_when_another_program_has_taken_the_rest_of_its_disk():
    with on_disks(1, 128 << 20) as (cluster, [disk]):
        client = cluster[0].resp()
        for number in range(KEYS):
            client.must("SET", number, VALUE)
        reserve = f"{disk}/data/snapshots/reserve"
        eventually("the room for the next snapshot is kept", lambda: os.path.getsize(reserve) > KEYS * len(VALUE))
        fill(f"{disk}/filler")
        for number in range(0, KEYS, 3):
            client.must("DEL", number)
        for number in range(KEYS):
            takes_writes(client, 1)
        client.must("FLUSHALL")
        eventually("the room is given back", lambda: shutil.disk_usage(disk).free > KEYS * len(VALUE))


def test_a_leave_waits_for_room_in_the_other_stores_and_says_so():
    with Cluster(4, flags=["--shards", 8, "--key-shards", 8, "--cache-store-bytes", "16MiB"]) as cluster:
        cluster.start()
        begun(cluster)
        client, leaver = cluster[0].resp(), cluster[3]
        for number in range(850):
            client.must("SET", number, "x" * 20_000)
        said = tool(cluster[0], "leave", leaver.name, "--wait", "--timeout", "5s", status=1).stderr
        assert "because its store has too little room" in said, said
        client.must("SET", "session", 1)
        same(client("DEL", *range(400)), 400)
        has_left(leaver)
        same((client("DBSIZE"), status(cluster[0])["warnings"]), (451, []))


@pytest.mark.parametrize("policy", ["noeviction", "allkeys-lru"])
def test_a_load_that_outruns_the_spreading_of_keys_is_neither_refused_nor_evicted(policy):
    with Cluster(3, flags=["--shards", 8, "--cache-store-bytes", "16MiB", "--cache-store-policy", policy]) as cluster:
        cluster.start()
        begun(cluster)
        join(cluster, 3)
        at_rest(cluster)
        client, value = cluster[0].resp(), "x" * 50_000
        for first in range(0, 440, 20):
            same(pipeline(client, [("SET", number, value) for number in range(first, first + 20)]), ["OK"] * 20)
        arrived(cluster, 8)
        same(client("DBSIZE"), 440)
