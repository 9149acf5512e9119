# SPDX-License-Identifier: Apache-2.0
"""Copied, older and emptied data directories cost no acknowledged write."""

import os
import shutil

from harness import DEADLINE, HOST, Cluster, Node, Refusal, eventually, fields, run, same
from support.backups import backup, fencing_token, next_time, restore_node
from support.certificates import linked
from support.growth import at_rest, begun, join

SMALL = ["--shards", 2, "--request-timeout-ms", 1_000]


def put(node, key, value):
    eventually(f"{key} is written", lambda: node.resp()("SET", key, value) == "OK")


def has(node, key, value):
    def answer():
        reply = node.resp()("GET", key)
        return not isinstance(reply, Refusal) and [reply]

    same(eventually(f"{node.name} answers for {key}", answer), [value])


def says(node, text, times=1):
    eventually(f"{node.name} says '{text}'", lambda: node.log().count(text) >= times)


def catches_up(node):
    """A write is acknowledged when a majority has it, and the node that answered need not be part of that."""
    def indexes(each, field):
        return {row["shard"]: row[field] for row in each.http("GET", "/v1/cluster/shards").json["shards"]}

    for other in node.cluster:
        for shard, index in indexes(other, "commit_index").items():
            eventually(f"{node.name} has shard {shard}", lambda: indexes(node, "durable_index")[shard] >= index)


def wipe(*nodes):
    for node in nodes:
        node.kill()
        shutil.rmtree(node.data)


def test_a_booted_copy_is_turned_away_and_stays_out_while_the_member_is_down():
    with Cluster(3, flags=SMALL) as cluster:
        cluster.start()
        begun(cluster)
        member, copy = cluster[2], Node(cluster, "copy", seeded=False)
        member.pause()
        shutil.copytree(member.data, copy.data)
        member.resume()
        copy.command = lambda: [copy.binary, "node", "--node-id", member.name, "--data-dir", copy.data, "--client-port",
                                copy.port, "--http-port", copy.http_port, "--peer-port", copy.peer_port]
        put(member, "where", "live")
        breaks = [node.log().count("a peer disconnected") for node in cluster]
        copy.start(wait=False)
        same(copy.process.wait(DEADLINE), 1)
        assert "this data directory is a copy of that of node-2" in copy.log()
        # The copy has ended at the first refusal, and the other peer judges its hello all the same.
        for peer in cluster[:2]:
            says(peer, "the peer's data directory is a copy of that of node-2")
        same([node.log().count("a peer disconnected") for node in cluster], breaks)

        member.stop()
        copy.start(wait=False)
        same(copy.process.wait(DEADLINE), 1)
        assert "the cluster has turned it away" in copy.log()
        os.remove(f"{copy.data}/copy")
        copy.start(wait=False)
        same(copy.process.wait(DEADLINE), 1)
        member.start()
        has(member, "where", "live")


def test_an_older_directory_stays_refused_however_often_it_starts():
    with Cluster(3, flags=SMALL) as cluster:
        cluster.start()
        node = cluster[2]
        node.stop()
        shutil.copytree(node.data, cluster.path("older"))
        node.start()
        # A node can be ready with one link, and a peer that has not met this start rightly admits the older one.
        linked(cluster)
        wipe(node)
        shutil.move(cluster.path("older"), node.data)
        for _ in range(3):
            refusals = node.log().count("there is no link to a peer")
            node.start(wait=False)
            says(node, "there is no link to a peer", refusals + 1)
            assert "newer data" in node.log().rpartition("there is no link to a peer")[2]
            same(eventually(f"{node.name} answers", lambda: node.http("GET", "/readyz").status), 503)
            node.kill()


def test_emptied_nodes_that_accept_their_loss_elect_only_the_survivor():
    with Cluster(3, flags=SMALL) as cluster:
        cluster.start()
        begun(cluster)
        put(cluster[2], "paid", "yes")
        catches_up(cluster[2])
        wipe(cluster[0], cluster[1])
        for node in cluster[:2]:
            node.flags = ["--accept-data-loss"]
            node.start(wait=False)
        for node in cluster[:2]:
            says(node, "all copies of this node have been filled")
        has(cluster[0], "paid", "yes")


def test_two_emptied_nodes_that_joined_later_elect_the_survivor():
    with Cluster(1, flags=SMALL) as cluster:
        cluster.start()
        begun(cluster)
        joined = join(cluster, 2)
        at_rest(cluster)
        put(cluster[0], "paid", "yes")
        catches_up(cluster[0])
        wipe(*joined)
        for node in joined:
            node.flags = ["--accept-data-loss"]
            node.start(wait=False)
        has(joined[0], "paid", "yes")


def test_an_older_lone_node_with_the_name_of_a_missing_founder_stops_nobody():
    with Cluster(3, flags=SMALL) as cluster:
        lone = cluster[2]
        lone.command = lambda: [lone.binary, "node", "--node-id", lone.name, "--data-dir", lone.data, "--client-port",
                                lone.port, "--http-port", lone.http_port, "--peers",
                                f"{lone.name}=127.0.0.1:{lone.peer_port}"]
        lone.start()
        lone.stop()
        cluster[0].flags = ["--no-wait-for-peers"]
        for node in cluster[:2]:
            node.start(wait=False)
        put(cluster[0], "paid", "yes")
        lone.start()
        says(cluster[0], "another cluster")
        has(cluster[1], "paid", "yes")


