# SPDX-License-Identifier: Apache-2.0
"""A transaction logs what it changes, and not the large values that it has changed or renamed."""

import pytest

from harness import Client, Cluster, same
from support.cache import pipeline
from support.certificates import metric, settled
from support.data_types import SCRIPT, contents
from support.growth import begun
from support.redis_server import control_server

pytestmark = pytest.mark.needs("redis-server")

RENAMES = ["RENAME a b", "EXPIRE a 9000|RENAME a b", "RENAME a c|RENAME c b", "RENAME a b|RENAME b a|RENAME a b",
           "{change} a {new}|RENAME a b", "{change} a {new}|COPY a b|{change} a {other}",
           "RENAME a c|{change} c {new}|EXPIRE c 9000|RENAME c b|{change} b {other}|PERSIST b",
           "{change} a {new}|RENAME a b|{change} a {other}|COPY a c"]
# Whether the value stays out of the log.
PARTS = {"SETBIT a 8 1|SETBIT a 99999 1|INCR count": True, "APPEND a tail|EXPIRE a 9000|SETRANGE a 5 new": True,
         "GETEX a EX 9000|PERSIST a|BITFIELD a INCRBY u8 0 1": True, "SETBIT a 8 1|COPY a b|DEL a|SET b 1": True,
         "APPEND a tail|DEL a|RPUSH a 1|RPUSH a 2": True, "SETBIT a 8 1|DEL a|SETRANGE a 200000 new": False}
KINDS = {
    "sorted set": (["ZADD", "a", *(word for number in range(5_000) for word in (number, f"member:{number}"))],
                   {"change": "ZADD", "new": "1 new", "other": "2 member:7"}),
    "string": (["SET", "a", "x" * 200_000], {"change": "SETBIT", "new": "8 1", "other": "16 1"}),
}


@pytest.fixture(scope="module")
def servers():
    with Cluster(1) as cluster, control_server(cluster.folder) as (port, _):
        cluster.start()
        begun(cluster)
        settled(cluster)
        yield cluster, Client(port)


def logged_bytes(servers, fill, commands):
    """Also compares the answers and the keys with those of Redis."""
    cluster, real = servers
    client = cluster[0].resp()
    for each in client, real:
        each.must("FLUSHALL")
        each.must(*fill)
    before = metric(cluster[0], "wal_written_bytes_total")
    same(pipeline(client, commands), pipeline(real, commands))
    same(contents(client), contents(real))
    return metric(cluster[0], "wal_written_bytes_total") - before


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("line", RENAMES)
def test_a_rename_logs_no_value(servers, kind, line):
    fill, words = KINDS[kind]
    commands = [("MULTI",), *(command.split() for command in line.format(**words).split("|")), ("EXEC",)]
    assert logged_bytes(servers, fill, commands) < 40_000


@pytest.mark.parametrize("place", ["", "redis.call('PUBSUB', 'NUMPAT')"], ids=["leader", "held"])
@pytest.mark.parametrize("line", PARTS)
def test_a_script_logs_the_changed_parts_of_a_string(servers, place, line):
    script = ["EVAL", f"{place} {SCRIPT}", 0, *line.split("|")]
    assert (logged_bytes(servers, KINDS["string"][0], [script]) < 40_000) == PARTS[line]
