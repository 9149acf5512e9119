# SPDX-License-Identifier: Apache-2.0
"""A move that fills its target's disk harms nothing, further ones are refused, and with room again they succeed.

It needs root, for a small file system in a mount namespace of its own.
"""

import contextlib
import os
import sys
import tempfile

from checked_load import CheckedLoad
from growth import at_rest, change, has_moved, tool
from harness import Cluster, eventually, run, same

FLAGS = ["--shards", 3, "--snapshot-log-bytes", "64KiB", "--wal-segment-bytes", "1MiB"]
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


def fill(sparing):
    facts = os.statvfs(disk)
    run("fallocate", "--length", facts.f_bavail * facts.f_frsize - sparing, f"{disk}/filler")


def move(number):
    return tool(cluster[0], "move", number, "--to", small.name, status=None)


with small_disk() as disk, Cluster(3, flags=FLAGS, seeded=True) as cluster:
    cluster.start()
    change(cluster, "PATCH", body={"moves": False})
    client = cluster[0].resp()
    for count in range(120):
        client.must("QUEUE.PUBLISH", f"ballast-{count % 30}", os.urandom(100_000))
    small = cluster.add()
    small.data = f"{disk}/data"
    small.start()
    at_rest(cluster, even=False)
    # The clients stay away from the full node, whose own refusals are not the subject here.
    small.in_service = False
    with CheckedLoad(cluster) as load:
        fill(sparing=1 << 20)
        move(1)
        refusal = eventually("a move is refused", lambda: (done := move(2)).returncode and done.stderr)
        assert "is full" in refusal and small.name in refusal, refusal
        load.advance()
        for node in cluster[:3]:
            same(len(node.http("GET", "/v1/cluster/shards").json["shards"]), 3)
        os.remove(f"{disk}/filler")
        for number in 1, 2:
            eventually("the move is accepted", lambda number=number: move(number).returncode == 0)
            has_moved(cluster, number, small)
        small.wait_ready()
