# SPDX-License-Identifier: Apache-2.0
"""Keeps three nodes under a mixed load with bursts, and fails if the memory or disk of one grows after the warm-up."""

import argparse
import time

from support.soak import soak


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=600, help="No round begins after this time.")
    end = time.monotonic() + parser.parse_args().seconds
    soak(lambda rounds: rounds < 3 or time.monotonic() < end)


if __name__ == "__main__":
    main()
