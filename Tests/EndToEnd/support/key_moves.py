# SPDX-License-Identifier: Apache-2.0
"""An operator's steps while the keys move between shards, and keys of every kind to move."""

from harness import Client, Cluster, Node, eventually, same

from .growth import PATIENCE, change, say, status

STRINGS, MEMBERS = 3_000, 20_000
# The seconds for which some keys live, of which even a long run leaves most.
LIFE = 86_400


def want(cluster: Cluster, shards: int) -> None:
    say(f"the keys are to be in {shards} of the shards")
    change(cluster, "PATCH", body={"key_shards": shards})


def key_shards(node: Node) -> set[int]:
    """Returns the shards that have keys, or none while a slot has yet to move."""
    slots = status(node)["slots"]
    is_settled = all(slot["moving_to"] is None and slot["shard"] == slot["wanted"] for slot in slots)
    return {slot["shard"] for slot in slots if is_settled}


def arrived(cluster: Cluster, shards: int) -> None:
    for node in cluster:
        eventually(f"{node.name} has the keys in {shards} shards", lambda: len(key_shards(node)) == shards, PATIENCE)


def fill(client: Client) -> None:
    """The collections need several pieces each, and the long values several ranges."""
    client.must("MSET", *[word for number in range(STRINGS) for word in (f"string:{number}", number)])
    for number in range(24):
        client.must("SET", f"long:{number}", chr(97 + number) * 300_000, "EX", LIFE)
    client.must("RPUSH", "list", *range(MEMBERS))
    client.must("SADD", "set", *range(MEMBERS))
    client.must("HSET", "hash", *[word for number in range(MEMBERS) for word in (number, -number)])
    client.must("ZADD", "ranks", *[word for number in range(MEMBERS) for word in (-number, number)])
    client.must("EVAL", "for n = 1, ARGV[1] do redis.call('XADD', KEYS[1], n, 'n', n) end", 1, "stream", MEMBERS)
    client.must("XADD", "emptied", "MAXLEN", 0, "7-7", "n", 1)


def check_filled(client: Client) -> None:
    numbers = [str(number) for number in range(MEMBERS)]
    same(client.must("MGET", *[f"string:{number}" for number in range(STRINGS)]), numbers[:STRINGS])
    for number in range(24):
        same(client.must("GET", f"long:{number}"), chr(97 + number) * 300_000)
        assert LIFE / 2 < client.must("TTL", f"long:{number}") <= LIFE
    same(client.must("LRANGE", "list", 0, -1), numbers)
    same(set(client.must("SMEMBERS", "set")), set(numbers))
    same(sorted(map(int, client.must("HVALS", "hash"))), list(range(1 - MEMBERS, 1)))
    same(client.must("ZREVRANGE", "ranks", 0, -1), numbers)
    same([entry[0] for entry in client.must("XRANGE", "stream", "-", "+")], [f"{n + 1}-0" for n in range(MEMBERS)])
    assert "equal or smaller" in client("XADD", "emptied", "7-7", "n", 1)
