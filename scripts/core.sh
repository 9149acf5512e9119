#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# This is `make core`. Arguments, such as --filter LockScript, go to `swift test` and replace the selection below.
set -euo pipefail
cd "$(dirname "$0")/.."

# These tests are left out here. `make test` runs them whole.
skipped=(
    # They search or compare for seconds to minutes in a debug build.
    SmallWorld '[dD]ifferential' EvictionTraceTests DistributionTests LinearizabilityRandomTests RandomClusterTests
    'ScenarioTests/(?!mix|coverage)' 'CacheCodecTests/(anyCommand|roundTrips)' BackingStoreHomeTests/random
    CallGroupTests/equivalence StoreModelTests/model QueueIndexTests/table 'RaftCoreTests\.PlantedBugTests'
    # They fill a lot of memory, which is just as slow.
    'LineLimitTests/(accounting|churn|metadata|sizes)' OperationTests/setRange QueueRuleTests/memory
    QueueReplicaTests/sweptSnapshot ColdArenaTests/churn
    # They start the program syncline-sim, which needs a package.
    'SimulationTests\.(Replay|PlantedBug)Tests'
)
if [ $# -eq 0 ]; then
    echo "The simulator runs one seed, and the slow tests listed in scripts/core.sh are left to make test."
    export SYNCLINE_SIM_SEEDS=1
    set -- --skip "$(IFS='|'; echo "${skipped[*]}")"
fi

# Hundreds of lines about tests that start and pass would bury a failure.
noise='^(◇|✔ Test ["a-z].* passed after|remark: Incremental compilation)'
scripts/swift.sh core test "$@" 2>&1 | sed -uE "/Test run with/b; /$noise/d"
