# SPDX-License-Identifier: Apache-2.0
"""Real workers and producers of Celery and RQ go on by Sentinel when their node is killed."""

import contextlib
import json
import subprocess
import sys

import pytest

from harness import ROOT, Cluster, eventually, spawn
from support.certificates import settled
from support.sentinel import named


@contextlib.contextmanager
def program(library, ports, *queue, **options):
    with spawn(sys.executable, "-B", "-Wignore", "-m", "support.sentinel_jobs", library, ",".join(map(str, ports)),
               *queue, cwd=ROOT / "Tests/EndToEnd", env={"C_FORCE_ROOT": 1}, **options) as process:
        try:
            yield process
        finally:
            process.kill()


def finish_jobs(library, ports, fault):
    def ask(line):
        print(line, file=producer.stdin, flush=True)
        answer = producer.stdout.readline()
        assert answer, f"the producer failed at `{line}`"
        return json.loads(answer)

    results = [-number for number in range(40)]
    with (program(library, ports, "served"),
          program(library, ports, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as producer):
        ask("send served")
        assert ask("results served") == results[:20]
        # A pop whose answer dies with its node is lost, so the jobs that wait through the fault have no worker yet.
        ask("send backlog")
        fault()
        with program(library, ports, "backlog"):
            ask("send served")
            assert ask("results served") == results
            assert ask("results backlog") == results[:20]


@pytest.mark.parametrize("library", ["celery", "rq"])
def test_workers_go_on_by_sentinel_and_lose_no_job_or_result(library):
    def kill():
        eventually("the worker waits at its node", lambda: victim.redis().info("clients")["blocked_clients"])
        victim.kill()
        named(others)

    with Cluster(3, flags=["--shards", 2, "--request-timeout-ms", 15_000]) as cluster:
        cluster.start()
        settled(cluster)
        victim = named(cluster)
        others = [node for node in cluster if node is not victim]
        finish_jobs(library, [node.port for node in (victim, *others)], kill)
