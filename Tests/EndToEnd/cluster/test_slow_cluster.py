# SPDX-License-Identifier: Apache-2.0
"""Slow disks, a distant node and a narrow link stop nothing, and the checks of health tell what clients meet."""

import pytest

from harness import Cluster, eventually, run, same
from support.cache import pipeline, store
from support.certificates import metric, settled
from support.growth import findings, leaders
from support.machine_faults import faults
from support.peer_tap import SlowNode, tap_peers

pytestmark = pytest.mark.needs("c-compiler")

KEYS = [f"key{number}" for number in range(32)]
FLAGS = ["--shards", 6]


def set_syncs(cluster, milliseconds):
    for node in cluster:
        node.env = faults(cluster, node.name, sync_ms=milliseconds)


def start(cluster):
    """Returns the nodes, beginning with the leader of the system shard."""
    set_syncs(cluster, 0)
    cluster.start()
    settled(cluster)
    leader = leaders(cluster[0])[0]
    return sorted(cluster, key=lambda node: node.name != leader)


def takes_writes(node):
    return set(pipeline(node.resp(), [("SET", key, 1) for key in KEYS])) == {"OK"}


def read_all(node):
    """Makes the node hold copies, so that writes have to wait for it."""
    pipeline(node.resp(), [("GET", key) for key in KEYS])


@pytest.mark.parametrize("sync_ms", [150, 1_000])
def test_slow_disks_elect_leaders_after_a_restart_and_are_named(sync_ms):
    with Cluster(3, flags=FLAGS) as cluster:
        restarted, other, _ = start(cluster)
        set_syncs(cluster, sync_ms)
        eventually("the slow cluster commits", lambda: takes_writes(other))
        restarted.stop()
        eventually("two nodes serve", lambda: takes_writes(other))
        restarted.start()
        eventually("three nodes serve", lambda: takes_writes(restarted))
        eventually("all disks are named", lambda: [status for status, _ in findings(other, "sync")] == ["failure"] * 3)


@pytest.mark.alone
@pytest.mark.parametrize("place", [0, 2], ids=["granting-leases", "holding-a-lease"])
def test_a_distant_node_costs_the_others_no_request(place):
    slow = SlowNode(delay_seconds=0.3)
    with Cluster(3, flags=FLAGS) as cluster, tap_peers(cluster, slow=slow):
        nodes = start(cluster)
        near, distant = nodes[1], nodes[place]
        read_all(distant)
        slow.name = distant.name

        def has_handed_over():
            store(near.resp(), KEYS, "new")
            return not {None, distant.name} & set(leaders(near))

        eventually("the near nodes lead", has_handed_over)
        same(distant.resp()("GET", KEYS[0]), "new")
        near.resp().must("MSET", *[word for key in KEYS for word in (key, "newer")])
        same(distant.resp()("GET", KEYS[0]), "newer")
        same([status for status, message in findings(near, "links") if distant.name in message], ["warning"] * 2)


def test_a_leader_that_is_too_far_away_for_any_lease_leaves_the_cache_to_the_others():
    slow = SlowNode(delay_seconds=0.9)
    with Cluster(3, flags=FLAGS) as cluster, tap_peers(cluster, slow=slow):
        distant, near, _ = start(cluster)
        slow.name = distant.name
        eventually("the distant node is not ready", lambda: "cache has no lease" in distant.http("GET", "/readyz").text)
        eventually("the near nodes serve", lambda: distant.name not in leaders(near) and takes_writes(near))
        near.wait_ready()


@pytest.mark.alone
@pytest.mark.parametrize("log_bytes", ["64MiB", "1MiB"], ids=["entries", "snapshots"])
def test_a_node_that_catches_up_over_a_narrow_link_fails_no_request_and_gets_its_data_once(log_bytes):
    slow, size, count = SlowNode(bytes_per_second=50e6 / 8), 200_000, 300
    with Cluster(3, flags=["--snapshot-log-bytes", log_bytes]) as cluster, tap_peers(cluster, slow=slow):
        well, _, away = start(cluster)
        away.stop()
        client = well.resp()
        for number in range(count):
            client.must("QUEUE.PUBLISH", f"queue{number % 100}", "x" * size)

        def applied(node):
            return [shard["applied_index"] for shard in node.http("GET", "/status").json["shards"]]

        def has_caught_up():
            read_all(away)
            store(client, KEYS, "new")
            return all(own >= wanted for own, wanted in zip(applied(away), goal, strict=True))

        goal = applied(well)
        slow.name = away.name
        away.start(wait=False)
        eventually("the node has caught up", has_caught_up, within=60)
        assert 1 < metric(away, 'transport_bytes_total{direction="in"}') / (size * count) < 1.25


def test_no_node_is_ready_while_shards_with_leaders_commit_nothing():
    with Cluster(3, flags=FLAGS) as cluster:
        node = start(cluster)[0]
        # A node whose disk is slow already syncs on another thread, and so keeps its links and its leaders.
        set_syncs(cluster, 20)
        store(node.resp(), KEYS, "old")
        set_syncs(cluster, 3_600_000)
        same([status for status, _ in findings(node, "requests")], ["failure"] * 3)
        for each in cluster:
            eventually("it is not ready", lambda: "has no leader that serves it" in each.http("GET", "/readyz").text)
        set_syncs(cluster, 0)
        for each in cluster:
            each.wait_ready()


@pytest.mark.deep
def test_large_values_make_no_node_count_as_slow():
    with Cluster(3) as cluster:
        node = start(cluster)[0]
        run(cluster.binary, "bench", "cache", "set", "--pipeline", 16, "--size", 100_000, "--keys", 2_000,
            "--clients", 40, "--durability", "replicated", "--seconds", 12, "--endpoint", node.endpoint, status=None,
            timeout=120)
        assert metric(node, "cache_writes_total") > 640
        same([each.name for each in cluster if "hands over its shards" in each.log()], [])
