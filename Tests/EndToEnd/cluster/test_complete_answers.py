# SPDX-License-Identifier: Apache-2.0
"""A count or list of all nodes is complete or an error, and a node that is left out closes its subscribers."""

import pytest

from harness import Cluster, Refusal, eventually, same
from support.cache import refused
from support.certificates import settled
from support.peer_tap import tap_peers

COMMANDS = ("PUBSUB", "NUMSUB", "lock"), ("CLIENT", "LIST", "TYPE", "pubsub"), ("SCRIPT", "FLUSH")


def ask_all(node):
    clients = [node.resp() for _ in COMMANDS]
    for client, command in zip(clients, COMMANDS):
        client.send(*command)
    return clients


def is_closed(client):
    try:
        client("PING")
    except OSError:
        return True
    return False


@pytest.mark.alone
@pytest.mark.parametrize("fault", ["kill", "pause", "cut"])
def test_a_slow_node_is_waited_for_and_a_lost_one_closes_its_subscribers(fault):
    cut = set()
    # With this timeout, a node that is cut off would not let its clients go for a long time.
    with Cluster(3, flags=["--shards", 2, "--request-timeout-ms", 60_000]) as cluster, tap_peers(cluster, cut):
        cluster.start()
        settled(cluster)
        near, far = cluster[0], cluster[2]
        holder, monitor = far.resp(), near.resp()
        holder.must("SUBSCRIBE", "lock")
        far.pause()
        clients = ask_all(near)
        # This one gives up on the paused node.
        same(near.resp()("PUBLISH", "lock", "ping"), 0)
        far.resume()
        count, listed, flushed = (client.reply() for client in clients)
        same((count, len(listed.splitlines()), flushed, holder.reply()[2]), (["lock", 1], 1, "OK", "ping"))

        cut.add(far.name) if fault == "cut" else getattr(far, fault)()
        same([client.reply() for client in ask_all(near)], [["lock", 0], "", "OK"])
        monitor.must("MONITOR")
        assert f'[0 {far.name}:0] "(this node does not answer' in monitor.reply()
        if fault == "pause":
            far.resume()
        eventually("the subscriber is closed", lambda: is_closed(holder))


def test_a_node_without_a_majority_cannot_know_who_runs():
    with Cluster(3, flags=["--shards", 2, "--request-timeout-ms", 1_000]) as cluster:
        cluster.start()
        settled(cluster)
        cluster[1].kill()
        cluster[2].kill()
        refused(cluster[0].resp()("CLIENT", "LIST"), "UNAVAILABLE", "node-1, node-2 did not answer")


def test_info_passes_off_no_replica_as_current():
    with Cluster(3, flags=["--shards", 2, "--request-timeout-ms", 1_000]) as cluster:
        cluster.start()
        settled(cluster)
        client = cluster[0].resp()
        cluster[1].kill()
        cluster[2].kill()
        eventually("the node cannot count", lambda: isinstance(client("DBSIZE"), Refusal))
        refused(client("INFO", "keyspace"), "UNAVAILABLE")
        assert "# Keyspace" in client("INFO")


def test_info_passes_off_no_unknown_database_as_empty():
    with Cluster(3, flags=["--shards", 6, "--replicas", 1, "--request-timeout-ms", 1_000]) as cluster:
        cluster.start()
        settled(cluster)
        client = cluster[0].resp()
        eventually("the key is stored", lambda: client("SET", "k", "v") == "OK")
        eventually("the key is counted", lambda: client("INFO", "keyspace").split()[2:] == [
            "db0:keys=1,expires=0,avg_ttl=0"])
        cluster[1].kill()
        cluster[2].kill()
        refused(client("INFO", "keyspace"), "UNAVAILABLE")
        assert "syncline_uncounted:db0 db1" in client("INFO")
