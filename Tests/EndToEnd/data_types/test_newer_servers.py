# SPDX-License-Identifier: Apache-2.0
"""The import, the export and their checks work with Redis 8 and Valkey 9, as with the machine's own Redis."""

import pytest

from harness import HOST, ROOT, fields, same
from support.cache import ask, pipeline, store
from support.data_types import contents, fill_collections, fill_groups, groups
from support.imports import disturbed, exported, imported, port_of, report, target, url

NEWER = {"redis-8": str(ROOT / ".build-tools/redis-8/bin/redis-server"),
         "valkey-9": str(ROOT / ".build-tools/valkey-9/bin/valkey-server")}


@pytest.fixture(params=[pytest.param(path, id=name, marks=pytest.mark.needs(path)) for name, path in NEWER.items()])
def program(request):
    return request.param


@pytest.fixture
def real(start, program):
    return start('save ""', program=program)


def fill_trimmed(client):
    """Stores a stream whose group has read more entries than the stream still has."""
    pipeline(client, [("XADD", "trimmed", f"1-{number}", "n", number) for number in range(1, 101)])
    ask(client, "XGROUP CREATE trimmed workers 0|XREADGROUP GROUP workers ada COUNT 95 NOACK STREAMS trimmed >"
                "|XTRIM trimmed MAXLEN 10")


def progress(client):
    (group,) = map(fields, client.must("XINFO", "GROUPS", "trimmed"))
    return group["entries-read"], group["lag"]


def everything(client):
    return contents(client), [groups(client, key) for key in ("orders", "unused", "trimmed")], progress(client)


def test_a_round_trip_keeps_every_type_and_the_progress_of_groups(node, real):
    fill_collections(real, "small", 2)
    fill_collections(real, "paged", 600)
    real.must("RPUSH", "renamed", *range(5_000))
    fill_groups(real, "orders")
    fill_trimmed(real)
    store(real, ["page", b"\xff\x00 key"], b"\x00\xfe", "EX", 5_000)
    ask(real, "XGROUP CREATE unused g $ MKSTREAM|PFADD seen a b c|GEOADD places 13.4 52.5 here|ZADD zsmall inf top")
    before = everything(real)
    same(before[2], (95, 5))
    for copy, source, copied in (imported, real, node.resp()), (exported, node.resp(), real):
        for flags in ["--check"], []:
            copy(node, url(real), *flags, timeout=120)
        assert everything(copied) == before
        same(copied("PFCOUNT", "seen"), 3)
        source.must("FLUSHALL")


def test_a_group_whose_progress_differs_fails_the_comparison(node, real):
    fill_trimmed(real)
    status, printed = disturbed(node, url(real), b"XSETID",
                                lambda *_: real.must("XGROUP", "SETID", "trimmed", "workers", "1-95", "ENTRIESREAD", 9))
    assert status == 1 and "'trimmed' in database 0: its consumer groups or their progress" in printed, printed


def test_fields_that_expire_fail_the_import_and_its_check(node, real):
    ask(real, "HSET user name Ada code 7|HEXPIRE user 900 FIELDS 1 code")
    problems = report(node, url(real), "--check", status=1)["problems"]
    assert all(any(part in problem for problem in problems) for part in ["fields that expire", "HEXPIRE"]), problems
    assert "fields that expire" in imported(node, url(real), status=1)


def test_clients_of_sentinel_pass_the_check_of_an_export_to_a_sentinel(start, program, real):
    sentinel = start(f"sentinel monitor app {HOST} {port_of(real)} 2", flags=["--sentinel"], program=program)
    with target() as node:
        node.resp().must("SET", "page", 1)
        node.resp().must("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "syncline")
        assert "URL of one of its Sentinels" in exported(node, url(real), "--check", status=1)
        for flags in ["--check"], []:
            exported(node, url(sentinel), *flags)
        same(real("GET", "page"), "1")
        imported(node, url(sentinel), "--check")
