# SPDX-License-Identifier: Apache-2.0
"""Commands, transactions and scripts that no entry of the log can take are atomic too, with any number of shards."""

import contextlib
import itertools
import threading

import pytest

from harness import HOST, Cluster, Refusal, eventually, program, run, same
from support.backups import backup, restore
from support.bank import PASSING, transaction
from support.cache import ask, pipeline, refused
from support.certificates import lines, metric, settled
from support.data_types import contents, fill_collections
from support.growth import begun

KEYS = 6_000
LAST_ROUNDS = 50
# Each round counts once in every key, and replaces a list that spans several pieces.
ROUND = f"""local round = redis.call('INCR', 'round')
for key = 1, {KEYS} do redis.call('INCR', 'count:' .. key) end
redis.call('DEL', 'list')
for _ = 1, 30 do redis.call('RPUSH', 'list', string.rep('x', 100000) .. round) end
return round"""
AUDIT = f"""local round = redis.call('GET', 'round')
for key = 1, {KEYS} do if redis.call('GET', 'count:' .. key) ~= round then return 'key ' .. key end end
local list = redis.call('LRANGE', 'list', 0, -1)
for place = 1, 30 do if not list[place] or list[place]:sub(100001) ~= round then return 'element ' .. place end end
return tonumber(round)"""


@contextlib.contextmanager
def running(nodes, shards, *flags):
    layout = ["--shards", shards, "--key-shards", shards]
    with Cluster(nodes, flags=[*layout, "--snapshot-log-bytes", "4MiB", *flags]) as cluster:
        cluster.start()
        begun(cluster)
        settled(cluster)
        yield cluster


@contextlib.contextmanager
def repeating(node, command):
    """Yields the answers so far."""
    answers, ended = [], threading.Event()

    def work():
        client = node.resp()
        client.socket.settimeout(120)
        while not ended.is_set():
            answers.append(client(*command))

    thread = threading.Thread(target=work, daemon=True)
    thread.start()
    try:
        yield answers
    finally:
        ended.set()
        thread.join()


def audited_round(node):
    found = []
    eventually("the keys are read", lambda: found.append(node.resp()("EVAL_RO", AUDIT, 0))
               or not isinstance(found[-1], Refusal), 60)
    assert isinstance(found[-1], int), f"{found[-1]} is of another round"
    return found[-1]


@pytest.mark.parametrize("shards", [1, 16])
def test_large_transactions_are_whole_after_kills_and_in_a_backup(shards, tmp_path):
    def await_pieces():
        eventually("keys are prepared", lambda: any(metric(node, "cache_commits_prepared") for node in cluster), 60)

    def done():
        return [answer for answer in answers if isinstance(answer, int)]

    with running(3, shards) as cluster:
        with repeating(cluster[0], ("EVAL", ROUND, 0)) as answers:
            for node in cluster[1:]:
                await_pieces()
                node.kill()
                node.start()
            before = len(done())
            eventually("the rounds go on", lambda: len(done()) > before, 60)
            saved = done()[-1]
            await_pieces()
            backup(cluster[0], tmp_path / "backup")
        assert all(answer.startswith((*PASSING, "UNKNOWN")) for answer in answers if answer not in done()), answers
        # One round may begin and end between two publications of the metrics.
        last = cluster[0].resp()
        for _ in range(LAST_ROUNDS):
            last.send("EVAL", ROUND, 0)
        await_pieces()
        for node in cluster:
            node.kill()
        cluster.start()
        assert done()[-1] <= audited_round(cluster[1]) <= len(answers) + LAST_ROUNDS
    with Cluster(1, flags=["--shards", shards]) as restored:
        restore(restored, tmp_path / "backup")
        assert audited_round(restored[0]) >= saved


@pytest.mark.parametrize("shards", [1, 16])
def test_a_large_script_ends_while_workers_change_its_keys(shards):
    script = """local done = redis.call('LRANGE', 'done', 0, -1)
    for job = 1, 10000 do redis.call('DEL', 'job:' .. job, 'job:' .. job .. ':log') end
    redis.call('DEL', 'done')
    return redis.call('INCRBY', 'removed', #done)"""
    # The workers wait for as long as the script holds their key.
    with running(3, shards, "--request-timeout-ms", 100_000) as cluster:
        client = cluster[0].resp()
        client.socket.settimeout(120)
        same(transaction(client, *[("HSET", f"job:{job}", "data", job) for job in range(1, 10_001)]), [1] * 10_000)
        with (repeating(cluster[1], ("RPUSH", "done", 1)) as plain,
              repeating(cluster[2], ("EVAL", "return redis.call('RPUSH', KEYS[1], 1)", 1, "done")) as scripted):
            eventually("the workers have begun", lambda: plain and scripted)
            removed = client.must("EVAL", script, 0)
        assert not [answer for answer in plain + scripted if isinstance(answer, Refusal)]
        same(ask(client, "LLEN done|KEYS job:*"), [len(plain + scripted) - removed, []])


