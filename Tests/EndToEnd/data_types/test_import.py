# SPDX-License-Identifier: Apache-2.0
"""`syncline cache import` copies a real Redis, and tells beforehand what it cannot copy."""

import signal

import pytest

from harness import HOST, Client, free_port, same
from support.cache import ask, database, store
from support.certificates import Authority
from support.data_types import contents, fill_collections
from support.growth import begun
from support.imports import disturbed, imported, port_of, report, target, url
from support.principals import node_with_tokens

# Lists that are written by a transaction and by RENAME, and one whose RENAME takes several entries of the log.
SMALL, LARGE, HUGE = ["job"] * 600, ["job"] * 5_000, ["x" * 14_000] * 600


def test_every_type_and_database_arrives_and_the_import_can_be_repeated(node, real):
    for count in 2, 1_300:
        fill_collections(real, count, count)
    store(real, [*range(300), b"\xff\x00 key"], b"\x00\xfe", "EX", 1_000)
    ask(real, "EXPIRE l2 1000|ZADD z2 inf top|XTRIM x2 MAXLEN 0|SELECT 5|RPUSH five a|CONFIG SET requirepass word")
    assert "NOAUTH" in imported(node, url(real), status=None)
    node.resp().must("SET", "l2", "of another type")
    for _ in range(2):
        printed = imported(node, url(real), env={"REDISCLI_AUTH": "word"})
        assert "312 keys were copied" in printed and "database 0: 311 of 311 keys" in printed
        for number in 0, 5:
            real.must("SELECT", number)
            assert contents(database(node, number)) == contents(real)
    same(node.resp()("XADD", "x2", "1-*", "a", "b"), "1-2")


def test_a_check_writes_nothing_and_names_what_an_import_leaves_out(node, real):
    ask(real, "SADD fine 1|SORT fine|SETRANGE huge 9000000 x|XGROUP CREATE grouped " + "g" * 1_025 + " $ MKSTREAM")
    printed = imported(node, url(real), "--check", status=1)
    assert all(part in printed for part in ["SORT", "'huge'", "8 MiB", "'grouped'", "1024 bytes"])
    same(node.resp()("DBSIZE"), 0)
    assert "2 cannot be" in imported(node, url(real), status=1)
    same(node.resp()("KEYS", "*"), ["fine"])


def test_a_refused_collection_leaves_the_key_of_its_name(node, real):
    real.must("RPUSH", "list", "fine", "x" * 9_000_000)
    node.resp().must("SET", "list", "old")
    assert "8 MiB" in imported(node, url(real), status=1)
    same(node.resp()("GET", "list"), "old")


def test_one_database_arrives_by_tls_if_the_certificate_is_trusted(node, real):
    authority, port = Authority(node.cluster), free_port()
    stem = authority.issue_with_openssl("redis")
    real.must("CONFIG", "SET", "tls-cert-file", f"{stem}.pem", "tls-key-file", f"{stem}.key", "tls-auth-clients", "no",
              "tls-port", port)
    ask(real, "SADD left 1|SELECT 2|SADD taken 1")
    address = f"rediss://{HOST}:{port}/2"
    assert "certificate" in imported(node, address, status=None).lower()
    assert "leaves out database 0" in imported(node, address, "--redis-ca", authority.path)
    same([database(node, number)("KEYS", "*") for number in (0, 2)], [[], ["taken"]])


def test_a_wrong_address_is_explained(node):
    for address, hint in [(HOST, "redis://host"), (f"redis://:secret@{HOST}/first", "not a number"),
                          (f"redis://:secret@{HOST}:{free_port()}", "again")]:
        printed = imported(node, address, status=None)
        assert hint in printed and "secret" not in printed


def test_a_url_may_have_a_login_and_a_query(node, real):
    ask(real, "ACL SETUSER ada on >p@ss/word ~* +@all|CONFIG SET requirepass word|SELECT 3|SET key 1")
    for address in [url(real, ":word@"), url(real, "word@"), url(real, "ada:p%40ss%2Fword@") + "/3?timeout=5",
                    url(real).replace("redis", "valkey") + "?db=3&password=word"]:
        same(report(node, address)["keys"], 1)
    assert "secret" not in imported(node, url(real, "ada:secret@"), status=77)


def test_an_empty_stream_arrives(node, real):
    ask(real, "XGROUP CREATE events workers $ MKSTREAM|XGROUP DESTROY events workers")
    imported(node, url(real))
    same(contents(node.resp()), contents(real))


@pytest.mark.parametrize("members, ending", [(SMALL, signal.SIGKILL), (LARGE, signal.SIGKILL), (HUGE, signal.SIGTERM)])
def test_an_interrupted_import_leaves_the_old_value_or_the_new(node, real, members, ending):
    real.must("RPUSH", "jobs", *members)
    node.resp().must("RPUSH", "jobs", "old")
    status, _ = disturbed(node, url(real), b"RPUSH", lambda process, _: process.send_signal(ending))
    same(status, -ending)
    assert ask(node.resp(), "MULTI|LLEN jobs|LPOS jobs old|EXEC")[-1] in ([1, 0], [len(members), None])
    imported(node, url(real))
    same(ask(node.resp(), "KEYS *|LLEN jobs"), [["jobs"], len(members)])


@pytest.mark.parametrize("count", [9, pytest.param(280, marks=pytest.mark.deep)])
def test_a_list_of_any_size_appears_in_one_step(node, real, count):
    """The larger one is beyond all limits of a transaction."""
    for _ in range(count):
        real.must("RPUSH", "jobs", "x" * 2**20)
    seen = []
    status, printed = disturbed(node, url(real), b"PERSIST", lambda *_: seen.append(node.resp()("LLEN", "jobs")),
                                timeout=200)
    assert status == 0, printed
    same((seen, ask(node.resp(), "KEYS *|LLEN jobs")), ([0], [["jobs"], count]))


