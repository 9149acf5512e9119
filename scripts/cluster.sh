#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# This runs three nodes on this machine, on ports 7700–7722, with their data and logs under data/.
#
#   scripts/cluster.sh             until Ctrl-C
#   scripts/cluster.sh COMMAND …   while the command runs, on data of their own
#
# With PROTECTED=DIR it runs the nodes that `syncline init DIR` wrote, with their data and logs in that folder.
set -euo pipefail
cd "$(dirname "$0")/.."

SYNCLINE=${SYNCLINE_BINARY:-.build/release/syncline}
# A node refuses variables it does not know.
unset SYNCLINE_BINARY SYNCLINE_STRICT
[ -x "$SYNCLINE" ] || { echo "cluster: $SYNCLINE does not exist; run: make build" >&2; exit 1; }

PROTECTED=${PROTECTED:-}
NAMES=(node-0 node-1 node-2)
PEERS=node-0=127.0.0.1:7702,node-1=127.0.0.1:7712,node-2=127.0.0.1:7722
if [ -n "$PROTECTED" ]; then
    if [ ! -f "$PROTECTED/client.env" ]; then
        echo "cluster: $PROTECTED holds no cluster; run: $SYNCLINE init $PROTECTED" >&2
        exit 1
    fi
    NAMES=()
    for file in "$PROTECTED"/*/node.conf; do NAMES+=("$(basename "$(dirname "$file")")"); done
    # The variables of a client would override the nodes' settings files.
    unset SYNCLINE_TLS SYNCLINE_TLS_CA SYNCLINE_AUTH_TOKEN
fi
unset SYNCLINE_ENDPOINTS SYNCLINE_HTTP

TEMPORARY=
if [ $# -gt 0 ]; then TEMPORARY=$(mktemp -d); fi
DATA=${TEMPORARY:-${PROTECTED:-$PWD/data}}
mkdir -p "$DATA"
NODES=()

finish() {
    trap - EXIT INT TERM
    [ ${#NODES[@]} -eq 0 ] || kill "${NODES[@]}" 2>/dev/null || true
    wait || true
    [ -z "$TEMPORARY" ] || rm -rf "$TEMPORARY"
}
trap finish EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

# This replaces the shell with the program, in the environment of the node with the given number.
as_node() {
    local name=${NAMES[$1]}
    if [ -n "$PROTECTED" ]; then
        export SYNCLINE_CONFIG=$PROTECTED/$name/node.conf SYNCLINE_DATA_DIR=$DATA/$name-data
    else
        export SYNCLINE_PEERS=$PEERS SYNCLINE_DATA_DIR=$DATA/$name \
            SYNCLINE_CLIENT_PORT=77${1}0 SYNCLINE_HTTP_PORT=77${1}1 SYNCLINE_PEER_PORT=77${1}2
    fi
    exec "$SYNCLINE" "${@:2}"
}

for number in "${!NAMES[@]}"; do
    as_node "$number" node --node-id "${NAMES[$number]}" >>"$DATA/${NAMES[$number]}.log" 2>&1 &
    NODES+=("$!")
done

for number in "${!NAMES[@]}"; do
    deadline=$((SECONDS + 30))
    until (as_node "$number" health --ready) >/dev/null 2>&1; do
        if [ "$SECONDS" -ge "$deadline" ] || ! kill -0 "${NODES[$number]}" 2>/dev/null; then
            echo "cluster: ${NAMES[$number]} is not ready. Its log ends with:" >&2
            tail -20 "$DATA/${NAMES[$number]}.log" >&2
            exit 1
        fi
        sleep 0.1
    done
done

if [ $# -gt 0 ]; then
    export SYNCLINE_ENDPOINTS=127.0.0.1:7700,127.0.0.1:7710,127.0.0.1:7720
    if [ -n "$PROTECTED" ]; then source "$PROTECTED/client.env"; fi
    "$@"
elif [ -n "$PROTECTED" ]; then
    cat <<TEXT
The nodes are up with TLS and tokens; logs are in $PROTECTED/*.log. Try, from another terminal:
  source $(printf %q "$PROTECTED/client.env")
  $SYNCLINE cluster status
Ctrl-C stops them.
TEXT
    wait
else
    cat <<TEXT
Three nodes are up; logs are in data/node-*.log. Try, from another terminal:
  redis-cli -p 7700 SESSION.OPEN TTL 60000
  curl -s http://127.0.0.1:7711/v1/cluster/shards
  $SYNCLINE lock build --endpoint 127.0.0.1:7720 -- sleep 10
Ctrl-C stops them.
TEXT
    wait
fi
