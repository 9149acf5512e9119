#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
#   scripts/swift.sh release|test|core|planted|coverage build|test [ARGUMENTS …]
#
# This runs `swift build` or `swift test` for one of the project's builds. Each has one set of flags and its own folder,
# so switching between them compiles nothing again. CONTRIBUTING.md says what they are for.
set -euo pipefail
cd "$(dirname "$0")/.."

usage() { echo "usage: scripts/swift.sh release|test|core|planted|coverage build|test [ARGUMENTS …]" >&2; exit 2; }
[ $# -ge 2 ] || usage
name=$1 verb=$2
shift 2
folder=$PWD/.build-$name
[ "$name" != release ] || folder=$PWD/.build
flags=(--scratch-path "$folder" -debug-info-format none)

toolchain() { dirname "$(readlink -f "$(command -v swift)")"; }

swiftc_flags() { for flag in "$@"; do flags+=(-Xswiftc "$flag"); done; }

for_tests() {
    flags+=(--disable-xctest --enable-swift-testing)
    swiftc_flags -use-ld=lld -index-ignore-system-modules
    export SYNCLINE_STRICT=1 SYNCLINE_TESTING=1
}

# Whole modules compile a quarter faster than batches of files, but a changed line then costs its whole module.
whole_modules() {
    swiftc_flags -whole-module-optimization -disable-batch-mode -no-emit-module-separately-wmo -num-threads 2
}

# A part of the package gets a root of links. At the real root SwiftPM would rewrite Package.resolved for it.
select_part() {
    local root=$folder/syncline
    mkdir -p "$root"
    [ -e "$root/Package.swift" ] || ln -sf ../../{Sources,Tests,docs,Package.swift} "$root"
    export SYNCLINE_PART=$name
    flags+=(--package-path "$root" --traits PlantedBugs)
}

# Whoever names a compiler gets that one.
precompile_headers() {
    SYNCLINE_CLANG=$(toolchain)/clang
    [ -z "${CC:-}" ] && [ -x "$SYNCLINE_CLANG" ] || return 0
    export SYNCLINE_CLANG CC=$PWD/scripts/clang.sh
}

# The driver looks for its libraries beside the compiler, so the stand-in gets a toolchain's layout.
spare_cold_modules() {
    SYNCLINE_FRONTEND=$(toolchain)/swift-frontend
    [ -x "$SYNCLINE_FRONTEND" ] || return 0
    export SYNCLINE_FRONTEND SWIFT_DRIVER_SWIFT_FRONTEND_EXEC=$folder/toolchain/bin/swift-frontend
    install -CD scripts/frontend.sh "$SWIFT_DRIVER_SWIFT_FRONTEND_EXEC"
    ln -sfn "$(toolchain)/../lib" "$folder/toolchain/lib"
}

case $name in
    # Backtraces and profiles need only the lines, and the rest of the debug information is slow to make.
    release)
        flags+=(-c release)
        swiftc_flags -gline-tables-only
        precompile_headers
        export SYNCLINE_STRICT=0 SYNCLINE_TESTING=0
        spare_cold_modules
        ;;
    test)
        for_tests
        precompile_headers
        [ -z "${CI:-}" ] || whole_modules
        ;;
    # The counters lie in a mapped file, so that a node keeps them when it is killed.
    coverage)
        for_tests
        precompile_headers
        swiftc_flags -profile-generate -profile-coverage-mapping -Xllvm -runtime-counter-relocation
        ;;
    core)
        for_tests
        select_part
        whole_modules
        export SYNCLINE_STRICT=0
        ;;
    planted)
        for_tests
        select_part
        spare_cold_modules
        flags+=(-c release)
        SYNCLINE_QUICK_FILES=$(grep -l @Test Tests/*/*.swift | xargs grep -LE '\.slow|PLANTED_BUGS|DEBUG')
        export SYNCLINE_QUICK_FILES
        ;;
    *) usage ;;
esac

# The compilers spend a tenth of their time in glibc's allocator. Tests keep its defaults, which the program gets.
allocator=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864:glibc.malloc.tcache_count=512
[ "$verb" != build ] || export GLIBC_TUNABLES=${GLIBC_TUNABLES:-$allocator}

# A process that crashes must end at once, not after minutes in the crash reporter.
SWIFT_BACKTRACE=${SWIFT_BACKTRACE:-enable=no} exec swift "$verb" "${flags[@]}" "$@"
