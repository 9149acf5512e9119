# SPDX-License-Identifier: Apache-2.0
"""Workers share a stream across nodes, and no failover, copy or restore loses what is pending."""

import shutil

import pytest

from harness import Cluster, Refusal, eventually, fields, same
from support.backups import backup, restore
from support.bank import transaction
from support.cache import ask, pipeline, refused
from support.certificates import settled
from support.growth import begun, tool
from support.imports import imported, url


def read(consumer, count=1, block=None, key="jobs"):
    return ["XREADGROUP", "GROUP", "g", consumer, "COUNT", count, *(["BLOCK", block] if block is not None else []),
            "STREAMS", key, ">"]


def ids(reply):
    return [entry[0] for entry in reply[0][1]] if reply else []


def fill(client, count, pending):
    client.must("XGROUP", "CREATE", "jobs", "g", "$", "MKSTREAM")
    pipeline(client, [("XADD", "jobs", f"{number + 1}-0", "job", number) for number in range(count)])
    for number in range(0, pending, 500):
        client.must(*read(f"worker{number % 3}", min(500, pending - number)))


def state(client, key="jobs"):
    pending = client.must("XPENDING", key, "g", "-", "+", 100_000)
    return [[entry, consumer, deliveries] for entry, consumer, _, deliveries in pending], client("XINFO", "GROUPS", key)


def waiters(node, count):
    eventually("they wait", lambda: node.redis().info("clients")["blocked_clients"] == count)


def test_each_entry_goes_to_one_waiting_worker_of_each_group(cluster):
    ask(cluster[0].resp(), "XGROUP CREATE jobs g $ MKSTREAM|XGROUP CREATE jobs other $")
    workers = [node.resp() for node in cluster for _ in range(3)]
    for number, worker in enumerate(workers):
        worker.send(*read(f"w{number}", block=0))
    other = cluster[0].resp()
    other.send("XREADGROUP", "GROUP", "other", "o", "COUNT", 1, "BLOCK", 0, "STREAMS", "jobs", ">")
    waiters(cluster[0], 4)
    added = pipeline(cluster[1].resp(), [("XADD", "jobs", "*", "job", number) for number in range(len(workers))])
    same(sorted(entry for worker in workers for entry in ids(worker.reply())), sorted(added))
    same(ids(other.reply()), added[:1])


def test_a_delivery_is_idle_only_from_the_end_of_its_wait(node):
    client, worker = node.resp(), node.resp()
    client.must("XGROUP", "CREATE", "jobs", "g", "$", "MKSTREAM")
    worker.send(*read("w", block=0))
    waiters(node, 1)
    client("BLPOP", "nothing", 0.5)
    added = client("XADD", "jobs", "*", "job", 1)
    same(ids(worker.reply()), [added])
    stream = client("XINFO", "STREAM", "jobs", "FULL")
    [[_, _, delivered_at, _]] = stream[-1][0][11]
    assert delivered_at >= int(added.split("-")[0]) - 100


@pytest.mark.parametrize("removal", ["DEL jobs", "XGROUP DESTROY jobs g", "FLUSHALL"])
def test_waiting_workers_learn_that_their_group_has_gone(cluster, removal):
    cluster[0].resp().must("XGROUP", "CREATE", "jobs", "g", "$", "MKSTREAM")
    workers = [cluster[1].resp() for _ in range(2)]
    for worker in workers:
        worker.send(*read("w", block=0))
    waiters(cluster[1], 2)
    ask(cluster[2].resp(), removal)
    for worker in workers:
        refused(worker.reply(), "NOGROUP")


def test_the_attempts_of_an_idle_worker_are_noted_only_every_50_ms(node):
    def entries():
        return sum(shard["last_index"] for shard in node.http("GET", "/v1/cluster/shards").json["shards"])

    def seen():
        return client("XINFO", "STREAM", "jobs", "FULL")[-1][0][-1][0][3]

    client = node.resp()
    fill(client, 1, pending=1)
    client.must("XACK", "jobs", "g", "1-0")
    client.must("PFADD", "seen", "a")
    before, first = entries(), seen()
    for _ in range(200):
        for command in (read("worker0"), read("worker0", block=1), [*read("worker0")[:-1], 0], ["PFADD", "seen", "a"],
                        ["XAUTOCLAIM", "jobs", "g", "worker0", 1_000, 0], ["XACK", "jobs", "g", "1-0"]):
            assert not isinstance(client(*command), Refusal)
    # The shards log the time now and then.
    assert entries() - before < 100 + (seen() - first) / 50


def test_a_worker_that_only_waits_is_listed_as_never_active(cluster):
    cluster[0].resp().must("XGROUP", "CREATE", "jobs", "g", "$", "MKSTREAM")
    workers = [node.resp() for node in cluster[:2]]
    for number, worker in enumerate(workers):
        worker.send(*read(f"w{number}", block=0))
        eventually("it is listed", lambda n=number: len(cluster[2].resp()("XINFO", "CONSUMERS", "jobs", "g")) > n)
    same([fields(row)["inactive"] for row in cluster[2].resp()("XINFO", "CONSUMERS", "jobs", "g")], [-1, -1])
    cluster[3].resp().must("XADD", "jobs", "1-0", "job", 1)
    same(ids(workers[0].reply()), ["1-0"])
    same([fields(row)["inactive"] < 0 for row in cluster[2].resp()("XINFO", "CONSUMERS", "jobs", "g")], [False, True])
    cluster[3].resp().must("XADD", "jobs", "2-0", "job", 2)
    same(ids(workers[1].reply()), ["2-0"])


