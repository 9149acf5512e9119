# SPDX-License-Identifier: Apache-2.0
"""Empty nodes found a cluster or join one by their seeds, and those that do not fit get a clear answer."""

import os
import re
import shutil
import ssl
import struct
import time
from pathlib import Path

import pytest

from harness import DEADLINE, HOST, Cluster, eventually, free_port, run, same
from support.seeds import Seeded, answering, exchange, frame, start, who


@pytest.fixture
def cluster():
    with Cluster(0) as cluster:
        yield cluster


@pytest.fixture
def waiting(cluster):
    """Two nodes that cannot see each other wait for a third, to which both will propose."""
    left, right, middle = (Seeded(cluster, name, "--bootstrap-expect", 2, "--shards", 4) for name in "abc")
    left.seeds, right.seeds, middle.seeds = [middle], [middle], [left, right]
    for node in (left, right):
        node.start(wait=False)
        node.waits_for(f"an answer from {middle.address}")
    return left, right, middle


def found(left, right, middle):
    """Starts the third node, and returns the one without which the others have a majority."""
    middle.start()
    for node in (left, right):
        node.wait_ready()
    same({left.cluster_id(), right.cluster_id()}, {middle.cluster_id()})
    (founders,) = set(re.findall(r'"founders":"([a-c,]+)"', left.log() + right.log() + middle.log()))
    middle.resp().must("SET", "kept", "1")
    return right if "a" in founders else left


def wipe(node):
    node.kill()
    shutil.rmtree(node.data)


@pytest.fixture
def member(waiting):
    """A member of a cluster in which another node has lost its disk and waits for its name."""
    joiner = found(*waiting)
    wipe(joiner)
    joiner.start(wait=False)
    joiner.waits_for("its name to become free")
    return waiting[2]


def test_two_proposals_to_one_node_make_one_cluster(waiting):
    same(waiting[0].http("GET", "/livez").status, 200)
    found(*waiting)


def test_an_empty_node_hangs_up_on_rubbish_and_goes_on(waiting):
    left = waiting[0]
    for rubbish in [b"GET / HTTP/1.1\r\n\r\n", b"\xff" * 64, frame(3, b""), frame(4, b"\x01x\x09"), frame(4, b"\x7f"),
                    frame(4, b"\x01x\x02\x03\x10" + bytes(40)), frame(4, b"\x01x\x01\x01"),
                    struct.pack("<I", 1 << 20)]:
        same(exchange(left, rubbish), b"")
    same(exchange(left, who("x"))[9:12], b"\x01a\x01")
    found(*waiting)


def test_a_taken_name_and_other_settings_are_refused(cluster, waiting):
    found(*waiting)
    middle = waiting[2]
    Seeded(cluster, "twin", seeds=[middle], name="c").fails(f"c is at {middle.address} and answers")
    Seeded(cluster, "wide", "--shards", 8, seeds=[middle]).fails("shards is 8 here and 4 in the cluster")
    same(middle.members(), ["a", "b", "c"])


def test_a_wiped_disk_with_an_old_name_waits_for_the_name_and_is_a_new_node(waiting):
    joiner = found(*waiting)
    wipe(joiner)
    joiner.start(wait=False)
    joiner.waits_for("its name to become free")
    joiner.wait_ready()
    same(joiner.resp()("GET", "kept"), "1")


def test_two_clusters_stay_apart_and_cluster_join_picks_one(cluster, member):
    stranger = Seeded(cluster, "stranger", "--shards", 1)
    stranger.start()
    eventually("the stranger is at level 2", lambda: os.path.exists(f"{stranger.data}/map"))
    torn = Seeded(cluster, "torn", seeds=[member, stranger])
    torn.start(wait=False)
    torn.waits_for("belong to different ones")
    torn.stop()
    stranger.seeds = [member]
    stranger.restart()
    eventually("the stranger warns", lambda: "a seed belongs to another cluster" in stranger.log())
    stranger.stop()
    assert "never overwritten" in run(cluster.binary, "cluster", "join", member.address, *stranger.settings(),
                                      status=1).stderr
    assert not {"stranger", "torn"} & set(member.members())

    # The new member starts without seeds, and takes the cluster's number of shards over.
    for _ in range(2):
        said = run(cluster.binary, "cluster", "join", member.address, *torn.settings()).stdout
        assert f"is a member of the cluster {member.cluster_id()}" in said, said
    torn.seeds = []
    torn.start()
    same(torn.resp()("GET", "kept"), "1")


