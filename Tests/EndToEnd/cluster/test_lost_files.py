# SPDX-License-Identifier: Apache-2.0
"""A node notices a file that is missing, shorter or older than what it has synced."""

import shutil
from pathlib import Path

from harness import DEADLINE, Cluster, Refusal, eventually, program, same
from support.certificates import linked
from support.growth import begun

FLAGS = ["--shards", 1, "--wal-segment-bytes", "1MiB", "--request-timeout-ms", 1_000, "--cache-flush-ms", 600_000]


def put(node, *arguments):
    eventually("the key is written", lambda: node.resp()("SET", *arguments) == "OK")


def files(node, pattern):
    return sorted(Path(node.data).glob(pattern))


def write_segments(node):
    """Writes messages, because a shard whose log is full of cache values takes a snapshot when it is idle."""
    for _ in range(25):
        eventually("it is published", lambda: not isinstance(node.resp()("QUEUE.PUBLISH", "q", "v" * 100_000), Refusal))
    eventually("the journal has a write", lambda: node.resp()("SET", "own", "1", "DURABILITY", "local") == "OK"
               and files(node, "journal/*.journal"))


def refuses(node, path):
    before = len(node.log())
    node.start(wait=False)
    same(node.process.wait(DEADLINE), 1)
    said = node.log()[before:]
    assert str(path) in said and "move the directory aside" in said, said


def test_a_log_that_went_back_loses_no_write_while_a_second_node_lags():
    with Cluster(3, flags=FLAGS) as cluster:
        cluster.start()
        begun(cluster)
        holder, behind, victim = cluster
        behind.stop()
        segment, = files(victim, "wal/*.log")
        older = segment.read_bytes()
        put(holder, "paid", "yes")
        holder.kill()
        victim.kill()
        segment.write_bytes(older)
        behind.start(wait=False)
        refuses(victim, segment)

        links = victim.log().count("a peer connected")
        victim.flags = ["--accept-data-loss"]
        victim.start(wait=False)
        eventually("the two are linked", lambda: victim.log().count("a peer connected") > links)
        assert isinstance(eventually("the port is open", behind.resp)("GET", "paid"), Refusal)
        holder.start()
        eventually("the write is there", lambda: victim.resp()("GET", "paid") == "yes")


def test_every_kind_of_file_is_missed_and_named():
    with Cluster(3, flags=FLAGS) as cluster:
        cluster.start()
        begun(cluster)
        node = cluster[0]
        linked(cluster)
        older = {path: path.read_bytes() for name in ["identity", "inventory", "lineage", "map", "peers", "wal/*.log"]
                 for path in files(node, name)}
        node.restart()
        cluster[1].restart()
        linked(cluster)
        eventually("every file has changed", lambda: all(path.read_bytes() != old for path, old in older.items()))
        write_segments(node)
        node.kill()
        for other in cluster[1:]:
            other.kill()
        # A start makes the inventory cover a write that the kill has interrupted.
        starts = node.log().count("the node started")
        node.start(wait=False)
        eventually("the node has read its files", lambda: node.log().count("the node started") > starts)
        node.kill()
        whole = shutil.copytree(node.data, cluster.path("whole"))
        for path in sorted({*older, *files(node, "wal/*.log"), *files(node, "journal/*.journal")}):
            shorter = path.read_bytes().rstrip(b"\0")[:-1]
            for content in {None, shorter, older.get(path)}:
                path.unlink()
                if content:
                    path.write_bytes(content)
                refuses(node, path)
                shutil.copytree(whole, node.data, dirs_exist_ok=True)
        cluster.start()


def test_what_the_last_release_removes_in_between_is_not_missed(old_program):
    # The second node keeps the shard at the rule set of the last release.
    with Cluster(2, binary=old_program, flags=FLAGS) as cluster:
        node = cluster[0]
        cluster.start()
        begun(cluster)
        node.kill()
        node.binary = program()
        node.start()
        write_segments(node)
        node.kill()
        noted = [files(node, "wal/*.log")[0], *files(node, "journal/*.journal")]
        node.binary = old_program
        node.flags = ["--snapshot-log-bytes", "256KiB"]
        node.start()
        put(node, "paid", "yes")
        write_segments(node)
        eventually("the segment is removed", lambda: not noted[0].exists())
        node.stop()
        assert not any(path.exists() for path in noted)
        node.binary = program()
        node.start()
        eventually("the write is there", lambda: node.resp()("GET", "paid") == "yes")