@pytest.mark.parametrize("shards", [1, 16])
def test_a_large_script_ends_while_a_worker_changes_one_of_its_keys_after_the_other(shards):
    work = "local job = redis.call('INCR', 'next') return redis.call('INCR', 'job:' .. job * 617 % 10000)"
    collect = """local sum = 0
    for job = 0, 9999 do sum = sum + (redis.call('GETSET', 'job:' .. job, 0) or 0) end
    return sum"""
    with running(3, shards, "--request-timeout-ms", 100_000) as cluster:
        client = cluster[0].resp()
        client.socket.settimeout(120)
        with repeating(cluster[1], ("EVAL", work, 0)) as answers:
            eventually("the worker has begun", lambda: answers)
            collected = client.must("EVAL", collect, 0)
        # A new leader of a shard would cost another attempt.
        assert metric(cluster[0], "script_conflicts_total") <= 3
        same(collected + client.must("EVAL", collect, 0), len(answers))


def test_a_large_script_ends_while_one_of_its_keys_after_the_other_expires():
    prolong = "local left = 0 for key = 1, 20000 do left = left + redis.call('PERSIST', key) end return left"
    with running(3, 4) as cluster:
        client = cluster[0].resp()
        client.socket.settimeout(120)
        client.must("EVAL", "for key = 1, 20000 do redis.call('SET', key, 1, 'PX', 5 * key) end", 0)
        assert 0 < client.must("EVAL", prolong, 0) == client("DBSIZE") < 20_000
        assert metric(cluster[0], "script_conflicts_total") <= 3


def test_a_transaction_removes_nothing_that_it_could_not_return_or_copy():
    with running(1, 2) as (node,):
        client = node.resp()
        client.must("HSET", "hash", "field", "x" * 2**22)
        client.must("SADD", "set", "x" * 2**22)
        for command in (("HMGET", "hash", *["field"] * 33), ("SUNIONSTORE", "all", *["set"] * 33),
                        ("SRANDMEMBER", "set", -2**21), ("HSET", "copy", "x" * 2**23, "x" * 100)):
            refused(transaction(client, command, ("DEL", "hash", "set")), "LIMIT")
            same(client("DBSIZE"), 2)


@pytest.mark.parametrize("writes", [[], [("SETBIT", "filter", 0, 1)]])
def test_a_transaction_may_look_at_small_parts_of_a_large_value_very_often(writes):
    looks = [("GETBIT", "filter", 2**25), ("BITFIELD_RO", "filter", "GET", "u1", 2**25), ("STRLEN", "filter"),
             ("GETRANGE", "filter", -1, -1), ("EXISTS", "filter"), ("TTL", "filter")]
    with running(1, 2) as (node,):
        client = node.resp()
        client.must("SETBIT", "filter", 2**25 + 1, 1)
        same(transaction(client, *writes, *looks * 100)[len(writes):], [0, [0], 2**22 + 1, "@", 1, -1] * 100)


