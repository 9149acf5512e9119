# SPDX-License-Identifier: Apache-2.0
"""Waits outlast restarts and outages, and holders learn of a break."""

import subprocess
from concurrent.futures import ThreadPoolExecutor

import syncline

from harness import DEADLINE, Cluster, run, spawn
from support.certificates import settled
from support.client_relay import Relay
from support.locks import token_of, waiters


def locking(cluster, nodes, *words, script="echo $SYNCLINE_TOKEN"):
    return spawn(cluster.binary, "lock", "job", *words, "--", "sh", "-c", script, text=True, stdout=subprocess.PIPE,
                 stderr=subprocess.PIPE, env={"SYNCLINE_ENDPOINTS": ",".join(node.endpoint for node in nodes)})


def token_from(tool):
    printed, errors = tool.communicate(timeout=DEADLINE)
    assert tool.returncode == 0, errors
    return int(printed)


def test_a_rolling_restart_keeps_the_order_of_waiters():
    with Cluster(3, flags=["--shards", 1]) as cluster, ThreadPoolExecutor() as pool:
        cluster.start()
        settled(cluster)
        ask = cluster[0].resp().must
        _, holder = ask("LOCK.TAKE", "job", "TTL", 600_000)
        request = {"session": ask("SESSION.OPEN", "TTL", 600_000), "wait_ms": 600_000, "sequence": 1}
        by_http = cluster[0].request("POST", "/v1/locks/job/acquire", request)
        waiters(cluster[0], "job", 1)
        with syncline.Client(cluster[2].endpoint) as client:
            by_python = pool.submit(token_of, client.lock("job", ttl=600))
            waiters(cluster[0], "job", 2)
            tools = []
            for node in cluster[1], cluster[0]:
                tools.append(locking(cluster, [node], "--wait", "forever", "--ttl", "10m"))
                waiters(cluster[0], "job", 2 + len(tools))
            for node in cluster:
                node.restart()
            assert b"keeps its place" in by_http.getresponse().read()
            ask = cluster[0].resp().must
            ask("SESSION.CLOSE", holder)
            tokens = [cluster[1].http("POST", "/v1/locks/job/acquire", request).json["token"]]
            ask("SESSION.CLOSE", request["session"])
            tokens += by_python.result(DEADLINE), *map(token_from, tools)
        assert tokens == sorted(tokens)


def test_the_lock_command_waits_through_an_outage_and_ends_with_a_break():
    with Cluster(1, flags=["--shards", 1]) as cluster:
        cluster.start()
        [node] = cluster
        holder = locking(cluster, cluster, "--ttl", "3s", script="echo; exec sleep 600")
        holder.stdout.readline()
        node.resp().must("LOCK.BREAK", "job", "REASON", "test")
        assert "was broken" in holder.communicate(timeout=DEADLINE)[1] and holder.returncode == 122

        _, session = node.resp().must("LOCK.TAKE", "job", "TTL", 600_000)
        tools = [locking(cluster, cluster, "--wait", "forever", "--ttl", "2s")]
        waiters(node, "job", 1)
        node.kill()
        tools.append(locking(cluster, cluster, "--wait", "5m", "--ttl", "2s"))
        # Its wait lasts longer than the sessions of the others.
        assert locking(cluster, cluster, "--wait", "3s").wait(DEADLINE) == 123
        node.start()
        node.resp().must("SESSION.CLOSE", session)
        assert len(set(map(token_from, tools))) == 2


def test_the_consume_command_pays_an_attempt_for_a_killed_handler_and_none_for_a_lost_answer():
    with Cluster(1, flags=["--shards", 1]) as cluster:
        cluster.start()
        cluster[0].resp().must("QUEUE.PUBLISH", "jobs", "a")
        relay = Relay(cluster[0])
        relay.spoiled[b"QUEUE.RECEIVE"] = None
        done = run(cluster.binary, "queue", "consume", "jobs", "--max", 2, "--", "sh", "-c",
                   "echo $SYNCLINE_ATTEMPT; kill -9 $$", env={"SYNCLINE_ENDPOINTS": relay.endpoint})
        relay.close()
        assert done.stdout.split() == ["1", "2"] and not relay.spoiled
