#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
#   scripts/swift.sh core|test|planted build|test [ARGUMENTS …]
#
# This runs `swift build` or `swift test` for one of the three builds that serve tests. Each has one set of flags and
# its own folder, .build-NAME, so switching between them compiles nothing again. The program that users get is the
# plain `swift build -c release` in .build.
set -euo pipefail
cd "$(dirname "$0")/.."

usage() { echo "usage: scripts/swift.sh core|test|planted build|test [ARGUMENTS …]" >&2; exit 2; }
[ $# -ge 2 ] || usage
name=$1 verb=$2
shift 2
flags=(--scratch-path "$PWD/.build-$name" --disable-xctest --enable-swift-testing -debug-info-format none)

# A part of the package gets a root of links. At the real root SwiftPM would rewrite Package.resolved for it.
select_part() {
    local root=.build-$name/syncline
    mkdir -p "$root"
    [ -e "$root/Package.swift" ] || ln -sf ../../{Sources,Tests,docs,Package.swift} "$root"
    export SYNCLINE_PART=$name
    flags+=(--package-path "$root" --traits PlantedBugs)
}

case $name in
    # Whole modules compile faster than batches of files, and nobody reads an index of the system's modules.
    core)
        select_part
        for flag in -whole-module-optimization -disable-batch-mode -no-emit-module-separately-wmo -num-threads 2 \
            -index-ignore-system-modules; do flags+=(-Xswiftc "$flag"); done
        export SYNCLINE_STRICT=0 SYNCLINE_TESTING=0
        ;;
    test) flags+=(-c release); export SYNCLINE_STRICT=1 SYNCLINE_TESTING=1 ;;
    planted) select_part; flags+=(-c release); export SYNCLINE_STRICT=1 SYNCLINE_TESTING=0 ;;
    *) usage ;;
esac

# A process that crashes must end at once, not after minutes in the crash reporter.
SWIFT_BACKTRACE=${SWIFT_BACKTRACE:-enable=no} exec swift "$verb" "${flags[@]}" "$@"
