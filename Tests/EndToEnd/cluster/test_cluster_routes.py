# SPDX-License-Identifier: Apache-2.0
"""Tests the routes by which one node answers for all. There are four nodes, so none has a copy of every shard."""

import json

import pytest

from harness import Cluster, eventually, same
from support.upgrade import start_beside_old

SPACES = [f"space-{number}" for number in range(40)]


def overview(node):
    return node.http("GET", "/v1/cluster/overview").json


def leaders(node):
    return [shard["leader"] for shard in overview(node)["shards"]]


def balanced(node):
    return all(shard["leader"] == shard["replicas"][0] for shard in overview(node)["shards"])


def find(node, query="", **access):
    found = node.http("GET", f"/v1/cluster/locks?{query}", **access).json
    return [f"{lock['namespace']}/{lock['name']}" for lock in found["locks"]], found["truncated"]


def stream(node, **access):
    """Returns the namespaces of the coming grants, once the stream has shown that it listens."""
    connection = node.request("GET", "/v1/events?all_namespaces=true", **access)
    response = connection.getresponse()
    response.readline()
    return (json.loads(line[5:])["namespace"] for line in response if b'"granted"' in line and connection)


def start(cluster):
    cluster.use_admin_token()
    cluster.start()
    eventually("the preferred nodes lead", lambda: balanced(cluster[0]))
    assert len(cluster[0].http("GET", "/v1/cluster/shards").json["shards"]) < len(leaders(cluster[0]))


@pytest.fixture
def cluster():
    with Cluster(4) as cluster:
        start(cluster)
        yield cluster


def lock_everywhere(cluster):
    client = cluster[1].resp()
    for space in SPACES:
        client.must("SESSION.OPEN", "ID", f"{space}/s", "TTL", 600_000)
    for space in SPACES:
        client.must("LOCK.ACQUIRE", "job", "SESSION", f"{space}/s")
    return client


def test_one_node_streams_and_finds_the_locks_of_all_shards_that_a_token_may_see(cluster):
    node = cluster[0]
    narrow = node.create_token("narrow", "read lock:space-39/*")
    everything, little = stream(node), stream(node, token=narrow)
    client = lock_everywhere(cluster)
    same({next(everything) for _ in SPACES}, set(SPACES))
    same(next(little), "space-39")
    same(find(node), (sorted(f"{space}/job" for space in SPACES), False))
    same(find(node, "contains=17/j"), (["space-17/job"], False))
    same(find(node, "limit=1", token=narrow), (["space-39/job"], False))
    client.must("SESSION.OPEN", "ID", "space-9/t", "TTL", 600_000)
    client.send("LOCK.ACQUIRE", "job", "SESSION", "space-9/t", "WAIT", "FOREVER")
    eventually("the contended lock comes first", lambda: find(node, "limit=1") == (["space-9/job"], True))


@pytest.mark.alone
def test_a_drain_and_a_transfer_last_until_they_are_undone(cluster):
    node = cluster[0]
    shards = [shard for shard in overview(node)["shards"] if shard["leader"] != "node-1"]
    kept, control = shards[-1], shards[-2]
    target, other = (next(name for name in shard["replicas"][1:] if name != "node-1") for shard in (kept, control))
    same(node.http("POST", "/v1/cluster/nodes/node-1/drain").json, {"leads": []})
    assert '"node:node-1"' in eventually("the drain is audited", lambda: "/drain" in node.log() and node.log())
    same(node.http("POST", "/v1/cluster/leaders", {"shard": kept["shard"], "target": target}).json, {"leader": target})

    # A plain transfer that began later is undone by the preferred leader, so the others had time to be undone too.
    owner = next(each for each in cluster if each.name == control["leader"])
    owner.http("POST", "/v1/cluster/transfer", {"shard": control["shard"], "target": other})
    for name in (other, owner.name):
        eventually(f"{name} leads", lambda name=name: leaders(node)[control["shard"]] == name)
    assert "node-1" not in leaders(node)
    same(leaders(node)[kept["shard"]], target)

    shard = next(shard for shard in shards if "node-1" in shard["replicas"])
    stranger = next(each.name for each in cluster if each.name not in shard["replicas"])
    for number, name, code in [(shard["shard"], "node-1", "drained"), (shard["shard"], stranger, "not_replica"),
                               (999, "node-0", "not_found"), (0, "node-9", "not_found")]:
        same(node.http("POST", "/v1/cluster/leaders", {"shard": number, "target": name}).json["code"], code)
    same(node.http("POST", "/v1/cluster/leaders", {"shard": kept["shard"], "target": kept["leader"]}).status, 200)
    same(node.http("POST", "/v1/cluster/nodes/node-1/resume").status, 200)
    eventually("the resumed node leads again", lambda: "node-1" in leaders(node))


@pytest.mark.alone
def test_a_leader_that_leaves_and_returns_at_once_is_an_event(cluster):
    node = cluster[0]
    shard = node.http("GET", "/v1/cluster/shards").json["shards"][0]
    connection = node.request("GET", "/v1/events")
    response = connection.getresponse()
    response.readline()
    for target in shard["replicas"][1], shard["leader"]:
        same(node.http("POST", "/v1/cluster/leaders", {"shard": shard["shard"], "target": target}).status, 200)

    def tells_of_the_return():
        line = response.readline()
        event = json.loads(line[5:]) if line.startswith(b"data:") else {}
        return event.get("shard") == shard["shard"] and event.get("leader") == shard["leader"]

    eventually("the stream tells of the return", tells_of_the_return)


def last_node_does_not_answer(node):
    same([each["report"] is None for each in overview(node)["nodes"]], [False, False, False, True])
    refusal = node.http("POST", "/v1/cluster/nodes/node-3/drain").json
    same((refusal["status"], refusal["outcome"]), (503, "not_done"))
    eventually("all locks are found", lambda: len(find(node)[0]) == len(SPACES))


def test_a_frozen_node_has_no_report_and_hides_no_lock(cluster):
    lock_everywhere(cluster)
    cluster[3].pause()
    last_node_does_not_answer(cluster[0])


def test_an_older_node_takes_part_and_rejects_no_link(old_program):
    with Cluster(4) as cluster:
        node, older = cluster[0], cluster[3]
        cluster.use_admin_token()
        start_beside_old(cluster, old_program, older)
        eventually("the older node leads", lambda: "node-3" in leaders(node))
        lock_everywhere(cluster)
        eventually("every node reports", lambda: all(each["report"] for each in overview(node)["nodes"]))
        eventually("all locks are found", lambda: len(find(node)[0]) == len(SPACES))
        same(node.http("POST", "/v1/cluster/nodes/node-3/drain").json, {"leads": []})
        assert "syncline_transport_rejected_links_total 0" in older.http("GET", "/metrics").text
