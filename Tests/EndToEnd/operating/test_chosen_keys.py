# SPDX-License-Identifier: Apache-2.0
"""`syncline cache restore` brings chosen keys of a backup back into a running cluster."""

import itertools
import pathlib
import signal
import tarfile
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import RELEASED, Cluster, eventually, same
from support.backups import backup, brought_back
from support.cache import ask, database, store
from support.data_types import contents, fill_collections, fill_groups, groups
from support.growth import begun
from support.imports import disturbed, target
from support.key_moves import arrived, want
from support.released_data import BACKUP, CACHE_KEYS, SEALED

OUTCOMES = "created", "replaced", "merged", "kept", "incomplete", "expired", "refused"
# Values, each with a part of the request by which the restore makes it appear.
WRITES = [(["SET", "jobs", "old"], b"\r\nSET\r\n"), (["RPUSH", "jobs", "old"], b"MULTI"),
          (["RPUSH", "jobs", *["old"] * 5_000], b"RENAMENX")]


@pytest.fixture(scope="module")
def lone_node():
    with target() as node:
        yield node


@pytest.fixture
def node(lone_node):
    lone_node.resp().must("FLUSHALL")
    return lone_node


@pytest.fixture
def file(tmp_path):
    return tmp_path / "backup"


def counts(report):
    return {name: report[name] for name in OUTCOMES if report[name]}


def test_a_flushed_database_returns_and_nothing_else_changes(node, file):
    zero, two = node.resp(), database(node, 2)
    fill_collections(two, "small", 2)
    fill_collections(two, "large", 4_200)
    fill_groups(two, "orders")
    store(two, [*range(2_100), b"\xff\x00 key"], b"\x00\xfe", "EX", 5_000)
    two.must("EXPIREAT", "hlarge", 4_000_000_000)
    ask(zero, "SET other old|SET deleted 1")
    backup(node, file)
    before = contents(two), groups(two, "orders")
    two.must("FLUSHDB")
    ask(zero, "SET other new|DEL deleted")
    same(counts(brought_back(node, "cache", file, "--db", 2, "--dry-run")), {"created": 2_112})
    same(two("DBSIZE"), 0)
    for outcome in "created", "kept":
        same(counts(brought_back(node, "cache", file, "--db", 2)), {outcome: 2_112})
    assert (contents(two), groups(two, "orders")) == before
    same(round(two("EXPIRETIME", "hlarge"), -3), 4_000_000_000)
    same(contents(zero), {"other": ["string", "new", False]})


def test_a_pattern_chooses_keys_and_those_that_exist_stay_unless_they_are_replaced(node, file):
    client = node.resp()
    ask(client, "MSET user:1 old user:2 old page old|SADD user:tags old|SELECT 1|SET user:1 one|SELECT 0")
    backup(node, file)
    ask(client, "FLUSHALL|MSET user:1 new user:tags new user:3 new")
    same(counts(brought_back(node, "cache", file, "--match", "user:*", status=1)),
         {"created": 1, "kept": 1, "incomplete": 1})
    same(counts(brought_back(node, "cache", file, "--match", "user:*", "--replace", "--dry-run")), {"replaced": 3})
    same(client("MGET", "user:1", "user:2", "user:tags", "page"), ["new", "old", "new", None])
    report = brought_back(node, "cache", file, "--match", "user:*", "--replace", "--all-databases")
    same(counts(report), {"created": 1, "replaced": 3})
    same(ask(client, "MGET user:1 user:3|SMEMBERS user:tags|SELECT 1|GET user:1"),
         [["old", "new"], ["old"], "OK", "one"])
    assert "no such keys" in brought_back(node, "cache", file, "--match", "usr:*", status=1)["problems"][0]


