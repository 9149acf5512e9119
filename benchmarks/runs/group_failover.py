# SPDX-License-Identifier: Apache-2.0
"""A machine dies under taskiq: a worker with jobs in hand, and the node that it uses, which leads the stream's shard.

A producer and a second worker use the other nodes meanwhile, and may report no error. A job may run twice, as with any
consumer group, but none may be lost. Beside a single Redis only the worker dies.
"""

import fcntl
import itertools

from harness import Client, Node, fields

from .cache_figures import Server
from .workers import WORKERS, programs, variables

BACKLOG, JOBS = 1_000, 3_000
STREAM, GROUP = "jobs", "workers"


def leader(server: Server) -> Node | None:
    """Returns the leader of the shard with the longest log, which is the stream's once that has its backlog."""
    if not server.nodes:
        return None
    shards = server.nodes[0].http("GET", "/v1/cluster/shards").json["shards"]
    name = max(shards, key=lambda shard: int(shard["last_index"]))["leader"]
    return next(node for node in server.nodes if node.name == name)


def run_failover(server: Server) -> None:
    taskiq = WORKERS["taskiq"]
    with programs() as running:
        running.run("producer", taskiq, variables("send", server.ports[0], end=BACKLOG))
        victim = leader(server)
        doomed = victim.port if victim else server.ports[0]
        producing, working = [port for port in server.ports if port != doomed] or [doomed, doomed]
        control = Client(working)
        # The gate keeps the backlog until both workers and the producer are at work.
        with open(running.folder / "gate", "w") as gate:
            fcntl.flock(gate, fcntl.LOCK_EX)
            running.start_workers("taskiq", [doomed, working])
            running.wait("each worker has a job", lambda: all(map(running.read, running.workers)))
            producer = running.start("producer", taskiq, variables("send", producing, BACKLOG, JOBS))
            running.wait("the producer sends", lambda: control.must("XLEN", STREAM) > BACKLOG)
            fcntl.flock(gate, fcntl.LOCK_UN)
            running.wait("the first worker is busy", lambda: len(running.read("worker-1").split()) >= 50)
            # Between two batches a worker has no job, so the gate stops it with some in hand.
            fcntl.flock(gate, fcntl.LOCK_EX)
            running.wait("the first worker holds a job",
                         lambda: bool(control.must("XPENDING", STREAM, GROUP, "IDLE", 300, "-", "+", 1, "worker-1")))
            assert leader(server) is victim, "the stream's shard has got another leader before the kill"
            running.workers.pop("worker-1").kill()
        if victim:
            victim.kill()
        running.wait("the producer ends", lambda: producer.poll() is not None)
        assert producer.returncode == 0, f"the producer failed:\n{running.read('producer.log')[-3_000:]}"
        numbers = itertools.count(JOBS)

        def is_done() -> bool:
            group = fields(control.must("XINFO", "GROUPS", STREAM)[0])
            if group["lag"] == 0 and group["pending"]:
                # taskiq looks for the jobs of others only after it has got a new one.
                number = next(numbers)
                running.run("producer", taskiq, variables("send", producing, number, number + 1))
            return bool(group["lag"] == group["pending"] == 0)

        running.wait("every job is acknowledged", is_done)
        done = set(map(int, (running.read("worker-1") + running.read("worker-2")).split()))
        lost = set(range(next(numbers))) - done
        assert not lost, f"these jobs have not run: {sorted(lost)}"
