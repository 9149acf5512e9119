#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
#   scripts/swift.sh release|debug|core|planted|coverage|fuzz build|test [ARGUMENTS …]
#
# This runs `swift build` or `swift test` for one of the project's builds. CONTRIBUTING.md says what they are for.
set -euo pipefail
cd "$(dirname "$0")/.."

usage() {
    echo "usage: scripts/swift.sh release|debug|core|planted|coverage|fuzz build|test [ARGUMENTS …]" >&2
    exit 2
}
[ $# -ge 2 ] || usage
name=$1 verb=$2
shift 2
folder=$PWD/.build-$name
flags=()

toolchain() { dirname "$(readlink -f "$(command -v swift)")"; }

swiftc_flags() { for flag in "$@"; do flags+=(-Xswiftc "$flag"); done; }

# These flags make a build of the tests quicker, and of no use to a debugger.
lean() {
    flags+=(-debug-info-format none --disable-xctest --enable-swift-testing)
    swiftc_flags -use-ld=lld -index-ignore-system-modules
}

# Whole modules compile a quarter faster than batches of files, but a changed line then costs its whole module.
whole_modules() {
    swiftc_flags -whole-module-optimization -disable-batch-mode -no-emit-module-separately-wmo -num-threads 2
}

# A part of the package gets a root of links. At the real root SwiftPM would rewrite Package.resolved for it.
select_part() {
    local root=$folder/syncline
    mkdir -p "$root"
    [ -e "$root/Package.swift" ] || ln -sf ../../{Sources,Tests,docs,examples,Package.swift} "$root"
    export SYNCLINE_PART=$name
    flags+=(--package-path "$root" --scratch-path "$folder" --traits PlantedBugs)
}

# Whoever names a compiler gets that one.
precompile_headers() {
    SYNCLINE_CLANG=$(toolchain)/clang
    [ -z "${CC:-}" ] && [ -x "$SYNCLINE_CLANG" ] || return 0
    export SYNCLINE_CLANG CC=$PWD/scripts/clang.sh
}

case $name in
    # Backtraces and profiles need only the lines, and the rest of the debug information is slow to make.
    release)
        flags+=(-c release -debug-info-format none)
        swiftc_flags -gline-tables-only
        # The manifest cannot give this flag to NIO, whose checks are a fifth of a lone GET. Debug builds keep them.
        swiftc_flags -enforce-exclusivity=unchecked
        precompile_headers
        ;;
    # Outside CI this has no flags, so it shares its work with a plain `swift build` or `swift test`.
    debug)
        if [ -n "${CI:-}" ]; then
            lean
            precompile_headers
            whole_modules
        fi
        ;;
    # The counters lie in a mapped file, so that a node keeps them when it is killed.
    coverage)
        lean
        precompile_headers
        flags+=(--scratch-path "$folder")
        swiftc_flags -profile-generate -profile-coverage-mapping -Xllvm -runtime-counter-relocation
        ;;
    core)
        lean
        select_part
        whole_modules
        ;;
    fuzz)
        lean
        select_part
        precompile_headers
        whole_modules
        ;;
    planted)
        lean
        select_part
        precompile_headers
        flags+=(-c release)
        swiftc_flags -enable-testing
        ;;
    *) usage ;;
esac

# The compilers spend a tenth of their time in glibc's allocator. Tests keep its defaults, which the program gets.
allocator=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864:glibc.malloc.tcache_count=512
[ "$verb" != build ] || export GLIBC_TUNABLES=${GLIBC_TUNABLES:-$allocator}

# A process that crashes must end at once, not after minutes in the crash reporter.
SWIFT_BACKTRACE=${SWIFT_BACKTRACE:-enable=no} exec swift "$verb" "${flags[@]}" "$@"
