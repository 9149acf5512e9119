# SPDX-License-Identifier: Apache-2.0
"""A move to a full disk is refused. One that fills the disk harms nothing, and succeeds when there is room.

It needs root, for a small file system in a mount namespace of its own.
"""

import contextlib
import os
import sys
import tempfile

from certificates import logged
from checked_load import CheckedLoad
from growth import at_rest, change, has_moved, shard, tool
from harness import Cluster, eventually, run, same

FLAGS = ["--shards", 2, "--snapshot-log-bytes", "64KiB", "--wal-segment-bytes", "1MiB"]
if sys.argv[-1] != "--isolated":
    os.execvp("unshare", ["unshare", "--mount", *sys.orig_argv, "--isolated"])


@contextlib.contextmanager
def small_disk():
    with tempfile.TemporaryDirectory() as folder:
        run("mount", "-t", "tmpfs", "-o", "size=128M", "small", folder)
        try:
            yield folder
        finally:
            run("umount", "--lazy", folder)


def fill():
    with open(filler, "wb", buffering=0) as file, contextlib.suppress(OSError):
        while True:
            file.write(bytes(1 << 20))


def move():
    return tool(cluster[0], "move", 1, "--to", small.name, status=None)


with small_disk() as disk, Cluster(3, flags=FLAGS, seeded=True) as cluster:
    cluster.start()
    change(cluster, "PATCH", body={"moves": False})
    client = cluster[0].resp()
    for count in range(120):
        client.must("QUEUE.PUBLISH", f"ballast-{count % 30}", os.urandom(100_000))
    small = cluster.add()
    small.data, filler = f"{disk}/data", f"{disk}/filler"
    small.start()
    at_rest(cluster, even=False)
    # The clients stay away from the full node, whose own refusals are not the subject here.
    small.in_service = False
    with CheckedLoad(cluster) as load:
        fill()
        # A move that is asked for before the node has reported its disk is called off.
        refusal = eventually("the move is refused", lambda: (done := move()).returncode and done.stderr)
        assert "is full" in refusal and small.name in refusal, refusal

        # This leaves room for a segment of the log, but not for the shard.
        os.truncate(filler, os.path.getsize(filler) - (3 << 19))
        eventually("the move is accepted", lambda: move().returncode == 0)
        logged(small, "snapshots/1", "No space left")
        load.advance()
        for node in cluster[:3]:
            same(len(node.http("GET", "/v1/cluster/shards").json["shards"]), 2)

        os.remove(filler)
        eventually("the copy arrives", lambda: move().returncode == 0 and (shard(cluster, 1) or {}).get("settled"))
        has_moved(cluster, 1, small)
        small.wait_ready()
