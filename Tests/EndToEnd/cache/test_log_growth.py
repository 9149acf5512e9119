# SPDX-License-Identifier: Apache-2.0
"""Checks that the log may grow with the store, so that a large store is not written again for a few changes."""

from pathlib import Path

import pytest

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


@pytest.mark.parametrize("env, mebibytes", [({}, 4), ({"SYNCLINE_WAL_SEGMENT_BYTES": None}, 64)],
                         ids=["the tests' size", "the real default"])
def test_a_log_of_two_segments_survives_a_kill(env, mebibytes):
    with Cluster(1, env=env) as cluster:
        cluster.start()
        node = cluster[0]
        client = node.resp()
        keys = range((mebibytes << 20) // len(VALUE) + 1)
        for key in keys:
            client.must("SET", key, VALUE)
        node.kill()
        assert [path.stat().st_size for path in Path(node.data).glob("wal/*.log")] == [mebibytes << 20] * 2
        node.start()
        client = node.resp()
        assert all(client("GET", key) == VALUE for key in keys)
