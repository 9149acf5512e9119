# SPDX-License-Identifier: Apache-2.0
"""Scripts, transactions and pipelines of sealed keys run at their leader. Links and disks see none of their values."""

import concurrent.futures
import pathlib
import secrets
import threading

import pytest

from harness import Cluster, eventually, same
from support.bank import Bank, transaction
from support.certificates import metric
from support.crowd import by_multi, by_script, check_count, crowd, together
from support.growth import begun
from support.peer_tap import tap_peers
from support.redis_answers import CONVERSATIONS, check_conversation
from support.redis_server import control_server

OLD, NEW = secrets.token_hex(32), secrets.token_hex(32)
HIDDEN, SHOWN = "hidden-marker", "shown-marker"


@pytest.fixture(scope="module")
def tapped():
    flags = ["--shards", 2, "--io-threads", 1, "--reload-ms", 50, "--request-timeout-ms", 20_000]
    with Cluster(3, flags=flags, env={"SYNCLINE_CACHE_SEALED": "s:"}) as cluster, tap_peers(cluster) as streams:
        for node in cluster:
            node.env["SYNCLINE_CACHE_KEYS_FILE"] = cluster.write(f"{node.name}.keys", OLD + "\n")
        cluster.start()
        begun(cluster)
        yield cluster, streams


@pytest.fixture
def cluster(tapped):
    return tapped[0]


def test_one_node_runs_the_scripts_of_all_and_shows_no_value(tapped):
    cluster, streams = tapped
    script = "redis.call('SET', KEYS[1], ARGV[1]) redis.call('APPEND', KEYS[1], '!') return redis.call('GET', KEYS[1])"

    def run_at_one_node():
        before = [metric(node, "script_runs_total") for node in cluster]
        for node in cluster:
            same(node.resp()("EVAL", script, 1, "s:script", HIDDEN), HIDDEN + "!")
        return sorted(metric(node, "script_runs_total") - count for node, count in zip(cluster, before)) == [0, 0, 3]

    eventually("the leader runs all scripts", run_at_one_node)
    for node in cluster:
        client = node.resp()
        same(transaction(client, ("SET", "s:a", HIDDEN), ("RENAME", "s:a", "s:b"), ("GET", "s:b"))[2], HIDDEN)
        client.socket.sendall(f"SET s:c {HIDDEN}\r\nGETDEL s:c\r\nSET open {SHOWN}\r\n".encode())
        same([client.reply() for _ in range(3)], ["OK", HIDDEN, "OK"])
        same(client("MGET", "s:b", "s:script"), [HIDDEN, HIDDEN + "!"])
    logs = [path.read_bytes() for path in pathlib.Path(cluster.folder).glob("node-?/wal/*") if path.is_file()]
    for place, contents in ("a log", logs), ("a link", streams):
        found = b"".join(map(bytes, contents))
        assert SHOWN.encode() in found and HIDDEN.encode() not in found, place


@pytest.mark.needs("redis-server")
def test_conversations_get_the_answers_of_redis(cluster, tmp_path):
    with control_server(tmp_path) as (port, _):
        for number in range(len(CONVERSATIONS)):
            check_conversation(cluster, port, number, "s:")


def test_a_lone_write_gets_its_turn_among_pipelines(cluster):
    ended = threading.Event()

    def flood(clients):
        while not ended.is_set():
            together(clients, [by_script("s:busy")] * len(clients), times=4)

    with crowd(cluster, 12) as clients, concurrent.futures.ThreadPoolExecutor(4) as pool:
        floods = [pool.submit(flood, clients[first::4]) for first in range(4)]
        try:
            numbers = [node.resp().must("INCR", "s:busy") for node in [*cluster] * 10]
        finally:
            ended.set()
        for one in floods:
            one.result()
    same(numbers, sorted(set(numbers)))


def test_nothing_is_lost_while_the_nodes_have_different_keys(cluster):
    def key_ids(node):
        return node.http("GET", "/status").json["cache_key_ids"]

    with Bank(cluster, ["bank:", "s:bank:"]) as bank, crowd(cluster, 6) as clients:
        for step, (lines, node) in enumerate((lines, node) for lines in ([OLD, NEW], [NEW, OLD]) for node in cluster):
            before = key_ids(node)
            cluster.write(f"{node.name}.keys", "\n".join(lines))
            eventually("the node takes its keys", lambda node=node, before=before: key_ids(node) != before)
            check_count(together(clients, [by_script(f"s:{step}"), by_multi(f"s:{step}")] * 3, times=5))
            bank.advance(2)
