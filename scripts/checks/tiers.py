# SPDX-License-Identifier: Apache-2.0
"""What the three tiers run, and in which order.

A build keeps only one core busy for much of its time, and tests of real processes mostly wait. So work without
deadlines runs beside them, on whatever processor time they leave. It ends before the tests that run alone.
"""

import os
import subprocess
from collections import defaultdict
from collections.abc import Callable, Mapping
from pathlib import Path

from .coverage import INSTRUMENTED, report, start_counting
from .processes import ROOT
from .python_tests import pytest
from .results import Result
from .run import Run, beside
from .swift_tests import Bundle, SwiftTest

DEBUG, OPTIMISED = Bundle(ROOT / ".build/debug"), Bundle(ROOT / ".build-planted/release")
RELEASE = ROOT / ".build/release"
RELEASE_SIMULATOR = {"SYNCLINE_SIM": f"{RELEASE}/syncline-sim"}
# The modules with searches, which the optimised build has too.
SEARCHING = {"RaftCoreTests", "LockCoreTests", "QueueCoreTests", "CacheCoreTests", "PlacementCoreTests", "ReplicaTests",
             "SimulationTests"}
# The modules whose tests only compute.
COMPUTING = SEARCHING | {"PrimitivesTests", "CChecksumTests", "AccessCoreTests", "ScriptCoreTests", "WireTests"}
# Their syncs would hold up those of real nodes, so they never run beside a cluster.
STORAGE = {"StorageTests"}
CLUSTER = {"ClusterTests"}
CLUSTERS_AT_A_TIME = 3
SIDE_BY_SIDE = f"--numprocesses={CLUSTERS_AT_A_TIME}"
CORES = os.cpu_count() or 1
# The instrumented simulator is not optimised, so it gets only a few seeds of these scenarios.
COVERING_SEEDS = {"trouble": 6, "damage": 2, "queue-snapshots": 1, "cache-volatile": 2, "commits-redis": 1, "sqs": 4,
                  "rounds": 1, "membership": 3, "commands": 2, "job-queues": 1, "collections": 1, "blocking-pops": 1}
# The files for joining, backup, administration and login.
NOT_SIMULATED = ("/Backup/|NodeAdministrator|EmptyDirectory|PoolClaim|NodeCaller|Services/Cluster/|ResealWalk|"
                 "Problem.Administration|Authenticator|TokenRequest|/Login|AccessFollower|AnonymousClients|"
                 "ClientAddress|AccessContext.HTTP|SQSSigner|AuditTrail")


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
    run.command("set-up of the quick tier", "scripts/setup.sh", "quick")
    if run.command("instrumented build", "scripts/swift.sh", "coverage", "build", "--build-tests"):
        start_counting()
        quick_tests(run, INSTRUMENTED)
        append_report(run, lambda: report([INSTRUMENTED.executable, INSTRUMENTED.folder / "syncline"]))


def simulator_coverage(run: Run) -> None:
    program = INSTRUMENTED.folder / "syncline-sim"
    if run.command("instrumented build", "scripts/swift.sh", "coverage", "build", "--product", program.name):
        start_counting()
        for scenario, seeds in COVERING_SEEDS.items():
            run.command(f"seeds of {scenario}", program, "--scenario", scenario, "--seeds", str(seeds))
        folders = ["Server/Engine", "Server/Storage", "Server/Services"]
        append_report(run, lambda: report([program], folders, left_out=NOT_SIMULATED))


def append_report(run: Run, write: Callable[[], str]) -> None:
    def step() -> list[Result]:
        run.appendix = write()
        return [Result("coverage report", "passed", is_test=False)]

    run.step("coverage report", step)


def quick_tests(run: Run, bundle: Bundle) -> None:
    timeless = COMPUTING | {"TidyTests"}

    def cores() -> list[Result]:
        return suites(bundle, "quick", lambda test: test.module in timeless)

    def server() -> list[Result]:
        return suites(bundle, "quick", lambda test: test.module not in timeless | STORAGE | CLUSTER, at_a_time=3)

    computing = beside(lambda: run.step("unit tests and simulation", cores), is_idle=True)
    run.step("tests of storage", lambda: suites(bundle, "quick", lambda test: test.module in STORAGE))
    run.step("tests of storage on the simulated disk",
             lambda: suites(bundle, "quick", lambda test: test.module in STORAGE and "realDisk" not in test.tags,
                            env={"SYNCLINE_SIMULATED_DISK": "1"}))
    run.step("tests of the server and its clients", server)
    computing.result()
    run.step("clusters of the debug program",
             lambda: clusters(bundle, bundle.folder, lambda test: "quick" in test.tags, at_a_time=1))


