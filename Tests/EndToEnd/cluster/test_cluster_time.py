# SPDX-License-Identifier: Apache-2.0
"""Time goes on through outages, restores and hand-overs. Wall clocks are set forward in place of waiting."""

import re
import shutil
import time

import pytest

from harness import Cluster, Refusal, eventually, fields, same
from support.backups import backup, restore_node
from support.elections import PATIENT_ELECTIONS
from support.growth import begun
from support.machine_faults import faults

pytestmark = pytest.mark.needs("c-compiler")

HOUR = 3_600


def answer(node, *words):
    def given():
        reply = node.resp()(*words)
        return not isinstance(reply, Refusal) and [reply]

    return eventually(f"{words[0]} is answered", given)[0]


def start_with_clocks(cluster, *seconds):
    for node, ahead in zip(cluster, seconds):
        node.env = faults(cluster, node.name, clock_seconds=ahead, sync_ms=-1, free_mib=-1)
    cluster.start()


def fill(node):
    answer(node, "SET", "code", "123456", "EX", HOUR // 2)
    answer(node, "SET", "day", "x", "EX", 24 * HOUR)
    answer(node, "QUEUE.PUBLISH", "later", "reminder", "DELAY", HOUR // 2 * 1_000)


def has_aged(node, hours):
    same(round(answer(node, "TTL", "day") / HOUR), 24 - hours)
    same(answer(node, "GET", "code"), None if hours else "123456")
    same(len(answer(node, "QUEUE.RECEIVE", "later", "WAIT", 5_000 if hours else 0)), 1 if hours else 0)


@pytest.mark.parametrize("clocks, hours", [((100 * HOUR, 0, 0), 0), ((100 * HOUR, HOUR, HOUR), 1)])
def test_an_outage_counts_as_far_as_a_majority_of_wall_clocks_agree(clocks, hours):
    with Cluster(3, flags=["--shards", 1]) as cluster:
        cluster.start()
        begun(cluster)
        fill(cluster[0])
        for node in cluster:
            node.kill()
        start_with_clocks(cluster, *clocks)
        has_aged(cluster[1], hours)


@pytest.mark.parametrize("error", [HOUR, -HOUR])
def test_a_node_with_a_wrong_wall_clock_goes_by_the_date_of_the_others(error):
    script = "redis.call('SET', KEYS[1], 'x', 'PXAT', ARGV[1]) return redis.call('PEXPIRETIME', KEYS[1])"
    with Cluster(3, flags=["--shards", 2]) as cluster:
        start_with_clocks(cluster, 0, 0, error)
        begun(cluster)
        eventually("the node tells the right time", lambda: abs(int(answer(cluster[2], "TIME")[0]) - time.time()) < 60)
        date = int(time.time() + HOUR // 2) * 1_000 + 123
        same(answer(cluster[2], "EVAL", script, 1, "code", date), date)
        same([answer(node, "PEXPIRETIME", "code") for node in cluster], [date] * 3)


def test_leases_and_dedup_windows_do_not_age_in_an_outage():
    with Cluster(1, flags=["--shards", 1]) as cluster:
        cluster.start()
        node = cluster[0]
        first = answer(node, "QUEUE.PUBLISH", "jobs", "job", "ID", "order-7")
        delivery = fields(answer(node, "QUEUE.RECEIVE", "jobs", "LEASE", 60_000)[0])
        node.kill()
        start_with_clocks(cluster, HOUR)
        same(answer(node, "QUEUE.PUBLISH", "jobs", "job", "ID", "order-7"), first)
        message = node.http("GET", f"/v1/queues/jobs/messages/{delivery['id']}").json
        assert message["due"] - message["published"] > HOUR * 1_000


def test_keys_age_in_a_backup():
    with Cluster(1, flags=["--shards", 2]) as cluster:
        cluster.start()
        node, path = cluster[0], cluster.path("backup")
        fill(node)
        backup(node, path)
        node.stop()
        shutil.rmtree(node.data)
        restore_node(node, path)
        start_with_clocks(cluster, HOUR)
        has_aged(node, 1)
        length = eventually("the outage is logged", lambda: re.search(r'"outage_ms":"?(\d+)', node.log()))[1]
        same(round(int(length) / 1_000 / HOUR), 1)


@pytest.mark.parametrize("is_restored", [False, True], ids=["restart", "backup"])
def test_a_start_with_clocks_that_are_behind_ages_nothing(is_restored):
    with Cluster(1 if is_restored else 3, flags=["--shards", 2]) as cluster:
        def stop():
            for each in cluster:
                each.kill()

        cluster.start()
        begun(cluster)
        node, path = cluster[0], cluster.path("backup")
        fill(node)
        stop()
        start_with_clocks(cluster, *[-720 * HOUR] * 3)
        backup(node, path)
        stop()
        if is_restored:
            shutil.rmtree(node.data)
            node.env = {}
            restore_node(node, path)
        start_with_clocks(cluster, 0, 0, 0)
        has_aged(node, 0)
        for warning in "the wall clocks have gone back", "an outage is not counted":
            eventually(warning, lambda: any(warning in each.log() for each in cluster))


def test_a_hand_over_gives_neither_a_key_nor_a_session_its_time_again():
    # An election that times out on a slow disk is an outage, after which a session rightly gets its grace.
    with Cluster(3, flags=["--shards", 1, *PATIENT_ELECTIONS]) as cluster:
        cluster.start()
        begun(cluster)
        node = cluster[0]
        answer(node, "SESSION.OPEN", "ID", "holder", "TTL", 600_000)
        answer(node, "SET", "code", "123456", "PX", 600_000)

        def left():
            return [answer(node, "PTTL", "code"), node.http("GET", "/v1/sessions/holder").json["remaining_ms"]]

        eventually("both have lost two seconds", lambda: max(left()) < 598_000)
        leader = node.http("GET", "/v1/cluster/shards").json["shards"][0]["leader"]
        target = next(other for other in cluster if other.name != leader)
        same(node.http("POST", "/v1/cluster/leaders", {"shard": 0, "target": target.name}).status, 200)
        assert answer(node, "PTTL", "code") < 599_000

        def lead_of_session():
            key, session = left()
            return session - key

        # The old leader's word may arrive after the election. Time that was given again would never be lost.
        eventually("the session ends with the key", lambda: lead_of_session() < 1_000)
