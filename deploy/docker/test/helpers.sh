#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The parts of test.sh share these functions.

step() { printf '\n── %4ds  %s\n' "$SECONDS" "$*"; }

# quietly COMMAND…: shows the output only if the command fails.
quietly() { "$@" >"$WORK/output" 2>&1 || { tail -40 "$WORK/output" >&2; fail "This failed: $*"; }; }

# refused TEXT COMMAND…: the command must fail and print the text. Its output is left in OUTPUT.
refused() {
    if OUTPUT=$("${@:2}" 2>&1); then fail "This was not refused: ${*:2}"; fi
    [[ $OUTPUT = *"$1"* ]] || fail "'${*:2}' did not say '$1' but: $OUTPUT"
}

export_free_ports() {
    local assignments
    read -ra assignments < <(python3 -c '
import contextlib, random, socket, sys
def free_ports():
    # These lie below the ports of outgoing connections, so none is taken while its container is down.
    for port in random.sample(range(8_100, 10_000), 500):
        with contextlib.suppress(OSError):
            socket.create_server(("127.0.0.1", port)).close()
            yield port
print(*(f"{name}={port}" for name, port in zip(sys.argv[1:], free_ports())))' "$@")
    export "${assignments[@]}"
}

in_project() { docker "$@" --quiet --filter "label=com.docker.compose.project=$COMPOSE_PROJECT_NAME"; }
containers() { in_project ps --all "$@"; }
container() { containers --filter "label=com.docker.compose.service=$1"; }

remove_project() {
    containers | xargs -r docker rm --force --volumes
    in_project volume ls | xargs -r docker volume rm
    docker volume rm --force "${COMPOSE_PROJECT_NAME}_backups"
    in_project network ls | xargs -r docker network rm
} >/dev/null

# every_container CONDITION: the jq condition holds for all of them. Otherwise this names the others.
every_container() {
    containers | xargs docker inspect | jq -e "map(select(($1) | not).Name) | .[], length == 0"
}

up() {
    quietly compose up --detach "$@"
    eventually 120 "all services are healthy" every_container '.State.Health.Status == "healthy"
        or (.Name | test("tokens")) and .State.Status == "exited" and .State.ExitCode == 0'
}

cli() { compose run --rm -T cli "$@" 2>"$WORK/cli" </dev/null || { cat "$WORK/cli" >&2; false; }; }
scan() { containers | xargs ./scan.py; }
fetch() { curl --silent --show-error --fail-with-body --max-time 30 --noproxy '*' "$@"; }

in_redis() {
    docker exec "$(container redis)" sh -c 'REDISCLI_AUTH=$(cat /run/secrets/redis-password) redis-cli "$@"' - "$@"
}

# api N PRINCIPAL PATH [FLAG…]: asks the node's published port with the token in secrets/PRINCIPAL.token.
api() {
    local port=SYNCLINE_NODE_$1_HTTP_PORT
    fetch --cacert secrets/ca.pem --oauth2-bearer "$(cat "secrets/$2.token")" "https://127.0.0.1:${!port}$3" "${@:4}"
}

# answers CONDITION CURL_ARGUMENT…: the jq condition holds for the answer.
answers() { fetch "${@:2}" | jq -ce "., ($1)"; }
has_series() { answers '.data.result != []' "127.0.0.1:$PROMETHEUS_PORT/api/v1/query" --data-urlencode "query=$1"; }
