# SPDX-License-Identifier: Apache-2.0
"""A lock's watchers follow its shard, a grown cluster is restored, nodes leave when they stop, and one is given up."""

import json
import shutil

import pytest

from harness import Cluster, eventually, fields, same
from support.backups import backup, fencing_token, restore
from support.growth import at_rest, change, discard, has_moved, join, member, shard, status, tool
from support.sqs import Queue, endpoint

SHARDS = 4
FLAGS = ["--shards", SHARDS, "--snapshot-log-bytes", "64KiB", "--wal-segment-bytes", "1MiB"]
VALUES = {f"key-{number}": f"{number:05}" * 1_000 for number in range(80)}


@pytest.fixture
def cluster():
    """Three nodes with values, and a fourth that holds nothing because moves are switched off."""
    with Cluster(3, flags=[*FLAGS, "--leave-on-stop"], seeded=True) as cluster:
        cluster.start()
        writer = cluster[0].resp()
        for key, value in VALUES.items():
            writer.must("SET", key, value)
        change(cluster, "PATCH", body={"moves": False})
        join(cluster)
        at_rest(cluster, even=False)
        yield cluster


@pytest.fixture
def newcomer(cluster):
    """The fourth node, once a shard with a session has moved to it."""
    _, number = shard_of_namespace(cluster)
    tool(cluster[0], "move", number, "--to", cluster[-1].name)
    has_moved(cluster, number, cluster[-1])
    return cluster[-1]


def shard_of_namespace(cluster):
    """Opens a session in a namespace outside the system shard, which would move only after a minute."""
    client = cluster[0].resp()
    for space in (f"space-{number}" for number in range(50)):
        client.must("SESSION.OPEN", "ID", f"{space}/s", "TTL", 600_000)
        for number in range(1, SHARDS):
            if eventually("the shard has a leader", lambda number=number: shard(cluster, number))["sessions"]:
                return space, number
    raise AssertionError("every namespace lies in the system shard")


def watcher(node, space):
    """Returns the tokens of the coming grants. The answer to the command shows that the node listens."""
    client = node.resp()
    client.must("HELLO", 3)
    same(client("LOCK.WATCH", "NAMESPACE", space, "job"), 1)
    return (push[6] for push in iter(client.reply, None) if push[1] == "granted")


def stream(node, space):
    connection = node.request("GET", f"/v1/events?namespace={space}")
    response = connection.getresponse()
    response.readline()
    return (json.loads(line[5:])["token"] for line in response if b'"granted"' in line and connection)


def test_watches_follow_a_shard(cluster):
    """One watcher's node loses its copy, another's gains one, and a waiting request lives through the move."""
    newcomer, (space, number) = cluster[-1], shard_of_namespace(cluster)
    client, waiter = cluster[0].resp(), cluster[1].resp()
    watchers = [listen(node, space) for node in cluster for listen in (watcher, stream)]

    def all_see(token):
        same([next(each) for each in watchers], [token] * len(watchers))

    all_see(client.must("LOCK.ACQUIRE", "job", "SESSION", f"{space}/s"))
    waiter.must("SESSION.OPEN", "ID", f"{space}/t", "TTL", 600_000)
    waiter.send("LOCK.ACQUIRE", "job", "SESSION", f"{space}/t", "WAIT", "FOREVER")
    eventually("the request waits", lambda: fields(client("LOCK.INFO", "job", "NAMESPACE", space))["waiters"])
    tool(cluster[0], "move", number, "--to", newcomer.name)
    holders = has_moved(cluster, number, newcomer)["holders"]
    (giver,) = (node for node in cluster if node.name not in holders)
    eventually("the copy is deleted", lambda: all(
        row["shard"] != number for row in giver.http("GET", "/v1/cluster/shards").json["shards"]))
    client.must("LOCK.RELEASE", "job", "SESSION", f"{space}/s")
    all_see(waiter.reply())


def has_values(node):
    same(node.resp()("MGET", *VALUES), list(VALUES.values()))


def test_a_grown_cluster_is_restored_with_other_members(cluster, newcomer):
    """The backup's members must not come back with it, and the restored cluster must be able to grow."""
    highest = fencing_token(cluster[0], "before")
    same(backup(newcomer, cluster.path("backup"))["keys"], len(VALUES))
    with Cluster(2, flags=FLAGS) as restored:
        for node in restored:
            node.name = f"other-{node.name}"
        restore(restored, cluster.path("backup"))
        join(restored)
        same([each["name"] for each in status(restored[-1])["nodes"]], sorted(node.name for node in restored))
        has_values(restored[-1])
        assert fencing_token(restored[-1], "after") > highest


def test_a_node_leaves_when_it_stops_if_others_can_take_its_copies(cluster, newcomer):
    change(cluster, "PATCH", body={"moves": True})
    newcomer.stop()
    shutil.copytree(newcomer.data, cluster.path("left"))
    discard(newcomer)
    at_rest(cluster)
    # Nobody could take this one's copies, so it merely stops.
    cluster[0].stop()
    same([(each["membership"], each["copies"]) for each in status(cluster[1])["nodes"]], [("active", SHARDS)] * 3)
    has_values(cluster[1])
    cluster[0].start()
    # The directory of the node that left starts again as a new member.
    shutil.move(cluster.path("left"), newcomer.data)
    cluster.append(newcomer)
    newcomer.start()
    at_rest(cluster, even=False)
    has_values(newcomer)


def test_members_stay_fixed_until_a_founder_that_never_starts_is_given_up():
    with Cluster(3, flags=FLAGS) as cluster:
        first, second, absent = cluster
        first.flags = ["--no-wait-for-peers"]
        for each in first, second:
            each.start(wait=False)
        for each in first, second:
            each.wait_ready()
        first.resp().must("SET", "kept", "before")
        same(second.redis(db=1).pipeline().rpush("jobs", 1).incr("a").incr("b").execute(), [1, 1, 1])
        Queue(endpoint(second).client(), "mail").create()
        assert "still forming" in tool(first, "leave", second.name, status=1).stderr
        assert f"--without {absent.name}" in tool(first, "upgrade", "--finish", status=1).stderr
        tool(first, "upgrade", "--finish", "--without", absent.name)
        cluster.remove(absent)
        (heir,) = join(cluster)
        at_rest(cluster)
        same((heir.resp()("GET", "kept"), member(cluster, heir.name)["copies"]), ("before", SHARDS))