def test_a_node_that_forgot_a_write_does_not_elect_one_that_lacks_it_even_after_a_restart():
    with Cluster(3, flags=SMALL) as cluster:
        cluster.start()
        begun(cluster)
        holder, behind, emptied = cluster
        behind.stop()
        put(holder, "paid", "yes")
        holder.kill()
        wipe(emptied)
        behind.start(wait=False)
        for flags in [["--accept-data-loss"], []]:
            emptied.flags, starts = flags, emptied.log().count("a peer connected")
            emptied.start(wait=False)
            says(emptied, "a peer connected", starts + 1)
            # The port for clients opens after that for peers.
            assert isinstance(eventually("the port is open", behind.resp)("GET", "paid"), Refusal)
            same({shard["leader"] for shard in behind.http("GET", "/v1/cluster/shards").json["shards"]}, {None})
            emptied.kill()
        cluster[0].start(wait=False)
        emptied.start()
        has(emptied, "paid", "yes")


def test_empty_nodes_found_nothing_beside_a_silent_survivor_and_tell_everybody_why():
    with Cluster(3, flags=SMALL) as cluster:
        cluster.start()
        begun(cluster)
        put(cluster[2], "paid", "yes")
        catches_up(cluster[2])
        cluster[2].kill()
        wipe(cluster[0], cluster[1])
        for node in cluster[:2]:
            cluster.write(f"{node.name}.log", "")
            node.start(wait=False)
        whom, how = "an answer from node-2, which may", "start node-0 with --no-wait-for-peers"
        sqs = {"X-Amz-Target": "AmazonSQS.ListQueues", "Content-Type": "application/x-amz-json-1.0"}
        for node in cluster[:2]:
            says(node, whom)
            answers = [node.http("GET", "/readyz"), node.http("GET", "/v1/cache/paid"),
                       node.http("POST", "/", "{}", sqs)]
            same([answer.status for answer in answers], [503] * 3)
            refusal = eventually("the port is open", node.resp)("GET", "paid")
            assert refusal.startswith("LOADING"), refusal
            health = run(node.binary, "health", "--ready", "--endpoint", node.endpoint,
                         "--http", f"{HOST}:{node.http_port}", status=1).stdout
            for text in node.log(), refusal, health, *(answer.text for answer in answers):
                assert whom in text and how in text, text
        cluster[2].start(wait=False)
        for node in cluster[:2]:
            says(node, "its cluster to take it in")
            node.kill()
            node.flags = ["--accept-data-loss"]
            node.start(wait=False)
        has(cluster[0], "paid", "yes")


def test_a_late_founder_ends_the_wait_and_only_the_administrator_learns_of_it():
    with Cluster(2, flags=SMALL) as cluster:
        cluster.use_admin_token()
        first, late = cluster
        first.start(wait=False)
        says(first, "an answer from node-1")
        assert "node-1" in first.http("GET", "/readyz").text
        assert "node-1" not in first.http("GET", "/readyz", token=None).text
        same(eventually("the port is open", lambda: first.resp(token=None))("PING"), "LOADING this node is starting")
        late.start()
        put(first, "paid", "yes")


def test_a_second_cluster_of_the_same_names_stops_when_it_meets_the_first():
    with Cluster(3, flags=SMALL) as cluster:
        cluster.start()
        cluster[2].kill()
        wipe(cluster[0], cluster[1])
        cluster[0].flags = ["--no-wait-for-peers"]
        for node in cluster[:2]:
            node.start(wait=False)
        put(cluster[0], "second", "cluster")
        cluster[2].start(wait=False)
        for node in cluster[:2]:
            same(node.process.wait(DEADLINE), 1)
        cluster[2].kill()
        cluster[0].start(wait=False)
        same(cluster[0].process.wait(DEADLINE), 1)
        same(cluster[0].log().count("was founded while node-2 was away"), 2)


def test_an_emptied_first_node_that_is_up_early_joins_the_others():
    with Cluster(3, flags=SMALL) as cluster:
        cluster.start()
        begun(cluster)
        put(cluster[0], "paid", "yes")
        for node in cluster[1:]:
            node.stop()
        wipe(cluster[0])
        cluster[0].flags = ["--no-wait-for-peers"]
        cluster[0].start(wait=False)
        says(cluster[0], "the node started", 2)
        for node in cluster[1:]:
            node.start(wait=False)
        cluster[0].wait_ready()
        has(cluster[0], "paid", "yes")
        cluster[0].stop()


def test_tokens_rise_and_receipts_are_stale_after_a_restore_that_is_repeated_with_its_time():
    with Cluster(1, flags=["--shards", 2]) as cluster:
        cluster.start()
        node, path = cluster[0], cluster.path("backup")
        node.resp().must("QUEUE.PUBLISH", "jobs", "job")
        backup(node, path)
        moment, tokens, receipts = next_time(), [], []
        for life in range(3):
            if life:
                wipe(node)
                restore_node(node, path, "--time", moment)
                node.start()
            client = node.resp()
            tokens.append(fencing_token(node, "worker"))
            receipt = fields(client.must("QUEUE.RECEIVE", "jobs")[0])["receipt"]
            for old in receipts:
                assert client("QUEUE.ACK", "jobs", old).startswith("STALE")
            receipts.append(receipt)
        assert tokens[0] < tokens[1] < tokens[2] < 2**53
        same(client("QUEUE.ACK", "jobs", receipt), 1)
