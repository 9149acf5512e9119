#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# test.sh uses these functions to install and start an engine where none runs.

need_root() { [ "$(id -u)" = 0 ] || fail "you must be root $1"; }

# install_missing tool:package …
install_missing() {
    local pair packages=()
    for pair in "$@"; do command -v "${pair%%:*}" >/dev/null || packages+=("${pair##*:}"); done
    [ ${#packages[@]} -eq 0 ] && return
    need_root "to install ${packages[*]}"
    command -v apt-get >/dev/null || fail "please install: ${packages[*]}"
    { apt-get update -q && DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends "${packages[@]}"; } \
        >"$WORK/apt.log" 2>&1 || { tail -20 "$WORK/apt.log" >&2; fail "cannot install ${packages[*]}"; }
}

start_engine() {
    local driver
    for driver in "" vfs; do
        export DOCKER_HOST=unix://$WORK/docker.sock
        dockerd --host "$DOCKER_HOST" --data-root "$STATE/data" --exec-root "$WORK/exec" --pidfile "$WORK/dockerd.pid" \
            ${driver:+--storage-driver "$driver"} >"$WORK/dockerd.log" 2>&1 &
        ENGINE=$!
        for _ in $(seq 100); do
            docker info >/dev/null 2>&1 && return
            kill -0 "$ENGINE" 2>/dev/null || break
            sleep 0.2
        done
        kill "$ENGINE" 2>/dev/null || true
        wait "$ENGINE" 2>/dev/null || true
        ENGINE=
    done
    tail -20 "$WORK/dockerd.log" >&2
    fail "dockerd does not start here"
}
