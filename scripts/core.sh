#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# This is `make core`. Arguments, such as --filter LockScript, go to `swift test`, and then slow tests run too.
set -euo pipefail
cd "$(dirname "$0")/.."

if [ $# -eq 0 ]; then
    echo "The tests with the tags .slow and .deep are left to make test-slow and make test-deep."
else
    export SYNCLINE_TIER=${SYNCLINE_TIER:-slow}
fi

# Hundreds of lines about tests that start and pass would bury a failure.
noise='^(◇|➜ .*make test-(slow|deep) runs it|✔ Test ["a-z].* passed after|remark: Incremental compilation)'
scripts/swift.sh core test "$@" 2>&1 | sed -uE "/Test run with/b; /$noise/d"
