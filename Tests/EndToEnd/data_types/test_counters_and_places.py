# SPDX-License-Identifier: Apache-2.0
"""HyperLogLogs and bitmaps have the bytes that Redis gives them, and searches for places find what Redis finds."""

import random

import pytest
import redis

from harness import HOST
from support.imports import imported, port_of, url


@pytest.fixture
def both(node, control):
    """Sends a command to both servers, requires one answer and returns it."""
    clients = [redis.Redis(HOST, port, protocol=2) for port in (node.port, port_of(control))]

    def answer(client, words):
        client.response_callbacks.clear()
        try:
            return client.execute_command(*words)
        except redis.ResponseError as error:
            return str(error)

    def ask(*words, by=lambda found: found):
        ours, theirs = (by(answer(client, words)) for client in clients)
        assert ours == theirs, words
        return ours

    return ask


def registers(counter):
    """Redis leaves its last estimate in the header."""
    return counter and counter[:8] + counter[16:]


@pytest.mark.parametrize("seed", range(3))
def test_counters_have_the_bytes_and_estimates_of_redis(both, seed):
    chance, keys = random.Random(seed), ["a", "b", "c"]
    for step in range(400):
        key = chance.choice(keys)
        elements = [chance.randbytes(chance.randrange(20)) for _ in range(chance.choice([0, 1, 1, 5, 40, step * seed]))]
        both("PFADD", key, *elements)
        both("GET", key, by=registers)
        both("PFCOUNT", *chance.sample([*keys, "absent"], chance.randint(1, 3)))
        if step % 25 == 0:
            both("PFMERGE", target := chance.choice([*keys, f"new{step}"]), *chance.sample(keys, chance.randint(0, 2)))
            both("GET", target, by=registers)
    both("PFADD", "many", *range(200_000))
    assert abs(both("PFCOUNT", "many") - 200_000) < 5_000


def test_what_is_no_counter_is_refused_and_stays(both):
    both("PFADD", "sparse", 1, 2, 3)
    sparse = both("GET", "sparse")
    both("RPUSH", "list", 1)
    for name, value in enumerate([b"", b"text", sparse[:-1], sparse + b"\x00", sparse[:4] + b"\x00" + sparse[5:]]):
        both("SET", name, value)
    for key in "list", *range(5):
        for words in [("PFCOUNT", key), ("PFCOUNT", "sparse", key), ("PFMERGE", "sparse", key),
                      ("PFMERGE", key, "sparse")]:
            assert isinstance(both(*words), str)
    for key in "list", 0, 1, 4:
        assert isinstance(both("PFADD", key, 9), str)
    assert both("GET", "sparse") == sparse


def test_imported_counters_go_on_counting(both, node, control):
    control.must("PFADD", "sparse", *range(100))
    control.must("PFADD", "dense", *range(50_000))
    control.must("PFCOUNT", "dense")
    imported(node, url(control))
    for key in "sparse", "dense":
        both("PFCOUNT", key)
        both("PFADD", key, *range(-500, 0))
        both("GET", key, by=registers)
        both("PFCOUNT", key)


@pytest.mark.parametrize("seed", range(2))
def test_bit_commands_get_the_replies_of_redis(both, seed):
    chance, keys = random.Random(seed), ["a", "b", "c", "ones", "empty", "list"]
    both("RPUSH", "list", 1)
    both("MSET", "ones", b"\xff" * 5, "empty", b"")

    def bounds(counts):
        ends = [chance.choice([0, 1, 2, 7, 9, 30, 100, -1, -2, -9, -100]) for _ in range(2)]
        return [*ends, chance.choice(["BIT", "byte"])][:chance.choice(counts)]

    for _ in range(600):
        key, target = chance.choice(keys), chance.choice(keys[:3])
        both("SETBIT", target, chance.choice([*range(70), -1, "x"]), chance.choice([0, 1, 1, 1, 2]))
        both("BITCOUNT", key, *bounds([0, 2, 3]))
        both("BITPOS", chance.choice([key, "absent"]), chance.choice([0, 1, 0, 1, 2]), *bounds([0, 1, 2, 3]))
        sources = chance.choices([*keys, "absent"], k=chance.randint(1, 3))
        both("BITOP", chance.choice(["AND", "or", "XOR", "NOT", "NAND"]), target, *sources)
        both("GET", target)


@pytest.mark.parametrize("center", [(13.4, 52.5), (179.9, 0), (-179.9, 84), (0, -60)])
def test_searches_find_the_places_that_redis_finds(both, center):
    chance = random.Random(str(center))

    def place():
        spread = chance.choice([0.001, 0.1, 3])
        return [(center[0] + chance.uniform(-spread, spread) + 180) % 360 - 180,
                min(center[1] + chance.uniform(-spread, spread), 85)]

    def digits(coordinates):
        """Redis prints the shortest form of a number. Syncline and Valkey print 17 decimals."""
        return coordinates and [f"{float(number):.12f}" for number in coordinates]

    both("GEOADD", "g", *[word for number in range(1_500) for word in (*place(), number)])
    for _ in range(40):
        members = chance.sample(range(1_550), 2)
        both("GEOPOS", "g", *members, by=lambda found: [digits(place) for place in found])
        both("GEOHASH", "g", *members)
        both("GEODIST", "g", *members, chance.choice(["m", "KM", "ft", "mi"]))
        size = chance.choice([0.05, 1, 20, 200])
        area = [*chance.choice([["FROMLONLAT", *place()], ["FROMMEMBER", members[0]]]),
                *chance.choice([["BYRADIUS", size], ["BYBOX", size, size * 2]]), chance.choice(["km", "mi"]),
                chance.choice(["ASC", "DESC"])]
        # Equal distances come in any order.
        both("GEOSEARCH", "g", *area, "WITHDIST", "WITHHASH", "WITHCOORD",
             by=lambda rows: rows if isinstance(rows, str) else sorted([*row[:-1], digits(row[-1])] for row in rows))
        both("GEOSEARCH", "g", *area, "COUNT", 5, "WITHDIST", by=lambda found: [row[-1] for row in found])
        both("GEOSEARCH", "g", *area, "COUNT", 5, "ANY", by=sorted)
        both("GEOSEARCH", "g", *area[:-1])
        both("GEOSEARCHSTORE", "found", "g", *area)
        both("ZRANGE", "found", 0, -1, "WITHSCORES", by=lambda found: list(map(float, found)))
        both("GEORADIUS", "g", *place(), size, "km", "STOREDIST", "found")
        both("ZRANGE", "found", 0, -1, by=sorted)
