# SPDX-License-Identifier: Apache-2.0
"""What the two tiers run, and in which order.

A build keeps only one core busy for much of its time, and tests of real processes mostly wait. So work without
deadlines runs beside them, on whatever processor time they leave.
"""

import os
from collections import defaultdict
from collections.abc import Callable, Mapping
from pathlib import Path

from .coverage import INSTRUMENTED, report, start_counting
from .processes import ROOT
from .python_tests import pytest
from .results import Result
from .run import Run, beside
from .swift_tests import Bundle, SwiftTest

DEBUG, OPTIMISED = Bundle(ROOT / ".build-test/debug"), Bundle(ROOT / ".build-planted/release")
RELEASE = ROOT / ".build/release"
# The modules with searches, which both builds have.
SEARCHING = {"RaftCoreTests", "LockCoreTests", "QueueCoreTests", "CacheCoreTests", "PlacementCoreTests", "ReplicaTests",
             "SimulationTests"}
# The modules whose tests only compute.
COMPUTING = SEARCHING | {"PrimitivesTests", "CChecksumTests", "AccessCoreTests", "ScriptCoreTests", "WireTests"}
# Their syncs would hold up those of real nodes, so they never run beside a cluster. Both builds have them too.
STORAGE = {"StorageTests"}
CLUSTER = {"ClusterTests"}
CLUSTERS_AT_A_TIME = 3
CORES = os.cpu_count() or 1
# The reason that the trait `.slow` gives.
SLOW = "make test-slow runs it"


def lint(run: Run) -> None:
    run.command("set-up of the linters", "scripts/setup.sh", "lint")
    for linter in ("ruff", "mypy", "shellcheck", "swift-format"):
        run.command(linter, "scripts/lint.sh", linter)


def quick(run: Run) -> None:
    # A package may update the system's headers, so none is installed while a build uses the precompiled ones.
    run.command("set-up of the quick tier", "scripts/setup.sh", "quick")
    linted = beside(lambda: lint(run), is_idle=False)
    is_built = build_debug(run)
    linted.result()
    if is_built:
        quick_tests(run, DEBUG)


def coverage(run: Run) -> None:
    def write_report() -> list[Result]:
        run.appendix = report()
        return [Result("coverage report", "passed", is_test=False)]

    run.command("set-up of the quick tier", "scripts/setup.sh", "quick")
    if run.command("instrumented build", "scripts/swift.sh", "coverage", "build", "--build-tests"):
        start_counting()
        quick_tests(run, INSTRUMENTED)
        run.step("coverage report", write_report)


def quick_tests(run: Run, bundle: Bundle) -> None:
    timeless, env = COMPUTING | {"TidyTests"}, {"SYNCLINE_QUICK": "1", "SYNCLINE_SIM_SEEDS": "3"}

    def cores() -> list[Result]:
        return suites(bundle, timeless.__contains__, env)

    def server() -> list[Result]:
        return suites(bundle, lambda module: module not in timeless | STORAGE | CLUSTER, env, at_a_time=3)

    computing = beside(lambda: run.step("unit tests and simulation", cores), is_idle=True)
    run.step("tests of storage", lambda: suites(bundle, STORAGE.__contains__, env))
    run.step("tests of the server and its clients", server)
    run.step("clusters of the debug program",
             lambda: clusters(bundle, bundle.folder, lambda test: "quick" in test.tags, at_a_time=1))
    computing.result()


def slow(run: Run) -> None:
    def search() -> bool:
        is_built = run.command("optimised build of the cores", "scripts/swift.sh", "planted", "build", "--build-tests")
        if is_built:
            run.step("searches and planted bugs", lambda: suites(OPTIMISED, SEARCHING.__contains__, {}))
        return is_built

    def costs() -> None:
        check = ("python3", "-B", "-m", "benchmarks.stages", "--check")
        if run.command("build of stage-bench", "scripts/swift.sh", "release", "build", "--product", "stage-bench"):
            run.command("costs by stage of the cores", *check, "--cores", RELEASE / "stage-bench")
        if is_released:
            run.command("costs by stage of whole nodes", *check, "--nodes", RELEASE / "syncline")

    def set_up() -> None:
        run.command("set-up of the slow tier", "scripts/setup.sh", "test")
        if not os.environ.get("SYNCLINE_OLD_BINARY") and not os.environ.get("SYNCLINE_PREVIOUS_BINARY"):
            run.command("last release", "scripts/old-program.sh", *([] if os.environ.get("CI") else ["--no-build"]))

    searched = beside(search, is_idle=True)
    installed = beside(set_up, is_idle=False)
    # The cores use none of the system's headers, which a package may update meanwhile.
    run.command("release build of the cores", "scripts/swift.sh", "release", "build", "--target",
                "SynclineReplica")
    installed.result()
    is_released = run.command("release build", "scripts/swift.sh", "release", "build", "--product", "syncline")
    has_debug = build_debug(run)
    counted = beside(costs, is_idle=True)
    if is_released:
        real_processes(run, has_debug)
    counted.result()
    if searched.result():
        run.step("optimised tests of storage", lambda: suites(OPTIMISED, STORAGE.__contains__, {}))


def imports(run: Run) -> None:
    run.command("declared imports", "scripts/swift.sh", "test", "build",
                "--explicit-target-dependency-import-check", "error")


def build_debug(run: Run) -> bool:
    return run.command("debug build", "scripts/swift.sh", "test", "build", "--build-tests")


def real_processes(run: Run, has_debug: bool) -> None:
    env = {"SYNCLINE_BINARY": str(RELEASE / "syncline")}

    def end_to_end(name: str, *options: str) -> None:
        run.step(name, lambda: pytest(name, "Tests/EndToEnd", *options, env=env))

    end_to_end("end-to-end tests", "-m", "not alone", f"--numprocesses={CLUSTERS_AT_A_TIME}")
    end_to_end("end-to-end tests that run alone", "-m", "alone")
    if has_debug:
        run.step("cluster tests",
                 lambda: clusters(DEBUG, RELEASE, lambda test: "alone" not in test.tags, CLUSTERS_AT_A_TIME))
        run.step("cluster tests that run alone",
                 lambda: clusters(DEBUG, RELEASE, lambda test: "alone" in test.tags, at_a_time=1))


def suites(bundle: Bundle, wanted: Callable[[str], bool], env: Mapping[str, str],
           at_a_time: int = CORES) -> list[Result]:
    """Gives each suite of the wanted modules a process, so that a crash in one hides nothing of the others."""
    groups = defaultdict(list)
    # The cache's small worlds and the simulations take longest, and this order starts them first.
    for test in sorted(reversed(bundle.tests()), key=lambda test: test.suite != "CacheCoreTests.SmallWorldTests"):
        if wanted(test.module):
            groups[test.suite].append(test)

    def is_left_to_slow_tier(result: Result) -> bool:
        is_in_both_builds = bundle is not OPTIMISED and result.name.partition(".")[0] in SEARCHING | STORAGE
        return is_in_both_builds and result.outcome == "skipped" and SLOW in result.detail

    return [result for result in bundle.run(groups, env, at_a_time) if not is_left_to_slow_tier(result)]


def clusters(bundle: Bundle, programs: Path, wanted: Callable[[SwiftTest], bool], at_a_time: int) -> list[Result]:
    tests = [test for test in bundle.tests() if test.module in CLUSTER and wanted(test)]
    groups = {f"{test.name} on the {programs.name} program": [test] for test in tests}
    return bundle.run(groups, {"SYNCLINE_BINARY": f"{programs}/syncline"}, at_a_time)
