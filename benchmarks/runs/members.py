# SPDX-License-Identifier: Apache-2.0
"""The commands that fill a collection of each type. Names and values have 16 bytes."""

from collections.abc import Iterator, Sequence

Command = Sequence[str | bytes | int]
ADD = {"hash": "HSET", "set": "SADD", "sorted set": "ZADD", "list": "RPUSH", "stream": "XADD"}
COUNT = {"hash": "HLEN", "set": "SCARD", "sorted set": "ZCARD", "list": "LLEN", "stream": "XLEN"}
# XADD takes one entry, and a million round trips would take minutes.
ADD_ENTRIES = "for at = 1, #ARGV, 2 do redis.call('XADD', KEYS[1], ARGV[at], 'f', ARGV[at + 1]) end return 1"


def member(number: int) -> str:
    return f"job:{number:012}"


def additions(kind: str, key: str, count: int, first: int = 0, step: int = 2_000) -> Iterator[Command]:
    """A member's number is also its score, and one less than its id in a stream."""
    for start in range(first, first + count, step):
        words: list[str | int] = ["EVAL", ADD_ENTRIES, 1, key] if kind == "stream" else [ADD[kind], key]
        for number in range(start, min(start + step, first + count)):
            if kind == "hash":
                words.append(member(number))
            elif kind == "sorted set":
                words.append(number)
            elif kind == "stream":
                words.append(f"{number + 1}-0")
            words.append(member(number))
        yield words
