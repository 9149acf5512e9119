# SPDX-License-Identifier: Apache-2.0
"""Checks that the log may grow with the store, so that a large store is not written again for a few changes."""

from harness import Cluster, eventually
from support.certificates import metric

VALUE = "x" * (64 << 10)
KEYS = 1024


def test_replacing_a_large_store_twice_takes_few_snapshots():
    with Cluster(1, flags=["--shards", 1, "--wal-segment-bytes", "1MiB"]) as cluster:
        cluster.start()
        node = cluster[0]
        client = node.resp()
        for number in range(KEYS):
            client.must("SET", number, VALUE)
        eventually("a snapshot is taken", lambda: metric(node, "raft_snapshots_taken_total") > 0)
        before = metric(node, "raft_snapshots_taken_total")
        for number in range(2 * KEYS):
            client.must("SET", number % KEYS, VALUE)
        # Eight segments would have forced 16 snapshots. Half of the store as the bound gives four.
        assert metric(node, "raft_snapshots_taken_total") - before <= 7
