# SPDX-License-Identifier: Apache-2.0
"""This reads the table of commands from the page that is generated from it, and spells out each row's syntax."""

import itertools
import re
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path

PAGE = Path(__file__).resolve().parents[2] / "docs/COMMANDS.md"
# These do nothing alone, so they are timed in their transaction.
TRANSACTIONS = {
    "MULTI": "MULTI ; GET key ; EXEC",
    "EXEC": "MULTI ; INCR key ; EXPIRE key seconds ; EXEC",
    "DISCARD": "MULTI ; GET key ; DISCARD",
    "WATCH": "WATCH key [key …] ; MULTI ; SET destination value ; EXEC",
}


@dataclass(frozen=True)
class Word:
    """A word in lower case stands for an argument. `turn` counts the repetitions of its phrase."""

    text: str
    turn: int = 0


@dataclass(frozen=True)
class Option:
    """It stands in brackets, and means nothing or one of its phrases."""

    phrases: list["Phrase"]
    repeats: bool
    # It is 1 in `key [key …]`, where the phrase has already stood once.
    first_turn: int = 0


# Each part is an option, or a choice of words.
Phrase = list[Option | list[str]]


@dataclass(frozen=True)
class Row:
    """`family` is the heading under which the command stands."""

    name: str
    family: str
    syntax: str

    def sentences(self, repetitions: int) -> list[list[Word]]:
        """Returns the ways to write the command, those with the fewest options first."""
        tokens = iter(re.findall(r"[\[\]]|[^\[\] ]+", TRANSACTIONS.get(self.name, self.syntax)))
        spelled = (each for phrase in parse(tokens).phrases for each in spell(phrase, repetitions))
        return [words for _, words in sorted(spelled, key=lambda each: each[0])]


def read_rows() -> list[Row]:
    """Returns Redis' commands in the order of the page."""
    section = PAGE.read_text().split("\n## Redis commands\n")[1].split("\n## ")[0]
    return [Row(usage.split()[0], part.splitlines()[0], usage.replace("\\|", "|"))
            for part in section.split("\n### ")[1:] for usage in re.findall(r"^\| `(.+?)` \|", part, re.MULTILINE)]


def parse(tokens: Iterator[str]) -> Option:
    """Reads as far as the closing bracket."""
    parts = [parse(tokens) if token == "[" else token for token in itertools.takewhile("]".__ne__, tokens)]
    # `EX seconds|PX ms` chooses between phrases, and `AGGREGATE SUM|MIN` between words.
    chooses_phrases = any(isinstance(part, str) and re.match(r"[a-z].*\|", part) for part in parts)
    phrases: list[Phrase] = [[]]
    for part in parts:
        if isinstance(part, Option):
            inner = part.phrases[0]
            phrases[-1].append(replace(part, first_turn=int(phrases[-1][-len(inner):] == inner)))
        elif chooses_phrases and part != "…":
            first, *others = part.split("|")
            phrases[-1].append([first])
            phrases += ([[other]] for other in others)
        elif part != "…":
            phrases[-1].append(part.split("|"))
    return Option(phrases, "…" in parts)


def spell(phrase: Phrase, repetitions: int) -> Iterator[tuple[int, list[Word]]]:
    """Yields each way to write a phrase, with the number of options that it uses."""
    def ways(part: Option | list[str]) -> list[tuple[int, list[Word]]]:
        if not isinstance(part, Option):
            return [(0, [Word(text)]) for text in part]
        used = [each for inner in part.phrases for each in spell(inner, repetitions)]
        if part.repeats:
            turns = range(part.first_turn, repetitions + 1)
            used = [(count, [Word(word.text, turn) for turn in turns for word in words]) for count, words in used]
            # A command does little without its arguments, but `[WEIGHTS weight …]` is an option like any other.
            if not any(word.text.isupper() for _, words in used for word in words):
                return used
        return [*((count + 1, words) for count, words in used), (0, [])]

    for choice in itertools.product(*map(ways, phrase)):
        yield sum(count for count, _ in choice), [word for _, words in choice for word in words]
