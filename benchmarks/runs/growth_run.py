# SPDX-License-Identifier: Apache-2.0
"""Takes a cluster from three nodes to five and back, again and again, under a checked load and random faults.

Its keys spread over all shards while it grows, and gather in one while it shrinks.
"""

import argparse
import time
from collections.abc import Callable, Iterator

from support.growth import change
from support.key_moves import arrived, check_filled, fill, want
from support.scaling import Scaling, scaling

REPLACE_AFTER_MS = 15_000


def faults(steps: Scaling) -> Iterator[Callable[[], object]]:
    """Every kind comes once before any comes again."""
    kinds = [steps.wipe, lambda: steps.replace(by_command=True), lambda: steps.replace(by_command=False), steps.kill]
    while True:
        yield from steps.chance.sample(kinds, len(kinds))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=600, help="No round begins after this time.")
    parser.add_argument("--seed", type=int, help="It repeats the choices but not their timing.")
    options = parser.parse_args()
    with scaling(shards=16, seed=options.seed) as steps:
        change(steps.cluster, "PATCH", body={"replace_after_ms": REPLACE_AFTER_MS})
        end, coming = time.monotonic() + options.seconds, faults(steps)
        fill(steps.cluster[0].resp())
        while time.monotonic() < end:
            want(steps.cluster, 16)
            steps.grow()
            next(coming)()
            steps.rest()
            arrived(steps.cluster, 16)
            want(steps.cluster, 1)
            steps.shrink(steps.chance.sample(steps.cluster, 2), with_kill=True)
            next(coming)()
            steps.rest()
            arrived(steps.cluster, 1)
            check_filled(steps.cluster[0].resp())


if __name__ == "__main__":
    main()
