# SPDX-License-Identifier: Apache-2.0
"""Debian's Redis libraries for Ruby, PHP, Node and Go, first on a real Redis and then on three nodes.

Each program prints a line for each use. It `works`, `raises` an error, or is `wrong` without one.
"""

from pathlib import Path

from harness import Cluster, run, same
from support.certificates import settled
from support.recipes import COMMANDS, DEBIAN, check_recipe
from support.redis_server import redis_server

FOLDER = Path(__file__).resolve().parent / "compatibility"


def outcomes(language: str, port: int) -> dict[str, str]:
    done = run(*COMMANDS[language], FOLDER / f"uses.{language}", port, env=DEBIAN)
    print(done.stderr, end="")
    return dict(line.split(": ") for line in done.stdout.splitlines())


def main() -> None:
    failures: dict[str, str] = {}
    with Cluster(3) as cluster, redis_server(cluster.folder) as (port, _):
        cluster.start()
        settled(cluster)
        for language in COMMANDS:
            check_recipe(cluster[0], language)
            theirs, ours = outcomes(language, port), outcomes(language, cluster[1].port)
            assert ours, f"uses.{language} tried nothing"
            same(theirs, dict.fromkeys(ours, "works"))
            failures |= {use: outcome for use, outcome in ours.items() if outcome != "works"}
            for use, outcome in (ours | {f"LOCK.TAKE by {COMMANDS[language][0]}": "works"}).items():
                print(f"{use:40} {'FAILS WITHOUT AN ERROR' if outcome == 'wrong' else outcome}", flush=True)
    same(failures, {})


if __name__ == "__main__":
    main()
