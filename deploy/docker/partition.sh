#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# This cuts one node of the running cluster off the network. It shows that the others elect leaders and go on while that
# node refuses work, attaches it again, and compares the state of all three. It exits with 1 if any of that fails.
#
#   partition.sh [node-0|node-1|node-2]
#
# It uses names that begin with "partition-demo". COMPOSE_PROJECT_NAME selects another project.
set -euo pipefail
cd "$(dirname "$0")"
. ./common.sh
case ${*:-node-0} in node-[012]) ;; -h | --help) usage 0 ;; *) usage 64 >&2 ;; esac
TIMEOUT_SECONDS=60
COMPARISONS=10
NAME=partition-demo
VALUE=written-at-$(date +%T)

step() { printf '\n── %s\n' "$*"; }
variable() { docker inspect -f '{{range .Config.Env}}{{println .}}{{end}}' "$1" | sed -n "s/^SYNCLINE_$2=//p"; }
serves() { local list; list=$(variable "${containers[$1]}" SERVE); [[ ${list:-$2} = *$2* ]]; }

# on N ARGUMENT…: runs the command line inside the node's container, where it needs no network.
on() { docker exec ${token:+--env "SYNCLINE_AUTH_TOKEN_FILE=$token"} "${containers[$1]}" syncline "${@:2}"; }

# state N: prints each shard's number, leader, term, applied index, sessions and locks.
state() { on "$1" cluster shards | awk 'NR > 1 { print $1, $2, $4, $7, $8, $9 }'; }

leaders() {
    state "$1" | awk '{ count[$2]++ } END { for (node in count) print node " leads " count[node] " shards." }' | sort
}

has_elected() {
    local lines
    lines=$(leaders "$1") && echo "$lines" && [[ $lines != *node-$cut* && $lines != *none* ]]
}

is_unready() { on "$1" health >/dev/null && ! on "$1" health --ready; }

# write N NAME: makes a change in a service that the node serves.
write() {
    if serves "$1" cache; then on "$1" cache set "$2" "$VALUE" --ttl 10m >/dev/null && echo "It stored '$VALUE'."
    elif serves "$1" locks; then on "$1" lock "$2" --wait 2s -- sh -c 'echo "It granted the token $SYNCLINE_TOKEN."'
    else on "$1" queue publish "$2" "$VALUE" >/dev/null && on "$1" queue delete "$2" >/dev/null \
        && echo "It stored a message."; fi
}

# has_applied N STATE: the node has applied at least as much of every shard as that state shows.
has_applied() { paste <(echo "$2") <(state "$1") | awk 'NF < 12 || $10 < $4 { exit 1 }'; }

attach() {
    local alias flags=()
    for alias in $aliases; do flags+=(--alias "$alias"); done
    docker network connect "${flags[@]}" "$network" "${containers[cut]}"
}

containers=()
for id in $(compose ps -q); do
    node=$(variable "$id" NODE_ID)
    if [ -n "$node" ] && [ "$(docker inspect -f '{{.State.Running}}' "$id")" = true ]; then
        containers[${node#node-}]=$id
    fi
done
[ ${#containers[@]} = 3 ] || fail "All three nodes must be running. Start them with 'docker compose up --detach'."
node=${1:-node-0}
cut=${node#node-}
majority=($(((cut + 1) % 3)) $(((cut + 2) % 3)))
token=$(variable "${containers[cut]}" ADMIN_TOKEN_FILE)
read -r network aliases < <(docker inspect "${containers[cut]}" -f \
    '{{range $name, $it := .NetworkSettings.Networks}}{{println $name (join $it.Aliases " ")}}{{end}}' \
    | grep _syncline) || fail "$node is not attached to the cluster's network."

step "The cluster is whole."
for number in 0 1 2; do eventually $TIMEOUT_SECONDS "node-$number is ready" on "$number" health --ready; done
leaders "$cut"

step "$node is cut off, and the majority elects leaders for its shards."
trap attach EXIT
docker network disconnect "$network" "${containers[cut]}"
eventually $TIMEOUT_SECONDS "the majority elects leaders" has_elected "${majority[0]}"
echo "$OUTPUT"
for number in "${majority[@]}"; do
    eventually $TIMEOUT_SECONDS "node-$number accepts a write" write "$number" "$NAME"
    echo "node-$number works. $OUTPUT"
done

step "$node is alive, but it refuses work."
eventually $TIMEOUT_SECONDS "$node is alive but not ready" is_unready "$cut"
head -1 <<<"$OUTPUT"
if write "$cut" "$NAME-minority" 2>&1; then fail "$node confirmed a write without a majority."; fi

step "$node is attached again."
missed=$(state "${majority[0]}")
attach
trap - EXIT
for number in 0 1 2; do
    eventually $TIMEOUT_SECONDS "node-$number catches up" has_applied "$number" "$missed"
    if serves "$number" cache && { serves "${majority[0]}" cache || serves "${majority[1]}" cache; }; then
        eventually $TIMEOUT_SECONDS "node-$number answers a read" on "$number" cache get "$NAME"
        [ "$OUTPUT" = "$VALUE" ] || fail "node-$number reads '$OUTPUT' instead of '$VALUE'."
        echo "node-$number reads '$OUTPUT'."
    fi
done
for _ in $(seq $COMPARISONS); do
    first=$(state 0)
    if [ "$first" = "$(state 1)" ] && [ "$first" = "$(state 2)" ]; then
        step "All three nodes show the same state."
        xargs printf '%-6s %-7s %-9s %-15s %-9s %s\n' SHARD LEADER TERM APPLIED SESSIONS LOCKS <<<"$first"
        exit 0
    fi
    sleep 1
done
[ "$first" != "$(state 0)" ] || fail "The nodes show different states, although nobody writes."
step "All three nodes have what the majority wrote. Stop the other clients to compare their states exactly."
