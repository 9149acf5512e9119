# SPDX-License-Identifier: Apache-2.0
"""Checks transactions and scripts on three nodes: beside a real Redis, under faults, and in a backup.

`make transaction-run`, `make library-run` and `make valkey-run` are the long forms.
"""

import concurrent.futures

import pytest

from harness import same
from support.counter import count
from support.redis_answers import CONVERSATIONS, check_conversation
from support.redis_server import control_server
from support.transfers import check_transfers, transacting_cluster


@pytest.fixture(scope="module")
def cluster():
    with transacting_cluster() as cluster:
        yield cluster


@pytest.fixture(scope="module")
def redis_port(cluster):
    with control_server(cluster.folder) as (port, _):
        yield port


@pytest.mark.needs("redis-server")
@pytest.mark.parametrize("number", range(len(CONVERSATIONS)))
def test_a_conversation_gets_the_answers_of_redis(cluster, redis_port, number):
    check_conversation(cluster, redis_port, number)


def test_the_lock_of_redis_py_admits_one_client_at_a_time(cluster):
    """The lock of redis-py guards a read and a write. Its script is loaded at one node and called at the others."""
    def work(node):
        client = node.redis(protocol=3)
        for _ in range(10):
            with client.lock("guard", timeout=60, sleep=0.002):
                client.set("guarded", int(client.get("guarded") or 0) + 1)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(work, cluster))
    same(cluster[0].resp()("MGET", "guarded", "guard"), ["30", None])


def test_listings_show_all_keys_of_an_answered_mset(cluster):
    """An MSET is answered before all its shards have stored their keys, and what lists keys must not show that."""
    client = cluster[0].resp()
    before = client.must("DBSIZE")
    for number in range(1, 51):
        keys = [f"listed:{number}:{each}" for each in range(8)]
        client.must("MSET", *[word for key in keys for word in (key, 1)])
        if number % 2:
            same(client("DBSIZE"), before + 8 * number)
        else:
            same(sorted(client("KEYS", f"listed:{number}:*")), keys)


def test_four_threads_count_with_a_script_and_miss_no_number(cluster):
    count(cluster)


def test_transfers_stay_whole_under_a_kill_a_stop_and_a_pause_and_in_a_backup():
    with transacting_cluster() as cluster:
        check_transfers(cluster)