@pytest.mark.parametrize("count", [3, 4_200])
def test_collections_that_exist_again_are_named_and_can_be_merged(node, file, count):
    client = node.resp()
    fill_collections(client, "", count)
    backup(node, file)
    ask(client, "FLUSHALL|HSET h m0 newer|SADD s new|ZADD z -1 m0|LPUSH l new|XADD x 2-1 name new|EXPIRE x 9000")
    before = contents(client)
    for flags in [], ["--dry-run"]:
        report = brought_back(node, "cache", file, *flags, status=1)
        same(sorted(problem[:3] for problem in report["problems"]), ["'h'", "'l'", "'s'", "'x'", "'z'"])
    same(counts(brought_back(node, "cache", file, "--merge", "--dry-run")), {"merged": 5})
    assert contents(client) == before
    for flags, outcome in (["--merge"], "merged"), (["--merge"], "kept"), ([], "kept"):
        same(counts(brought_back(node, "cache", file, *flags)), {outcome: 5})
    names = [f"m{number}" for number in range(count)]
    same(ask(client, "HLEN h|HGET h m0|SCARD s|ZCARD z|ZSCORE z m0|DBSIZE"),
         [count, "newer", count + 1, count, "-1", 5])
    assert client("LRANGE", "l", 0, -1) == ["new", *names] and client("TTL", "x") > 0
    assert [entry[1][1] for entry in client("XRANGE", "x", "-", "+")] == [*names, "new"]


@pytest.mark.parametrize("end, left, merged", [("left", "b a c new", "a b a c new"),
                                               ("right", "new a b", "new a b a c")])
def test_old_jobs_return_in_their_order_at_the_end_where_workers_pop(node, file, end, left, merged):
    client = node.resp()
    ask(client, "RPUSH jobs a b a c")
    backup(node, file)
    ask(client, f"DEL jobs|RPUSH jobs {left}")
    brought_back(node, "cache", file, "--merge", "--merge-at", end)
    same(client("LRANGE", "jobs", 0, -1), merged.split())


@pytest.mark.parametrize("read", ["PING", "XREADGROUP GROUP early eve STREAMS orders >"], ids=["behind", "ahead"])
def test_a_merged_stream_delivers_what_its_groups_had_not_read(node, file, read):
    client = node.resp()
    fill_groups(client, "orders")
    backup(node, file)
    pending = groups(client, "orders")[1][0][3]
    ask(client, "FLUSHALL|XGROUP CREATE orders early 0 MKSTREAM")
    assert "lacks 5 of" in brought_back(node, "cache", file, status=1)["problems"][0]
    ask(client, f"XADD orders 2-1 n new|{read}")
    # A producer comes between the reading and the writing.
    status, printed = disturbed(node, file, b"MULTI", lambda *_: client.must("XADD", "orders", "2-2", "n", "newer"),
                                ("cache", "restore", "--merge"))
    assert status == 0, printed
    early, late = groups(client, "orders")[1]
    same((early[3][:3], late[:3]), (pending, ("late", "1-6", ["idle"])))
    ((_, entries),) = client.must("XREADGROUP", "GROUP", "early", "eve", "STREAMS", "orders", ">")
    same([entry[0] for entry in entries], ["1-5", "2-1", "2-2"])
    same(counts(brought_back(node, "cache", file, "--merge")), {"kept": 1})


def test_a_job_that_is_pushed_during_the_merge_of_a_large_stream_stays(node, file):
    client = node.resp()
    fill_collections(client, "", 4_200)
    backup(node, file)
    ask(client, "DEL x|XADD x 2-1 name new")
    status, printed = disturbed(node, file, b"PERSIST", lambda *_: client.must("XADD", "x", "2-2", "name", "newer"),
                                ("cache", "restore", "--merge", "--match", "x"))
    assert status == 0, printed
    same(ask(client, "XLEN x|DBSIZE"), [4_202, 5])


def test_a_stream_that_has_used_its_ids_again_is_not_merged(node, file):
    client = node.resp()
    client.must("XADD", "x", "1-1", "job", "old")
    backup(node, file)
    ask(client, "DEL x|XADD x 1-1 job new")
    assert "other entries" in brought_back(node, "cache", file, "--merge", status=1)["problems"][0]


