# SPDX-License-Identifier: Apache-2.0
"""Tries each command and route that changes the cluster, on five nodes of which one leaves and one dies."""

import contextlib
import json
import socket

import pytest

from harness import DEADLINE, HOST, Cluster, eventually, fields, run, same
from support.certificates import settled

SHARDS = 4


@contextlib.contextmanager
def five_nodes():
    """Whatever the tests change, the keys must still be there."""
    with Cluster(5, flags=["--shards", SHARDS]) as cluster:
        cluster.use_admin_token()
        cluster.start()
        keys = {f"key-{number}": str(number) for number in range(40)}
        eventually("the keys are written", lambda: cluster[0].redis().mset(keys))
        settled(cluster)
        yield cluster
        same(cluster[0].redis().mget(keys), list(keys.values()))


@pytest.fixture(scope="module")
def cluster():
    with five_nodes() as cluster:
        yield cluster


@pytest.fixture
def first(cluster):
    return cluster[0]


def tool(node, *words, status=0, token=None):
    return run(node.binary, "cluster", *words, "--http", f"{HOST}:{node.http_port}", status=status,
               env={"SYNCLINE_AUTH_TOKEN": token or node.cluster.token})


def shown(node, *words):
    return json.loads(tool(node, *words, "--json").stdout)


def states(node):
    return {each["name"]: each["membership"] for each in node.http("GET", "/v1/cluster").json["nodes"]}


def refusal(node, *request):
    answer = node.http(*request)
    return answer.status, answer.json["code"]


def expect(events, kind, **wanted):
    """Reads the event stream up to such an event."""
    for line in events:
        if line == f"event: {kind}\n".encode() and wanted.items() <= json.loads(next(events)[5:]).items():
            return
    raise AssertionError(f"the stream ended before {kind} {wanted}")


def move(cluster, first, events):
    eventually("nothing moves", lambda: not shown(first, "shards", "--moving"))
    shards = shown(first, "shards", "--all")
    same([shard["shard"] for shard in shards], list(range(SHARDS)))
    holders = shards[1]["holders"]
    target = next(node for node in cluster if node.name not in holders)
    for _ in range(2):
        tool(first, "move", 1, "--to", target.name, "--from", holders[2])
    expect(events, "move", event="settled", shard=1, holders=holders[:2] + [target.name])
    eventually("the target has a copy", lambda: 1 in [shard["shard"] for shard in shown(target, "shards")])


def leave(cluster, first, events):
    node = cluster[4]
    node.in_service = False
    assert "node-4 has left" in tool(node, "leave", "--wait").stdout
    expect(events, "member", event="draining", name=node.name)
    expect(events, "member", event="removed", name=node.name)
    same(node.process.wait(DEADLINE), 0)
    tool(first, "leave", node.name, "--wait")
    listed = [fields(each) for each in fields(first.resp()("NODES"))["nodes"]]
    same([(each["name"], each["address"], each["state"]) for each in listed],
         [(each.name, each.endpoint, "active") for each in cluster[:4]])


def cancel_and_remove(cluster, first, events):
    """A move to a dead node cannot end, so the node that leaves still holds a copy when it is called back."""
    dead = cluster[3]
    same(refusal(first, "DELETE", f"/v1/cluster/nodes/{dead.name}"), (409, "node_answers"))
    eventually("nothing moves", lambda: not shown(first, "shards", "--moving"))
    lacking = next(shard for shard in shown(first, "shards", "--all")[1:] if dead.name not in shard["holders"])
    leaver = next(name for name in lacking["holders"] if name != first.name)
    dead.kill()
    assert "has not left within 1s" in tool(first, "leave", leaver, "--wait", "--timeout", "1s", status=1).stderr
    eventually("the node drains", lambda: states(first)[leaver] == "draining")
    tool(first, "leave", leaver, "--cancel")
    eventually("the node is back", lambda: states(first)[leaver] == "active")

    eventually("the dead node is given up", lambda: tool(first, "remove", dead.name, status=None).returncode == 0)
    expect(events, "member", event="removed", name=dead.name)
    tool(first, "remove", dead.name)
    status = shown(first, "status")
    same((status["missing_copies"], [node["copies"] for node in status["nodes"]]), (0, [SHARDS] * 3))


def too_few(first):
    assert "add a node first" in tool(first, "leave", "node-1", status=1).stderr
    same(refusal(first, "POST", "/v1/cluster/nodes/node-1/leave"), (409, "too_few_nodes"))
    same(set(states(first).values()), {"active"})


def test_upgrade_shows_the_level_and_each_nodes_program(cluster, first):
    eventually("the cluster is at level 8", lambda: shown(first, "upgrade")["level"] == 8)
    version = first.http("GET", "/version").json["version"]
    eventually("all nodes tell their program", lambda: shown(first, "upgrade")["nodes"] == [
        {"name": node.name, "version": version, "level": 8} for node in cluster])
    assert "finished" in tool(first, "upgrade", "--finish").stdout


def test_settings_reach_every_node_need_the_right_and_are_audited(cluster, first):
    version = shown(first, "set", "moves-in=4", "moves-out=4", "replace-after=1h")["map_version"]
    eventually("every node has the map", lambda: all(
        node.http("GET", "/v1/cluster").json["map_version"] >= version for node in cluster))
    assert "moves-in=4 moves-out=4 move-bytes=64MiB replace-after=1h" in tool(cluster[3], "status").stdout
    assert "add nodes first" in tool(first, "set", "replicas=6", status=1).stderr
    reader = first.create_token("reader", "read node:*")
    tool(first, "status", token=reader)
    tool(first, "set", "moves=off", token=reader, status=77)
    eventually("the change is audited", lambda: "moves_in=4 moves_out=4 replace_after_ms=3600000" in first.log())


def test_a_move_of_an_unknown_shard_or_to_an_unknown_node_is_refused(cluster, first):
    assert "no node 'nobody'" in tool(first, "move", 1, "--to", "nobody", status=1).stderr
    same(refusal(first, "POST", "/v1/cluster/moves", {"shard": SHARDS, "to": cluster[1].name}), (404, "not_found"))


def test_a_copy_moves_and_five_nodes_shrink_to_three_but_no_further():
    """Each step needs the members and the placement that the one before it leaves."""
    with five_nodes() as cluster, contextlib.closing(cluster[0].request("GET", "/v1/events")) as stream:
        first, events = cluster[0], stream.getresponse()
        next(events)
        tool(first, "set", "moves-in=4", "moves-out=4", "replace-after=1h")
        move(cluster, first, events)
        leave(cluster, first, events)
        cancel_and_remove(cluster, first, events)
        too_few(first)


def test_a_node_that_hangs_is_sent_no_change_to_carry_out_later():
    with Cluster(1, flags=["--shards", 1]) as cluster, socket.create_server((HOST, 0)) as hanging:
        cluster.start()
        settled(cluster)
        tool(cluster[0], "set", "replicas=1", "--http", f"{HOST}:{hanging.getsockname()[1]}")
        with hanging.accept()[0] as connection:
            same(connection.recv(4), b"GET ")
