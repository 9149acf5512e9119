#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
#   scripts/fuzz.sh SECONDS [TARGET …]
#
# This is `make fuzz`. It runs libFuzzer for that long on each of the named targets of Tests/Fuzz, or on all of them.
set -euo pipefail
cd "$(dirname "$0")/.."

[[ ${1:-} =~ ^[1-9][0-9]*$ ]] || { echo "The time for each target must be a number of seconds above 0." >&2; exit 2; }
seconds=$1
shift
folder=.build-fuzz
program=$folder/debug/Fuzz
export SWIFT_BACKTRACE=enable=no

scripts/swift.sh fuzz build --product Fuzz
if [ "$program" -nt "$folder/seeds" ]; then
    rm -rf "$folder"/seeds{,.new}
    "$program" seeds "$folder/seeds.new"
    mv "$folder/seeds.new" "$folder/seeds"
fi
all=("$folder"/seeds/*)
[ $# -gt 0 ] || set -- "${all[@]##*/}"
for target; do
    [ -d "$folder/seeds/$target" ] || { echo "There is no target $target. Choose from: ${all[*]##*/}" >&2; exit 2; }
done

status=0
for target; do
    log=$folder/$target.log
    mkdir -p "$folder/corpus/$target" "$folder/findings"
    if "$program" "$target" -max_total_time="$seconds" -max_len=4096 -timeout=20 -malloc_limit_mb=256 \
        -dict=Tests/Fuzz/words.txt -artifact_prefix="$folder/findings/$target-" \
        "$folder"/{corpus,seeds}/"$target" >"$log" 2>&1; then
        echo "$target: $(tail -n 1 "$log")"
    else
        status=1
        tail -n 40 "$log" | cut -c 1-300 | swift demangle --simplified
        echo "$target has a finding. Repeat it with: $program $target $(sed -n 's/.*Test unit written to //p' "$log")"
    fi
done
exit $status
