# SPDX-License-Identifier: Apache-2.0
"""This turns a row into possible calls. It knows what the names of arguments mean, but no command."""

import hashlib
import itertools
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from ..compare.servers.resp import encode
from ..runs.members import member
from . import data
from .data import Data
from .rows import Row, Word

# The repetitions of a phrase that may be repeated. A large value is combined with one other.
SHAPES = {"small": 0, "large": 1, "many": 99}
KEY_NAMES = ("key", "source")


@dataclass(frozen=True)
class Scale:
    """A large value has so many members. No call that writes is sent twice, so there have to be enough of them."""

    members: int
    calls: int
    long_calls: int
    large_keys: int


FULL = Scale(members=100_000, calls=14_400, long_calls=288, large_keys=72)
TRIAL = Scale(members=2_000, calls=4, long_calls=4, large_keys=4)


@dataclass(frozen=True)
class Place:
    """Each call, and each repetition in it, has a `number` of its own."""

    number: int
    turn: int
    data: Data

    @property
    def key(self) -> str:
        """Returns a key that exists."""
        return data.key(self.number) if self.data.keys else data.PART if self.turn else data.LARGE

    @property
    def rank(self) -> int:
        """Returns the rank of a member that exists, and that is pending if it is a stream's."""
        return self.number % (self.data.members // 2)


Meaning = Callable[[Place], object]


def constants(*values: object) -> list[Meaning]:
    """Returns meanings that are the same in every call."""
    return [lambda _, value=value: value for value in values]  # type: ignore[misc]


KEY_MEANINGS: list[Meaning] = [lambda at: at.key, lambda at: f"new:{at.number}"]
# The possible meanings of each name, in the order in which they are tried. Any other name stands for itself.
MEANINGS: dict[str, list[Meaning]] = {name: meanings for names, meanings in {
    "destination newkey": [lambda _: "result", lambda at: f"result:{at.number}"],
    "member field element pivot": [lambda at: member(at.rank), lambda at: member(10 ** 9 + at.number)],
    "value": [lambda at: f"{at.number:0{data.SMALL_BYTES}}", lambda at: data.document(10 * at.data.members, "y"),
              lambda at: data.document(max(data.SMALL_BYTES, 10 * at.data.members))],
    "id": [lambda at: f"{at.rank + 1}-0", lambda at: f"{10 ** 9 + at.number}-0", lambda _: ">"],
    "group": [lambda _: data.GROUP, lambda at: f"group:{at.number}"],
    "min": [lambda at: at.rank, lambda at: f"[{member(at.rank)}"],
    "max": [lambda at: at.rank + 99, lambda at: at.rank, lambda at: f"[{member(at.rank + 99)}",
            lambda at: f"[{member(at.rank)}"],
    "threshold": [lambda at: at.data.members - at.rank - 1],
    "offset": [lambda at: 8 * (at.number % max(data.SMALL_MEMBERS, at.data.members))],
    "score": [lambda at: -1 - at.number],
    "seconds": [lambda at: data.LIFE_SECONDS + at.number],
    "ms": [lambda at: 1000 * data.LIFE_SECONDS + at.number],
    "unix-seconds": [lambda at: 4 * 10 ** 9 + at.number],
    "unix-ms": [lambda at: 4 * 10 ** 12 + at.number],
    "longitude": [lambda at: data.place(at.rank + 1)[0]],
    "latitude": [lambda at: data.place(at.rank + 1)[1]],
    "channel": [lambda at: f"channel:{at.number}"],
    "script": constants(*data.SCRIPTS),
    "sha1": constants(*(hashlib.sha1(script.encode()).hexdigest() for script in data.SCRIPTS)),
    "cursor min-idle numreplicas": constants(0),
    "bit count db increment index n timeout": constants(1),
    "start": constants(0, 1), "stop end": constants(99, 0, -1), "x": constants(1.5), "type": constants("u8"),
    "radius width height": constants(500), "unit": constants("m"), "pattern": constants("key:?"),
    "parameter": constants("maxmemory"), "section": constants("default"),
}.items() for name in names.split()}


@dataclass(frozen=True)
class Calls:
    """These are the calls of one row in one shape."""

    row: Row
    shape: str
    kind: str
    words: list[Word]
    meanings: dict[str, Meaning]
    # Otherwise all calls use the one large value.
    has_own_keys: bool

    @property
    def width(self) -> int:
        """One call takes so many numbers."""
        return 1 + max(word.turn for word in self.words)

    def count(self, scale: Scale) -> int:
        """Returns how many different calls there are."""
        if self.shape == "large" and (self.has_own_keys or self.makes_values):
            return scale.large_keys
        return scale.long_calls if self.shape == "many" else scale.calls

    @property
    def makes_values(self) -> bool:
        """Calls that each send or leave a value of their own must be few if those are large."""
        return any(len(word) > 10 * data.SMALL_BYTES or word.startswith("result:")
                   for words in self.commands(0, Data(self.kind, 0, TRIAL.members)) for word in words)

    def data(self, scale: Scale) -> Data:
        """Returns the keys that the calls need."""
        members = scale.members if self.shape == "large" or not self.has_own_keys else data.SMALL_MEMBERS
        return Data(self.kind, self.count(scale) * self.width if self.has_own_keys else 0, members)

    def commands(self, call: int, keys: Data) -> list[list[str]]:
        """Returns the commands of one call."""
        words = []
        for index, word in enumerate(self.words):
            if word.text == "numkeys":
                words.append(str(sum(later.text == "key" for later in self.words[index:])))
            elif meaning := self.meanings.get(word.text):
                words.append(str(meaning(Place(call * self.width + word.turn, word.turn, keys))))
            else:
                words.append(word.text)
        return [list(part) for is_end, part in itertools.groupby(words, ";".__eq__) if not is_end]

    def requests(self, scale: Scale) -> list[bytes]:
        """Returns the bytes of all calls."""
        keys = self.data(scale)
        return [b"".join(encode(*words) for words in self.commands(call, keys)) for call in range(self.count(scale))]

    @property
    def title(self) -> str:
        """The shape is followed by the beginning of the first call."""
        text = "; ".join(" ".join(word if len(word) <= 20 else word[:12] + "…" for word in words)
                         for words in self.commands(0, self.data(FULL)))
        return f"{self.shape}: {text if len(text) <= 60 else text[:59] + '…'}"


def candidates(row: Row, shape: str) -> Iterator[Calls]:
    """Yields the possible calls, the plainest first."""
    for key, words in itertools.product(KEY_MEANINGS, row.sentences(SHAPES[shape])):
        repeated = {word.text for word in words if word.turn}
        has_keys = any(word.text in KEY_NAMES for word in words)
        if shape == "large" and not has_keys or shape == "many" and not (repeated and has_keys):
            continue
        kinds = data.KINDS.get(row.family, data.KINDS["Strings"])
        # Large collections would take too long to make for each call.
        ownership = {"small": [True], "many": [not repeated.isdisjoint(KEY_NAMES)],
                     "large": [False, True] if "text" in kinds else [False]}[shape]
        names = [name for name in dict.fromkeys(word.text for word in words) if name in MEANINGS]
        for meanings in itertools.product(*map(MEANINGS.__getitem__, names)):
            for kind, has_own_keys in itertools.product(kinds, ownership):
                yield Calls(row, shape, kind, words, dict.fromkeys(KEY_NAMES, key) | dict(zip(names, meanings)),
                            has_own_keys)
