#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# This runs everything that must hold. The tests are optimised like the program that users get.
#
# A build keeps only one core busy for much of its time, and tests of real processes mostly wait. So a second line of
# work runs beside each of them, on whatever processor time they leave.
set -euo pipefail
cd "$(dirname "$0")/.."

step() { printf '\n── %ds  %s\n' "$SECONDS" "$*"; }

# The output is held back until `finish_beside`, and a failure here ends whatever still runs.
output=$(mktemp)
beside=
trap '[ -z "$beside" ] || kill -- -"$beside" 2>/dev/null || true; rm -f "$output"' EXIT
start_beside() {
    set -m
    (chrt --idle --pid 0 "$BASHPID"; "$1") > "$output" 2>&1 < /dev/null &
    beside=$!
    set +m
}
finish_beside() {
    local status=0
    wait "$beside" || status=$?
    beside=
    cat "$output"
    return "$status"
}

core() {
    step "make core, which also runs the checks that only debug builds have"
    scripts/core.sh
    # No other build of the tests has Raft's planted bugs.
    scripts/core.sh --filter '^RaftCoreTests\.PlantedBugTests'
}

# Nothing is built here, so two runs may share the folder.
run_tests() { scripts/swift.sh test test --skip-build --ignore-lock "$@"; }

# These have no deadlines. In one process with the others they would hold up those that wait on sockets.
computing='^(PrimitivesTests|CChecksumTests|RaftCoreTests|LockCoreTests|QueueCoreTests|PlacementCoreTests|CacheCoreTests|ReplicaTests'
computing+='|AccessCoreTests|ScriptCoreTests|WireTests|SimulationTests|TidyTests)\.'
unit_and_simulation() {
    step "build of the simulator with planted bugs, which the tests require it to find"
    scripts/swift.sh planted build --product syncline-sim

    step "unit and simulation tests"
    SYNCLINE_SIM_PLANTED=$PWD/.build-planted/release/syncline-sim run_tests --filter "$computing"
}

step "set-up"
scripts/setup.sh test

step "formatting"
make --no-print-directory lint

start_beside core
step "build"
scripts/swift.sh test build --build-tests

step "costs of replicated operations, against docs/PERFORMANCE.md"
scripts/bench-stages.py .build-test/release/stage-bench --check

# These would hold up the syncs of real processes.
step "tests of storage"
run_tests --filter '^StorageTests\.'
finish_beside

start_beside unit_and_simulation
# These run four at a time, because hundreds that start at once would make each other time out.
step "tests of the front ends, the links, the client and the command line"
SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH=4 run_tests --skip "$computing" --skip '^(Storage|Cluster)Tests\.'

# These run one by one, so that other tests do not disturb the elections and timeouts of real processes.
step "cluster tests, on real processes"
SYNCLINE_BINARY=$PWD/.build-test/release/syncline run_tests --no-parallel --filter '^ClusterTests\.'
finish_beside

step "all tests passed"
