# SPDX-License-Identifier: Apache-2.0
"""scripts/checks must report every failure and every skip, or a green run would mean nothing."""

import shutil
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from harness import ROOT, old_program, program, run
from scripts.checks import processes, tiers
from scripts.checks.processes import TIMED_OUT, Ending, Progress, command, wait_while_it_advances
from scripts.checks.python_tests import pytest as run_pytest
from scripts.checks.results import Result, allowed_skips, forbid_skips
from scripts.checks.run import Run
from scripts.checks.swift_tests import Bundle, SwiftTest, judged, listed
from scripts.checks.tiers import first_seed, tier_of


@pytest.fixture(autouse=True)
def own_logs(tmp_path, monkeypatch):
    monkeypatch.setattr(processes, "LOGS", tmp_path / "logs")


def outcomes(results):
    return [(result.name, result.outcome) for result in results]


@pytest.mark.parametrize("ci, script, status, last_line", [
    ("", "true", 0, "4 passed, 0 failed, 0 skipped"),
    ("", "[ $1 != ruff ]", 1, "3 passed, 1 failed, 0 skipped"),
    ("", "[ $1 != ruff ] || echo skipped: It is missing.", 0, "3 passed, 0 failed, 1 skipped"),
    ("true", "[ $1 != ruff ] || echo skipped: It is missing.", 1, "3 passed, 1 failed, 0 skipped"),
    ("true", "[ $1 != mypy ] || echo skipped: It is missing.", 0, "3 passed, 0 failed, 1 skipped"),
], ids=["clean", "failure", "skip", "skip in CI", "allowed skip in CI"])
def test_a_run_goes_on_after_a_failure_and_ends_with_the_counts(tmp_path, ci, script, status, last_line):
    shutil.copytree(ROOT / "scripts/checks", tmp_path / "scripts/checks")
    (tmp_path / ".ci").mkdir()
    (tmp_path / ".ci/allowed-skips").write_text("# A comment.\nmy*: It has a reason.\n")
    linter = tmp_path / "scripts/lint.sh"
    linter.write_text(f"#!/bin/sh\n{script}\n")
    linter.chmod(0o755)
    output = run(sys.executable, "-B", "-m", "scripts.checks", "lint", "--only", "^(?!set-up)", cwd=tmp_path,
                 env={"CI": ci}, status=status).stdout
    assert output.splitlines()[-1] == last_line
    assert ("It is missing." in output) == ("skipped" in script)


def test_an_allowed_skip_needs_a_reason_and_excuses_no_failure():
    with pytest.raises(ValueError, match="needs a reason"):
        allowed_skips("test_a.py::test_b")
    allowed = allowed_skips("test_a.py::*: It has a reason.")
    results = [Result("test_a.py::x", "skipped"), Result("test_a.py::y", "failed"), Result("test_b.py::x", "skipped")]
    assert [result.outcome for result in forbid_skips(results, allowed)] == ["skipped", "failed", "failed"]


def test_ci_elsewhere_names_what_it_skips_and_builds_no_release(tmp_path, monkeypatch):
    shutil.copytree(ROOT / "scripts", tmp_path / "scripts")
    (tmp_path / "scripts/setup.sh").write_text("#!/bin/sh\n")
    (tmp_path / "swift").write_text("#!/bin/sh\necho 'Swift version 6.3.99 (swift-6.3.99-RELEASE)'\n")
    (tmp_path / "swift").chmod(0o755)
    monkeypatch.delenv("SYNCLINE_OLD_BINARY", raising=False)
    monkeypatch.setenv("CI", "true")
    monkeypatch.setenv("RELEASES", str(tmp_path / "missing"))
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    monkeypatch.setattr(processes, "LOGS", tmp_path)
    checks = Run()
    checks.command("costs", sys.executable, "-B", "-m", "benchmarks.stages", "--check", "--nodes", program())
    monkeypatch.setattr(processes, "ROOT", tmp_path)
    tiers.set_up_real_processes(checks)
    results = forbid_skips(checks.results, allowed_skips((ROOT / ".ci/allowed-skips").read_text()))
    assert [result.outcome for result in results] == ["skipped", "passed", "skipped"], results
    assert "Swift 6.3.99" in results[0].detail and "551dac1" in results[-1].detail


def test_a_step_that_raises_or_finds_nothing_has_failed():
    checks = Run()
    assert not checks.step("raises", lambda: 1 / 0)
    assert not checks.step("empty", list)
    assert not checks.step("missing", lambda: command("missing", "no-such-program"))
    assert outcomes(checks.results) == [("raises", "failed"), ("empty", "failed"), ("missing", "failed")]


@pytest.mark.parametrize("silent_looks, status, lines", [(2, 0, 50), (3, TIMED_OUT, 1)], ids=["slow", "stuck"])
def test_a_build_shows_its_progress_and_is_ended_only_by_silence(tmp_path, silent_looks, status, lines):
    steps = [f"[{number}/50] Compiling" for number in range(50)]
    output = [text for step in steps for text in [step + "\nremark\n", *[""] * silent_looks]]
    shown = []

    def wait(seconds):
        if not output:
            return 0
        with (tmp_path / "log").open("a") as log:
            log.write(output.pop(0))
        raise subprocess.TimeoutExpired("build", seconds)

    assert wait_while_it_advances(wait, Progress(tmp_path / "log", shown.append), minutes=1) == status
    assert shown == steps[:lines]


