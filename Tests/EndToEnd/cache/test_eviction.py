# SPDX-License-Identifier: Apache-2.0
"""A full store evicts the keys that its policies allow, and no others."""

import concurrent.futures
import contextlib
import itertools
import threading
import time

import pytest

from harness import HOST, Cluster, eventually, free_port, run, same
from support.cache import ask, broadcast, database, pipeline, refused, store, told
from support.certificates import settled
from support.growth import begun

POLICY = "allkeys-lru,lock:=noeviction,lock:soft:=allkeys-lru,session:=volatile-lru,soon:=volatile-ttl"
# With a key of 16 bytes and 48 more, a value counts as 1 KiB. The store has room for ROOM of them.
VALUE, ROOM = "v" * 960, 1024
FLAGS = ["--shards", 2, "--key-shards", 2, "--cache-store-bytes", "1MiB", "--snapshot-log-bytes", "1MiB",
         "--request-timeout-ms", 20_000]
OOM = "OOM command not allowed", "cache-store-bytes", "cache-store-policy"


@contextlib.contextmanager
def evicting(policies=(POLICY,) * 3):
    with Cluster(len(policies), flags=FLAGS) as cluster:
        for node, policy in zip(cluster, policies):
            node.flags = ["--cache-store-policy", policy] if policy else []
        cluster.start()
        begun(cluster)
        settled(cluster)
        yield cluster


@pytest.fixture(scope="module")
def cluster():
    with evicting() as cluster:
        yield cluster


@pytest.fixture
def client(cluster):
    client = cluster[0].resp()
    client.must("FLUSHALL")
    return client


def names(prefix, count):
    return [prefix + str(number).zfill(16 - len(prefix)) for number in range(count)]


def left(client, prefix=""):
    """A listing does not count as a use."""
    return sorted(client.must("KEYS", f"{prefix}*"))


def evicted(cluster):
    return sum(node.redis().info()["evicted_keys"] for node in cluster)


def has_caught_up(client):
    """In a burst, each shard evicts by a figure of the other's size that lags, so a little too much may go."""
    eventually("the store is nearly full", lambda: 0.8 * ROOM <= client.must("DBSIZE") <= ROOM)


def fill_until_refused(client, prefix, *options):
    """Returns the keys that were taken, which must all be there."""
    keys = names(prefix, 2 * ROOM)
    answers = pipeline(client, [("SET", key, VALUE, *options) for key in keys])
    for answer in set(answers) - {"OK"}:
        refused(answer, *OOM)
    taken = [key for key, answer in zip(keys, answers) if answer == "OK"]
    assert 0.9 * ROOM <= len(taken) <= 1.25 * ROOM
    same(left(client, prefix), taken)
    return taken


def agree(cluster, keys):
    """Every node reads exactly the keys that the store lists."""
    listed = set(left(cluster[0].resp()))
    wanted = [VALUE if key in listed else None for key in keys]
    return all(pipeline(node.resp(), [("GET", key) for key in keys]) == wanted for node in cluster)


@pytest.mark.parametrize("policy, memory", [("lru", "cluster"), ("allkeys-lru,page:=never", "cluster"),
                                            ("allkeys-lru", "redis"), ("page:=volatile-ttl", "redis")])
def test_a_node_does_not_start_with_a_policy_that_it_cannot_follow(policy, memory):
    backing = ["--redis-url", f"redis://{HOST}:{free_port()}"] if memory == "redis" else []
    with Cluster(1, flags=["--cache-store-policy", policy, "--memory", memory, *backing]) as cluster:
        done = run(*cluster[0].command(), status=None)
    assert done.returncode > 0 and "cache-store-policy" in done.stderr, done.stderr


def test_config_and_info_tell_the_limit_and_the_default_policy(cluster):
    client = cluster[1].redis()
    for name, value in ("maxmemory", 1 << 20), ("maxmemory-policy", "allkeys-lru"):
        same(client.config_get(name), {name: str(value)})
        same(client.info()[name.replace("-", "_")], value)


@pytest.mark.parametrize("policy", [None, "page:=allkeys-lru"])
def test_a_key_without_a_policy_is_never_evicted(policy):
    with evicting([policy]) as cluster:
        fill_until_refused(cluster[0].resp(), "other:", "EX", 3600)
        same((cluster[0].redis().info()["maxmemory_policy"], evicted(cluster)), ("noeviction", 0))


