# SPDX-License-Identifier: Apache-2.0
"""Each test causes something and looks for it in the metrics."""

import contextlib
import re

import pytest

from harness import Cluster, eventually, same
from support.certificates import metric
from support.machine_faults import faults, faults_for_a_while
from support.monitoring import start_monitored

pytestmark = pytest.mark.needs("c-compiler")


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3) as cluster:
        cluster.env |= faults(cluster, "all")
        start_monitored(cluster)
        cluster[0].resp().must("QUEUE.DECLARE", "empty")
        yield cluster


def total(cluster, series):
    return sum(metric(node, series) for node in cluster)


@contextlib.contextmanager
def rises(node, series, by):
    before = metric(node, series)
    yield
    same(metric(node, series) - before, by)


def test_members_disk_and_memory_are_shown(cluster):
    node = cluster[0]
    names = "cluster_members", "disk_free_bytes", "disk_size_bytes", "cache_memory_configured"
    same([metric(node, name) for name in names], [3, 9000 << 20, 10240 << 20, 0])
    assert 1 << 20 < metric(node, "memory_used_bytes") < metric(node, "memory_limit_bytes")


def test_renewals_and_waits_for_locks_are_counted(cluster):
    node = cluster[0]
    holder, waiter = node.resp(), node.resp()
    for session in "ada", "bob":
        holder.must("SESSION.OPEN", "ID", session, "TTL", 600_000)
    with rises(node, "sessions_renewals_total", 1):
        holder.must("SESSION.RENEW", "ada")
    with rises(node, "lock_wait_timeouts_total", 1), rises(node, "lock_wait_seconds_count", 1):
        assert holder.must("LOCK.ACQUIRE", "busy", "SESSION", "ada")
        same(waiter("LOCK.ACQUIRE", "busy", "SESSION", "bob"), None)
        same(waiter("LOCK.ACQUIRE", "busy", "SESSION", "bob", "WAIT", 10), None)
        waiter.send("LOCK.ACQUIRE", "busy", "SESSION", "bob", "WAIT", 60_000)
        eventually("bob waits again", lambda: total(cluster, "lock_waits_total") == 2)
        same(holder("QUEUE.RECEIVE", "empty", "WAIT", 200), [])
        holder.must("LOCK.RELEASE", "busy", "SESSION", "ada")
        assert waiter.reply() > 0
    assert 0.15 < metric(node, "lock_wait_seconds_sum") < 60


def test_waiting_requests_are_counted_but_not_timed(cluster):
    node, client = cluster[0], cluster[0].resp()
    # The one request that is timed here is the first scrape.
    with rises(node, 'gateway_commands_total{family="queue"}', 2), rises(node, "gateway_request_seconds_count", 1):
        client.must("QUEUE.RECEIVE", "empty", "WAIT", 10)
        same(node.http("POST", "/v1/queues/empty/receive", {"wait_ms": 10}).status, 200)


@pytest.mark.parametrize("group, path", [
    ("cache", "/v1/cache/k"), ("locks", "/v1/locks"), ("health", "/livez"), ("other", "/none")])
def test_http_requests_are_counted_by_their_group(cluster, group, path):
    with rises(cluster[0], f'gateway_http_requests_total{{route="{group}"}}', 1):
        cluster[0].http("GET", path)


def test_errors_of_both_protocols_are_counted_by_their_code(cluster):
    node, client = cluster[0], cluster[0].resp()
    with rises(node, 'gateway_errors_total{code="NOSESSION"}', 2):
        client("SESSION.RENEW", "none")
        node.http("POST", "/v1/sessions/none/renew")


def test_a_slow_disk_shows_in_the_queue_of_the_log_and_in_commit_times(cluster):
    node, client = cluster[0], cluster[0].resp()
    before = total(cluster, "raft_commit_seconds_sum")

    def queued():
        client.send("QUEUE.PUBLISH", "disk", "body")
        records = total(cluster, "wal_queued_records")
        client.reply()
        return records > 0

    with faults_for_a_while(cluster, "all", sync_ms=100):
        eventually("records wait for the disk", queued)
    assert total(cluster, "raft_commit_seconds_sum") - before >= 0.1
    eventually("no record waits", lambda: total(cluster, "wal_queued_records") == 0)
    for histogram, counter in [("wal_batch_records_count", "wal_batches_total"),
                               ("wal_batch_records_sum", "wal_records_total"),
                               ("raft_apply_batch_entries_sum", "raft_committed_entries_total")]:
        eventually(f"{histogram} is {counter}", lambda a=histogram, b=counter: metric(node, a) == metric(node, b) > 0)
    client.must("QUEUE.DELETE", "disk")


def test_queues_are_named_only_on_their_own_route_and_by_grant(cluster):
    node, client = cluster[1], cluster[1].resp()

    def shown(query="", **access):
        text = node.http("GET", f"/metrics/queues{query}", **access).text
        return dict(re.findall(r'depth\{queue="(.*)",state="ready"\} (\d+)', text)), "truncated 1" in text

    eventually("no message has an age", lambda: total(cluster, "queue_oldest_ready_seconds") == 0)
    # These lanes push the queue with messages beyond the first page of the scan for the oldest.
    client.must("QUEUE.DECLARE", "team.a", "LANES", 100)
    client.must("QUEUE.PUBLISHMANY", "team.b", "one", "two")
    eventually("the messages age", lambda: 1 <= total(cluster, "queue_oldest_ready_seconds") < 60)
    text = node.http("GET", "/metrics/queues").text
    assert re.search(r'age_seconds\{queue="team.b",state="ready"\} [1-9]\d?\b', text)
    teams = {"team.a": "0", "team.b": "2"}
    same(shown(), ({"empty": "0"} | teams, False))
    same(shown("?prefix=team.&limit=2"), (teams, False))
    same(shown("?limit=2"), ({"empty": "0", "team.a": "0"}, True))
    same(shown("?limit=1", token=node.create_token("a", "read queue:team.a")), ({"team.a": "0"}, False))
    same(shown("?prefix=none"), ({}, False))
    same(node.http("GET", "/metrics/queues?limit=1001").status, 400)
    assert "team." not in node.http("GET", "/metrics").text
    client.must("QUEUE.PURGE", "team.b")
    eventually("the age falls", lambda: total(cluster, "queue_oldest_ready_seconds") == 0)