def test_what_one_request_can_store_another_can_return_also_at_a_node_without_its_replica():
    keys, values = range(25), [str(number) * (5 * 10**6 // len(str(number))) for number in range(25)]
    with running(2, 1, "--replicas", 1, "--cache-store-bytes", "1GiB", "--request-timeout-ms", 60_000) as cluster:
        clients = [node.resp() for node in cluster]
        for client in clients:
            client.socket.settimeout(120)
        clients[0].must("MSET", *itertools.chain(*zip(keys, values)))
        clients[0].must("RPUSH", "list", *values)
        for client in clients:
            answers = [client.must("MGET", *keys), transaction(client, *[("GET", key) for key in keys]),
                       client.must("LRANGE", "list", 0, -1),
                       client.must("EVAL", "return redis.call('LRANGE', 'list', 0, -1)", 0)]
            same([answer == values for answer in answers], [True] * 4)
        drained = transaction(clients[1], ("LRANGE", "list", 0, -1), ("DEL", "list"))
        same([drained == [values, 1], clients[0]("EXISTS", "list")], [True, 0])


@pytest.mark.parametrize("source, target", [("ada", "eve"), ("eve", "ada")])
def test_a_script_moves_a_backlog_between_the_shards_of_a_full_store(source, target):
    move = """local jobs = redis.call('LRANGE', KEYS[1], 0, -1)
    redis.call('DEL', KEYS[1])
    return redis.call('RPUSH', KEYS[2], unpack(jobs))"""
    with running(1, 16, "--cache-store-bytes", "16MiB") as (node,):
        client = node.resp()
        client.must("RPUSH", source, *["x" * 2**16] * 200)
        same(client("EVAL", move, 2, source, target), 200)
        refused(client("COPY", target, source), "OOM")


def test_a_script_reads_a_million_members():
    with running(1, 1) as (node,):
        client = node.resp()
        client.socket.settimeout(120)
        client.must("RPUSH", "list", *range(1_000_000))
        same(client("EVAL", "return #redis.call('LRANGE', 'list', 0, -1)", 0), 1_000_000)


def test_many_keys_can_be_watched():
    with running(1, 2) as (node,):
        client = node.resp()
        for is_changed in False, True:
            client.must("WATCH", *range(10_000))
            key = 5_000 if is_changed else "other"
            same(ask(node.resp(), f"SET {key} 1|DEL {key}"), ["OK", 1])
            same(transaction(client, ("INCR", "done")), None if is_changed else [1])


def test_a_backlog_can_be_popped_at_once_also_at_a_node_without_its_replica():
    jobs = [str(number).zfill(30_000) for number in range(320)]
    one_by_one = "local jobs = {} for n = 1, 310 do jobs[n] = redis.call('LPOP', 'jobs') end return jobs"
    with running(4, 1) as cluster:
        for node in cluster:
            client = node.resp()
            for pop in (lambda ask: ask("LPOP", "jobs", 310), lambda ask: ask("EVAL", one_by_one, 0),
                        lambda ask: ask("BLMPOP", 0, 1, "jobs", "LEFT", "COUNT", 310)[1],
                        lambda ask: transaction(ask, ("LRANGE", "jobs", 0, 309), ("LTRIM", "jobs", 310, -1))[0]):
                client.must("RPUSH", "jobs", *jobs)
                assert pop(client) == jobs[:310] and client("LPOP", "jobs", 1_000) == jobs[310:]
            client.must("SADD", "set", *range(15_000))
            same(len(set(client.must("SRANDMEMBER", "set", 10_000))), 10_000)
            first, rest = (client.must("SPOP", "set", 10_000) for _ in range(2))
            assert len(first) == 10_000 and sorted(map(int, first + rest)) == list(range(15_000))


def test_a_single_command_may_be_large_also_at_a_node_without_its_replica():
    with running(4, 4) as cluster:
        client, names, text = cluster[0].resp(), range(50_000), "x" * 2**20
        same(client("SADD", "set", *names, 7), 50_000)
        same(client("SMISMEMBER", "set", *range(40_000, 60_000)), [1] * 10_000 + [0] * 10_000)
        same(client("SREM", "set", *range(30_000, 60_000)), 20_000)
        same(client("LPUSH", "list", *[f"{number}{text}" for number in range(10)]), 10)
        ordered = [("RPUSH", "order", "a"), ("RPUSH", "order", *names), ("RPUSH", "order", "z"), ("LLEN", "order")]
        same(pipeline(client, ordered), [1, 50_001, 50_002, 50_002])
        refused(client("SADD", "list", *names), "WRONGTYPE")
        fill_collections(client, "0", 300)
        for number in range(9):
            client.must("HSET", "h0", number, text)
            client.must("ZADD", "z0", number, f"{number}{text[:500_000]}")
            client.must("XADD", "x0", "*", "text", text)
        client.must("PEXPIRE", "h0", 600_000)
        wanted = sorted(contents(client, "?0").values())
        for number, node in enumerate(cluster):
            for kind in "hszlx":
                node.resp().must("RENAME", f"{kind}{number}", f"{kind}{number + 1}")
            node.resp().must("RENAME", "list", "away")
            node.resp().must("RENAME", "away", "list")
        assert sorted(contents(client, "?4").values()) == wanted
        same([element[0] for element in client("LRANGE", "list", 0, -1)], list("9876543210"))
        assert 0 < client("PTTL", "h4") <= 600_000


def test_beyond_the_limits_a_refusal_is_logged_and_reported_and_a_tag_can_still_be_removed():
    sweep = """for _, key in ipairs(redis.call('SMEMBERS', 'tag')) do redis.call('DEL', key) end
    redis.call('DEL', 'tag')"""
    with running(1, 2) as cluster:
        node, keys = cluster[0], range(100_001)
        client = node.resp()
        client.socket.settimeout(120)
        same(client("MSETNX", *itertools.chain(*zip(keys[1:], keys))), 1)
        same(client("SADD", "tag", *keys), 100_001)
        refused(transaction(client, ("DEL", *keys)), "LIMIT", "100000 keys")
        eventually("the refusal is logged", lambda: lines(node, "beyond a limit", "100000 keys"))
        report = run(program(), "doctor", "--http", f"{HOST}:{node.http_port}", status=None).stdout
        assert "has refused 1 request beyond a limit" in " ".join(report.split()), report
        client.must("EVAL", sweep, 0)
        same(client("DBSIZE"), 0)
