#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# This checks every Python file with ruff and every shell script with shellcheck.
set -euo pipefail
cd "$(dirname "$0")/.."
PATH=$PWD/.build-venv/bin:$PATH

have() { command -v "$1" >/dev/null || { echo "lint: $1 is not installed, so its checks are skipped." >&2; false; }; }

if have ruff; then ruff check --quiet; fi
if have shellcheck; then
    # Scripts are found by their first line, because some of them have no extension.
    git grep --no-index --exclude-standard -nIE '^(#!.*[/ ](ba)?sh$|# shellcheck shell=)' | sed -n 's/:1:#.*//p' \
        | xargs -d '\n' shellcheck --external-sources --source-path=SCRIPTDIR --exclude=SC1091,SC2015,SC2016
fi