def test_a_capped_stream_has_no_lag_once_it_is_read(node, control):
    def lags(client):
        client.must("XGROUP", "CREATE", "jobs", "g", 0, "MKSTREAM")
        for count in 10, 300, 10:
            pipeline(client, [("XADD", "jobs", "MAXLEN", 100, "1-*", "job", 1)] * count)
            for _ in range(2):
                group = fields(client("XINFO", "GROUPS", "jobs")[0])
                yield group["entries-read"], group["lag"]
                client.must(*read("w", 1_000))

    same(list(lags(node.resp())), list(lags(control)))


@pytest.mark.parametrize("count, size", [(9_000, 1), (150, 65_000)])
def test_no_read_or_claim_is_cut_short(cluster, count, size):
    everything = [f"{number + 1}-0" for number in range(count)]
    pipeline(cluster[0].resp(), [("XADD", "jobs", entry, "job", "x" * size) for entry in everything])
    for number, node in enumerate(cluster):
        client = node.resp()
        client.must("XGROUP", "CREATE", "jobs", "g", 0)
        first = read("w", count - 1, block=0 if number % 2 else None)
        same(ids(transaction(client, first)[0] if number == 2 else client(*first)), everything[:-1])
        same(ids(client("XREADGROUP", "GROUP", "g", "w", "STREAMS", "jobs", 0)), everything[:-1])
        same([entry[0] for entry in client("XCLAIM", "jobs", "g", "other", 0, *everything[:140])], everything[:140])
        client.must("XGROUP", "DESTROY", "jobs", "g")


def test_a_missing_group_keeps_the_other_streams_from_delivering(node):
    client = node.resp()
    fill(client, 1, pending=0)
    assert "'absent'" in client("XREADGROUP", "GROUP", "g", "w", "STREAMS", "jobs", "absent", ">", ">")
    same(client("XPENDING", "jobs", "g")[0], 0)


def test_a_large_group_is_copied_whole_at_any_node(cluster):
    fill(cluster[0].resp(), 12_000, pending=11_000)
    before = state(cluster[0].resp())
    for number, node in enumerate(cluster):
        client = node.resp()
        same(transaction(client, ["COPY", "jobs", "copy", "REPLACE"], ["XACK", "copy", "g", f"{number + 1}-0"]), [1, 1])
        same(state(client, "copy")[0], before[0][:number] + before[0][number + 1:])


def test_many_pending_entries_are_acknowledged_and_dropped_at_once(node):
    client = node.resp()
    fill(client, 40_000, pending=40_000)
    same(client("XACK", "jobs", "g", *[f"{number + 1}-0" for number in range(10_000)]), 10_000)
    same(client("XGROUP", "DELCONSUMER", "jobs", "g", "worker1"), 10_000)
    same(client("XPENDING", "jobs", "g")[3], [["worker0", "10000"], ["worker2", "10000"]])
    size = client("MEMORY", "USAGE", "jobs")
    same(client("XGROUP", "DESTROY", "jobs", "g"), 1)
    assert client("MEMORY", "USAGE", "jobs") < size - 20_000 * 50


def test_pending_entries_outlast_moves_kills_and_a_restore():
    with Cluster(3, flags=["--shards", 4, "--snapshot-log-bytes", "64KiB"]) as cluster:
        cluster.start()
        settled(cluster)
        begun(cluster)
        fill(cluster[0].resp(), 10_000, pending=9_000)
        before = state(cluster[0].resp())
        for count in 4, 1:
            tool(cluster[0], "set", f"key-shards={count}", "--wait")
        backup(cluster[0], cluster.path("backup"))
        for node in cluster:
            node.kill()
        cluster.start()
        settled(cluster)
        same(state(cluster[1].resp()), before)
        for node in cluster:
            node.kill()
            shutil.rmtree(node.data)
        restore(cluster, cluster.path("backup"))
        same(state(cluster[2].resp()), before)


@pytest.mark.parametrize("count", [10, 4_000, 10_000])
def test_an_import_brings_groups_and_pending_entries(node, control, count):
    fill(control, count, pending=count - 2)
    ask(control, "XACK jobs g 2-0|XCLAIM jobs g late 0 3-0 IDLE 900000 RETRYCOUNT 7|XGROUP CREATECONSUMER jobs g idle"
              "|XGROUP CREATE empty g $ MKSTREAM")
    for _ in range(2):
        imported(node, url(control))
    client = node.resp()
    same([state(client, key) for key in ("jobs", "empty")], [state(control, key) for key in ("jobs", "empty")])
    same(client("XAUTOCLAIM", "jobs", "g", "w", 800_000, 0, "COUNT", 1, "JUSTID")[1], ["3-0"])
    same(ids(client(*read("w", 9))), [f"{count - 1}-0", f"{count}-0"])
