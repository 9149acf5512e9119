# SPDX-License-Identifier: Apache-2.0
"""Real workers and producers of Celery, RQ and Sidekiq go on by Sentinel when their node is killed or cut off."""

import contextlib
import json
import subprocess
import sys

import pytest

from harness import ROOT, Cluster, eventually, spawn
from support.certificates import settled
from support.peer_tap import tap_peers
from support.sentinel import named


@contextlib.contextmanager
def program(library, ports, *queue, **options):
    ports = ",".join(map(str, ports))
    words = [sys.executable, "-B", "-Wignore", "-m", "support.sentinel_jobs", library, ports, *queue]
    if library == "sidekiq":
        words = [*(["sidekiq", "-c", 2, "-q", *queue, "-r"] if queue else ["ruby"]), "./support/sentinel_sidekiq.rb"]
    with spawn(*words, cwd=ROOT / "Tests/EndToEnd", env={"C_FORCE_ROOT": 1, "PORTS": ports}, **options) as process:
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


@pytest.mark.parametrize("library, fault", [
    ("celery", "kill"), ("rq", "kill"), ("celery", "cut"),
    pytest.param("sidekiq", "cut", marks=pytest.mark.needs("sidekiq")),
])
def test_workers_go_on_by_sentinel_and_lose_no_job_or_result(library, fault):
    def strike():
        eventually("the worker waits at its node", lambda: victim.redis().info("clients")["blocked_clients"])
        if fault == "kill":
            victim.kill()
        else:
            cut.add(victim.name)
            # The worker's wait now needs its node's cluster, as that of a busy worker always does.
            victim.resp()("CACHE.EVICT", "served" if library == "celery" else "queue:served")
            eventually("the node has given up", lambda: "lost touch" in str(victim.resp()("GET", "probe")))
        named(others)

    cut, timeout = set(), 15_000 if fault == "kill" else 5_000
    with Cluster(3, flags=["--shards", 2, "--request-timeout-ms", timeout]) as cluster, tap_peers(cluster, cut):
        cluster.start()
        settled(cluster)
        victim = named(cluster)
        others = [node for node in cluster if node is not victim]
        finish_jobs(library, [node.port for node in (victim, *others)], strike)
