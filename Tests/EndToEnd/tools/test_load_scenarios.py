# SPDX-License-Identifier: Apache-2.0
"""Runs the Locust users headless on protected nodes that serve one service each, with the grants of their page."""

import csv
import re
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from harness import DEADLINE, HOST, ROOT, Cluster, eventually, run, same, spawn
from support.certificates import Authority, protect, settled

pytestmark = pytest.mark.deep

LOCUST = [sys.executable, "-m", "locust", "-f", f"{ROOT}/benchmarks/load_test_scenarios.py", "--headless",
          "--only-summary", "--users", 5, "--spawn-rate", 100, "--think-ms", 10]
ONE_LOCK = ["LockHeavyUser", "--tags", "locks", "--locks", 1, "--wait-ms", 0]


@pytest.fixture(scope="module")
def cluster():
    with Cluster() as cluster:
        protect(cluster)
        for node, service in zip(cluster, ["locks", "queues", "cache"]):
            node.flags += ["--serve", service]
        # Locust imports hundreds of modules before its first line, which may have no byte code yet. This start
        # reads and compiles them for all others, and only the limit of the whole test applies to it.
        same(spawn(*LOCUST, "--list", env={"PYTHONFAULTHANDLER": 1}, stdin=subprocess.DEVNULL).wait(), 0)
        cluster.start()
        settled(cluster)
        grants = re.findall("--grant '(.*?)'", (ROOT / "benchmarks/README.md").read_text())
        cluster.write("token", f"{cluster[0].create_token('load', *grants)}\r\n".encode("utf-16"))
        yield cluster


@pytest.fixture
def rival(cluster):
    """A connection with the session `other`."""
    client = cluster[0].resp()
    client.must("SESSION.OPEN", "ID", "other", "TTL", 600_000)
    yield client
    client.must("SESSION.CLOSE", "other")


def url(node):
    return f"https://{HOST}:{node.http_port}"


def variables(cluster, **changes):
    usual = {"URLS": ", ".join(map(url, cluster)), "TLS_CA": cluster.ca, "AUTH_TOKEN_FILE": cluster.path("token")}
    return {"PYTHONFAULTHANDLER": 1} | {f"SYNCLINE_{name}": value for name, value in (usual | changes).items()}


def table(cluster, name):
    with open(cluster.path(f"locust_{name}.csv")) as file:
        return [row for row in csv.DictReader(file) if None not in row.values()]


def locust(cluster, *words, until, status, **changes):
    """Runs until the statistics have the given rows, and returns the requests and failures of each row."""
    def counts():
        assert process.poll() is None, f"Locust ended with {process.returncode}"
        rows = {row["Name"]: (int(row["Request Count"]), int(row["Failure Count"])) for row in table(cluster, "stats")}
        return rows if rows.keys() >= set(until) else None

    cluster.write("locust_stats.csv", "")
    log = Path(cluster.path("locust.log"))
    with log.open("w") as file:
        process = spawn(*LOCUST, "--csv", cluster.path("locust"), *words, env=variables(cluster, **changes),
                        stdin=subprocess.DEVNULL, stderr=file)
    try:
        rows = eventually(f"Locust has counted {until}", counts)
        process.terminate()
        process.wait(DEADLINE)
    finally:
        # If Locust still runs, this ends it and has Python print where it stood.
        process.send_signal(signal.SIGABRT)
        process.wait(DEADLINE)
        print(printed := log.read_text())
    assert "Traceback" not in printed
    same(process.returncode, status)
    return rows, printed


def test_all_users_succeed_and_close_their_sessions(cluster):
    names = ["lock acquire", "lock release", "queue publish", "queue ack", "cache get", "cache get (miss)", "cache set",
             "sqs SendMessage", "sqs DeleteMessageBatch"]
    _, printed = locust(cluster, until=names, status=0, LOCKS_URLS=url(cluster[0]), QUEUES_URLS=url(cluster[1]) + "/",
                        CACHE_URLS=url(cluster[2]))
    assert '{"CacheHeavyUser": 1, "LockHeavyUser": 1, "MixedUser": 1, "QueueHeavyUser": 1, "SQSUser": 1}' in printed
    same(cluster[0].http("GET", "/v1/sessions").json["sessions"], [])
    queues = cluster[1].http("GET", "/v1/queues").json["queues"]
    same({queue["name"][:5] for queue in queues if queue["acked_total"]}, {"load.", "load-"})


def test_a_tag_that_leaves_a_user_no_task_is_no_failure(cluster):
    locust(cluster, "--tags", "cache", until=["cache set"], status=0, URLS=url(cluster[2]))


def test_a_busy_lock_is_no_failure(cluster, rival):
    rival.must("LOCK.ACQUIRE", "load.0", "SESSION", "other")
    rows, _ = locust(cluster, *ONE_LOCK, until=["lock acquire (busy)"], status=0, URLS=url(cluster[0]))
    assert rows["lock acquire (busy)"][1] == 0 and "lock acquire" not in rows, rows


def test_a_refused_acquire_is_a_failure(cluster, rival):
    # This refusal has the same HTTP status as a busy lock.
    rival.must("SEMAPHORE.ACQUIRE", "load.0", "SESSION", "other", "LIMIT", 1)
    rows, printed = locust(cluster, *ONE_LOCK, "--host", url(cluster[0]), until=["lock acquire"], status=1,
                           URLS=url(cluster[1]))
    requests, failures = rows["lock acquire"]
    assert failures == requests and "lock acquire (busy)" not in rows and "HTTP 409 wrong_kind" in printed, rows


def test_a_wrong_authority_is_named(cluster):
    _, printed = locust(cluster, until=["cache get"], status=1, TLS_CA=Authority(cluster).path)
    assert "CERTIFICATE_VERIFY_FAILED" in printed


def test_a_missing_token_file_is_named(cluster):
    done = run(*LOCUST, env=variables(cluster, AUTH_TOKEN_FILE=cluster.path("missing")), status=2)
    assert "No token can be read" in done.stderr, done.stderr


def test_a_user_leaves_a_dead_node(cluster):
    cluster[2].stop()
    try:
        rows, _ = locust(cluster, *ONE_LOCK, "--users", 1, until=["lock release"], status=1,
                         URLS=f"{url(cluster[2])},{url(cluster[0])}")
    finally:
        cluster[2].start()
        settled(cluster)
    assert rows["session open"][1] > 0, rows
