# SPDX-License-Identifier: Apache-2.0
"""Runs pytest, and reads the results from its JUnit report."""

from collections.abc import Mapping
from pathlib import Path
from xml.etree import ElementTree

from .processes import ROOT, execute, log_path
from .results import Result

VENV = ROOT / ".build-tools/venv/bin"
# Each of the tests' many Python processes would otherwise compile its libraries again.
BYTE_CODE = {"PYTHONPYCACHEPREFIX": str(VENV.parent / "byte-code"), "PYTHONDONTWRITEBYTECODE": ""}


def pytest(label: str, *options: str | Path, env: Mapping[str, str] = {}, venv: Path = VENV) -> list[Result]:
    if not (venv / "pytest").exists():
        return [Result(label, "skipped", detail="pytest is not installed.", is_test=False)]
    report = log_path(label, ".xml")
    words: list[str | Path] = [venv / "python", "-m", "pytest", "--continue-on-collection-errors"]
    ending = execute(label, [*words, f"--junitxml={report}", *options], minutes=40, env={**BYTE_CODE, **env})
    results = [_result(case) for case in ElementTree.parse(report).iter("testcase")] if report.exists() else []
    if ending.status != 0 and all(result.outcome != "failed" for result in results):
        results.append(Result(label, "failed", detail=ending.explanation, is_test=False))
    return results


def _result(case: ElementTree.Element) -> Result:
    name, seconds = f"{case.get('classname')}.py::{case.get('name')}", float(case.get("time", 0))
    if faults := [child.text or child.get("message", "") for child in case if child.tag in ("failure", "error")]:
        return Result(name, "failed", seconds, "\n".join(faults))
    if (skip := case.find("skipped")) is not None:
        return Result(name, "skipped", seconds, skip.get("message", ""))
    return Result(name, "passed", seconds)
