#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The scripts of this folder share these functions.

# The Dockerfile needs BuildKit, which Docker before 23 uses only when it is asked to.
export DOCKER_BUILDKIT=1

fail() { printf '%s: %s\n' "${0##*/}" "$*" >&2; exit 1; }

# usage STATUS: prints the comment at the top of the script, which must be in the working directory, and exits.
usage() { sed -n '4,/^[^#]/s/^# \{0,1\}//p' "${0##*/}"; exit "$1"; }

compose() {
    if docker compose version >/dev/null 2>&1; then docker compose "$@"
    elif command -v docker-compose >/dev/null; then docker-compose "$@"
    else fail "Docker Compose is not installed; see https://docs.docker.com/compose/install/."; fi
}

# eventually SECONDS WHAT COMMAND…: repeats the command until it succeeds, and leaves what it printed in OUTPUT.
eventually() {
    local limit=$(($1 + SECONDS)) what=$2
    shift 2
    until OUTPUT=$("$@" 2>&1); do
        [ "$SECONDS" -lt "$limit" ] || { echo "$OUTPUT" >&2; fail "This did not happen in time: $what."; }
        sleep 0.2
    done
}
