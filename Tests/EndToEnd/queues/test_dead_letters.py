# SPDX-License-Identifier: Apache-2.0
"""Dead letters and redrives between queues of different shards, on real nodes."""

import pytest

from harness import Cluster, Refusal, eventually, fields, same


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, flags=["--snapshot-log-bytes", "64KiB"]) as cluster:
        cluster.start()
        eventually("the shards have rule set 6", lambda: all(
            cluster[0].resp()("QUEUE.DECLARE", f"probe-{n}", "DEADLETTER", "probes") == "OK" for n in range(64)))
        yield cluster


def receive_all(client, queue):
    found = []
    while batch := client.must("QUEUE.RECEIVE", queue, "COUNT", 1000, "LEASE", 600_000):
        found += map(fields, batch)
    return found


def reject_all(node, queue):
    messages = receive_all(node.resp(), queue)
    request = {"receipts": [message["receipt"] for message in messages], "reason": "no"}
    same(node.http("POST", f"/v1/queues/{queue}/reject", request).status, 200)
    return messages


def holds(client, **counts):
    def agrees(queue, count):
        stats = client("QUEUE.STATS", queue)
        return not isinstance(stats, Refusal) and (fields(stats)["ready"], fields(stats)["dead"]) == (count, 0)

    eventually(f"the queues hold {counts}", lambda: all(agrees(*each) for each in counts.items()))


def test_queues_share_a_dead_letter_queue_and_get_their_own_letters_back(cluster):
    client = cluster[0].resp()
    client.must("QUEUE.DECLARE", "wide", "LANES", 3, "DEADLETTER", "shared")
    client.must("QUEUE.DECLARE", "narrow", "DEADLETTER", "shared")
    client.must("QUEUE.DECLARE", "shared", "MAXATTEMPTS", 0)
    for number in range(12):
        client.must("QUEUE.PUBLISH", ("wide", "narrow")[number % 2], number, "KEY", number, "HEADER", "n", number)
    died = {m["body"]: (queue, m) for queue in ("wide", "narrow") for m in reject_all(cluster[1], queue)}
    holds(client, wide=0, narrow=0, shared=12)
    letters = [fields(each) for each in client.must("QUEUE.PEEK", "shared", "COUNT", 100)]
    for letter in letters:
        queue, message = died[letter["body"]]
        same([fields(letter["dead_letter"])[part] for part in ("origin", "reason", "attempts")], [queue, "no", 1])
        same(*([each[part] for part in ("key", "headers", "published_at")] for each in (letter, message)))

    assert client("QUEUE.REDRIVE", "shared", "TO", "nowhere").startswith("NOQUEUE")
    of_another_lane = next(letter for letter in letters if letter["id"].count("-") == 2)
    client.must("QUEUE.REDRIVE", "shared", "ID", of_another_lane["id"], "TO", "narrow")
    holds(client, narrow=1, shared=11)
    client.must("QUEUE.REDRIVE", "shared")
    holds(client, wide=5, narrow=7, shared=0)


def test_no_letter_is_lost_or_doubled_while_each_node_is_killed(cluster):
    client, bodies = cluster[0].resp(), [f"{number:04}" * 100 for number in range(1500)]
    client.must("QUEUE.DECLARE", "work", "LANES", 3, "DEADLETTER", "failed")
    for start in range(0, len(bodies), 500):
        client.must("QUEUE.PUBLISHMANY", "work", *bodies[start:start + 500])
    reject_all(cluster[0], "work")
    cluster[1].kill()
    holds(client, work=0, failed=len(bodies))
    cluster[1].start()
    client.must("QUEUE.REDRIVE", "failed", "RATE", 500)
    for node in (cluster[0], cluster[2]):
        node.kill()
        node.start()
    client = cluster[1].resp()
    holds(client, work=len(bodies), failed=0)
    same(sorted(message["body"] for message in receive_all(client, "work")), bodies)
