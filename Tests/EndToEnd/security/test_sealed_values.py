# SPDX-License-Identifier: Apache-2.0
"""Disks, peers and Redis see no sealed value, and keys change under load. Each node has two loops."""

import concurrent.futures
import contextlib
import json
import pathlib
import secrets
import threading

import pytest

from harness import HOST, Client, Cluster, Load, eventually, run, same
from support.growth import begun
from support.peer_tap import tap_peers
from support.redis_server import redis_server

pytestmark = pytest.mark.needs("redis-server")

OLD, NEW = secrets.token_hex(32), secrets.token_hex(32)
OPERATOR = secrets.token_hex(32)
HIDDEN, SHOWN, MAGIC = "hidden-marker", "shown-marker", "\xf5SL\x01"
MODES = ["replicated", "through", "local", "volatile"]


@contextlib.contextmanager
def sealing():
    """Yields a running cluster, a client of its Redis, and the streams between its nodes."""
    modes = ",".join(f"{prefix}:{mode}:={mode}" for prefix in ("s", "open") for mode in MODES)
    flags = ["--shards", 2, "--loops", 2, "--reload-ms", 50, "--memory", "redis", "--cache-namespaces", modes,
             "--cache-flush-ms", 600_000, "--snapshot-log-bytes", "64KiB", "--wal-segment-bytes", "1MiB",
             "--request-timeout-ms", 20_000]
    with Cluster(flags=flags, env={"SYNCLINE_CACHE_SEALED": "s:"}) as cluster, \
            redis_server(cluster.folder) as (port, _), tap_peers(cluster) as streams:
        cluster.flags += ["--redis-url", f"redis://{HOST}:{port}"]
        cluster.use_admin_token()
        for node in cluster:
            node.env["SYNCLINE_CACHE_KEYS_FILE"] = cluster.write(f"{node.name}.keys", OLD + "\n")
        cluster.start()
        operator = {"name": "operator", "grants": ["admin cache:*", "read node:*"], "secret": OPERATOR}
        eventually("the operator exists", lambda: cluster[0].http("POST", "/v1/tokens", operator).status == 201)
        yield cluster, Client(port), streams
        assert not any(key[:50] in node.log() for node in cluster for key in (OLD, NEW))


@pytest.fixture(scope="module")
def cluster():
    with sealing() as (cluster, _, _):
        yield cluster


@pytest.fixture
def own():
    with sealing() as parts:
        yield parts


@pytest.fixture
def filled(own):
    """A change of keys must cope with values of every mode, and with large ones."""
    cluster, store, _ = own
    write_markers(cluster)
    read_markers(cluster)
    write_large_values(cluster)
    return cluster, store


def key_ids(node):
    return node.http("GET", "/status").json["cache_key_ids"]


def give_keys(nodes, *lines):
    before = [key_ids(node) for node in nodes]
    for node in nodes:
        node.cluster.write(f"{node.name}.keys", "\r\n".join(lines).encode("utf-16"))
    for node, ids in zip(nodes, before):
        eventually(f"{node.name} takes its keys", lambda: key_ids(node) != ids)


def reseal(cluster, status=0):
    address = f"{HOST}:{cluster[0].http_port}"
    return run(cluster.binary, "cache", "reseal", "--http", address, "--output", "json", status=status,
               env={"SYNCLINE_AUTH_TOKEN": OPERATOR})


def refused(node, key, word, status, code):
    client, answer = node.resp(), node.http("GET", f"/v1/cache/{key}")
    for command in ["GET"], ["MGET"], ["STRLEN"], ["GETDEL"], ["APPEND", "x"], ["GET"]:
        same(client(command[0], key, *command[1:]).split()[0], word)
    same((answer.status, answer.json["code"]), (status, code))
    return answer.json["detail"]


@pytest.mark.parametrize("has_file, complaint", [(False, "there is no key"), (True, "64 hexadecimal digits")])
def test_a_node_does_not_start_without_a_whole_key(has_file, complaint):
    with Cluster(env={"SYNCLINE_CACHE_SEALED": "s:"}) as cluster:
        cluster.use_admin_token()
        keys = cluster.write("short", OLD[:40]) if has_file else None
        done = run(*cluster[0].command(), env=cluster.env | {"SYNCLINE_CACHE_KEYS_FILE": keys}, status=None)
    assert done.returncode and complaint in done.stderr and OLD[:40] not in done.stderr, done.stderr


