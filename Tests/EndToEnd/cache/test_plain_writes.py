# SPDX-License-Identifier: Apache-2.0
"""Checks writes that travel together and share log entries, on three nodes and beside the last release."""

import concurrent.futures

import pytest

from harness import Cluster, same
from support.upgrade import start_beside_old


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3) as cluster:
        cluster.start()
        yield cluster


def write_everywhere(cluster):
    """Each node sets its own keys and some that all share, and counts on one."""
    def work(place):
        pipeline = cluster[place].redis().pipeline(transaction=False)
        for number in range(200):
            pipeline.set(f"own:{place}:{number}", number).set(f"shared:{number % 5}", number).incr("count")
        answers = pipeline.execute()
        assert all(answers) and answers[2::3] == sorted(answers[2::3])
        return answers[2::3]

    with concurrent.futures.ThreadPoolExecutor() as pool:
        same(sorted(sum(pool.map(work, range(3)), [])), list(range(1, 601)))
    for place in range(3):
        client = cluster[place - 1].resp()
        same(client("MGET", *[f"own:{place}:{number}" for number in range(200)]), [f"{n}" for n in range(200)])
        same(client("MGET", *[f"shared:{number}" for number in range(5)]), [f"{n}" for n in range(195, 200)])


def test_pipelines_at_all_nodes_lose_no_write(cluster):
    write_everywhere(cluster)


def test_a_key_takes_its_writes_in_their_order_whatever_their_modes(cluster):
    pipeline = cluster[0].redis().pipeline(transaction=False)
    for number in range(50):
        for mode in "volatile", "volatile", "replicated":
            pipeline.execute_command("SET", "mixed", mode, "DURABILITY", mode)
        pipeline.set("mixed", number).execute_command("SET", "mixed", f"v{number}", "DURABILITY", "volatile")
        pipeline.get("mixed")
    same(pipeline.execute()[5::6], [f"v{number}" for number in range(50)])


def test_a_node_of_the_last_release_takes_part(old_program):
    with Cluster(3) as cluster:
        start_beside_old(cluster, old_program, cluster[0])
        write_everywhere(cluster)
