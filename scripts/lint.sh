#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
#   scripts/lint.sh ruff|mypy|shellcheck|swift-format|format
#
# This runs one linter over the whole tree, or with `format` rewrites the Swift files. `make lint` runs all linters.
set -euo pipefail
cd "$(dirname "$0")/.."
PATH=$PWD/.build-tools/venv/bin:$PATH

need() { command -v "$1" >/dev/null || { echo "skipped: $1 is not installed."; exit; }; }

swift_files=(--recursive --parallel Package.swift Sources Tests examples/swift/{Package.swift,Sources}
    benchmarks/runs/shop/{Package.swift,Sources})
# Python that was written with type annotations. Tests need none.
typed=(scripts/checks deploy/package/dependencies.py)

case ${1:-} in
    ruff) need ruff; ruff check --quiet ;;
    mypy)
        need mypy
        export MYPY_CACHE_DIR=.build-tools/venv/mypy-cache
        mypy --strict "${typed[@]}"
        mypy --strict clients/python/src examples/*/*.py
        # These use the tests' harness, which has no annotations.
        mypy --strict --ignore-missing-imports --explicit-package-bases \
            benchmarks/runs/{soak_run,stall_run,cache_figures,frameworks,sqs_run,sqs_figures,lock_figures,languages}.py \
            benchmarks/runs/{applications,workers,members,collection_figures,valkey_tests,s3_run}.py \
            benchmarks/runs/sqs_clients/*.py
        mypy --strict --ignore-missing-imports benchmarks/runs/programs/*.py
        mypy --strict --follow-imports=silent --package benchmarks.stages --package benchmarks.sweep \
            --module benchmarks.compare.delay --module benchmarks.compare.bench \
            --module benchmarks.compare.servers.majority
        ;;
    shellcheck)
        need shellcheck
        # Scripts are found by their first line, because some of them have no extension.
        git grep --no-index --exclude-standard -nIE '^(#!.*[/ ](ba)?sh$|# shellcheck shell=)' | sed -n 's/:1:#.*//p' \
            | xargs -d '\n' shellcheck --external-sources --source-path=SCRIPTDIR --exclude=SC1091,SC2015,SC2016
        ;;
    swift-format) swift format lint --strict "${swift_files[@]}" ;;
    format) swift format --in-place "${swift_files[@]}" ;;
    *) echo "usage: scripts/lint.sh ruff|mypy|shellcheck|swift-format|format" >&2; exit 2 ;;
esac