def test_a_write_begins_anew_after_a_broken_connection(node, real):
    real.must("RPUSH", "jobs", *LARGE)
    real.must("EXPIRE", "jobs", 1_000)
    same(disturbed(node, url(real), b"PEXPIRE", lambda _, relay: relay.break_connections())[0], 0)
    assert contents(node.resp()) == contents(real)


def test_a_collection_that_the_target_refuses_leaves_the_old_value(real):
    real.must("SADD", "sealed:tags", "new")
    real.must("RPUSH", "small", "x" * 900_000)
    real.must("RPUSH", "huge", *HUGE)
    with target("--cache-store-bytes", "1MiB", shards=1) as node:
        store(node.resp(), ["sealed:tags", "small", "huge"], "old")
        store(node.resp(), ["ballast"], "x" * 400_000)
        same(report(node, url(real), status=1)["refused"], 3)
        same(ask(node.resp(), "MGET sealed:tags small huge|DBSIZE"), [["old"] * 3, 4])
        assert "'sealed:tags'" in imported(node, url(real), "--check", status=1)


@pytest.mark.parametrize("change, finding", [("HSET user name Bob", "another value"), ("SET late 1", "missing"),
                                             ("SELECT 4|SET late 1", "missing"), ("EXPIRE user 900", "time to live")])
def test_a_forgotten_writer_fails_the_comparison(node, real, change, finding):
    real.must("HSET", "user", "name", "Ada")
    status, printed = disturbed(node, url(real), b"HSET", lambda *_: ask(real, change))
    assert status == 1 and finding in printed, printed


def test_keys_of_a_rehearsal_are_reported_and_can_be_removed(node, real):
    ask(real, "SET page 1|RPUSH jobs charge|SELECT 1|SET session 1 EX 900")
    imported(node, url(real))
    ask(real, "DEL session|SELECT 0|LPOP jobs")
    same(report(node, url(real), "--check", status=1)["extra"], 2)
    imported(node, url(real), "--check", "--remove-extra")
    assert "would remove all" in imported(node, url(real) + "/1", "--remove-extra", status=1)
    assert "warning: Syncline has 2 keys that the Redis lacks" in imported(node, url(real))
    for path, left in ("/0", ["session"]), ("", []):
        same(report(node, url(real) + path, "--remove-extra")["removed"], 1)
        same([database(node, number)("KEYS", "*") for number in (0, 1)], [["page"], left])


def test_a_check_counts_bytes_as_the_store_does(node, real):
    ask(real, "SELECT 1|SET page text")
    fill_collections(real, "", 300)
    estimate = report(node, url(real), "--check")["store_bytes"]
    imported(node, url(real))
    same(estimate, sum(database(node, 1)("MEMORY", "USAGE", key) for key in real("KEYS", "*")))


def test_keys_that_do_not_fit_fail_the_check_and_the_import(real):
    with target("--cache-store-bytes", "1MiB", "--cache-store-policy", "allkeys-lru") as node:
        store(real, ["page"], "x" * 600_000)
        imported(node, url(real), "--check")
        real.must("DEL", "page")
        for number in range(80):
            real.must("HSET", number, "text", "x" * 9_000)
        imported(node, url(real), "--check")
        store(database(node, 1), ["other"], "x" * 300_000)
        assert "cache-store-bytes" in imported(node, url(real) + "/0", "--check", status=1)
        store(real, range(100, 200), "x" * 20_000)
        assert "missing in Syncline" in imported(node, url(real), status=1)


def test_a_check_names_the_features_that_syncline_lacks(node, real):
    for _ in range(2):
        imported(node, url(real), "--check")
    real.must("FUNCTION", "LOAD", "#!lua name=own\nredis.register_function('one', function() return 1 end)")
    listener = Client(port_of(real))
    listener("SSUBSCRIBE", "news")
    ask(real, "PFADD seen ada|CONFIG SET notify-keyspace-events Ex|CONFIG RESETSTAT|OBJECT IDLETIME seen"
              "|OBJECT ENCODING seen|CLIENT SETNAME app")
    problems = report(node, url(real), "--check", status=1)["problems"]
    parts = ["OBJECT IDLETIME", "functions"]
    assert all(part in problem for part, problem in zip(parts, problems, strict=True)), problems


def test_a_check_says_what_restricted_users_hide_from_it(real):
    ask(real, "SADD app:tags a|ACL SETUSER default -@admin")
    with node_with_tokens() as node:
        begun(node.cluster)
        access = {"SYNCLINE_AUTH_TOKEN": node.create_token("app", "read,write cache:app:*")}
        printed = imported(node, url(real), "--check", env=access)
        assert all(f"cannot see {part}" in printed for part in ["the users", "the room"]), printed
        imported(node, url(real), env=access)


def test_a_token_that_may_only_write_is_warned_that_nothing_was_compared(real):
    ask(real, "SET plain 1|SADD tags a")
    real.must("RPUSH", "jobs", *LARGE)
    with node_with_tokens() as node:
        begun(node.cluster)
        access = {"SYNCLINE_AUTH_TOKEN": node.create_token("loader", "write cache:*")}
        assert "3 keys were written but not compared" in imported(node, url(real), env=access)
        client = node.resp()
        same([client("DBSIZE"), client("LLEN", "jobs")], [3, len(LARGE)])
