# SPDX-License-Identifier: Apache-2.0
"""Checks backup and restore against mistakes, dead nodes, a lost majority and a newer Redis."""

import glob
import os
import pathlib
import shutil
import subprocess
import time

import pytest

from harness import DEADLINE, HOST, Cluster, eventually, run, same, spawn
from support.backups import backup, backup_command, fencing_token, next_time, restore, restore_command, restore_node
from support.certificates import logged
from support.growth import begun
from support.redis_server import redis_server

FLAGS = ["--shards", 4, "--wal-segment-bytes", "1MiB", "--request-timeout-ms", 20_000]
KEYS = [f"key:{number}" for number in range(20)]


def write(node, value):
    client = node.resp()
    for key in KEYS:
        client.must("SET", key, value)


def check(node, value):
    same(node.resp()("MGET", *KEYS), [value] * len(KEYS))


def check_no_backup_is_open(node):
    """A node takes two at a time, so failures that left theirs open would soon keep out all others."""
    same([node.http(method, f"/v1/backups/{name}").status for method in ("PUT", "DELETE") for name in "ab"], [200] * 4)


@pytest.fixture(scope="module")
def shared():
    with Cluster(3, flags=FLAGS) as cluster:
        cluster.start()
        write(cluster[0], "first")
        yield cluster


@pytest.fixture(scope="module")
def path(shared):
    backup(shared[1], shared.path("whole"))
    return shared.path("whole")


@pytest.fixture
def cluster():
    with Cluster(3, flags=FLAGS) as cluster:
        cluster.start()
        yield cluster


@pytest.fixture
def single():
    """Its node has not started, so it can be restored."""
    with Cluster(1, flags=FLAGS) as cluster:
        yield cluster


def test_abandoned_backups_are_limited_and_hold_up_neither_writes_nor_the_next_backup(cluster, single):
    node = cluster[0]
    same([node.http("PUT", f"/v1/backups/{name}").status for name in "abc"], [200, 200, 429])
    same(node.http("POST", "/v1/backups/a/hold").status, 200)
    write(node, "first")
    for shard in range(4):
        same(node.http("POST", "/v1/backups/a/read", {"shard": shard, "part": 0}).status, 404)
    assert "2 backups already" in backup(node, cluster.path("third"), status=1)
    same([node.http("DELETE", f"/v1/backups/{name}").status for name in "abc"], [200, 200, 404])
    backup(node, cluster.path("next"))
    restore(single, cluster.path("next"))
    check(single[0], "first")


def test_a_backup_never_overwrites_a_file(shared, path):
    assert "never overwritten" in backup(shared[1], path, status=1)
    check_no_backup_is_open(shared[1])


def test_a_backup_to_a_full_device_fails(shared):
    words = backup_command(shared[0], "-")[0]
    with open("/dev/full", "wb") as full, spawn(*words, stdout=full, stderr=subprocess.PIPE) as failing:
        assert b"No space left" in failing.stderr.read()
    same(failing.returncode, 1)
    check_no_backup_is_open(shared[0])


def test_a_backup_can_be_piped_into_a_restore(shared, single):
    with spawn(*backup_command(shared[0], "-")[0], stdout=subprocess.PIPE) as source:
        same(spawn(*restore_command(single[0], "-"), stdin=source.stdout).wait(DEADLINE), 0)
    single.start()
    check(single[0], "first")


def test_a_backup_does_not_mix_a_cluster_with_its_restored_copy(shared, path, single):
    restore(single, path)
    rehearsal = ["--http", f"{HOST}:{single[0].http_port}"]
    assert "different restores" in backup(shared[1], single.path("mixed"), *rehearsal, status=1)
    check_no_backup_is_open(shared[1])


def test_a_restore_leaves_the_data_of_a_node_alone(shared, path):
    shared.write("node-0/restoring", "This file is not the marker of a restore.")
    assert "holds a node's data" in restore_node(shared[0], path, "--time", next_time(), status=1)
    check(shared[0], "first")


@pytest.mark.parametrize("moment", ["missing", "long ago", "in an hour", "the largest number"])
def test_a_restore_of_several_nodes_needs_the_present_time(shared, path, moment):
    times = {"long ago": 5, "in an hour": next_time() + 3_600, "the largest number": 2**64 - 1}
    flags = [] if moment == "missing" else ["--time", times[moment]]
    assert "same --time" in restore_node(shared[0], path, *flags, status=64)


def test_a_restore_needs_the_shards_of_the_backup(path, single):
    single.flags = []
    assert "--shards 4" in restore_node(single[0], path, status=1)
    assert not os.path.exists(single[0].data)


def test_a_restore_refuses_a_time_before_the_backup(path, single):
    assert "too early" in restore_node(single[0], path, "--time", next_time() - 600, status=1)
    assert not os.path.exists(single[0].data)


def test_a_restore_refuses_another_cluster_id(path, single):
    assert "--cluster-id" in restore_node(single[0], path, "--cluster-id", "ab" * 16, status=1)
    assert not os.path.exists(single[0].data)


def test_a_restore_refuses_a_file_that_is_missing_or_no_backup(single):
    assert "No such file" in restore_node(single[0], single.path("none"), status=1)
    assert "not a Syncline backup" in restore_node(single[0], single.write("text", "hello"), status=1)
    assert not os.path.exists(single[0].data)


