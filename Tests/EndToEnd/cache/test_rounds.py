# SPDX-License-Identifier: Apache-2.0
"""Checks that transactions on a crowded key share commits at three nodes, and that each keeps its own outcome."""

import pytest

from harness import Cluster, same
from support.certificates import metric
from support.crowd import LIMITER, by_multi, by_script, check_count, crowd, together
from support.growth import begun


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, flags=["--shards", 4, "--key-shards", 4,
                           "--cache-namespaces", "local:=local,volatile:=volatile"]) as cluster:
        cluster[1].flags += ["--io-threads", 2]
        cluster[2].flags += ["--io-threads", 1, "--loops", 2]
        cluster.use_admin_token()
        cluster.start()
        begun(cluster)
        yield cluster


def entries(cluster):
    """Every node applies all entries, and the one that is furthest has those of all answered requests but a few."""
    def applied(node):
        lines = node.http("GET", "/metrics").text.splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith("syncline_raft_committed_entries"))

    return max(map(applied, cluster))


@pytest.mark.parametrize("way", [by_script, by_multi])
def test_300_clients_count_on_one_limiter_without_a_refusal(cluster, way):
    key = way.__name__
    with crowd(cluster, 300) as clients:
        check_count(together(clients, [way(key)] * 300, times=10))
        same(clients[0]("GET", key), "3000")
        assert clients[0]("TTL", key) > 0


def across_shards(key):
    script = "for n = 2, #KEYS do redis.call('INCR', KEYS[n]) end return redis.call('INCR', KEYS[1])"
    return [("EVAL", script, 9, key, *(f"{key}:{number}" for number in range(8)))]


@pytest.mark.parametrize("way", [by_script, by_multi, across_shards])
def test_clients_that_come_together_share_log_entries(cluster, way):
    """A node that keeps up with its clients has nothing to share, so each is paused until they have all asked."""
    commands, answers, before = way(f"shared:{way.__name__}"), [], entries(cluster)
    for node in cluster:
        with crowd([node], 100) as clients:
            together(clients, [[("PING",)]] * 100)
            node.pause()
            for client in clients:
                for command in commands:
                    client.send(*command)
            node.resume()
            answers += [[[client.reply() for _ in commands][-1]] for client in clients]
    check_count(answers)
    assert 0 < entries(cluster) - before < 300 / 4


@pytest.mark.parametrize("key", ["local:mixed", "volatile:mixed", "mixed"])
def test_scripts_transactions_and_plain_writes_count_together(cluster, key):
    with crowd(cluster, 48) as clients:
        check_count(together(clients, [by_script(key), by_multi(key), by_script(key), [("INCR", key)]] * 12, times=10))


def test_a_limiter_with_a_key_for_each_user_and_one_for_all_shares_log_entries(cluster):
    script, before = "redis.call('INCR', KEYS[1]) return redis.call('INCR', KEYS[2])", entries(cluster)
    users = [f"user:{number}" for number in range(90)]
    with crowd(cluster, 90) as clients:
        check_count(together(clients, [[("EVAL", script, 2, user, "all")] for user in users], times=10))
        same(clients[0]("MGET", *users), ["10"] * 90)
    assert entries(cluster) - before < 900


def test_members_keep_their_own_errors_and_grants(cluster):
    token = cluster[0].create_token("reader", "read cache:own")
    failing = [("EVAL", "redis.call('INCRBY', KEYS[1], 1000) redis.call('SET', 'trace', 1) error('no')", 1, "own")]
    with crowd(cluster, 30) as counters, crowd(cluster, 15) as failers, crowd(cluster, 15, token=token) as readers:
        requests = [by_script("own")] * 30 + [failing] * 15 + [[("EVAL", LIMITER, 1, "own")]] * 15
        answers = together(counters + failers + readers, requests, times=10)
        check_count(answers[:30])
        same({answer.split()[0] for own in answers[30:45] for answer in own}, {"ERR"})
        same({answer.split()[0] for own in answers[45:] for answer in own}, {"NOPERM"})
        same(counters[0]("MGET", "own", "trace"), ["300", None])