def test_nodes_that_could_found_two_clusters_or_that_differ_found_none(cluster):
    first, second = (Seeded(cluster, name, "--bootstrap-expect", 1) for name in "ab")
    first.seeds = second.seeds = [first, second]
    for node in (first, second):
        node.start(wait=False)
    first.waits_for("start them with --bootstrap-expect 2")
    first.kill()
    first.flags = ["--bootstrap-expect", 2]
    first.start(wait=False)
    first.waits_for("b has another value for bootstrap-expect")


def test_a_seed_from_before_seeds_existed_is_not_taken_for_an_empty_one(cluster):
    port = free_port()
    with answering(port, lambda kind: frame(2, b"SYNC\x01" + b"\x07" * 16) if kind == 1 else b""):
        early = Seeded(cluster, "early", "--bootstrap-expect", 1, seeds=[f"{HOST}:{port}"])
        early.start(wait=False)
        early.waits_for("an answer from")
        assert "finish the upgrade to 0.14.0, or stop all nodes and start this version" in early.log()


def test_a_founder_that_comes_late_and_at_another_address_is_still_that_founder(cluster):
    first, second, late = nodes = [Seeded(cluster, name, "--bootstrap-expect", 2, "--shards", 2) for name in "abc"]
    for node in nodes:
        node.seeds = [each.address for each in nodes]
    late.start(wait=False)
    card = eventually("the late one answers", lambda: exchange(late, who("x")))
    late.kill()
    with answering(late.peer_port, lambda kind: card if kind == 4 else b""):
        start(first, second)
    same(first.members(), ["a", "b", "c"])
    late.peer_port = free_port()
    late.start()
    first.kill()
    eventually("the late one counts for the majority", lambda: late.resp()("SET", "key", "1") == "OK")
    same(second.members(), ["a", "b", "c"])


@pytest.fixture
def pair(cluster):
    """Two nodes that were started with peers, and have a value."""
    first, second = (Seeded(cluster, name, "--shards", 2) for name in "ab")
    for node in cluster:
        node.flags += ["--peers", f"a={first.address},b={second.address}"]
    start(first, second)
    first.resp().must("SET", "kept", "1")
    eventually("the cluster is at level 2", lambda: os.path.exists(f"{second.data}/map"))
    return first, second


def test_the_first_of_peers_returns_with_accept_data_loss_and_a_restored_pair_starts_with_seeds(cluster, pair):
    first, second = pair
    wipe(first)
    for more in [], ["--cluster-id", second.cluster_id()]:
        cluster.write("a.log", "")
        first.flags += more
        first.start(wait=False)
        first.waits_for("its cluster to take it in")
        first.kill()
    first.flags.append("--accept-data-loss")
    first.start()
    eventually("the value is there", lambda: first.resp()("GET", "kept") == "1")

    backup = cluster.path("backup")
    run(cluster.binary, "backup", backup, "--http", f"{HOST}:{second.http_port}")
    now = int(time.time())
    for node in cluster:
        wipe(node)
        node.flags = node.flags[:4]
    for node in cluster:
        run(cluster.binary, "restore", backup, "--time", now, *node.settings())
        node.flags, node.seeds = [], [first, second]
    said = run(cluster.binary, "restore", backup, *first.command()[2:], status=64).stderr
    assert "name the nodes to be restored with --peers" in said, said
    third = Seeded(cluster, "c", seeds=[first])
    start(*cluster)
    same(third.resp()("GET", "kept"), "1")


