# SPDX-License-Identifier: Apache-2.0
"""Damaged snapshots, message bodies and logs are mended from memory or the other replicas, without an operator."""

import glob
import os
import shutil
from pathlib import Path

import pytest

from harness import Cluster, eventually, fields, run, same
from support.browser import Browser
from support.dashboard import visit
from support.elections import PATIENT_ELECTIONS
from support.growth import begun

FLAGS = ["--shards", 1, "--wal-segment-bytes", "1MiB"]
BODIES = [f"{number:04}" * 250 for number in range(2_000)]


def metric(node, name):
    return float(node.http("GET", "/metrics").text.split(f"\nsyncline_{name} ")[1].split()[0])


def shard(node):
    return (node.http("GET", "/v1/cluster/shards").json["shards"] or [{}])[0]


def fill(cluster, *flags):
    """Returns the nodes with the leader first. The oldest bodies are only in segments, and no snapshot is due."""
    cluster.flags = [*FLAGS, "--snapshot-log-bytes", "256KiB"]
    cluster.start()
    begun(cluster)
    client = cluster[0].resp()
    for start in range(0, len(BODIES), 50):
        client.must("QUEUE.PUBLISHMANY", "jobs", *BODIES[start:start + 50])
    for node in cluster:
        eventually("snapshots are taken", lambda: metric(node, "raft_snapshots_taken_total") >= 2 and is_recorded(node))
    written = shard(cluster[0])["last_index"]
    for node in cluster:
        eventually("the log is whole", lambda: shard(node)["durable_index"] >= written)
    for node in cluster:
        node.kill()
    cluster.flags = [*FLAGS, *flags]
    cluster.start()
    leader = shard(cluster[0])["holders"][0]
    eventually("the preferred leader leads", lambda: {shard(node)["leader"] for node in cluster} == {leader})
    return sorted(cluster, key=lambda node: node.name != leader)


def is_recorded(node):
    """The older snapshot goes when the log names the newer one."""
    return len(files(node, "snap")) <= 1


def files(node, suffix):
    return glob.glob(f"{node.data}/snapshots/0/*.{suffix}")


def flip(path, offset):
    with open(path, "r+b") as file:
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, offset)[0] ^ 1]), offset)


def spoil_body(node, number):
    path, = [path for path in files(node, "bodies") if BODIES[number].encode() in Path(path).read_bytes()]
    flip(path, Path(path).read_bytes().find(BODIES[number].encode()) + 500)


def receives_all(node):
    client, bodies = node.resp(), []
    while messages := client.must("QUEUE.RECEIVE", "jobs", "COUNT", 100, "LEASE", 600_000):
        bodies += [fields(message)["body"] for message in messages]
    assert bodies == BODIES


def is_mended(node):
    eventually(f"{node.name} is mended", lambda: metric(node, "damage_repairs_total") >= 1)
    eventually("it is whole", lambda: metric(node, "damaged_shards") + metric(node, "raft_halted_shards") == 0)
    eventually("its snapshot is recorded", lambda: is_recorded(node))


def test_a_reader_at_a_damaged_leader_gets_every_message():
    with Cluster(3) as cluster:
        leader, follower, _ = fill(cluster, *PATIENT_ELECTIONS)
        spoil_body(leader, 10)
        receives_all(follower)
        is_mended(leader)
        same(shard(leader)["role"], "leader")
        report = run(leader.binary, "doctor", "--http", f"127.0.0.1:{leader.http_port}", status=None).stdout
        assert f"{leader.name} has found damage in 1 place, and all is repaired" in report


@pytest.mark.needs("chromium")
def test_the_dashboard_tells_damage_that_is_mended_from_damage_that_is_not(tmp_path):
    with Cluster(1) as cluster, Browser(tmp_path, []) as browser:
        node = fill(cluster, "--scrub-ms", 100)[0]
        with visit(browser, node) as page:
            page.shows("1 of 1")
            assert "damage" not in page.text("main")
            flip(files(node, "snap")[0], 200)
            is_mended(node)
            page.shows("damage repaired", "main")
            # A lone node has no peer that could give it the body.
            spoil_body(node, 10)
            page.shows("damaged", "main")


def test_the_scrub_mends_different_blocks_of_all_nodes_in_an_idle_shard():
    with Cluster(3) as cluster:
        nodes = fill(cluster, "--scrub-ms", 100)
        for number, node in enumerate(nodes):
            spoil_body(node, 100 * number)
        for node in nodes:
            is_mended(node)
        for node in nodes:
            node.kill()
        cluster.start()
        receives_all(nodes[0])
        same([metric(node, "damage_found_total") for node in nodes], [0, 0, 0])


@pytest.mark.parametrize("suffix, offset", [("snap", 200), ("snap", 5_000), ("bodies", 20)])
def test_the_scrub_has_a_damaged_state_or_header_written_anew(suffix, offset):
    with Cluster(1) as cluster:
        node = fill(cluster, "--scrub-ms", 100)[0]
        flip(files(node, suffix)[0], offset)
        is_mended(node)
        node.kill()
        node.start()
        receives_all(node)


@pytest.mark.parametrize("count", [1, 3])
def test_the_scrub_has_a_damaged_log_replaced_by_snapshots(count):
    with Cluster(count) as cluster:
        node = fill(cluster, "--scrub-ms", 100)[-1]
        segment = max(glob.glob(f"{node.data}/wal/*.log"))
        flip(segment, 90)
        is_mended(node)
        assert f"{segment} is damaged at byte 64" in node.log()
        same(metric(node, "damage_found_total"), 1)
        node.kill()
        node.start()
        receives_all(node)


def test_damage_at_the_leader_does_not_keep_a_new_copy_empty():
    with Cluster(3) as cluster:
        leader, emptied, _ = fill(cluster, *PATIENT_ELECTIONS)
        written = shard(leader)["applied_index"]
        spoil_body(leader, 10)
        emptied.kill()
        shutil.rmtree(emptied.data)
        emptied.flags = ["--accept-data-loss"]
        emptied.start()
        eventually("the copy is filled", lambda: shard(emptied).get("applied_index", 0) >= written)
        is_mended(leader)


def test_a_copy_whose_snapshot_cannot_be_read_at_the_start_is_replaced():
    with Cluster(3) as cluster:
        leader, node, _ = fill(cluster)
        node.stop()
        for path in files(node, "bodies"):
            os.remove(path)
        node.start()
        is_mended(node)
        eventually("the new copy leads", lambda: node.http("POST", "/v1/cluster/leaders",
                                                           {"shard": 0, "target": node.name}).status == 200)
        receives_all(node)