def test_of_all_that_watch_one_version_exactly_one_commits(cluster):
    with crowd(cluster, 60) as clients:
        clients[0].must("SET", "watched", 0)
        for number in range(1, 11):
            together(clients, [[("WATCH", "watched")]] * 60)
            answers = together(clients, [by_multi("watched")] * 60)
            same([answer for [answer] in answers if answer is not None], [[number, 1]])


def take_jobs(cluster, nodes):
    script = "local n = redis.call('INCR', KEYS[1]) redis.call('APPEND', 'job:' .. n, 'taken') return n"

    def counts():
        return [sum(metric(node, f"script_{name}_total") for node in cluster) for name in ("runs", "conflicts")]

    before = counts()
    with crowd(nodes, 32) as clients:
        rounds = [together(clients, [[("EVAL", script, 1, "next")]] * 32) for _ in range(6)]
        check_count([answer for answers in rounds for answer in answers])
        same(clients[0]("MGET", *(f"job:{number}" for number in range(1, 193))), ["taken"] * 192)
    runs, conflicts = (after - count for after, count in zip(counts(), before))
    assert conflicts <= 192
    return runs


def test_scripts_that_take_the_next_job_at_three_nodes_seldom_begin_anew(cluster):
    assert take_jobs(cluster, cluster) <= 3 * 192


def test_scripts_take_the_next_job_at_a_node_without_the_replicas():
    with Cluster(4, flags=["--shards", 1]) as cluster:
        cluster.start()
        begun(cluster)
        [outsider] = [node for node in cluster if not node.http("GET", "/v1/cluster/shards").json["shards"]]
        assert take_jobs(cluster, [outsider]) <= 3 * 192


@pytest.mark.parametrize("node", range(3))
def test_pipelined_scripts_share_entries_and_keep_their_order_on_an_undeclared_key(cluster, node):
    script = "redis.call('SET', KEYS[1], 1) return redis.call('INCR', ARGV[1])"
    client = cluster[node].resp()
    before = entries(cluster)
    cluster[node].pause()
    for number in range(300):
        client.send("EVAL", script, 1, f"pipelined:{number}", f"order:{node}")
    cluster[node].resume()
    same([client.reply() for _ in range(300)], list(range(1, 301)))
    assert entries(cluster) - before < 300


def test_a_read_of_busy_keys_is_of_one_moment(cluster):
    keys = [f"busy:{number}" for number in range(8)]
    write = [("MULTI",), *(("INCR", key) for key in keys), ("EXEC",), ("PING",)]
    with crowd(cluster, 12) as clients:
        answers = together(clients, [write] * 6 + [[("MGET", *keys)]] * 6, times=40)
        same([values for own in answers[6:] for values in own if len(set(values)) != 1], [])
        same(clients[0]("MGET", *keys), ["240"] * 8)


def test_io_threads_serve_hits_locks_and_queues_by_resp_and_http(cluster):
    node = cluster[1]
    client = node.resp()
    client.must("SET", "threaded", "value")
    same([node.http("GET", "/v1/cache/threaded").text for _ in range(3)], ["value"] * 3)
    client.must("SESSION.CLOSE", client.must("LOCK.TAKE", "threaded")[1])
    client.must("QUEUE.PUBLISH", "threaded", "body")
    assert "body" in str(client.must("QUEUE.RECEIVE", "threaded"))
    same(metric(node, "io_threads"), 2)
    assert metric(node, "io_thread_processor_seconds_total") > 0 < metric(node, "loop_processor_seconds_total")


def test_an_io_thread_answers_a_hit_before_it_closes_the_http_connection(cluster):
    same(cluster[1].resp()("SET", "closing", "here"), "OK")
    for _ in range(20):
        same(cluster[1].http("GET", "/v1/cache/closing", headers={"Connection": "close"}).text, "here")
