# SPDX-License-Identifier: Apache-2.0
"""Checks how `make bench-stages` reads profiles, divides them into stages, and judges the sums."""

import pytest

from benchmarks.compare.servers.base import compile_c
from benchmarks.stages import __main__ as stages, cores, nodes, symbols
from benchmarks.stages.callgrind import Profile
from benchmarks.stages.costs import Cost, Table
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
# It stands in for stage-bench, with one stage that takes some thousand instructions for each operation.
STAGE_BENCH = r"""
#include <stdio.h>
#include <stdlib.h>
__attribute__((noinline)) void work(void) { for (volatile int step = 0; step < 1000; step++) continue; }
__attribute__((noinline)) void stage_begin(void) { work(); }
int main(int count, char **words) {
    for (int left = atoi(words[3]); left > 0; left--) stage_begin();
    if (count > 4) printf("begin\t%d\t%s\tthe beginning\n", 3 * atoi(words[3]), words[3]);
}
"""
TABLE = Table("Nodes", decimals=1, slack=0.5)
PAGE = "Before\n\n| Nodes | At a time |\n|---|---|\n| SET | 1 | 10,000 | 100.0 | 0.1 |\n\n| Other |\n|---|\n| row |\n"


def costs(*figures, together=1):
    return {("SET", together): {"one": Cost(*figures), "other": Cost(1000, 0, 0)}}


def test_a_profile_is_divided_into_stages():
    profile = Profile()
    profile.add(PROFILE.splitlines())
    same({stage: cost for stage, cost in symbols.costs_by_stage(profile, operations=2).items() if any(cost)},
         {"front end": (60, 0, 3), "turn": (20, 5, 1), symbols.RUNTIME: (225, 0, 0), symbols.LIBRARY: (400, 0, 0)})


@pytest.mark.needs("c-compiler", "valgrind")
def test_a_stage_of_the_cores_includes_what_it_calls(tmp_path):
    (tmp_path / "main.c").write_text(STAGE_BENCH)
    compile_c(tmp_path, tmp_path / "stage-bench")
    instructions, *counts = cores.measure_cell(tmp_path / "stage-bench", "SET", 1)["the beginning"]
    assert 3000 < instructions < 10_000, instructions
    same(counts, [3, 1])


@pytest.mark.parametrize("first, second, risen", [
    (costs(9200, 102, 0.5), None, []),
    (costs(5000, 50, 0), None, []),
    (costs(9201, 100, 0.1), costs(9201, 100, 0.1), ["Nodes: SET, 1 at a time: 10,201 instructions instead of 10,000"]),
    (costs(9000, 102.1, 0.1), costs(9000, 103, 0.1), ["Nodes: SET, 1 at a time: 102.1 retains instead of 100.0"]),
    (costs(9000, 100, 1.1), costs(9000, 100, 1.1), ["Nodes: SET, 1 at a time: 1.1 mallocs instead of 0.1"]),
    (costs(9900, 100, 0.1), costs(9000, 200, 0.1), []),
    (costs(0, 0, 0, together=2), costs(0, 0, 0, together=2),
     ["Nodes: SET, 2 at a time: 1,000 instructions instead of 0"]),
], ids=["tolerated", "fallen", "instructions", "retains", "mallocs", "only-once", "unknown"])
def test_a_rise_fails_if_it_is_seen_twice(first, second, risen):
    same(TABLE.check(PAGE, first, lambda: second), risen)


def test_writing_replaces_the_rows_of_one_table():
    same(TABLE.write(PAGE, costs(234.4, 2, 0.26, together=16)),
         PAGE.replace("| 1 | 10,000 | 100.0 | 0.1 |", "| 16 | 1,234 | 2.0 | 0.3 |"))


def test_the_page_has_a_row_for_each_cell():
    page = stages.PAGE.read_text()
    same([table.find_rows(page)["rows"].count("\n") for table in (nodes.TABLE, cores.TABLE)],
         [len(nodes.CELLS), len(cores.WORKLOADS) * len(cores.TOGETHER)])