def test_a_large_list_appears_in_one_step_with_replace_too(node, file):
    client, seen = node.resp(), []
    for _ in range(9):
        client.must("RPUSH", "jobs", "x" * 2**20)
    backup(node, file)
    client.must("FLUSHALL")
    status, _ = disturbed(node, file, b"PERSIST", lambda *_: seen.append(client("LLEN", "jobs")),
                          ("cache", "restore", "--replace"))
    same((status, seen, client("LLEN", "jobs")), (0, [0], 9))


def test_a_key_that_has_expired_since_stays_away(node, file):
    client = node.resp()
    client.must("SET", "brief", 1, "PX", 3_000)
    same(backup(node, file)["keys"], 1)
    eventually("the key expires", lambda: not client("EXISTS", "brief"))
    same((counts(brought_back(node, "cache", file)), client("DBSIZE")), ({"expired": 1}, 0))


@pytest.mark.parametrize("write, before", WRITES, ids=["string", "small", "large"])
def test_a_key_that_a_client_creates_meanwhile_stays(node, file, write, before):
    client = node.resp()
    client.must(*write)
    backup(node, file)
    client.must("FLUSHALL")
    status, printed = disturbed(node, file, before, lambda *_: client.must("SET", "jobs", "new"), ("cache", "restore"))
    assert "left alone" in printed and (status, "'jobs'" in printed) == ((0, False) if "SET" in write else (1, True))
    same(contents(client), {"jobs": ["string", "new", False]})


@pytest.mark.parametrize("members", [["job"] * 5_000, ["x" * 14_000] * 700], ids=["many", "heavy"])
def test_a_killed_restore_leaves_no_part_of_a_collection_and_the_next_run_finishes(node, file, members):
    client = node.resp()
    for first in range(0, len(members), 100):
        client.must("RPUSH", "jobs", *members[first:first + 100])
    backup(node, file)
    client.must("FLUSHALL")
    status, _ = disturbed(node, file, b"LLEN", lambda process, _: process.kill(), ("cache", "restore"))
    same((status, client("EXISTS", "jobs")), (-signal.SIGKILL, 0))
    same(counts(brought_back(node, "cache", file)), {"created": 1})
    same(ask(client, "KEYS *|LLEN jobs"), [["jobs"], len(members)])


def test_a_damaged_backup_changes_nothing(node, file):
    store(node.resp(), range(20), "x")
    backup(node, file)
    node.resp().must("FLUSHALL")
    file.write_bytes(file.read_bytes()[:-1])
    assert "is damaged" in brought_back(node, "cache", file, status=1)
    for pipe in "-", "/dev/stdin":
        assert "pipe" in brought_back(node, "cache", pipe, status=1)
    same(node.resp()("DBSIZE"), 0)


def is_on_disk(node, text):
    return any(text.encode() in path.read_bytes() for path in pathlib.Path(node.cluster.folder).rglob("*")
               if path.is_file())


def test_encrypted_values_return_encrypted_or_not_at_all(node, file, tmp_path):
    client, keys = database(node, 1), node.cluster.path("keys")
    client.must("MSET", "sealed:card", SEALED, "plain", "visible-marker")
    backup(node, file)
    client.must("FLUSHALL")
    (tmp_path / "wrong").write_text("6b" * 32)
    for words, reason in [([], "--cache-keys-file"), (["--cache-keys-file", tmp_path / "wrong"], "with the key")]:
        (problem,) = brought_back(node, "cache", file, "--db", 1, *words, status=1)["problems"]
        assert "'sealed:card'" in problem and reason in problem
    same(counts(brought_back(node, "cache", file, "--db", 1, "--cache-keys-file", keys)), {"created": 1, "kept": 1})
    same((client("GET", "sealed:card"), is_on_disk(node, SEALED), is_on_disk(node, "visible-marker")),
         (SEALED, False, True))
    for prefix, ring, reason in [("other:", "5a" * 32, "cache-sealed"), ("sealed:", "plain\n" + "5a" * 32, "`plain`")]:
        with Cluster(1, flags=["--shards", 1, "--cache-sealed", prefix]) as other:
            other.env["SYNCLINE_CACHE_KEYS_FILE"] = other.write("keys", ring)
            other.start()
            begun(other)
            assert reason in str(brought_back(other[0], "cache", file, "--db", 1, "--cache-keys-file", keys, status=1))
            assert not is_on_disk(other[0], SEALED)


