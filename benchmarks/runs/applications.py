# SPDX-License-Identifier: Apache-2.0
"""Real programs that need collections and channels, first on a real Redis and then spread over three nodes.

Each is judged by its results, because several libraries hide errors.
"""

import argparse
import functools
import sys
import textwrap
import time
from collections.abc import Callable

from harness import ROOT

from .cache_figures import redis, syncline
from .group_failover import run_failover
from .workers import FOLDER, JOBS, PHP_CLIENTS, PYTHON, programs, run_jobs, run_large_day

# It takes three ports, and fails by an assertion.
Application = Callable[[list[int]], object]


def program(*command: object, **variables: object) -> Application:
    def run(ports: list[int]) -> None:
        with programs() as running:
            running.run("program", [*command, *ports], variables)

    return run


APPLICATIONS: dict[str, Application] = {
    **{name: functools.partial(run_jobs, name) for name in JOBS},
    **{f"large-{name}": functools.partial(run_large_day, name)
       for name in JOBS if name.startswith(("bullmq", "rq", "sidekiq", "celery", "laravel"))},
    "channels": program(*PYTHON, FOLDER / "channel_layers.py"),
    "actioncable": program("ruby", FOLDER / "action_cable.rb"),
    "cacheops-small": program(*PYTHON, FOLDER / "cached_queries.py", 20),
    "cacheops-large": program(*PYTHON, FOLDER / "cached_queries.py", 6_000),
    **{f"{framework}-{use}-{client}": program("php", FOLDER / "frameworks.php", f"{framework}_{use}", client)
       for framework in ("laravel", "symfony") for use in ("tags", "locks") for client in PHP_CLIENTS},
    "symfony-queue-sqs": program("php", FOLDER / "symfony_jobs.php", AWS_EC2_METADATA_DISABLED="true"),
    "symfony-queue-redis": program("php", FOLDER / "frameworks.php", "symfony_queue", "phpredis"),
    "traefik": program(*PYTHON, FOLDER / "traefik_routes.py", PYTHONPATH=ROOT / "Tests/EndToEnd"),
}
# It kills a node, so it comes last.
FAILOVER = "taskiq-failover"
NAMES = [*APPLICATIONS, FAILOVER]


def attempt(name: str, server: str, work: Callable[[], object]) -> bool:
    began, failure = time.monotonic(), ""
    try:
        work()
    except AssertionError as error:
        failure = str(error)
    print(f"{name:28} {server:9} {time.monotonic() - began:5.1f} s  {'FAILS' if failure else 'works'}", flush=True)
    if failure:
        print(textwrap.indent(failure, "    "), flush=True)
    return not failure


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help=f"The beginnings of any of {', '.join(NAMES)}.")
    parser.add_argument("--only", choices=["redis", "syncline"], help="Leave the other server out.")
    options, failures = parser.parse_args(), []
    for wanted in options.names:
        if not any(name.startswith(wanted) for name in NAMES):
            parser.error(f"there is no program {wanted}; choose from {', '.join(NAMES)}")
    names = [name for name in NAMES if name.startswith(tuple(options.names) or "")]
    for kind in [options.only] if options.only else ["redis", "syncline"]:
        with redis() if kind == "redis" else syncline() as server:
            for name in names:
                server.control.must("FLUSHALL")
                ports = list(server.http_ports) if name.endswith("-sqs") else (3 * server.ports)[:3]
                work = (functools.partial(run_failover, server) if name == FAILOVER
                        else functools.partial(APPLICATIONS[name], ports))
                if ports and not attempt(name, kind, work):
                    failures.append(f"{name} on {kind}")
    sys.exit(f"These failed: {', '.join(failures)}" if failures else 0)


if __name__ == "__main__":
    main()
