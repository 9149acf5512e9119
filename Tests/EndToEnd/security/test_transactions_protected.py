# SPDX-License-Identifier: Apache-2.0
"""Checks transactions and scripts with tokens, sealed values and Redis as the backing store, all in one cluster."""

import contextlib
import secrets

import pytest

from harness import HOST, Cluster, eventually, same
from support.bank import Bank, transaction
from support.crowd import by_multi, by_script, check_count, crowd, together
from support.growth import begun
from support.redis_answers import CONVERSATIONS, check_conversation
from support.redis_server import control_server, redis_server

pytestmark = pytest.mark.needs("redis-server")

SET_BOTH = "redis.call('SET', KEYS[1], 1) return redis.call('SET', ARGV[1], 1)"


@contextlib.contextmanager
def protected(port):
    flags = ["--shards", 4, "--memory", "redis", "--redis-url", f"redis://{HOST}:{port}", "--cache-namespaces",
             "through:=through,volatile:=volatile", "--request-timeout-ms", 20_000]
    with Cluster(3, flags=flags, env={"SYNCLINE_CACHE_SEALED": "sealed:"}) as cluster:
        cluster.env["SYNCLINE_CACHE_KEYS_FILE"] = cluster.write("keys", secrets.token_hex(32) + "\n")
        cluster.use_admin_token()
        cluster.start()
        begun(cluster)
        yield cluster


@pytest.fixture(scope="module")
def backing(tmp_path_factory):
    with redis_server(tmp_path_factory.mktemp("backing")) as port_and_client:
        yield port_and_client


@pytest.fixture(scope="module")
def store(backing):
    return backing[1]


@pytest.fixture(scope="module")
def cluster(backing):
    with protected(backing[0]) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def model_port(tmp_path_factory):
    with control_server(tmp_path_factory.mktemp("model")) as (port, _):
        yield port


def refused(answer, word):
    assert isinstance(answer, str) and word in answer, answer


def test_transactions_and_scripts_keep_to_the_grants_of_their_caller(cluster):
    """A transaction or script may do what its caller may. If any part of it is refused, nothing is done."""
    admin, token = cluster[0].resp(), cluster[0].create_token("shop", "read,write cache:shop:*", "read cache:price")
    client = cluster[1].resp(token=token)
    admin.must("MSET", "price", 5, "payroll", "hidden-marker")
    same(transaction(client, ("GET", "price"), ("INCR", "shop:a"), ("INCR", "shop:b")), ["5", 1, 1])
    refused(transaction(client, ("SET", "shop:c", 1), ("SET", "price", 0)), "NOPERM")
    refused(client("EVAL", SET_BOTH, 1, "shop:c", "price"), "NOPERM")
    for command in [("WATCH", "payroll"), ("COPY", "payroll", "shop:c"), ("RENAME", "price", "shop:c"),
                    ("MSETNX", "shop:c", 1, "other", 1), ("EVAL", "return redis.call('GET', 'payroll')", 0),
                    ("EVAL", "return redis.call('GET', KEYS[1])", 1, "payroll"),
                    ("CACHE.COMMIT", "SET", "shop:c", 1, "GET", "payroll")]:
        refused(client(*command), "NOPERM")
    same(client("EVAL", "return #redis.call('KEYS', 'payroll')", 0), 0)
    steps = [{"op": "set", "key": "shop:c", "value": "1"}, {"op": "remove", "key": "price"}]
    same(cluster[2].http("POST", "/v1/cache/commit", {"steps": steps}, token=token).status, 403)
    same(admin("MGET", "price", "shop:c"), ["5", None])


def test_every_way_of_writing_seals_the_value(cluster, store):
    """A value is sealed under the name that it ends up with, however it got there."""
    client = cluster[0].resp()
    transaction(client, ("SET", "sealed:multi", "secret-"), ("APPEND", "sealed:multi", "marker"), ("SET", "open", 1))
    client.must("EVAL", "redis.call('SET', ARGV[1], redis.call('GET', KEYS[1]))", 1, "sealed:multi", "sealed:script")
    client.must("COPY", "sealed:multi", "sealed:copy")
    client.must("MSET", "sealed:old", "secret-marker", "open", 2)
    client.must("RENAME", "sealed:old", "sealed:renamed")
    client.must("CACHE.COMMIT", "SET", "sealed:commit", "secret-marker", "INCREMENT", "open")
    keys = [f"sealed:{name}" for name in ("multi", "script", "copy", "renamed", "commit")]
    same(cluster[1].resp()("MGET", *keys, "open"), ["secret-marker"] * len(keys) + ["3"])
    for key in keys:
        [name] = eventually(f"Redis has {key}", lambda: store.keys(f"*:k:{key}"))
        assert b"marker" not in store.get(name), key


def test_a_commit_reads_from_redis_and_writes_through(cluster, store):
    """A commit uses values that only Redis has. In the mode `through` it is answered when Redis has its own."""
    client = cluster[0].resp()
    prefix = eventually("a node has reached Redis", lambda: store.keys("*:fence"))[0].decode().partition("{")[0]
    keys = [f"through:stored:{number}" for number in range(6)]
    # The key's shard is not asked for, because no node may have seen the key yet.
    store.mset({f"{prefix}{{{shard}}}:k:{key}": "0" * 24 + "41" for key in keys for shard in range(4)})
    same(transaction(client, *[("INCR", key) for key in keys]), [42] * len(keys))
    for key in keys:
        assert b"42" in [store.get(name)[24:] for name in store.keys(f"*:k:{key}")], key


@pytest.mark.parametrize("number", range(len(CONVERSATIONS)))
def test_a_conversation_about_sealed_keys_gets_the_answers_of_redis(cluster, model_port, number):
    check_conversation(cluster, model_port, number, "sealed:")


def test_transfers_stay_whole_between_plain_sealed_volatile_and_through_keys(cluster):
    with Bank(cluster, ["bank:", "sealed:", "volatile:", "through:"]) as bank:
        bank.advance(10)


@pytest.mark.parametrize("key", ["sealed:crowded", "through:crowded"])
def test_a_crowd_counts_on_a_sealed_key_and_on_one_that_is_written_through(cluster, key):
    with crowd(cluster, 30) as clients:
        check_count(together(clients, [by_script(key), by_multi(key)] * 15, times=10))


def test_without_redis_a_transaction_with_an_unseen_key_is_refused_whole(tmp_path):
    with contextlib.ExitStack() as redis:
        port, _ = redis.enter_context(redis_server(tmp_path))
        with protected(port) as cluster:
            client = cluster[0].resp()
            client.must("MSET", "open", 2, "other", 1)
            client.must("CACHE.COMMIT", "INCREMENT", "other", "INCREMENT", "open")
            same(cluster[1].resp()("GET", "open"), "3")
            redis.close()
            # Nobody can tell now what an unseen key holds.
            refused(transaction(client, ("INCR", "open"), ("INCR", "unseen")), "BACKENDDOWN")
            same(client("GET", "open"), "3")
