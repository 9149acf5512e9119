# SPDX-License-Identifier: Apache-2.0
"""Runs the programs of examples/ on a protected cluster whose first node is down, with the grants of their page."""

import json
import os
import re
import subprocess
import sys
import urllib.request

import pytest

from harness import DEADLINE, HOST, ROOT, Cluster, eventually, free_port, run, same, spawn
from support.certificates import protect

EXAMPLES = ROOT / "examples"


@pytest.fixture(scope="module")
def cluster():
    with Cluster() as cluster:
        protect(cluster)
        cluster.start()
        grants = re.findall("--grant '(.*?)'", (EXAMPLES / "README.md").read_text())
        cluster.write("token", f"{cluster[0].create_token('examples', *grants)}\r\n")
        cluster[0].stop()
        os.symlink(cluster.binary, cluster.path("syncline"))
        cluster[1].resp().must("SESSION.OPEN", "ID", "test", "TTL", 600_000)
        yield cluster


@pytest.fixture
def env(cluster):
    return {"SYNCLINE_ENDPOINTS": ",".join(node.endpoint for node in cluster),
            "SYNCLINE_TLS": "required", "SYNCLINE_TLS_CA": cluster.ca, "PATH": f"{cluster.folder}:{os.environ['PATH']}",
            "SYNCLINE_AUTH_TOKEN_FILE": cluster.path("token")}


@pytest.fixture(scope="module")
def invoices():
    program = ROOT / ".build/debug/SynclineInvoices"
    if not program.is_file():
        pytest.skip("The Swift example is not built. `make test` builds it.")
    return program


def get(cluster, path):
    return cluster[1].http("GET", f"/v1/{path}")


def hold(cluster, lock):
    cluster[1].resp().must("LOCK.ACQUIRE", lock, "SESSION", "test")


def release_to_two_waiters(cluster, lock):
    eventually(f"two programs wait for {lock}", lambda: get(cluster, f"locks/{lock}").json["waiter_count"] == 2)
    cluster[1].resp().must("LOCK.RELEASE", lock, "SESSION", "test")


def test_the_shell_job_runs_once_a_day(cluster, env):
    # The day must not change during the test.
    os.chmod(cluster.write("date", "#!/bin/sh\necho 2030-01-01\n"), 0o755)
    job = [EXAMPLES / "shell/once-a-day.sh", "greeting"]
    run(*job, "sh", "-c", "exit 3", env=env, status=3)
    hold(cluster, "example.job.greeting")
    copies = [spawn(*job, "echo", "hello", env=env, stdout=subprocess.PIPE, text=True) for _ in range(2)]
    release_to_two_waiters(cluster, "example.job.greeting")
    same(sorted(copy.communicate(timeout=DEADLINE)[0].split(",")[0] for copy in copies),
         ["The job greeting has already run today", "hello\n"])
    same([copy.returncode for copy in copies], [0, 0])


def test_the_python_worker_counts_words_and_gives_up_on_bad_files(cluster, env):
    files = [cluster.write("text", "one two\nthree"), cluster.write("image", b"\x89PNG"), cluster.path("missing")]
    done = run(sys.executable, EXAMPLES / "python/word_count.py", *files, env=env)
    same(done.stdout.splitlines(), ["text has 3 words.", "image is not UTF-8."])
    same(re.findall(r"Attempt (\d)", done.stderr), ["1", "2", "3"])
    same(cluster[2].resp()("GET", f"example.words.{files[0]}"), "3")
    dead = get(cluster, "queues/example.files/messages?state=dead").json["messages"]
    same([message["dead_letter"]["cause"] for message in dead], ["rejected", "attempts"])


def test_the_swift_example_invoices_each_order_once(invoices, cluster, env):
    same(run(invoices, 7, "seven", 8, 7, env=env).stdout.splitlines(),
         ["Order 7 is invoiced.", "Order 8 is invoiced.", "Order 7 is a repeat."])
    same(get(cluster, "cache/example.invoice.8").text, "Invoice for order 8")
    queue = get(cluster, "queues/example.orders").json
    same((queue["acked_total"], queue["dead"]), (3, 1))


def test_the_swift_example_names_a_wrong_address(invoices):
    assert "is not an address" in run(invoices, env={"SYNCLINE_ENDPOINTS": f"{HOST}:port"}, status=1).stderr


def test_two_copies_of_the_web_service_compute_a_report_once(cluster, env):
    def ask(port):
        with urllib.request.urlopen(f"http://{HOST}:{port}/primes/1000000", timeout=DEADLINE) as answer:
            return answer.status, json.load(answer)

    ports = [free_port(), free_port()]
    copies = [spawn(sys.executable, "-m", "flask", "--app", EXAMPLES / "web-service/app.py", "run",
                    "--port", port, env=env, stderr=subprocess.PIPE, text=True) for port in ports]
    try:
        hold(cluster, "example.primes.1000000")
        for port in ports * 3:
            same(eventually("the service answers", lambda: ask(port)), (202, {"status": "pending"}))
        release_to_two_waiters(cluster, "example.primes.1000000")
        eventually("all requests are done",
                   lambda: get(cluster, "queues/example.reports").json["acked_total"] >= 6)
        same(list(map(ask, ports)), [(200, {"limit": 1_000_000, "primes": 78_498})] * 2)
    finally:
        for copy in copies:
            copy.terminate()
        print(logs := "".join(copy.communicate(timeout=DEADLINE)[1] for copy in copies))
    same(logs.count("was computed"), 1)
