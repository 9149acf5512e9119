# SPDX-License-Identifier: Apache-2.0
"""Checks how `make bench-stages` reads profiles, divides them into stages, and judges the sums."""

import json

import pytest

from benchmarks.stages import __main__ as stages, nodes, symbols
from benchmarks.stages.callgrind import Profile
from benchmarks.stages.costs import Cost, check, sums
from harness import same

# The front end and the turn allocate through the runtime, and only the turn retains.
PROFILE = """events: Ir

ob=(1) /bin/syncline
fn=(1) $s20SynclineRESPFrontEnd7HandlerC4read7NIOCore
0 100
cfn=(2) swift_allocObject
calls=6 0
0 900
+1 20
fn=(3) $sSa6append14SynclineEngine9ShardLoopC15SynclineReplica
0 40
cfn=(2)
calls=2 0
* 300
cfn=(4) swift_retain
calls=10 0
0 50
fn=(2)
0 400
cob=(2) /lib/libc.so.6
cfn=(5) malloc
calls=8 0
0 800
fn=(4)
0 50
ob=(2)
fn=(5)
0 800
ob=(3) /data/clock.so
fn=(6) epoll_wait
0 7000
totals: 8410
"""
BASELINE = {"SET, 1 at a time": {"instructions": 10_000, "retains": 100.0, "mallocs": 0.1}}


def costs(*figures, together=1):
    return {("SET", together): {"one": Cost(*figures), "other": Cost(1000, 0, 0)}}


def test_a_profile_is_divided_into_stages():
    profile = Profile()
    profile.add(PROFILE.splitlines())
    same({stage: cost for stage, cost in symbols.costs_by_stage(profile, operations=2).items() if any(cost)},
         {"front end": (60, 0, 3), "turn": (20, 5, 1), symbols.RUNTIME: (225, 0, 0), symbols.LIBRARY: (400, 0, 0)})


@pytest.mark.parametrize("first, second, risen", [
    (costs(9200, 102, 0.5), None, []),
    (costs(5000, 50, 0), None, []),
    (costs(9201, 100, 0.1), costs(9201, 100, 0.1), ["SET, 1 at a time: 10,201 instructions instead of 10,000"]),
    (costs(9000, 102.1, 0.1), costs(9000, 103, 0.1), ["SET, 1 at a time: 102.1 retains instead of 100.0"]),
    (costs(9000, 100, 1.1), costs(9000, 100, 1.1), ["SET, 1 at a time: 1.1 mallocs instead of 0.1"]),
    (costs(9900, 100, 0.1), costs(9000, 200, 0.1), []),
    (costs(0, 0, 0, together=2), costs(0, 0, 0, together=2),
     ["SET, 2 at a time: 1,000 instructions instead of 0"]),
], ids=["tolerated", "fallen", "instructions", "retains", "mallocs", "only-once", "unknown"])
def test_a_rise_fails_if_it_is_seen_twice(first, second, risen):
    same(check(BASELINE, first, lambda: second), risen)


def test_the_sums_are_rounded_for_the_baseline():
    same(sums(costs(234.4, 2, 0.26, together=16)),
         {"SET, 16 at a time": {"instructions": 1234, "retains": 2, "mallocs": 0.3}})


def test_the_baseline_has_each_cell():
    same(len(json.loads(stages.BASELINE.read_text())["sums"]), len(nodes.CELLS))
