#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# This runs everything that must hold, the quick checks first. The tests are optimised like the program that users get.
set -euo pipefail
cd "$(dirname "$0")/.."

step() { printf '\n── %ds  %s\n' "$SECONDS" "$*"; }

step "set-up"
scripts/setup.sh test

step "formatting"
make --no-print-directory lint

step "make core, which also runs the checks that only debug builds have"
scripts/core.sh
# No other build of the tests has Raft's planted bugs.
scripts/core.sh --filter '^RaftCoreTests\.PlantedBugTests'

step "build"
scripts/swift.sh test build --build-tests

step "build of the simulator with planted bugs, which the tests require it to find"
scripts/swift.sh planted build --product syncline-sim

step "costs of replicated operations, against docs/PERFORMANCE.md"
scripts/bench-stages.py .build-test/release/stage-bench --check

# These run apart, because a test that computes for seconds would hold up those that have deadlines on sockets.
computing='^(PrimitivesTests|CChecksumTests|RaftCoreTests|LockCoreTests|QueueCoreTests|PlacementCoreTests|CacheCoreTests|ReplicaTests'
computing+='|AccessCoreTests|WireTests|StorageTests|SimulationTests|TidyTests)\.'

step "unit and simulation tests"
SYNCLINE_SIM_PLANTED=$PWD/.build-planted/release/syncline-sim \
    scripts/swift.sh test test --skip-build --filter "$computing"

# These run four at a time, because hundreds that start at once would make each other time out.
step "tests of the front ends, the links, the client and the command line"
SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH=4 \
    scripts/swift.sh test test --skip-build --skip "$computing" --skip '^ClusterTests\.'

# These run one by one, so that other tests do not disturb the elections and timeouts of real processes.
step "cluster tests, on real processes"
SYNCLINE_BINARY=$PWD/.build-test/release/syncline \
    scripts/swift.sh test test --skip-build --no-parallel --filter '^ClusterTests\.'

step "all tests passed"
