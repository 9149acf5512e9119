# SPDX-License-Identifier: Apache-2.0
"""A node that lives hands each popped member over, or puts it back."""

import socket
import struct

import pytest

from harness import Cluster, eventually, same
from support.cache import refused
from support.certificates import settled
from support.machine_faults import faults, faults_for_a_while


@pytest.fixture(scope="module")
def node():
    with Cluster(1, flags=["--shards", 1]) as cluster:
        cluster.start()
        settled(cluster)
        yield cluster[0]


@pytest.mark.parametrize("pop", ["LPOP jobs", "BLPOP jobs 0", "LMPOP 2 none jobs LEFT"])
@pytest.mark.parametrize("ending", ["close", "reset", "half-close"])
def test_a_member_is_gone_only_if_its_client_could_read_it(node, pop, ending):
    def clients():
        return other.must("CLIENT", "LIST", "ID", number)

    other, worker = node.resp(), node.resp()
    other.must("DEL", "jobs")
    other.must("RPUSH", "jobs", "first", "second")
    number = worker.must("CLIENT", "ID")
    # The node finds the command and the end of the connection together.
    node.pause()
    worker.send(*pop.split())
    if ending == "half-close":
        worker.socket.shutdown(socket.SHUT_WR)
    else:
        worker.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", ending == "reset", 0))
        worker.input.close()
        worker.socket.close()
    node.resume()
    if ending == "half-close":
        assert "first" in str(worker.reply())
    eventually("the connection has ended", lambda: not clients())
    # Writes of one key keep their order, so these come behind the pop and behind what puts its member back.
    for last in "third", "fourth":
        other.must("RPUSH", "jobs", last)
    same(other("LRANGE", "jobs", 0, -1), ["first", "second", "third", "fourth"][ending == "half-close":])


@pytest.mark.needs("c-compiler")
def test_a_pop_that_commits_after_its_timeout_is_put_back():
    with Cluster(3, flags=["--shards", 1, "--request-timeout-ms", 500]) as cluster:
        for each in cluster:
            each.env = faults(cluster, each.name)
        cluster.start()
        settled(cluster)
        name = cluster[0].http("GET", "/v1/cache/jobs/line").json["home"]
        one, other, leader = sorted(cluster, key=lambda each: each.name == name)
        client = leader.redis()
        eventually("the job is stored", lambda: client.zadd("jobs", {"first": 1}) is not None)
        with (faults_for_a_while(cluster, one.name, sync_ms=1_000),
              faults_for_a_while(cluster, other.name, sync_ms=1_000)):
            worker = leader.resp()
            worker.must("CLIENT", "SETINFO", "LIB-NAME", "syncline-test")
            refused(worker("ZPOPMIN", "jobs"), "UNKNOWN")
        eventually("the shard commits again", lambda: client.zadd("jobs", {"second": 2}) is not None)
        eventually("the job is back", lambda: client.zrange("jobs", 0, -1) == ["first", "second"])


@pytest.mark.needs("c-compiler")
def test_a_node_that_stops_puts_its_members_back_first():
    with Cluster(1, flags=["--shards", 1]) as cluster:
        node = cluster[0]
        node.env = faults(cluster, node.name)
        cluster.start()
        settled(cluster)
        worker, other = node.resp(), node.resp()
        worker.must("RPUSH", "jobs", "first")
        number = worker.must("CLIENT", "ID")
        with faults_for_a_while(cluster, node.name, sync_ms=200):
            node.pause()
            worker.send("LPOP", "jobs")
            worker.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            worker.input.close()
            worker.socket.close()
            node.resume()
            eventually("the connection has ended", lambda: not other.must("CLIENT", "LIST", "ID", number))
            node.stop()
        node.start()
        same(node.resp()("LRANGE", "jobs", 0, -1), ["first"])
