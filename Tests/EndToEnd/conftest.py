# SPDX-License-Identifier: Apache-2.0
"""What every end-to-end test gets: a check of its needs, the older program, and the nodes' logs when it fails."""

import os

import pytest

import harness

EVERY_TEST_NEEDS = ["setpriv", "openssl", "curl", "redis-cli"]


def pytest_sessionstart():
    # A node fills two segments with zeros as it starts. The benchmarks share the harness, and keep the real size.
    harness.Node.default_env = {"SYNCLINE_WAL_SEGMENT_BYTES": "4MiB"}
    if not os.access(harness.program(), os.X_OK):
        raise pytest.UsageError(f"{harness.program()} is missing. Run `make build`, or set SYNCLINE_BINARY.")


def pytest_runtest_setup(item):
    for need in EVERY_TEST_NEEDS + [need for mark in item.iter_markers("needs") for need in mark.args]:
        if reason := harness.lacks(need):
            pytest.skip(reason)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport():
    report = yield
    if report.failed:
        report.sections += [("Logs of the nodes", cluster.report()) for cluster in harness.Cluster.running]
    return report


@pytest.fixture(scope="session")
def old_program():
    return harness.old_program() or pytest.skip("The last release's program is missing. `make old-program` builds it.")
