# SPDX-License-Identifier: Apache-2.0
"""This runs callgrind and reads its profiles."""

import subprocess
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path

CALLGRIND = ["valgrind", "--quiet", "--tool=callgrind", "--vgdb=no", "--demangle=no"]
# Hashing seeded by chance would change how often tables collide.
DETERMINISTIC = {"SWIFT_DETERMINISTIC_HASHING": "1"}
# A line of costs begins with an absolute or a relative position.
POSITIONS = tuple("0123456789+-*")


def without_debug_information(program: Path, folder: Path) -> Path:
    """Returns a copy of a program. Valgrind stops when it meets the debug information that Swift writes."""
    subprocess.run(["objcopy", "--strip-debug", program, folder / program.name], check=True)
    return folder / program.name


@dataclass
class Profile:
    """The instructions and calls of functions, by their names."""

    # The instructions of a function alone, by its file and name.
    own: Counter[tuple[str, str]] = field(default_factory=Counter)
    # The number of calls, by caller and callee.
    calls: Counter[tuple[str, str]] = field(default_factory=Counter)

    def add(self, lines: Iterable[str]) -> None:
        """Adds a file in callgrind's format."""
        names: dict[tuple[str, str], str] = {}
        current = {"ob": "", "fn": "", "cob": "", "cfn": ""}
        is_call = False
        for line in lines:
            key, _, value = line.rstrip().partition("=")
            if key in current:
                # A name stands beside its number the first time only.
                number, _, name = value.partition(" ")
                current[key] = names.setdefault((key.removeprefix("c"), number), name)
            elif key == "calls":
                self.calls[current["fn"], current["cfn"]] += int(value.split()[0])
            elif not is_call and line.startswith(POSITIONS) and len(fields := line.split()) > 1:
                self.own[Path(current["ob"]).name, current["fn"]] += int(fields[1])
            is_call = key == "calls"
