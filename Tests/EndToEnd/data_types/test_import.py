# SPDX-License-Identifier: Apache-2.0
"""`syncline cache import` copies a real Redis, and tells beforehand what it cannot copy."""

import pytest

from harness import HOST, Cluster, free_port, run, same
from support.cache import ask, database, store
from support.certificates import Authority
from support.data_types import contents, fill_collections
from support.growth import begun


@pytest.fixture
def node():
    with Cluster(1, flags=["--shards", 2]) as cluster:
        cluster.start()
        begun(cluster)
        yield cluster[0]


def url(real):
    return f"redis://{HOST}:{real.socket.getpeername()[1]}"


def imported(node, *words, **options):
    done = run(node.binary, "cache", "import", *words, "--endpoint", node.endpoint, **options)
    return done.stdout + done.stderr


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
    ask(real, "SADD fine 1|SORT fine|SETRANGE huge 9000000 x|XGROUP CREATE grouped workers $ MKSTREAM")
    printed = imported(node, url(real), "--check", status=1)
    assert all(part in printed for part in ["SORT", "XGROUP", "'huge'", "8 MiB", "'grouped'", "consumer groups"])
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
    imported(node, address, "--redis-ca", authority.path)
    same([database(node, number)("KEYS", "*") for number in (0, 2)], [[], ["taken"]])


def test_a_wrong_address_is_explained(node):
    for address, hint in [(HOST, "redis://host"), (f"redis://:secret@{HOST}", "REDISCLI_AUTH"),
                          (f"redis://{HOST}:{free_port()}", "again")]:
        printed = imported(node, address, status=None)
        assert hint in printed and "secret" not in printed
