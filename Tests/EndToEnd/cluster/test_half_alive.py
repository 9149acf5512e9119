# SPDX-License-Identifier: Apache-2.0
"""A broken link, a dead node's waits and a disk that hangs leave nothing stuck."""

from types import SimpleNamespace

import pytest

from harness import HOST, Cluster, Refusal, eventually, fields, same
from support.certificates import settled
from support.client_relay import Relay
from support.growth import begun, findings, leaders
from support.machine_faults import faults
from support.peer_tap import tap_peers
from support.redis_server import redis_server


def test_with_one_link_down_every_node_serves_every_key_and_learns_of_a_revocation():
    cut = set()
    with Cluster(3, flags=["--shards", 6]) as cluster, tap_peers(cluster, cut):
        cluster.use_admin_token()
        cluster.start()
        begun(cluster)
        token = cluster[0].create_token("shop", "read cache:*")
        first = eventually("shard 0 has a leader", lambda: leaders(cluster[0])[0])
        other, third = [node for node in cluster if node.name != first]
        other.resp(token=token)
        cut.update((first, other.name))
        eventually("the third node leads", lambda: set(leaders(third)) == {third.name})
        for node in cluster:
            for number in range(24):
                eventually("a key is written", lambda: node.resp()("SET", f"key{number}", node.name) == "OK")
        third.resp().must("TOKEN.REVOKE", "shop")
        eventually("the token is refused", lambda: isinstance(other.resp(token=None)("AUTH", token), Refusal))
        cut.clear()
        eventually("the leaders spread again", lambda: len(set(leaders(third)) - {None}) > 1)


def test_a_drained_node_leads_when_only_it_reaches_everybody():
    cut = set()
    with Cluster(3, flags=["--shards", 3]) as cluster, tap_peers(cluster, cut):
        cluster.start()
        settled(cluster)
        same(cluster[2].http("POST", "/v1/cluster/nodes/node-2/drain").status, 200)
        eventually("the others lead", lambda: not {None, "node-2"} & set(leaders(cluster[2])))
        cut.update(("node-0", "node-1"))
        eventually("the drained node leads", lambda: set(leaders(cluster[2])) == {"node-2"})
        eventually("every node is served", lambda: findings(cluster[2], "requests")[0][0] == "ok")


@pytest.mark.needs("redis-server")
def test_a_node_that_alone_has_lost_redis_gives_its_shards_away():
    with Cluster(3, flags=["--shards", 3, "--memory", "redis"]) as cluster, redis_server(cluster.folder) as (port, _):
        relay = Relay(SimpleNamespace(port=port))
        for node, address in zip(cluster, [f"{HOST}:{port}", f"{HOST}:{port}", relay.endpoint]):
            node.flags = ["--redis-url", f"redis://{address}"]
        cluster.start()
        settled(cluster)
        assert "node-2" in leaders(cluster[0])
        relay.close()
        eventually("the others lead", lambda: not {None, "node-2"} & set(leaders(cluster[0])))
        eventually("every node is served", lambda: findings(cluster[2], "requests")[0][0] == "ok")


def test_a_live_worker_gets_what_was_published_for_the_waits_of_a_dead_node():
    with Cluster(3, flags=["--shards", 3]) as cluster:
        cluster.start()
        begun(cluster)
        queues, live = [f"jobs{number}" for number in range(9)], cluster[0].resp()
        waiting = [cluster[2].resp() for _ in queues]
        for queue, client in zip(queues, waiting):
            live.must("QUEUE.DECLARE", queue)
            client.send("QUEUE.RECEIVE", queue, "WAIT", 60_000, "LEASE", 1_800_000)
            eventually("the receive waits", lambda: cluster[0].http("GET", f"/v1/queues/{queue}").json["waiters"] == 1)
        cluster[2].kill()
        for node in cluster[:2]:
            eventually("the death is known", lambda: "a peer disconnected" in node.log())
        for queue in queues:
            live.must("QUEUE.PUBLISH", queue, "work")
        for queue in queues:
            same([fields(message)["attempts"] for message in live.must("QUEUE.RECEIVE", queue, "WAIT", 20_000)], [1])


@pytest.mark.needs("c-compiler")
def test_a_node_whose_disk_hangs_gives_its_shards_away_and_fails_its_liveness_check():
    with Cluster(3, flags=["--shards", 3]) as cluster:
        node = cluster[2]
        node.env = faults(cluster, "disk", sync_ms=10)
        cluster.start()
        begun(cluster)
        faults(cluster, "disk", sync_ms=3_600_000)
        cluster[0].resp()("SET", "key", "value")
        eventually("the check fails", lambda: "has stood still" in node.http("GET", "/livez").text)
        same(node.http("GET", "/livez").status, 503)
        eventually("the others lead", lambda: not {None, node.name} & set(leaders(cluster[0])))
        faults(cluster, "disk")
        eventually("the check passes", lambda: node.http("GET", "/livez").status == 200)
