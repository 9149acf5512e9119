# SPDX-License-Identifier: Apache-2.0
"""Backs up five protected nodes under load, none of which holds every shard, and restores smaller clusters."""

import concurrent.futures
import contextlib
import os
import pathlib
import secrets
import threading
import types

import pytest

from harness import Cluster, eventually, fields, same
from support import certificates
from support.backups import backup, fencing_token, restore

FLAGS = ["--shards", 8, "--loops", 2, "--snapshot-log-bytes", "64KiB",
         "--cache-sealed", "sealed:", "--cache-flush-ms", 600_000, "--request-timeout-ms", 20_000]
BODIES = [secrets.token_hex(20_000) for _ in range(80)] + ["", "last"]
LARGE = {f"large:{number}": secrets.token_hex(450_000) for number in range(17)}
GRANTS = ["admin node:*", "read node:*", "read lock:*", "read queue:*", "read cache:*"]
COUNTERS = [f"counter:{number}" for number in range(12)]


def fill(client):
    """The first bodies have moved into segments by the end, while the last ones are still in the log."""
    for key, value in (LARGE | {"sealed:a": "hidden-marker"}).items():
        client.must("SET", key, value, "EX", 3_600)
    client.must("QUEUE.DECLARE", "work", "LEASE", 600_000)
    for body in ["done", *BODIES]:
        client.must("QUEUE.PUBLISH", "work", body)
    client.must("QUEUE.ACK", "work", fields(client.must("QUEUE.RECEIVE", "work")[0])["receipt"])
    client.must("QUEUE.CONSUMER", "OPEN", "work", "worker", "TTL", 600_000)
    same(len(client.must("QUEUE.RECEIVE", "work", "COUNT", 3, "CONSUMER", "worker")), 3)
    for value in range(4):
        client.must("SET", "unflushed", value, "DURABILITY", "VOLATILE")


def count(client, ended):
    """Raises the counters in turn, so at any one moment they descend and differ by at most one."""
    while not ended.is_set():
        for key in COUNTERS:
            client.must("INCR", key)


def check_one_moment(client, confirmed):
    values = [int(client.must("GET", key)) for key in COUNTERS]
    assert values == sorted(values, reverse=True) and values[0] - values[-1] <= 1, values
    assert values[-1] >= confirmed, (values, confirmed)


def check_contents(client):
    for key, value in (LARGE | {"sealed:a": "hidden-marker", "unflushed": "3", "later": None}).items():
        assert client("GET", key) == value, key
    assert 0 < client("TTL", "large:0") <= 3_600
    assert client("SESSION.RENEW", "before").startswith("NOSESSION")
    received = []
    while batch := client.must("QUEUE.RECEIVE", "work", "COUNT", 20):
        received += map(fields, batch)
    assert [message["body"] for message in received] == [*BODIES, *BODIES[:5]]
    same(client("QUEUE.ACK", "work", *(message["receipt"] for message in received)), len(received))


def protect(cluster, authority):
    cluster.ca = authority.path
    for node in cluster:
        node.flags = certificates.flags(authority.issue(node.name), authority.path)


@pytest.fixture(scope="module")
def lost():
    """A cluster that was backed up at three nodes, went on for a while and died.

    `confirmed` has each file with the count that it must contain, and `report` is that of the last one.
    """
    with Cluster(5, flags=FLAGS) as old:
        authority = certificates.Authority(old)
        protect(old, authority)
        old.use_admin_token()
        old.env["SYNCLINE_CACHE_KEYS_FILE"] = old.write("keys", secrets.token_hex(32))
        old.start()
        eventually("the nodes are linked", lambda: all(
            member["connected"] for node in old for member in node.http("GET", "/v1/cluster").json["nodes"]))
        keeper, weak = old[0].create_token("backup", *GRANTS), old[0].create_token("weak", *GRANTS[:-1])
        refusal = backup(old[0], old.path("refused"), env={"SYNCLINE_AUTH_TOKEN": weak}, status=77)

        client, ended, taken = old[0].resp(), threading.Event(), {}
        fencing_token(old[0], "before")
        fill(client)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            counting = pool.submit(count, old[1].resp(), ended)
            try:
                for node in old[:3]:
                    path = old.path(f"{node.name}.backup")
                    taken[path] = int(eventually("the counters rise", lambda: client.must("GET", COUNTERS[-1])))
                    report = backup(node, path, env={"SYNCLINE_AUTH_TOKEN": keeper})
            finally:
                ended.set()
            counting.result()

        client.must("SET", "later", "lost")
        client.must("SESSION.CLOSE", "before")
        highest = fencing_token(old[0], "after")
        for node in old:
            node.kill()
        yield types.SimpleNamespace(cluster=old, authority=authority, keeper=keeper, refusal=refusal, confirmed=taken,
                                    last=path, report=report, highest=highest)


@contextlib.contextmanager
def restored(lost, path, size):
    """Its counters show one moment, and its fencing tokens lie above those of all clusters before it."""
    with Cluster(size, flags=FLAGS, env=lost.cluster.env, token=lost.cluster.token) as new:
        protect(new, lost.authority)
        restore(new, path)
        check_one_moment(new[0].resp(), lost.confirmed[path])
        token = fencing_token(new[0], "restored")
        assert lost.highest < token < 2**53, (lost.highest, token)
        lost.highest = token
        yield new


def test_a_token_that_may_not_read_the_cache_gets_no_backup(lost):
    assert "read cache:*" in lost.refusal


def test_the_report_counts_keys_and_messages(lost):
    same((lost.report["keys"], lost.report["messages"]), (len(LARGE) + len(COUNTERS) + 2, len(BODIES)))


def test_verifying_the_file_gives_the_same_report(lost):
    same(backup(lost.cluster[0], lost.last, "--verify"), lost.report)


def test_only_its_owner_can_read_the_file(lost):
    same(os.stat(lost.last).st_mode & 0o777, 0o600)


def test_a_sealed_value_stays_sealed_in_the_file(lost):
    assert b"hidden-marker" not in pathlib.Path(lost.last).read_bytes()


def test_a_backup_is_in_the_audit_log(lost):
    assert certificates.lines(lost.cluster[0], "syncline.audit", '"backup"', "node:*")


@pytest.mark.parametrize("name", ["node-0", "node-1"])
def test_a_backup_under_load_shows_one_moment(lost, name):
    with restored(lost, lost.cluster.path(f"{name}.backup"), 1):
        pass


def test_a_second_restore_has_all_contents_and_repeats_no_fencing_token_of_the_first(lost):
    with restored(lost, lost.last, 1):
        pass
    with restored(lost, lost.last, 4) as new:
        # These bodies force a snapshot with ids from both sides of the restore.
        for body in BODIES[:5]:
            new[0].resp().must("QUEUE.PUBLISH", "work", body)
        for node in new:
            node.kill()
        new.start()
        check_contents(new[1].resp())
        same(new[2].http("GET", "/v1/whoami", token=lost.keeper).json["name"], "backup")
