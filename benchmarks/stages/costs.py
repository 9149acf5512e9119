# SPDX-License-Identifier: Apache-2.0
"""This prints costs, writes their sums into docs/PERFORMANCE.md, and compares them with what stands there."""

import itertools
import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import NamedTuple

TOLERANCE = 1.02


class Cost(NamedTuple):
    """The cost of one operation."""

    instructions: float
    retains: float
    mallocs: float


# An operation, and how many of them are under way at a time.
Cell = tuple[str, int]
# The cost of each stage in each cell.
Costs = dict[Cell, dict[str, Cost]]
# A description of each sum that has changed, by its cell and its column.
Changes = dict[tuple[Cell, str], str]


def total(stages: dict[str, Cost]) -> Cost:
    """Adds the stages up."""
    return Cost(*map(sum, zip(*stages.values())))


def by_stage(costs: Costs, title: str) -> str:
    """Returns a table for each operation, with a row for each stage."""
    lines = []
    for operation, group in itertools.groupby(costs, lambda cell: cell[0]):
        cells = list(group)
        tables = [costs[cell] | {"sum": total(costs[cell])} for cell in cells]
        lines.append(f"\n{title}: {operation}, {', '.join(str(together) for _, together in cells)} at a time")
        lines.append(" " * 34 + "".join(f"{kind:>{9 * len(cells)}}" for kind in Cost._fields))
        for stage in tables[0]:
            figures = (f"{table[stage][kind]:9,.{min(kind, 1)}f}" for kind in range(3) for table in tables)
            lines.append(f"{stage:34}" + "".join(figures))
    return "\n".join(lines)


@dataclass(frozen=True)
class Table:
    """A table of the page, which is found by the title of its first column."""

    title: str
    # The decimals of retains and mallocs.
    decimals: int = 0
    # A rise by this much passes even if it exceeds the tolerance, so that noise cannot fail a count near zero.
    slack: float = 0

    def find_rows(self, page: str) -> re.Match[str]:
        """Finds what stands below the table's head."""
        if not (found := re.search(rf"^\| {self.title} \|.*\n\|-.*\n(?P<rows>(?:\|.*\n)*)", page, re.MULTILINE)):
            raise LookupError(f"docs/PERFORMANCE.md has no table that begins with {self.title}.")
        return found

    def figures(self, stages: dict[str, Cost]) -> list[str]:
        """Returns the sums as the page shows them."""
        instructions, *counts = total(stages)
        return [f"{instructions:,.0f}", *(f"{count:,.{self.decimals}f}" for count in counts)]

    def write(self, page: str, costs: Costs) -> str:
        """Returns the page with these costs."""
        start, end = self.find_rows(page).span("rows")
        rows = (f"| {operation} | {together} | {' | '.join(self.figures(stages))} |\n"
                for (operation, together), stages in costs.items())
        return page[:start] + "".join(rows) + page[end:]

    def compare(self, page: str, costs: Costs) -> tuple[Changes, Changes]:
        """Names the sums that have risen, and those that have fallen. One that the page lacks has risen from 0."""
        rows = (line.strip("| ").split(" | ") for line in self.find_rows(page)["rows"].splitlines())
        written = {(operation, int(together)): figures for operation, together, *figures in rows}
        risen: Changes = {}
        fallen: Changes = {}
        for cell, stages in costs.items():
            for kind, *texts in zip(Cost._fields, self.figures(stages), written.get(cell, ["0"] * 3)):
                found, known = (float(text.replace(",", "")) for text in texts)
                where = f"{self.title}: {cell[0]}, {cell[1]} at a time: {texts[0]} {kind} instead of {texts[1]}"
                if found > max(known * TOLERANCE, known + self.slack):
                    risen[cell, kind] = where
                elif known > max(found * TOLERANCE, found + self.slack):
                    fallen[cell, kind] = where
        return risen, fallen

    def check(self, page: str, costs: Costs, measure_again: Callable[[], Costs]) -> list[str]:
        """Names the sums that have risen in two measurements, since a busy kernel can delay a frame in one."""
        risen, fallen = self.compare(page, costs)
        for where in fallen.values():
            print(f"This costs less than the page says. {where}")
        again = self.compare(page, measure_again())[0] if risen else {}
        return [where for key, where in risen.items() if key in again]
