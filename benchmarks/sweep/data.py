# SPDX-License-Identifier: Apache-2.0
"""These are the keys on which the commands work."""

import functools
import json
from collections.abc import Iterator
from dataclasses import dataclass

from ..compare.loads import SCRIPT
from ..compare.servers.resp import encode
from ..runs.members import COUNT, Command, additions, member

SMALL_MEMBERS = 5
SMALL_BYTES = 100
LIFE_SECONDS = 3600
GROUP = "workers"
SCRIPTS = [SCRIPT, "return cjson.encode(cjson.decode(redis.call('GET', KEYS[1])))"]
# The large value and a hundredth of it, with which commands of several keys combine it.
LARGE, PART = "large", "part"
# The kinds of value that suit the commands under each heading. Other headings get those of strings.
KINDS = {"Hashes": ["hash"], "Lists": ["list"], "Sets": ["set"], "Sorted sets": ["sorted set"], "Places": ["places"],
         "Streams": ["stream"], "Strings": ["text", "number", "expiring", "hyperloglog"]}
SIZE_COMMANDS = COUNT | {"places": "ZCARD", "hyperloglog": "PFCOUNT"}


def key(number: int) -> str:
    """Returns the name of a key that exists."""
    return f"key:{number}"


@functools.cache
def document(size: int, filling: str = "x") -> str:
    """Returns JSON of this many bytes, so that scripts can decode it."""
    record = {"id": 12345, "name": filling * 47, "tags": ["red", "green"]}
    return json.dumps([record] * (size // SMALL_BYTES))


def place(number: int) -> tuple[float, float]:
    """Returns a point of a grid whose steps are about 100 m."""
    return 13 + number % 300 / 700, 52 + number // 300 / 1100


def creation(kind: str, name: str, members: int) -> Iterator[Command]:
    """Yields the commands that make one value. A string has ten bytes in the place of each member."""
    batches = [range(first, min(first + 2000, members)) for first in range(0, members, 2000)]
    if kind in ("text", "expiring"):
        text = document(max(SMALL_BYTES, 10 * members))
        yield ["SET", name, text] if kind == "text" else ["SETEX", name, LIFE_SECONDS, text]
    elif kind == "number":
        yield ["SET", name, members]
    elif kind == "hyperloglog":
        yield from (["PFADD", name, *map(member, batch)] for batch in batches)
        # Redis stores the first count, which would look like a change.
        yield ["PFCOUNT", name]
    elif kind == "places":
        yield from (["GEOADD", name, *(str(word) for at in batch for word in (*place(at), member(at)))]
                    for batch in batches)
    elif kind == "hash":
        yield from (["HSET", name, *(str(word) for at in batch for word in (member(at), at))] for batch in batches)
    else:
        yield from additions(kind, name, members)
    if kind == "stream":
        # Half of the entries are pending, and half are new to the group.
        yield ["XGROUP", "CREATE", name, GROUP, 0]
        yield ["XREADGROUP", "GROUP", GROUP, "ada", "COUNT", members // 2, "STREAMS", name, ">"]


@dataclass(frozen=True)
class Data:
    """These are `keys` values of `members` each, or with no keys the large value and its part."""

    kind: str
    keys: int
    members: int

    @property
    def size_command(self) -> str:
        """It shows whether a value is still large."""
        return SIZE_COMMANDS.get(self.kind, "STRLEN")

    @functools.lru_cache(maxsize=2)
    def commands(self) -> list[bytes]:
        """Returns what replaces a server's keys with these."""
        sizes = {key(number): self.members for number in range(self.keys)}
        sizes = sizes or {LARGE: self.members, PART: max(2, self.members // 100)}
        return [encode("FLUSHALL"), *(encode("SCRIPT", "LOAD", script) for script in SCRIPTS),
                *(encode(*words) for name, members in sizes.items() for words in creation(self.kind, name, members))]
