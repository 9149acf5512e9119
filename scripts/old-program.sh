#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
#   scripts/old-program.sh [--no-build] [COMMIT]
#
# This provides the program of a release as .build-old/syncline-COMMIT. It unpacks syncline-COMMIT.xz if the folder in
# RELEASES has that file, and otherwise builds the commit. Without a commit it provides what the tests of mixed
# versions need: the last release, linked as .build-old/syncline, and the releases of feature levels 3 and 5.
set -euo pipefail
cd "$(dirname "$0")/.."

last_release=551dac1
earlier_releases=(fb1f45c a4bfde6)
may_build=true
options=()
if [ "${1:-}" = --no-build ]; then may_build=false; options=("$1"); shift; fi
commit=${1:-$last_release}
program=.build-old/syncline-$commit
archive=${RELEASES:+$RELEASES/syncline-$commit.xz}

mkdir -p .build-old
if [ $# = 0 ]; then
    for release in "${earlier_releases[@]}"; do scripts/old-program.sh "${options[@]}" "$release"; done
    ln -sfn "syncline-$commit" .build-old/syncline
fi
[ ! -x "$program" ] || exit 0
if [ -f "$archive" ]; then
    xz --decompress --stdout "$archive" >"$program.new"
elif $may_build; then
    source=.build-old/source-$commit
    mkdir -p "$source"
    git archive "$commit" | tar -x -C "$source"
    swift build -c release --static-swift-stdlib -debug-info-format none --package-path "$source" --product syncline
    cp "$source/.build/release/syncline" "$program.new"
    rm -rf "$source"
else
    echo "skipped: The program of $commit is missing. \`make old-program\` builds it."
    exit
fi
chmod +x "$program.new"
mv "$program.new" "$program"