@pytest.mark.parametrize("flags", [[], ["--without-quorum"]], ids=["usual", "without-quorum"])
def test_transactions_that_the_backup_caught_return_whole(node, tmp_path, flags):
    """So many writers are at work that a backup finds some transactions decided in one shard and open in others."""
    teams, ended = [[f"{writer}:{number}" for number in range(12)] for writer in range(24)], threading.Event()

    def write(client, keys):
        for value in itertools.takewhile(lambda _: not ended.is_set(), itertools.count()):
            client.must("MSET", *(word for key in keys for word in (key, value)))

    with Cluster(3, flags=["--shards", 4, "--request-timeout-ms", 20_000]) as cluster, ThreadPoolExecutor(24) as pool:
        cluster.start()
        begun(cluster)
        want(cluster, 4)
        arrived(cluster, 4)
        writers = [pool.submit(write, cluster[place % 3].resp(), keys) for place, keys in enumerate(teams)]
        try:
            eventually("all have written", lambda: cluster[0].resp()("DBSIZE") == 24 * 12)
            for number in range(4):
                backup(cluster[0], tmp_path / str(number), *flags)
        finally:
            ended.set()
        for writer in writers:
            writer.result()
    client = node.resp()
    for number in range(4):
        client.must("FLUSHALL")
        brought_back(node, "cache", tmp_path / str(number))
        same({len(set(client.must("MGET", *keys))) for keys in teams}, {1})


def test_keys_that_have_moved_between_shards_return_once(node, file):
    with Cluster(1, flags=["--shards", 4]) as cluster:
        cluster.start()
        begun(cluster)
        store(cluster[0].resp(), range(500), "x")
        want(cluster, 3)
        backup(cluster[0], file)
        arrived(cluster, 3)
    same(counts(brought_back(node, "cache", file)), {"created": 500})


@pytest.mark.parametrize("number", [1, 2])
def test_a_backup_of_each_format_is_read(node, number):
    brought_back(node, "cache", RELEASED / f"format-{number}.backup")
    brought_back(node, "queue", "work", RELEASED / f"format-{number}.backup")
    client = node.resp()
    same((client("GET", "greeting"), "job" in client("QUEUE.RECEIVE", "work")[0]), ("hello", True))
    client.must("QUEUE.DELETE", "work")


@pytest.mark.parametrize("commit", ["fb1f45c", "a4bfde6", "177d170", "551dac1"])
def test_the_backup_of_each_release_is_read(node, tmp_path, commit):
    with tarfile.open(RELEASED / f"data-{commit}.tar.xz") as archive:
        for name in BACKUP, CACHE_KEYS:
            (tmp_path / name).write_bytes(archive.extractfile(name).read())
    report = brought_back(node, "cache", tmp_path / BACKUP, "--all-databases", "--cache-keys-file",
                          tmp_path / CACHE_KEYS)
    same(report["created"] + report["expired"], backup(node, tmp_path / BACKUP, "--verify")["keys"])
    same(node.resp()("GET", "sealed:late"), f"{SEALED} late")
    assert brought_back(node, "queue", "jobs", tmp_path / BACKUP)["messages"] > 0
    node.resp().must("QUEUE.DELETE", "jobs")
