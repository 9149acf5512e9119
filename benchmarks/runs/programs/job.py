# SPDX-License-Identifier: Apache-2.0
"""What the job programs in Python share. workers.py describes their roles."""

import fcntl
import os

ROLE, NOTES, PORT = os.environ["ROLE"], os.environ["NOTES"], int(os.environ["PORT"])
URL = f"redis://127.0.0.1:{PORT}/0"
NUMBERS = range(int(os.environ["FIRST"]), int(os.environ["END"]))
# The seconds after which the jobs of the role "bulk" fall due.
BULK_DELAY = 5


def square(number: int) -> int:
    with open(NOTES, "a") as notes:
        notes.write(f"{number}\n")
    with open("gate") as gate:
        fcntl.flock(gate, fcntl.LOCK_SH)
    return number * number


def delay(number: int) -> int | None:
    """Returns the seconds for which the job is put off."""
    return 1 if ROLE == "ask" and number == NUMBERS[-1] else None


def check(results: list[object]) -> None:
    assert results == [number * number for number in NUMBERS], f"the results are {results}"
