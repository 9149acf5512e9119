# SPDX-License-Identifier: Apache-2.0
"""A real Celery worker finishes its tasks although something fails midway."""

import contextlib
import fcntl
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

from harness import DEADLINE, Cluster, eventually, same, spawn
from support.certificates import metric
from support.sqs import Endpoint

TASKS, BEFORE_FAULT, BACKLOG = 1_000, 300, 300


def kill_leader(cluster: Cluster) -> None:
    """Kills the node that leads the backlog's shard."""
    def leaders() -> list[int]:
        return [at for at, node in enumerate(cluster) if metric(node, "queue_messages") >= BACKLOG]

    cluster[eventually("a node leads the backlog", leaders)[0]].kill()


def finish_tasks(at: Endpoint, folder: Path, fault: Callable[[], None]) -> None:
    """At the fault, some tasks are done, some in flight, some waiting and some not yet sent."""
    def start(role: str) -> "subprocess.Popen[bytes]":
        process: subprocess.Popen[bytes] = spawn(
            sys.executable, "-Wignore", Path(__file__).with_name("sqs_celery_app.py"), role, cwd=folder,
            env=at.variables() | {"C_FORCE_ROOT": "1"}, stdin=subprocess.PIPE, bufsize=0)
        stack.enter_context(process)
        stack.callback(process.kill)
        return process

    def send(first: int, end: int) -> None:
        assert producer.stdin
        producer.stdin.write(b"".join(b"%d\n" % number for number in range(first, end)))

    def noted(name: str, count: int) -> None:
        def has_all() -> bool:
            same([worker.poll(), producer.poll()], [None, None])
            return set(map(int, (folder / name).read_text().split())) == set(range(count))

        eventually(f"{count} tasks are {name}", has_all, within=4 * DEADLINE)

    with contextlib.ExitStack() as stack:
        worker, producer = start("worker"), start("producer")
        send(0, BEFORE_FAULT)
        noted("done", BEFORE_FAULT)
        with open(folder / "done") as gate:
            fcntl.flock(gate, fcntl.LOCK_EX)
            send(BEFORE_FAULT, BEFORE_FAULT + BACKLOG)
            noted("sent", BEFORE_FAULT + BACKLOG)
            fault()
        send(BEFORE_FAULT + BACKLOG, TASKS)
        noted("done", TASKS)
