# SPDX-License-Identifier: Apache-2.0
"""All machines are restored from snapshots that were taken one after the other while they ran."""

import os
import shutil

from harness import Cluster, eventually, run, same
from support.cache import store
from support.certificates import logged, metric, settled
from support.growth import leaders


def take_snapshot(node):
    node.pause()
    run("cp", "-a", node.data, f"{node.data}.snapshot")
    node.resume()


def test_the_newest_snapshot_starts_last_and_undoes_no_later_write():
    with Cluster(3, flags=["--shards", 1, "--snapshot-log-bytes", "64KiB"]) as cluster:
        cluster.start()
        settled(cluster)
        preferred = leaders(cluster[0])[0]
        first, second, late = sorted(cluster, key=lambda node: node.name == preferred)
        first.resp().must("SET", "before", 1)
        take_snapshot(first)
        take_snapshot(second)
        # Only a snapshot of the shard tells a restarted replica what it had committed.
        eventually("the last node has snapshots", lambda: first.resp().must("SET", "between", "v" * 10_000)
                   and metric(late, "raft_snapshots_taken_total") >= 3)
        take_snapshot(late)
        for node in cluster:
            node.kill()
            shutil.rmtree(node.data)
            os.rename(f"{node.data}.snapshot", node.data)

        first.start(wait=False)
        second.start()
        first.wait_ready()
        late.start(wait=False)
        logged(late, "contradicts the committed entry")
        client, keys = first.resp(), [f"after{number}" for number in range(100)]
        assert client.must("LOCK.ACQUIRE", "invoices", "SESSION", client.must("SESSION.OPEN", "TTL", 600_000))
        store(client, keys, 1)

        eventually("a new replica on the last node leads", lambda: leaders(first) == [late.name])
        client = late.resp()
        same([client("EXISTS", "before", *keys), client("GET", "between")], [101, None])
        same(client("LOCK.ACQUIRE", "invoices", "SESSION", client.must("SESSION.OPEN")), None)