@pytest.mark.parametrize("mode", MODES)
def test_a_pipeline_is_answered_alike_with_and_without_a_seal(cluster, mode):
    client = cluster[0].resp()
    session = client.must("SESSION.OPEN", "TTL", 60_000)
    token = client.must("LOCK.ACQUIRE", mode, "SESSION", session)
    script = f"""INCR @|SET @ 5|SET @ 7 IFEQ 5|INCR @|INCRBYFLOAT @ 0.5|INCR @|APPEND @ xy|SETRANGE @ 7 z|STRLEN @
        |GETRANGE @ 1 -2|GETEX @ EX 900|APPEND @ a|EXPIRE @ 800 GT|PERSIST @|SET @ b NX GET|GETSET @ c|DELIFEQ @ b
        |SET @ d IFNE c|SET @ e IFEQ c LOCK {mode} TOKEN {token}|SET @ f IFEQ c LOCK {mode} TOKEN {token}|GET @
        |SET @ g IFEQ c LOCK {mode} TOKEN {token + 1}|GET @|DELIFEQ @ e|EXISTS @|MSET @ 1 @2 2 @ 3|DECR @|MGET @ @2 @3
        |GETDEL @|TTL @""".split("|")

    def answers(key):
        for line in script:
            client.send(*line.replace("@", key).split())
        return [client.reply() for _ in script]

    same(answers(f"s:{mode}:k"), answers(f"open:{mode}:k"))


def test_a_change_of_a_sealed_value_is_told_to_its_trackers(cluster):
    listener, reader, writer = cluster[0].resp(), cluster[0].resp(), cluster[1].resp()
    reader.must("CLIENT", "TRACKING", "ON", "REDIRECT", listener("CLIENT", "ID"))
    listener.must("SUBSCRIBE", "__redis__:invalidate")
    writer.must("SET", "s:tracked", 1)
    same(reader("GET", "s:tracked"), "1")
    writer.must("INCR", "s:tracked")
    same(listener.reply()[2], ["s:tracked"])


def write_markers(cluster):
    """The unsealed twin of each value proves that a search would find it."""
    client = cluster[0].resp()
    for prefix, marker in ("s", HIDDEN), ("open", SHOWN):
        for mode in MODES:
            key = f"{prefix}:{mode}:marked"
            for _ in range(4):
                client.must("SET", key, marker)
            client.must("SET", key, marker, "IFEQ", marker)
            client.must("APPEND", key, marker)
        same(cluster[1].http("PUT", f"/v1/cache/{prefix}:web", marker).status, 200)
        same(cluster[2].http("GET", f"/v1/cache/{prefix}:web").text, marker)


def read_markers(cluster):
    for mode in MODES:
        same(cluster[1].resp()("GET", f"s:{mode}:marked"), HIDDEN * 2)


def write_large_values(cluster):
    for number in range(8):
        cluster[0].resp().must("SET", f"s:filler{number}", HIDDEN * 6_000)


def test_disks_peers_and_redis_see_no_sealed_value(own):
    cluster, store, streams = own

    def search(place, contents):
        def has_both():
            found = b"".join(contents()).decode("latin-1")
            assert HIDDEN not in found, f"{place} shows a sealed value"
            return SHOWN in found and MAGIC in found

        eventually(f"{place} holds sealed and unsealed values", has_both)

    def files(pattern):
        return lambda: [path.read_bytes() for path in pathlib.Path(cluster.folder).glob(pattern) if path.is_file()]

    write_markers(cluster)
    search("the journal", files("node-0/journal/*"))
    read_markers(cluster)
    search("the log", files("node-?/wal/*"))
    write_large_values(cluster)
    search("a snapshot", files("node-?/snap*/**/*"))
    search("the folder of data and logs", files("**/*"))
    search("Redis", lambda: [(store("GET", key) or "").encode("latin-1") for key in store("KEYS", "*")])
    search("the peers' traffic", lambda: [bytes(stream) for stream in streams])


def stored(store, key):
    return store("GET", store("KEYS", f"*:k:{key}")[0])[24:]


def test_moved_cut_and_unsealed_values_in_redis_are_refused_until_plain_is_allowed(filled):
    cluster, store = filled
    sealed = stored(store, "s:through:marked")
    planted = {"s:moved": sealed, "s:cut": sealed[:20], "s:preloaded": "41"}
    space = store("KEYS", "*:k:*")[0].split("{")[0]
    for key, value in planted.items():
        shard = cluster[0].http("GET", f"/v1/cache/{key}/line").json["shard"]
        store.must("SET", f"{space}{{{shard}}}:k:{key}", ("0" * 24 + value).encode("latin-1"))
        refused(cluster[1], key, "BADSEAL", 500, "bad_seal")
    give_keys(cluster, OLD, "plain")
    assert "'s:moved' is damaged" in reseal(cluster, status=1).stderr
    give_keys(cluster, OLD)
    same(cluster[2].resp()("INCR", "s:preloaded"), 42)
    same(cluster[2].resp()("DEL", *planted), 3)


