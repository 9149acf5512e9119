# SPDX-License-Identifier: Apache-2.0
"""Runs units of the tests in a checkout of Valkey 8.0.1 against three nodes.

Every test must pass, except those that compatibility/valkey-left-out.txt names and those whose own tags say that they
need replication, DEBUG, PFDEBUG, `maxmemory` or a server of their own.
"""

import argparse
import collections
import contextlib
import pathlib
import subprocess
from collections.abc import Iterator

from harness import Cluster
from support.growth import begun
from support.redis_server import CONTROL, redis_server

FOLDER = pathlib.Path(__file__).resolve().parent / "compatibility"
UNITS = ["multi", "scripting", "type/hash", "type/set", "type/zset", "type/list", "type/stream", "type/stream-cgroups",
         "pubsub", "pubsubshard", "scan", "keyspace", "bitfield", "bitops", "hyperloglog", "geo", "tracking"]
# The Redis of `--redis` lacks these as Syncline does, so it shows a test that the list should name.
MISSING = ["DUMP", "FUNCTION", "PFDEBUG", "PFSELFTEST", "RESTORE", "SORT", "SWAPDB"]
# Syncline must pass these, although Redis does not.
BEYOND_REDIS = ["Nested MULTI are not allowed"]


def run_unit(checkout: pathlib.Path, port: int, unit: str, skip_path: str) -> dict[str, list[str]]:
    """Returns the lines of the tests by their outcome: ok, err, skip, ignore, variant or group."""
    done = subprocess.run(["tclsh", FOLDER / "valkey.tcl", str(port), skip_path, f"unit/{unit}"], cwd=checkout,
                          stdout=subprocess.PIPE, errors="replace", timeout=900)
    outcomes = collections.defaultdict(list)
    for line in done.stdout.splitlines():
        outcome, _, text = line.partition("\t")
        outcomes[outcome].append(text)
    if done.returncode or not outcomes["ok"]:
        outcomes["err"].append(f"{unit} ended early or passed no test.")
    return outcomes


def report(title: str, counts: collections.Counter[str]) -> None:
    print(f"{title}: {counts['ok']} passed, {counts['err']} failed, "
          f"{counts['skip'] + counts['ignore'] + counts['variant']} left out ({counts['skip']} by the list, "
          f"{counts['ignore']} by their tags, {counts['variant']} as variants of scripts), "
          f"and {counts['group']} whole groups left out by their tags", flush=True)


@contextlib.contextmanager
def server(cluster: Cluster, is_redis: bool) -> Iterator[int]:
    if is_redis:
        settings = "\n".join(f'rename-command {name} ""' for name in MISSING)
        with redis_server(cluster.folder, settings=settings, program=CONTROL) as (port, _):
            yield port
    else:
        cluster.start()
        begun(cluster)
        yield cluster[0].port


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("checkout", type=pathlib.Path)
    parser.add_argument("units", nargs="*", help=f"Any of {', '.join(UNITS)}. The default is all.")
    parser.add_argument("--redis", action="store_true", help="Test Redis 8 instead, as a check of the list.")
    options = parser.parse_intermixed_args()
    if not (options.checkout / "tests/test_helper.tcl").exists():
        parser.error(f"{options.checkout} is no checkout of Valkey")
    if unknown := set(options.units) - set(UNITS):
        parser.error(f"there is no unit {min(unknown)}; choose from {', '.join(UNITS)}")
    lines = (FOLDER / "valkey-left-out.txt").read_text().splitlines()
    left_out, skipped, failures = [line for line in lines if line and not line.startswith("#")], set(), []
    left_out += BEYOND_REDIS if options.redis else []
    total = collections.Counter[str]()
    with Cluster(3, flags=["--request-timeout-ms", 30_000]) as cluster, server(cluster, options.redis) as port:
        for unit in options.units or UNITS:
            outcomes = run_unit(options.checkout, port, unit, cluster.write("skip", "\n".join(left_out)))
            counts = collections.Counter({outcome: len(tests) for outcome, tests in outcomes.items()})
            report(unit, counts)
            total += counts
            skipped.update(outcomes["skip"])
            failures += ["\n    ".join(part[:500] for part in text.split("\t")[:3]) for text in outcomes["err"]]
    report("All units", total)
    if not options.units:
        failures += [f"The list names a test that is not there: {name}" for name in left_out if name not in skipped]
    if failures:
        raise SystemExit("\n".join(failures))


if __name__ == "__main__":
    main()