@pytest.mark.parametrize("module, tags, tier", [
    ("CacheCoreTests", [], "quick"),
    ("CacheCoreTests", ["slow"], "slow"),
    ("CacheCoreTests", ["slow", "deep"], "deep"),
    ("WireTests", ["slow"], "slow"),
    ("WireTests", ["deep"], "quick"),
])
def test_tags_leave_a_test_only_to_a_tier_that_runs_it(module, tags, tier):
    assert tier_of(SwiftTest(f"{module}.S/a()", frozenset(tags))) == tier


def test_a_step_counts_the_processor_time_of_its_own_processes_and_their_children(tmp_path):
    bundle = Bundle(tmp_path)
    bundle.executable.write_text(
        f"#!/bin/sh\n{sys.executable} -c 'import time\nwhile time.process_time() < 0.5: pass'\nexit\n")
    bundle.executable.chmod(0o755)
    checks = Run()
    checks.step("busy", lambda: bundle.run({"one": [], "two": []}, env={}, at_a_time=2))
    checks.command("idle", "true")
    assert checks.processor_times().splitlines()[1:] == ["     1 s  busy", "     0 s  idle", "     1 s  All steps"]


def test_background_work_ends_before_the_tests_that_run_alone(monkeypatch):
    steps = []
    checks = Run()
    monkeypatch.setattr(checks, "step", lambda name, work: steps.append(name) or True)
    # This work is as late as it can be: it happens when somebody waits for it.
    monkeypatch.setattr(tiers, "beside", lambda work, is_idle: SimpleNamespace(result=work))
    tiers.slow(checks)
    assert {"slow unit tests", "seeds of the simulator", "costs by stage"} < set(steps)
    assert steps[-2:] == ["end-to-end tests that run alone", "cluster tests that run alone"]


def test_the_seeds_share_no_log_with_the_rest_of_their_suite():
    tests = [SwiftTest("SimulationTests.S/a()", {"deep", "seeds"}), SwiftTest("SimulationTests.S/b()", set())]
    bundle = SimpleNamespace(tests=lambda: tests, run=lambda groups, *_: list(groups))
    seeds, rest = (tiers.suites(bundle, "deep", test.__eq__) for test in tests)
    assert len({*seeds, *rest}) == 2


def test_each_commit_has_its_own_seeds(tmp_path, monkeypatch):
    def commit():
        run("git", "-c", "user.name=Test", "-c", "user.email=test@example.invalid", "commit", "--allow-empty",
            "--no-gpg-sign", "--message=Test", cwd=tmp_path)
        return first_seed()

    monkeypatch.setattr(tiers, "ROOT", tmp_path)
    monkeypatch.delenv("SYNCLINE_FIRST_SEED", raising=False)
    run("git", "init", tmp_path)
    assert commit() == first_seed() != commit()
    monkeypatch.setenv("SYNCLINE_FIRST_SEED", "7")
    assert first_seed() == "7"


def test_each_outcome_of_pytest_is_read(tmp_path):
    (tmp_path / "pytest.ini").touch()
    (tmp_path / "test_broken.py").write_text("import no_such_module\n")
    (tmp_path / "test_some.py").write_text(
        "import pytest\ndef test_a(): pass\ndef test_b(): assert False\ndef test_c(): pytest.skip('No tool.')\n")
    results = run_pytest("sample", tmp_path, venv=Path(sys.executable).parent)
    assert [result.outcome for result in results] == ["failed", "passed", "failed", "skipped"]
    assert (results[-1].name, results[-1].detail) == ("test_some.py::test_c", "No tool.")


def event(kind, name, **fields):
    return {"kind": kind, "testID": f"{name}/File.swift:3:5", "instant": {"absolute": 1}, "messages": [], **fields}


def test_a_swift_process_that_crashes_fails_and_names_the_test_that_ran(tmp_path):
    (tmp_path / "log").write_text("Fatal error")
    events = [event("testStarted", "M.S/a()"), event("testEnded", "M.S/a()"), event("testStarted", "M.S/b()")]
    results = judged("M.S", ["M.S/a()", "M.S/b()", "M.S/c()"], events, Ending(132, 1, tmp_path / "log"))
    assert outcomes(results) == [("M.S/a()", "passed"), ("M.S", "failed")]
    assert "2 tests did not finish, and M.S/b() was running" in results[1].detail and "Fatal" in results[1].detail


@pytest.mark.parametrize("middle, outcome", [
    (event("testCaseCancelled", "M.S/a()", _comments=["No tool."]), "skipped"),
    (event("issueRecorded", "M.S/a()", issue={"isFailure": True}, messages=[{"text": "No tool."}]), "failed"),
], ids=["cancelled", "failed"])
def test_one_case_decides_for_its_swift_test(tmp_path, middle, outcome):
    events = [event("testStarted", "M.S/a()"), middle, event("testEnded", "M.S/a()")]
    assert judged("M.S", ["M.S/a()"], events, Ending(0, 1, tmp_path)) == [Result("M.S/a()", outcome, 0, "No tool.")]


def test_a_swift_test_has_the_tags_of_its_suites():
    [test] = listed([{"id": "M.Outer", "kind": "suite", "_tags": [".alone"]}, {"id": "M.Outer/S", "kind": "suite"},
                     {"id": "M.Outer/S/a()/File.swift:3:5", "kind": "function", "_tags": [".quick"]}])
    assert (test, test.suite) == (SwiftTest("M.Outer/S/a()", {"alone", "quick"}), "M.Outer/S")


def test_the_program_under_test_is_refused_as_the_older_one(monkeypatch):
    monkeypatch.setenv("SYNCLINE_OLD_BINARY", program())
    with pytest.raises(AssertionError, match="is the program under test"):
        old_program()
