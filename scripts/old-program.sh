#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
#   scripts/old-program.sh [--no-build] [COMMIT]
#
# This provides the program of a release as .build-old/syncline-COMMIT. It unpacks syncline-COMMIT.xz if the folder in
# RELEASES has that file, and otherwise builds the commit. Without a commit it provides the last release, which
# the tests of mixed versions need, and links it as .build-old/syncline.
set -euo pipefail
cd "$(dirname "$0")/.."

last_release=551dac1
may_build=true
if [ "${1:-}" = --no-build ]; then may_build=false; shift; fi
commit=${1:-$last_release}
program=.build-old/syncline-$commit
archive=${RELEASES:+$RELEASES/syncline-$commit.xz}

mkdir -p .build-old
[ $# != 0 ] || ln -sfn "syncline-$commit" .build-old/syncline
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
