# SPDX-License-Identifier: Apache-2.0
"""A node that replays its log reports and counts only what is new."""

import contextlib
import json

from harness import Cluster, eventually, same
from support.cache import ask
from support.certificates import lines, metric


def work(node):
    """Returns the token of a lock that it takes and breaks. It also publishes a message and purges it."""
    client = node.resp()
    token = client.must("LOCK.ACQUIRE", "job", "SESSION", client.must("SESSION.OPEN", "TTL", 600_000))
    ask(client, "LOCK.BREAK job REASON stuck|QUEUE.PUBLISH jobs body|QUEUE.PURGE jobs")
    return token


def test_the_audit_trail_and_the_counters_repeat_nothing():
    with Cluster(1, flags=["--shards", 1]) as cluster:
        node = cluster[0]
        node.start()
        work(node)
        node.restart()
        work(node)
        same(metric(node, "lock_grants_total"), 1)
        same(eventually("the message is counted", lambda: metric(node, "queue_published_messages_total")), 1)
        node.stop()
        same([len(lines(node, text)) for text in ("a lock was taken", "a queue was purged")], [2, 2])


def test_watchers_that_are_back_before_the_peers_hear_only_new_grants():
    with Cluster(3, flags=["--shards", 1]) as cluster:
        cluster.start()
        node, *peers = cluster
        work(node)
        node.stop()
        work(peers[0])
        for peer in peers:
            peer.pause()
        node.start(wait=False)
        watcher = eventually("the node listens", node.resp)
        same(ask(watcher, "HELLO 3|LOCK.WATCH job")[1], 1)
        with contextlib.closing(eventually("HTTP listens", lambda: node.request("GET", "/v1/events"))) as connection:
            stream = connection.getresponse()
            stream.readline()
            for peer in peers:
                peer.resume()
            token = work(node)
            same(next(push[6] for push in iter(watcher.reply, None) if push[1] == "granted"), token)
            same(next(json.loads(line[5:])["token"] for line in stream if b'"granted"' in line), token)
