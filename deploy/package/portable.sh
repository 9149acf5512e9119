#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# portable.sh PROGRAM fails if the program needs a library or a symbol version that RHEL 9 lacks. A wheel's tag
# manylinux_2_34 promises the same.
set -euo pipefail
export LC_ALL=C

declare -A newest=([GLIBC]=2.34 [GLIBCXX]=3.4.29 [CXXABI]=1.3.13 [GCC]=11.0)
headers=$(objdump -p "$1")
lacking=()

while read -r library; do
    case $library in
        libc.so.6 | libm.so.6 | libstdc++.so.6 | libgcc_s.so.1 | ld-linux-*) ;;
        *) lacking+=("$library") ;;
    esac
done < <(awk '$1 == "NEEDED" { print $2 }' <<<"$headers")

# A name without a number, such as GLIBC_ABI_DT_RELR, has no entry above and so is refused.
while read -r name; do
    limit=${newest[${name%_*}]:-}
    [ -n "$limit" ] && printf '%s\n' "${name##*_}" "$limit" | sort --version-sort --check=quiet || lacking+=("$name")
done < <(awk '/^Version References/ { inside = 1 } inside && /^ +0x/ { print $4 }' <<<"$headers")

[ ${#lacking[@]} = 0 ] && exit
echo "package: $1 needs ${lacking[*]}, which RHEL 9 lacks. Build it on Debian 12." \
    "If you did, 'objdump -T' shows which symbols need that." >&2
exit 1