@pytest.mark.parametrize("number", [0, 5])
def test_the_longest_prefix_decides_in_every_database(cluster, client, number):
    client.must("SELECT", number)
    store(client, names("lock:hard:", 50), VALUE, "EX", 3600)
    store(client, names("lock:soft:", 2 * ROOM), VALUE)
    has_caught_up(client)
    same(left(client, "lock:hard:"), names("lock:hard:", 50))


def test_one_database_makes_room_for_another(cluster, client):
    store(client, names("page:", ROOM), VALUE)
    store(database(cluster[1], 1), names("lock:", 3 * ROOM // 4), VALUE)
    eventually("database 0 has given way", lambda: client.must("DBSIZE") <= ROOM // 4)


@pytest.mark.parametrize("prefix", ["session:", "soon:"])
def test_a_volatile_policy_spares_keys_that_do_not_expire(client, prefix):
    kept = names(f"{prefix}k", 100)
    store(client, kept[:50], VALUE)
    store(client, kept[50:], VALUE, "EX", 600)
    pipeline(client, [("PERSIST", key) for key in kept[50:]])
    store(client, names(prefix, 2 * ROOM), VALUE, "EX", 3600)
    has_caught_up(client)
    same(left(client, f"{prefix}k"), kept)


def test_volatile_ttl_evicts_what_expires_first(client):
    store(client, names("soon:late:", 100), VALUE, "EX", 36_000)
    store(client, names("soon:", 2 * ROOM), VALUE, "EX", 600)
    has_caught_up(client)
    assert len(left(client, "soon:late:")) >= 90


def test_hits_at_any_node_keep_a_key(cluster, client):
    readers = {f"hot{number}:": node.resp() for number, node in enumerate(cluster)}
    for prefix in [*readers, "cold:"]:
        store(client, names(prefix, 30), VALUE)
    pages = names("page:", 2 * ROOM)
    for first in range(0, len(pages), 32):
        store(client, pages[first:first + 32], VALUE)
        # Hits are reported within 100 ms, so the store must take much longer than that to turn over.
        end = time.monotonic() + 0.03
        while time.monotonic() < end:
            for prefix, reader in readers.items():
                pipeline(reader, [("GET", key) for key in names(prefix, 30)])
    hot, cold = [len(left(client, prefix)) for prefix in readers], len(left(client, "cold:"))
    assert min(hot) >= 27 and cold <= 10, (hot, cold)


def test_a_look_keeps_no_key_but_a_failed_set_does(cluster, client):
    looker, quiet = cluster[1].resp(), cluster[2].resp()
    quiet.must("CLIENT", "NO-TOUCH", "ON")
    seen, tried, pages = names("seen:", 30), names("tried:", 30), names("page:", 2 * ROOM)
    read = names("read:", 30)
    store(client, seen + tried + read, VALUE)
    for first in range(0, len(pages), 16):
        store(client, pages[first:first + 16], VALUE)
        pipeline(quiet, [("GET", key) for key in seen])
        pipeline(looker, [(look, key) for key in seen for look in ("EXISTS", "TTL")])
        pipeline(looker, [("MULTI",), ("EXISTS", *seen), ("EXEC",)])
        looker.must("EVAL", "return redis.call('EXISTS', unpack(KEYS))", len(seen), *seen)
        looker.must("EVAL", "return redis.call('MGET', unpack(KEYS))", len(read), *read)
        for key in tried:
            looker("SET", key, "again", "NX")
    assert len(left(client, "seen:")) <= 10 and client("MGET", *tried).count(VALUE) >= 27
    assert len(left(client, "read:")) >= 27


def test_an_eviction_is_a_change_for_lines_trackers_and_watchers(cluster, client):
    keys, watcher = names("old:", 100), cluster[2].resp()
    store(client, keys, VALUE)
    assert agree(cluster, keys)
    listener = broadcast(cluster[1], "old:")
    watcher.must("WATCH", *keys)
    fill_until_refused(client, "lock:")
    eventually("the old keys are evicted", lambda: not left(client, "old:"))
    assert agree(cluster, keys)
    told(listener, keys)
    same(ask(watcher, "MULTI|PING|EXEC")[-1], None)


@pytest.mark.parametrize("prefix", ["lock:", "session:"])
def test_writes_are_refused_while_unevictable_keys_leave_no_room(client, prefix):
    taken = fill_until_refused(client, prefix)
    refused(client("SET", "page", VALUE * 50), *OOM)
    client.must("DEL", *taken[::2])
    store(client, names("page:", ROOM), VALUE)
    same(left(client, prefix), taken[1::2])


def test_a_large_value_gets_room(client):
    """All keys are about equally old here, so one shard may have to make all the room. Each has enough pages."""
    store(client, names("page:", ROOM - 64), VALUE)
    client.must("SET", "large", "x" * 300 * 1024)
    eventually("pages have given way", lambda: client.must("DBSIZE") <= ROOM - 299)
    same(client("STRLEN", "large"), 300 * 1024)


def test_a_write_beyond_the_store_is_refused_and_evicts_nothing(client):
    keys = names("page:", ROOM // 2)
    store(client, keys, VALUE)
    refused(client("SET", keys[0], "x" * 2**20), *OOM)
    refused(client("MSET", *[word for key in names("large:", 10_000) for word in (key, "x" * 100)]), *OOM)
    store(client, keys[-20:], VALUE, "XX")
    same((left(client), client("GET", keys[0])), (keys, VALUE))


def test_renaming_a_large_collection_needs_no_room(client):
    keys = names("page:", ROOM // 8)
    store(client, keys, VALUE)
    client.must("RPUSH", "lock:0", *["x"] * 10_000)
    client.must("RPUSH", "lock:0", *["x" * 100_000] * 4)
    for number in range(8):
        client.must("RENAME", f"lock:{number}", f"lock:{number + 1}")
    same((client("LLEN", "lock:8"), client("EXISTS", *keys)), (10_004, len(keys)))


def test_transactions_write_into_a_full_store(client):
    keys = names("page:", 2 * ROOM)
    for first in range(0, len(keys), 64):
        client.must("MSET", *[word for key in keys[first:first + 64] for word in (key, VALUE)])
    has_caught_up(client)


def test_only_what_all_policies_give_up_is_evicted_while_the_nodes_differ():
    with evicting([POLICY, POLICY, "volatile-lru"]) as cluster:
        client = cluster[0].resp()
        store(client, names("kept:", 100), VALUE)
        store(client, names("lock:", 100), VALUE, "EX", 3600)
        # While the policies differ, writes that get a quarter ahead of eviction are refused instead of waiting.
        pages = names("page:", 2 * ROOM)
        for first in range(0, len(pages), ROOM // 8):
            store(client, pages[first:first + ROOM // 8], VALUE, "EX", 3600)
            eventually("eviction keeps up", lambda: client.must("DBSIZE") <= ROOM)
        has_caught_up(client)
        eventually("a leader complains",
                   lambda: any("the nodes differ in cache-store-policy" in node.log() for node in cluster))
        same(left(client, "[kl]"), names("kept:", 100) + names("lock:", 100))
        cluster[2].flags = cluster[0].flags
        cluster[2].restart()
        writes = [("SET", key, VALUE) for key in names("new:", 2 * ROOM)]
        eventually("the others go", lambda: set(pipeline(client, writes)) == {"OK"} and len(left(client, "kept:")) < 50)


def test_evictions_are_counted_and_outlast_the_kill_of_a_leader_and_of_all_nodes():
    def write(client):
        for number in itertools.takewhile(lambda _: not ended.is_set(), itertools.count()):
            answers.extend(pipeline(client, [("SET", key, VALUE) for key in names(f"p{number}:", 50)]))

    def advance():
        goal = answers.count("OK") + ROOM
        eventually("the store turns over", lambda: writer.done() or answers.count("OK") >= goal)

    with evicting() as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        leader = cluster[0].http("GET", "/v1/cluster/shards").json["shards"][-1]["leader"]
        victim, survivor, _ = sorted(cluster, key=lambda node: node.name != leader)
        client, locks, pages = survivor.resp(), names("lock:", 200), names("page:", 2 * ROOM)
        store(client, locks + pages, VALUE)
        has_caught_up(client)
        eventually("each eviction is counted once", lambda: evicted(cluster) + client("DBSIZE") == len(locks + pages))
        answers, ended = [], threading.Event()
        writer = pool.submit(write, survivor.resp())
        try:
            advance()
            victim.kill()
            advance()
            victim.start()
            advance()
        finally:
            ended.set()
        writer.result()
        assert {answer.split()[0] for answer in answers} <= {"OK", "UNKNOWN", "UNAVAILABLE"}, set(answers)
        has_caught_up(client)
        # This makes room, so no more is evicted.
        same(client("DEL", *locks[50:]), 150)
        eventually("the nodes agree", lambda: agree(cluster, left(client) + pages[::10]))
        before = left(client)
        for node in cluster:
            node.kill()
        cluster.start()
        client = victim.resp()
        same(left(client), before)
        store(client, pages, VALUE)
        has_caught_up(client)
        same(left(client, "lock:"), locks[:50])
