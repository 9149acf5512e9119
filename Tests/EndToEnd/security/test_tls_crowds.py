# SPDX-License-Identifier: Apache-2.0
"""The client port of a cluster that requires TLS outlasts crowds of handshakes and of silent strangers."""

import resource
import select

import pytest

from harness import Cluster, connect, eventually, same
from support.certificates import Authority, lines, metric, settled
from support.tls import Stepwise, give_certificates, half_hello, rest, sent


@pytest.fixture(scope="module")
def many_files():
    usual, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    yield
    resource.setrlimit(resource.RLIMIT_NOFILE, (usual, most))


@pytest.fixture
def cluster(many_files):
    with Cluster(3) as cluster:
        give_certificates(cluster, Authority(cluster))
        cluster.start()
        settled(cluster)
        yield cluster


@pytest.mark.alone
def test_a_crowd_of_handshakes_delays_no_command_and_causes_no_election(cluster):
    def elections():
        return sum(metric(node, "raft_elections_started_total") - metric(node, "raft_transfers_total")
                   for node in cluster)

    # The crowd comes to the node whose signatures are slow.
    first = cluster[0]
    eventually("the crowded node leads", lambda: metric(first, "raft_leader_shards") > 0)
    before = elections()
    everyone = [Stepwise(cluster.ca) for _ in range(1_000)]
    late = len(lines(first, "did not finish in time"))
    for client in everyone:
        client.socket = connect(first.port)
    # The node accepts in order, so it has accepted everyone once this is answered.
    regular = first.resp()
    regular.must("PING")
    for client in everyone:
        client.flush()
    same(regular("PING"), "PONG")
    answered = select.poll()
    for client in everyone:
        answered.register(client.socket, select.POLLIN)
    assert len(answered.poll(0)) < 900, "a command had to wait behind the crowd's handshakes"
    for number, client in enumerate(everyone):
        try:
            client.until(client.tls.do_handshake)
            client.tls.write(b"PING\r\n")
            client.flush()
            same(client.until(client.tls.read), b"+PONG\r\n")
        except ConnectionError:
            # On a busy machine this one process cannot finish a thousand handshakes before their deadline.
            assert number > 0 and not lines(first, "crowded")
            eventually("the deadline was the cause", lambda: len(lines(first, "did not finish in time")) > late)
            break
    assert elections() <= before, "the crowd caused an election"


@pytest.mark.alone
def test_the_oldest_silent_connection_loses_its_place_to_whoever_speaks(cluster):
    for node, count, data in (cluster[1], 1_100, half_hello(cluster.ca)), (cluster[2], 100, b""):
        silent = [sent(node.port, data) for _ in range(count)]
        # This is less than the deadline of a handshake.
        silent[0].settimeout(3)
        same(rest(silent[0]), b"")
        same(node.resp()("PING"), "PONG")
