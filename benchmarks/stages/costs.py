# SPDX-License-Identifier: Apache-2.0
"""This prints costs, and compares their sums with a baseline."""

import itertools
from collections.abc import Callable
from typing import NamedTuple

TOLERANCE = 1.02
# A rise by this much passes even if it exceeds the tolerance, so that noise cannot fail a count near zero.
SLACK = 0.5


class Cost(NamedTuple):
    """The cost of one operation."""

    instructions: float
    retains: float
    mallocs: float


# An operation, and how many of them are under way at a time.
Cell = tuple[str, int]
# The cost of each stage in each cell.
Costs = dict[Cell, dict[str, Cost]]
# The counts of each cell by their kind, as the baseline has them.
Sums = dict[str, dict[str, float]]
# A description of each sum that has changed, by its cell and its kind.
Changes = dict[tuple[str, str], str]


def total(stages: dict[str, Cost]) -> Cost:
    """Adds the stages up."""
    return Cost(*map(sum, zip(*stages.values())))


def by_stage(costs: Costs) -> str:
    """Returns a table for each operation, with a row for each stage."""
    lines = []
    for operation, group in itertools.groupby(costs, lambda cell: cell[0]):
        cells = list(group)
        tables = [costs[cell] | {"sum": total(costs[cell])} for cell in cells]
        lines.append(f"\n{operation}, {', '.join(str(together) for _, together in cells)} at a time")
        lines.append(" " * 34 + "".join(f"{kind:>{9 * len(cells)}}" for kind in Cost._fields))
        for stage in tables[0]:
            figures = (f"{table[stage][kind]:9,.{min(kind, 1)}f}" for kind in range(3) for table in tables)
            lines.append(f"{stage:34}" + "".join(figures))
    return "\n".join(lines)


def sums(costs: Costs) -> Sums:
    """Returns the rounded sums of all cells."""
    return {f"{operation}, {together} at a time": {kind: round(count) if kind == "instructions" else round(count, 1)
                                                   for kind, count in total(stages)._asdict().items()}
            for (operation, together), stages in costs.items()}


def compare(baseline: Sums, costs: Costs) -> tuple[Changes, Changes]:
    """Names the sums that have risen, and those that have fallen. One that the baseline lacks has risen from 0."""
    risen: Changes = {}
    fallen: Changes = {}
    for cell, counts in sums(costs).items():
        for kind, found in counts.items():
            known = baseline.get(cell, {}).get(kind, 0)
            where = f"{cell}: {found:,} {kind} instead of {known:,}"
            if found > max(known * TOLERANCE, known + SLACK):
                risen[cell, kind] = where
            elif known > max(found * TOLERANCE, found + SLACK):
                fallen[cell, kind] = where
    return risen, fallen


def check(baseline: Sums, costs: Costs, measure_again: Callable[[], Costs]) -> list[str]:
    """Names the sums that have risen in two measurements, since a busy kernel can delay a frame in one."""
    risen, fallen = compare(baseline, costs)
    for where in fallen.values():
        print(f"This costs less than the baseline says. {where}")
    again = compare(baseline, measure_again())[0] if risen else {}
    return [where for key, where in risen.items() if key in again]