def test_a_node_does_not_start_after_a_cut_backup_until_it_is_restored_again(path, single):
    node, whole = single[0], pathlib.Path(path).read_bytes()
    assert "ends too early" in restore_node(node, single.write("cut", whole[:-9]), status=1)
    assert "ends too early" in backup(node, single.path("cut"), "--verify", status=1)
    assert "did not finish" in run(*node.command(), status=1).stderr
    restore(single, path)
    check(node, "first")


def test_a_survivor_replaces_a_lost_majority_and_no_other_data_gets_in(cluster):
    begun(cluster)
    write(cluster[0], "first")
    # A stray file of this name must not keep the node from starting again.
    cluster.write("node-0/restoring", "This file is not the marker of a restore.")
    cluster[2].kill()
    write(cluster[0], "second")
    highest = fencing_token(cluster[0], "old")
    assert backup(cluster[0], cluster.path("minority-down"))["consistent"]
    cluster[1].kill()
    # After a restart the survivor does not know that any of its entries were committed.
    cluster[0].kill()
    cluster[0].start(wait=False)
    eventually("the survivor answers", lambda: cluster[0].http("GET", "/v1/cluster").status == 200)
    path = cluster.path("salvage")
    assert "--without-quorum" in backup(cluster[0], path, status=123)
    same(glob.glob(path + "*"), [])
    report = backup(cluster[0], path, "--without-quorum")
    assert not report["consistent"]
    cluster[0].kill()
    moment = next_time()
    for node in cluster[:2]:
        shutil.rmtree(node.data)
        restore_node(node, path, "--time", moment)
    # Until a majority runs, nobody can fill an empty node.
    cluster.write("node-1.log", "")
    cluster[1].start(wait=False)
    logged(cluster[1], "the node started")
    for node in cluster[0], cluster[2]:
        empty = cluster.path(f"empty-{node.name}")
        assert "Run syncline restore" in run(*node.command(), "--data-dir", empty, status=1).stderr
    for node in cluster[0], cluster[2]:
        node.start(wait=False)
    cluster[0].wait_ready()
    check(cluster[0], "second")
    assert fencing_token(cluster[0], "new") > highest

    # The third node comes with the old cluster's data, then with another restore, and then with nothing.
    third = cluster[2]
    for other_time in next_time(), None:
        logged(third, "restore")
        same(third.http("GET", "/readyz").status, 503)
        third.kill()
        shutil.rmtree(third.data)
        if other_time:
            restore_node(third, path, "--time", other_time)
            cluster.write("node-2.log", "")
            third.start(wait=False)
    for more in [], ["--cluster-id", report["cluster"]]:
        third.flags = ["--accept-data-loss", *more]
        third.start()
        check(third, "second")
        begun(cluster)
        incarnation = third.http("GET", "/status").json["incarnation"]
        third.kill()
        shutil.rmtree(third.data)
        eventually("a rebuilt node gets a later incarnation", lambda met=incarnation: time.time() > met + 1)
    # Without that flag it joins as a new member, which takes a majority.
    third.flags = []
    third.start()
    check(third, "second")
    third.kill()
    cluster[0].kill()
    shutil.rmtree(cluster[0].data)
    cluster[0].start(wait=False)
    logged(cluster[0], "waiting for its cluster to take it in")
    same(cluster[0].http("GET", "/readyz").status, 503)


@pytest.mark.needs("redis-server")
def test_a_restore_takes_back_what_redis_got_after_the_backup(tmp_path):
    with redis_server(tmp_path, "password") as (port, store):
        flags = [*FLAGS, "--memory", "redis", "--redis-url", f"redis://{HOST}:{port}", "--cache-durability", "through"]
        with Cluster(1, flags=flags, env={"SYNCLINE_REDIS_PASSWORD": "password"}) as cluster:
            cluster.start()
            write(cluster[0], "kept")
            same(backup(cluster[0], cluster.path("backup"))["memory"], "redis")
            write(cluster[0], "later")
            cluster[0].kill()
            shutil.rmtree(cluster[0].data)
            restore(cluster, cluster.path("backup"))
            check(cluster[0], "kept")
            eventually("Redis agrees", lambda: {store.get(key)[24:] for key in store.keys("*:k:*")} == {b"kept"})


def test_a_backup_without_a_quorum_restores_no_part_of_a_transaction_that_a_shard_lacks():
    def write_all(value):
        words = [word for key in KEYS for word in (key, value)]
        eventually("the keys are written", lambda: survivor.resp()("MSET", *words) == "OK")

    with Cluster(4, flags=FLAGS) as cluster:
        cluster.start()
        begun(cluster)
        survivor, lagging, *lost = cluster
        # The shard that the survivor lacks cannot commit this without the node that will lag.
        lost[0].kill()
        write_all("old")
        lost[0].start()
        lagging.kill()
        write_all("new")
        for node in lost:
            node.kill()
        lagging.start(wait=False)
        eventually("the second survivor answers", lambda: lagging.http("GET", "/v1/cluster").status == 200)
        path = cluster.path("salvage")
        backup(survivor, path, "--without-quorum", "--http", f"{HOST}:{lagging.http_port}")
        moment = next_time()
        for node in survivor, lagging:
            node.kill()
        for node in cluster:
            shutil.rmtree(node.data)
            said = run(*restore_command(node, path, "--time", moment), env=cluster.env).stdout
            assert "the restore undoes" in said and "in part" not in said
        cluster.start()
        check(survivor, "old")
