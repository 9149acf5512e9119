# SPDX-License-Identifier: Apache-2.0
"""Upgrades three nodes of the last release under a checked load, others under transactions, and others under BullMQ."""

import contextlib
from collections.abc import Iterator

from harness import Cluster, Node, old_program, program
from support.growth import begun, say, tool
from support.upgrade import check_nothing_is_halted, rolling_upgrade, start_old, transactions_beside_an_old_node

from .workers import JOBS, programs, variables

JOBS_OF_A_STEP = 2_000


@contextlib.contextmanager
def bullmq_at_work(nodes: list[Node], step: int) -> Iterator[None]:
    """A producer and two workers use these two nodes meanwhile. They may report no error, and each job runs once."""
    numbers = range(step * JOBS_OF_A_STEP, (step + 1) * JOBS_OF_A_STEP)
    with programs() as running:
        (running.folder / "gate").touch()
        running.start_workers("bullmq", [node.port for node in nodes])
        producer = running.start("producer", JOBS["bullmq"], variables("send", nodes[0].port, numbers[0], numbers.stop))
        running.wait("each worker has run a job", lambda: all(map(running.read, running.workers)))
        before = running.runs().total()
        yield
        say(f"{running.runs().total() - before} jobs have run meanwhile")
        running.wait("the producer ends", lambda: producer.poll() is not None)
        assert producer.returncode == 0, f"the producer failed:\n{running.read('producer.log')[-3_000:]}"
        running.finish(numbers)
        client = nodes[1].resp()
        running.wait("every job is completed", lambda: client.must("ZCARD", "bull:shop:completed") == numbers.stop)


def upgrade_under_bullmq(old: str) -> None:
    with Cluster(3) as cluster:
        start_old(cluster, old)
        for step, node in enumerate(cluster):
            with bullmq_at_work([other for other in cluster if other is not node], step):
                say(f"{node.name} gets the new program")
                node.binary = program()
                node.restart()
        with bullmq_at_work(cluster[:2], len(cluster)):
            say("the upgrade is finished")
            tool(cluster[0], "upgrade", "--finish")
            begun(cluster)
        check_nothing_is_halted(cluster)


def main() -> None:
    if not (old := old_program()):
        raise SystemExit("The program of the last release is missing. `make old-program` builds it.")
    rolling_upgrade(old, shards=16, stage_seconds=3)
    transactions_beside_an_old_node(old)
    upgrade_under_bullmq(old)


if __name__ == "__main__":
    main()
