# SPDX-License-Identifier: Apache-2.0
"""A move to a full disk is refused, and so is one that would fill the disk."""

import os

import pytest

from harness import Cluster, eventually, same
from support.checked_load import CheckedLoad
from support.growth import at_rest, change, has_moved, member, tool
from support.small_disk import fill, small_disk

FLAGS = ["--shards", 2, "--snapshot-log-bytes", "64KiB", "--wal-segment-bytes", "1MiB"]


@pytest.mark.needs("mounts")
def test_a_move_to_a_full_disk_is_refused_until_the_shard_fits():
    def move(*more):
        return tool(cluster[0], "move", 1, "--to", small.name, *more, status=None)

    with small_disk() as disk, Cluster(3, flags=FLAGS, seeded=True) as cluster:
        cluster.start()
        change(cluster, "PATCH", body={"moves": False})
        client = cluster[0].resp()
        for count in range(160):
            client.must("QUEUE.PUBLISH", f"ballast-{count % 30}", os.urandom(100_000))
        small = cluster.add()
        small.data, filler = f"{disk}/data", f"{disk}/filler"
        small.start()
        at_rest(cluster, even=False)
        # The clients stay away from the full node, whose own refusals are not the subject here.
        small.in_service = False
        with CheckedLoad(cluster):
            fill(filler)
            # The node has no copy to give, so this move never begins, not even before it has reported its disk.
            eventually("the disk is known to be full", lambda: "is full" in move("--from", small.name).stderr)
            refusal = move()
            assert refusal.returncode == 1 and f"{small.name} takes no copies" in refusal.stderr, refusal

            # This leaves room for a segment of the log, but not for the shard.
            os.truncate(filler, os.path.getsize(filler) - (4 << 20))
            eventually("the disk is known to be small", lambda: "disk has too little room" in move().stderr)
            same([member(cluster, node.name)["copies"] for node in cluster], [2, 2, 2, 0])
            os.remove(filler)
            eventually("the move is accepted", lambda: move().returncode == 0)
            has_moved(cluster, 1, small)