def test_a_directory_at_level_1_needs_its_peers(cluster, pair):
    early = Seeded(cluster, "early", "--shards", 2)
    early.flags += ["--peers", f"early={early.address},later={HOST}:{free_port()}", "--no-wait-for-peers"]
    early.start(wait=False)
    eventually("it has started", lambda: "the node started" in early.log())
    early.kill()
    early.flags, early.seeds = [], pair[:1]
    early.fails("Start it with its peers")


def test_a_node_that_has_left_joins_anew_only_with_rejoin_and_only_its_own_cluster(cluster):
    first = Seeded(cluster, "a", "--shards", 1, "--replicas", 1)
    guest = Seeded(cluster, "b", seeds=[first])
    start(first, guest)
    run(cluster.binary, "cluster", "leave", "b", "--http", f"{HOST}:{first.http_port}")
    guest.in_service = False
    same(guest.process.wait(DEADLINE), 0)
    guest.fails("start with --rejoin")
    first.stop()
    guest.flags, guest.seeds = ["--rejoin", "--bootstrap-expect", 1], [guest]
    guest.start(wait=False)
    guest.waits_for(f"a member of its cluster to answer at {guest.address}, {first.address}")
    first.start()
    guest.wait_ready()
    same(first.members(), ["a", "b"])


def test_nodes_that_listen_everywhere_share_a_pool_and_come_back_in_any_order(cluster):
    flags = ["--bootstrap-expect", 2, "--shards", 2, "--host", "0.0.0.0", "--insecure"]
    nodes = [Seeded(cluster, label, *flags) for label in "xy"]
    for node in nodes:
        node.place, node.seeds = ["--data-pool", cluster.path("pool")], nodes
    start(*nodes)
    addresses = [node["address"].split(":") for node in nodes[0].http("GET", "/v1/cluster").json["nodes"]]
    same({int(port) for host, port in addresses if host != "0.0.0.0"}, {node.peer_port for node in nodes})
    nodes[0].resp().must("SET", "kept", "1")
    nodes.sort(key=lambda node: '"node":"node-1"' in node.log())
    for node in nodes:
        node.kill()
    nodes[0].start(wait=False)
    eventually("the other process is node-1 now", lambda: '"node":"node-1"' in nodes[0].log())
    nodes[1].start()
    eventually("the value is there", lambda: nodes[1].resp()("GET", "kept") == "1")
    same(nodes[1].members(), ["node-1", "node-2"])


def test_with_tls_a_node_joins_only_with_a_certificate_that_names_it(cluster):
    folder = cluster.path("init")
    first, added = Seeded(cluster, "a", "--shards", 1), Seeded(cluster, "b")
    run(cluster.binary, "init", folder, "--peers", f"a={first.address}")
    run(cluster.binary, "init", folder, "--add", f"a={added.address}", status=64)
    run(cluster.binary, "init", folder, "--add", f"b={added.address}")
    cluster.ca, cluster.token = f"{folder}/ca.pem", Path(folder, "admin.token").read_text().strip()
    for node in (first, added):
        node.command = lambda node=node: [node.binary, "node", "--config", f"{folder}/{node.name}/node.conf",
                                          *node.settings()]
    start(first, added)
    same(first.members(), ["a", "b"])
    tls = ssl.create_default_context(cafile=cluster.ca)
    same(exchange(first, who("b")), b"")
    tls.load_cert_chain(f"{folder}/b/b.pem", f"{folder}/b/b.key")
    same(exchange(first, who("b"), tls)[9:12], b"\x01a\x02")
    assert b"certificate does not name c" in exchange(first, who("c"), tls)
    said = run(cluster.binary, "cluster", "join", "--timeout", 1, first.address, *Seeded(cluster, "plain").settings(),
               status=1).stderr
    assert "its setting tls is required" in said, said