def slow(run: Run) -> None:
    def slow_tests(name: str, wanted: Callable[[SwiftTest], bool]) -> None:
        if has_debug:
            run.step(name, lambda: suites(DEBUG, "slow", wanted, env=RELEASE_SIMULATOR))

    def cores() -> None:
        slow_tests("slow unit tests", lambda test: test.module not in STORAGE | CLUSTER and "seeds" not in test.tags)

    def simulate() -> None:
        if build_simulator(run):
            slow_tests("seeds of the simulator", lambda test: "seeds" in test.tags)

    def count_costs() -> None:
        run.command("costs by stage", "python3", "-B", "-m", "benchmarks.stages", "--check", "--nodes",
                    RELEASE / "syncline")

    def cluster_tests(name: str, wanted: Callable[[SwiftTest], bool], at_a_time: int) -> None:
        if has_debug:
            run.step(name, lambda: clusters(DEBUG, RELEASE, wanted, at_a_time))

    has_debug = build_debug(run)
    run.command("declared imports", "scripts/swift.sh", "debug", "build",
                "--explicit-target-dependency-import-check", "error")
    slow_tests("slow tests of storage", lambda test: test.module in STORAGE)
    background = [beside(cores, is_idle=True)]
    installed = beside(lambda: set_up_real_processes(run), is_idle=False)
    # The cores use none of the system's headers, which a package may update meanwhile.
    build_release(run, "release build of the cores", "--target", "SynclineReplica")
    installed.result()
    is_released = build_release(run, "release build", "--product", "syncline")
    background.append(beside(simulate, is_idle=True))
    if is_released:
        background.append(beside(count_costs, is_idle=True))
        end_to_end(run, "end-to-end tests", "-m", "not alone and not deep", SIDE_BY_SIDE)
        cluster_tests("cluster tests", lambda test: "alone" not in test.tags, CLUSTERS_AT_A_TIME)
    for work in background:
        work.result()
    if is_released:
        end_to_end(run, "end-to-end tests that run alone", "-m", "alone")
        cluster_tests("cluster tests that run alone", lambda test: "alone" in test.tags, at_a_time=1)


def deep(run: Run) -> None:
    def deep_tests(name: str, wanted: Callable[[SwiftTest], bool], env: Mapping[str, str] = {}) -> None:
        if is_optimised:
            run.step(name, lambda: suites(OPTIMISED, "deep", wanted, env))

    def search() -> None:
        deep_tests("whole searches and planted bugs",
                   lambda test: test.module in SEARCHING and "seeds" not in test.tags)

    def simulate() -> None:
        if build_simulator(run):
            first = first_seed()
            deep_tests(f"fresh seeds from {first}", lambda test: {"seeds", "deep"} <= test.tags,
                       env={**RELEASE_SIMULATOR, "SYNCLINE_FIRST_SEED": first})

    set_up_real_processes(run)
    is_optimised = run.command("optimised build with planted bugs", "scripts/swift.sh", "planted", "build",
                               "--build-tests")
    deep_tests("optimised tests of storage", lambda test: test.module in STORAGE)
    background = [beside(search, is_idle=True)]
    is_released = build_release(run, "release build", "--product", "syncline")
    background.append(beside(simulate, is_idle=True))
    if is_released:
        end_to_end(run, "deep end-to-end tests", "-m", "deep and not alone", SIDE_BY_SIDE)
    for work in background:
        work.result()


def first_seed() -> str:
    """Each commit searches other seeds, and the same ones in every run."""
    if given := os.environ.get("SYNCLINE_FIRST_SEED"):
        return given
    commit = subprocess.run(["git", "rev-parse", "HEAD"], cwd=ROOT, capture_output=True, text=True).stdout
    return str(int(commit[:8] or "1", 16))


def set_up_real_processes(run: Run) -> None:
    run.command("set-up of the slow tier", "scripts/setup.sh", "test")
    if not os.environ.get("SYNCLINE_OLD_BINARY"):
        # Where the releases are kept, CI builds one that is missing. Elsewhere, building all would take an hour.
        may_build = os.environ.get("CI") and Path(os.environ.get("RELEASES") or os.devnull).is_dir()
        run.command("last release", "scripts/old-program.sh", *([] if may_build else ["--no-build"]))


def build_debug(run: Run) -> bool:
    return run.command("debug build", "scripts/swift.sh", "debug", "build", "--build-tests")


def build_release(run: Run, name: str, *selection: str) -> bool:
    return run.command(name, "scripts/swift.sh", "release", "build", *selection)


def build_simulator(run: Run) -> bool:
    return build_release(run, "release build of the simulator", "--product", "syncline-sim")


def end_to_end(run: Run, name: str, *options: str) -> None:
    run.step(name, lambda: pytest(name, "Tests/EndToEnd", *options, env={"SYNCLINE_BINARY": f"{RELEASE}/syncline"}))


def suites(bundle: Bundle, tier: str, wanted: Callable[[SwiftTest], bool], env: Mapping[str, str] = {},
           at_a_time: int = CORES) -> list[Result]:
    """Gives the wanted tests of each suite a process, so that a crash in one hides nothing of the others."""
    # The deep tier's build has other flags and further tests, so it runs those of the earlier tiers too.
    tests = [test for test in bundle.tests() if wanted(test) and tier in (tier_of(test), "deep")]
    groups = defaultdict(list)
    # The cache's small worlds and the simulations take longest, and this order starts them first.
    for test in sorted(reversed(tests), key=lambda test: test.suite != "CacheCoreTests.SmallWorldTests"):
        # The tidy tests spend most of their time on reading the sources, which a process does once.
        label = test.module if test.module == "TidyTests" else test.suite
        # The label names a log, and the seeds run beside the step that has the rest of their suite.
        groups[f"{label} seeds" if "seeds" in test.tags else label].append(test)
    return bundle.run(groups, {**env, "SYNCLINE_TIER": tier}, at_a_time)


def tier_of(test: SwiftTest) -> str:
    """A deep test that the optimised build lacks stays in an earlier tier, so that it cannot drop out unseen."""
    if "deep" in test.tags and test.module in SEARCHING | STORAGE:
        return "deep"
    return "slow" if "slow" in test.tags else "quick"


def clusters(bundle: Bundle, programs: Path, wanted: Callable[[SwiftTest], bool], at_a_time: int) -> list[Result]:
    tests = [test for test in bundle.tests() if test.module in CLUSTER and wanted(test)]
    groups = {f"{test.name} on the {programs.name} program": [test] for test in tests}
    return bundle.run(groups, {"SYNCLINE_BINARY": f"{programs}/syncline", "SYNCLINE_TIER": "slow"}, at_a_time)