@contextlib.contextmanager
def counting(cluster, key):
    """Two clients at each node increment one key without a pause, and every number must come exactly once."""
    ended = threading.Event()

    def work(client):
        numbers = []
        while not ended.is_set() or len(numbers) < 20:
            numbers.append(client.must("INCR", key))
        return numbers

    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        results = pool.map(work, [node.resp() for node in cluster for _ in range(2)])
        try:
            yield
        finally:
            ended.set()
    numbers = sorted(sum(results, []))
    same(numbers, list(range(1, len(numbers) + 1)))


def test_keys_change_under_load_and_a_missing_key_is_named(filled):
    cluster, store = filled
    client, keys = cluster[0].resp(), [f"s:kept{number}" for number in range(300)]
    client.must("MSET", *[word for key in keys for word in (key, key)])
    client.must("EXPIRE", keys[0], 900)
    with Load(cluster, "s:") as load, counting(cluster, "s:count"), counting(cluster, "s:volatile:count"):
        cluster.write("node-0.keys", NEW[:50])
        eventually("the bad file is reported", lambda: "64 hexadecimal digits" in cluster[0].log())
        assert "has not taken the keys" in reseal(cluster, status=1).stderr
        give_keys(cluster, OLD, NEW)
        give_keys(cluster[:2], NEW, OLD)
        load.advance()
        assert "the nodes differ" in reseal(cluster, status=1).stderr
        give_keys(cluster[2:], NEW, OLD)
        assert json.loads(reseal(cluster).stdout)["resealed"] >= len(keys)
        give_keys(cluster, NEW)
    same(cluster[1].resp()("MGET", *keys), keys)
    assert 0 < client("TTL", keys[0]) <= 900
    [new_id] = key_ids(cluster[0])
    eventually("Redis has the new key's id", lambda: stored(store, keys[0])[4:8].encode("latin-1").hex() == new_id)
    give_keys(cluster[2:], OLD)
    assert new_id in refused(cluster[2], keys[1], "KEYMISSING", 503, "key_missing")
    assert "\nsyncline_cache_seal_failures_total 7\n" in cluster[2].http("GET", "/metrics").text


def test_the_seals_can_be_taken_off_again(filled):
    cluster, _ = filled
    give_keys(cluster, OLD, "plain s:")
    give_keys(cluster, "plain s:", OLD)
    reseal(cluster)
    cluster[2].stop()
    assert "node-2 does not tell" in reseal(cluster, status=1).stderr
    cluster[2].env["SYNCLINE_CACHE_SEALED"] = None
    cluster[2].start()
    same(eventually("the node serves", lambda: cluster[2].redis().get("s:web")), HIDDEN)
    same(cluster[2].http("POST", "/v1/cache/reseal", {}).status, 400)


def test_a_node_that_lacks_the_prefix_refuses_its_keys_even_when_no_node_names_it_any_more():
    def refuses(node):
        client = node.resp()
        eventually("other keys are served", lambda: client("SET", "open", "x") == "OK")
        for command in (["GET", "s:1"], ["APPEND", "s:1", "x"], ["MSET", "open", "y", "s:2", "y"],
                        ["MGET", "open", "s:1"], ["EVAL", "return redis.call('SET', 's:3', 'z')", 0]):
            assert "this node's cache-sealed lacks" in client(*command)

    with Cluster(3, flags=["--shards", 2]) as cluster:
        for node in cluster[:2]:
            node.env |= {"SYNCLINE_CACHE_SEALED": "s:", "SYNCLINE_CACHE_KEYS_FILE": cluster.write("keys", OLD)}
        cluster.start()
        begun(cluster)
        cluster[0].resp().must("SET", "s:1", HIDDEN)
        refuses(cluster[2])
        same(cluster[1].resp()("GET", "s:1"), HIDDEN)
        report = run(cluster.binary, "doctor", "--http", f"{HOST}:{cluster[0].http_port}", status=1).stdout
        assert "a prefix that node-2 lacks" in report
        for node in cluster:
            node.stop()
            node.env = {}
        cluster.start()
        refuses(cluster[0])
