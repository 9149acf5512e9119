# SPDX-License-Identifier: Apache-2.0
"""`syncline cache export` is the import's mirror."""

from harness import HOST, Client, Cluster, eventually, free_port, same
from support.cache import ask, database, store
from support.data_types import contents, fill_collections, fill_groups, groups
from support.growth import begun
from support.imports import disturbed, exported, imported, port_of, url
from support.principals import node_with_tokens
from support.redis_server import redis_server


def everything(client):
    found = {}
    for number in 5, 0:
        client.must("SELECT", number)
        found |= {(number, key): content for key, content in contents(client).items()}
    return found | {key: groups(client, key) for key in ("orders", "unused")}


def differences(one, other):
    return [(key, one.get(key), other.get(key)) for key in one | other if one.get(key) != other.get(key)]


def test_a_round_trip_keeps_every_type_and_expiry(node, real):
    client = node.resp()
    fill_collections(client, "small", 2)
    fill_collections(client, "large", 4_200)
    fill_groups(client, "orders")
    store(client, ["sealed:card", b"\xff\x00 key"], b"\x00\xfe", "EX", 5_000)
    ask(client, "ZADD zsmall inf top|XTRIM xsmall MAXLEN 0|XGROUP CREATE unused g $ MKSTREAM|PFADD seen a b c"
                "|GEOADD places 13.4 52.5 here|SETBIT bits 99 1|SELECT 5|RPUSH five a|SELECT 0")
    deadlines = {key: 4_000_000_000 + 1_000 * place for place, key in enumerate(["orders", "hsmall", "llarge", "bits"])}
    for key, deadline in deadlines.items():
        client.must("EXPIREAT", key, deadline)
    before = everything(client)
    real.must("SET", "lsmall", "of another type")
    for _ in range(2):
        printed = exported(node, url(real), timeout=120)
        assert "18 keys were copied" in printed and "database 0: 17 of 17 keys" in printed, printed
        same(differences(everything(real), before), [])
    client.must("FLUSHALL")
    imported(node, url(real), timeout=120)
    same(differences(everything(client), before), [])
    for side in real, client:
        same(side("PFCOUNT", "seen"), 3)
        same([round(side("EXPIRETIME", key), -3) for key in deadlines], list(deadlines.values()))


def test_a_check_writes_nothing_and_names_what_redis_lacks(node, real):
    ask(node.resp(), "QUEUE.PUBLISH jobs one|OBJECT ENCODING page")
    store(node.resp(), ["page"], "x" * 4_000_000)
    ask(real, "SET stale 1|CONFIG SET maxmemory 3mb")
    printed = exported(node, url(real), "--check", status=1)
    for part in ["QUEUE.PUBLISH, which the Redis lacks", "but maxmemory is", "the Redis has 1 key that Syncline lacks"]:
        assert part in printed, printed
    assert "OBJECT" not in printed, printed
    same(real("KEYS", "*"), ["stale"])


def test_extra_keys_are_removed_only_on_request_and_only_in_the_named_database(node, real):
    ask(real, "SET other 1|SELECT 2|SET stale 1")
    assert "would remove all" in exported(node, url(real), "--remove-extra", status=1)
    ask(node.resp(), "SET left 1|SELECT 2|SET taken 1")
    assert "warning: the Redis has 1 key that Syncline lacks" in exported(node, url(real) + "/2")
    assert "1 extra key was removed" in exported(node, url(real) + "/2", "--remove-extra")
    same(ask(real, "KEYS *|SELECT 0|KEYS *"), [["taken"], "OK", ["other"]])


def test_a_forgotten_writer_fails_the_comparison(node, real):
    database(node, 1).must("SET", "page", "old")
    # Database 0 has been copied when the first key of database 1 is read.
    status, printed = disturbed(node, url(real), b"STRLEN", lambda *_: node.resp().must("SET", "late", 1),
                                command=("cache", "export"))
    assert status == 1 and "'late' in database 0: it is missing in the Redis" in printed, printed


def test_a_redis_that_cannot_take_the_keys_is_refused(node, real, tmp_path):
    ask(node.resp(), "SET page 1|SELECT 5|SET five 1")
    assert "belongs to the source itself" in exported(node, f"redis://{node.endpoint}", status=1)
    for settings, reason in [("cluster-enabled yes", "Redis Cluster"), ("databases 1", "'five' in database 5"),
                             (f"replicaof {HOST} {port_of(real)}", "is a replica")]:
        with redis_server(tmp_path, settings=f"cluster-port {free_port()}\n{settings}") as (port, _):
            assert reason in exported(node, url(Client(port)), status=1)
    real.must("CONFIG", "SET", "requirepass", "word")
    exported(node, url(real), status=77)
    exported(node, url(real), env={"REDISCLI_AUTH": "word"})


def test_the_backing_redis_is_refused_but_its_keys_can_go_to_another(real, tmp_path):
    with redis_server(tmp_path) as (port, _), Cluster(1, flags=["--shards", 1, "--memory", "redis", "--redis-url",
                                                               f"redis://{HOST}:{port}"]) as cluster:
        cluster.use_admin_token()
        cluster.start()
        cluster[0].resp().must("SET", "page", 1)
        eventually("the key is written back", lambda: Client(port)("KEYS", "*page*"))
        admin = {"SYNCLINE_AUTH_TOKEN": cluster.token}
        assert "is the backing store" in exported(cluster[0], f"redis://{HOST}:{port}", env=admin, status=1)
        narrow = {"SYNCLINE_AUTH_TOKEN": cluster[0].create_token("narrow", "read cache:app:*", "read node:*")}
        for words in [], ["--check"]:
            assert "may not read all keys" in exported(cluster[0], url(real) + "/0", *words, env=narrow, status=1)
        real.must("SET", "stale", 1)
        exported(cluster[0], url(real), "--remove-extra", env=admin)
        same(contents(real), {"page": ["string", "1", False]})


def test_a_token_that_may_not_see_all_keys_fails_the_export(real):
    with node_with_tokens() as node:
        begun(node.cluster)
        ask(node.resp(), "SET app:1 a|SET hidden b")
        for name, grants, status, hint in [("blind", ["read cache:*"], 77, "read node:*"),
                                           ("partial", ["read cache:app:*", "read node:*"], 1, "but SCAN shows 1"),
                                           ("whole", ["read cache:*", "read node:*"], 0, "2 keys were copied")]:
            access = {"SYNCLINE_AUTH_TOKEN": node.create_token(name, *grants)}
            assert hint in exported(node, url(real) + "/0", env=access, status=status)


def test_an_export_goes_on_at_another_node(cluster, real):
    store(cluster[0].resp(), range(50), "x")
    # The node that is named first is down.
    exported(cluster[0], "--endpoint", f"{HOST}:{free_port()}", url(real))
    same(real("DBSIZE"), 50)
