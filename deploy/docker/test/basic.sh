#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# This part of test.sh tries compose.yml and the two files that add to it, with a network cut, a kill and a restart.

# ── talking to a node from inside its container, which works without a network too ────────────────────────────────────

# resp N WORD…: one command; prints the reply's first line, or the text of a bulk string.
resp() {
    local id=${IDS[$1]}
    shift
    timeout 20 docker exec -i "$id" bash -c '
        exec 3<>/dev/tcp/127.0.0.1/7700 || exit 1
        { printf "*%d\r\n" "$#"; for word in "$@"; do printf "\$%d\r\n%s\r\n" "${#word}" "$word"; done; } >&3
        IFS= read -r -t 15 line <&3 || exit 1
        case $line in
            \$-1*) echo nil ;;
            \$*) IFS= read -r -t 5 line <&3; echo "${line%$'"'\\r'"'}" ;;
            *) echo "${line%$'"'\\r'"'}" ;;
        esac' resp "$@"
}

# shards N: one line for each shard: number role applied sessions objects.
shards() {
    timeout 10 docker exec -i "${IDS[$1]}" bash -c '
        exec 3<>/dev/tcp/127.0.0.1/7701 || exit 1
        printf "GET /v1/cluster/shards HTTP/1.0\r\nHost: node\r\nConnection: close\r\n\r\n" >&3
        cat <&3' | python3 -c '
import json, sys
answer = json.loads(sys.stdin.read().split("\r\n\r\n", 1)[1])
for row in sorted(answer["shards"] if isinstance(answer, dict) else answer, key=lambda row: row["shard"]):
    print(row["shard"], row["role"], row["applied_index"], row["sessions"], row["objects"])'
}

# leader_among N…: the node that leads the shard in which the sessions are; this test uses one namespace, thus one shard.
leader_among() {
    local number
    for number in "$@"; do
        if shards "$number" | awk '$2 == "leader" && $4 > 0 { found = 1 } END { exit !found }'; then
            echo "$number"
            return
        fi
    done
    return 1
}

same_state() {
    local number first
    first=$(shards 0 | awk '{ print $1, $3, $4, $5 }')
    for number in 1 2; do [ "$(shards "$number" | awk '{ print $1, $3, $4, $5 }')" = "$first" ] || return 1; done
}

healthy() { [ "$(docker inspect -f '{{.State.Health.Status}}' "${IDS[$1]}")" = healthy ]; }
is_token() { [[ $1 =~ ^:[0-9]+$ ]]; }

# grants N NAME SESSION: takes the lock through node N.
grants() {
    local reply
    reply=$(resp "$1" LOCK.ACQUIRE "$2" SESSION "$3" WAIT 2000)
    echo "$reply"
    is_token "$reply"
}

# ── the test ────────────────────────────────────────────────────────────────────────────────────────────────────────

step "both names of the memory limit"
[[ $(SYNCLINE_MEMORY=700000001 compose -f compose.yml config) = *700000001* ]] || fail "The older name does not count."
[[ $(SYNCLINE_MEMORY=1g SYNCLINE_CONTAINER_MEMORY=700000002 compose -f compose.yml config) = *700000002* ]] \
    || fail "The newer name does not count."

step "three nodes"
IDS=()
quietly compose -f compose.yml up --build --detach
for number in 0 1 2; do IDS+=("$(compose ps -q "node-$number")"); done
for number in 0 1 2; do eventually 60 "node-$number is healthy" healthy "$number"; done
[ "$(docker exec "${IDS[0]}" id -u)" != 0 ] || fail "the node runs as root"
timeout 5 bash -c "exec 3<>/dev/tcp/127.0.0.1/$SYNCLINE_NODE_0_CLIENT_PORT; printf 'PING\r\n' >&3; read -r line <&3; [[ \$line = +PONG* ]]" \
    || fail "the published port does not answer"

step "a lock"
SESSION=$(resp 0 SESSION.OPEN TTL 600000 LABEL docker-test)
TOKEN=$(resp 1 LOCK.ACQUIRE held SESSION "$SESSION")
is_token "$TOKEN" || fail "the lock was not granted: $TOKEN"
eventually 20 "a leader" leader_among 0 1 2
LEADER=$(leader_among 0 1 2)
OTHERS=()
for number in 0 1 2; do [ "$number" = "$LEADER" ] || OTHERS+=("$number"); done
NETWORK=$(docker inspect -f '{{range $name, $_ := .NetworkSettings.Networks}}{{$name}}{{end}}' "${IDS[$LEADER]}")
echo "token ${TOKEN#:}; leader is node-$LEADER; network $NETWORK"

step "the leader's node is cut off"
docker network disconnect "$NETWORK" "${IDS[$LEADER]}"
CUT=$SECONDS
eventually 20 "one of the others leads" leader_among "${OTHERS[@]}"
eventually 20 "a new grant elsewhere" grants "${OTHERS[0]}" granted-elsewhere "$SESSION"
ELSEWHERE=$(resp "${OTHERS[1]}" LOCK.ACQUIRE granted-elsewhere SESSION "$SESSION")
echo "node-$(leader_among "${OTHERS[@]}") leads and granted ${ELSEWHERE#:} within $((SECONDS - CUT)) s"
[ "$(resp "${OTHERS[0]}" LOCK.CHECK held TOKEN "${TOKEN#:}")" = :1 ] || fail "the held lock was lost"

step "the isolated node refuses"
REPLY=$(resp "$LEADER" LOCK.ACQUIRE isolated SESSION "$SESSION" || true)
echo "it says: $REPLY"
case $REPLY in -*) ;; *) fail "the isolated node did not refuse the request" ;; esac
if docker exec "${IDS[$LEADER]}" syncline health --ready >"$WORK/health" 2>&1; then
    fail "the isolated node calls itself ready"
fi
docker exec "${IDS[$LEADER]}" syncline health || fail "the isolated node is not even alive"

step "joined again"
docker network connect --alias "node-$LEADER" "$NETWORK" "${IDS[$LEADER]}"
eventually 60 "node-$LEADER is healthy" healthy "$LEADER"
eventually 60 "the same state on all nodes" same_state
[ "$(resp "$LEADER" LOCK.CHECK granted-elsewhere TOKEN "${ELSEWHERE#:}")" = :1 ] || fail "the node that rejoined missed the grant"
shards "$LEADER" | awk '$4 > 0 { print "shard " $1 ": applied " $3 ", " $4 " session, " $5 " locks, on all three" }'

step "a container is killed"
LEADER=$(leader_among 0 1 2)
OTHERS=()
for number in 0 1 2; do [ "$number" = "$LEADER" ] || OTHERS+=("$number"); done
docker kill --signal KILL "${IDS[$LEADER]}" >/dev/null
eventually 20 "a grant after the kill" grants "${OTHERS[0]}" granted-after-kill "$SESSION"
[ "$(resp "${OTHERS[0]}" LOCK.CHECK held TOKEN "${TOKEN#:}")" = :1 ] || fail "the held lock was lost"
docker start "${IDS[$LEADER]}" >/dev/null
eventually 60 "node-$LEADER is healthy" healthy "$LEADER"
eventually 60 "the same state on all nodes" same_state

step "a client outside the containers follows Sentinel through a failover"
python3 test/follow_sentinel.py "$SYNCLINE_NODE_0_CLIENT_PORT=${IDS[0]}" "$SYNCLINE_NODE_1_CLIENT_PORT=${IDS[1]}" \
    "$SYNCLINE_NODE_2_CLIENT_PORT=${IDS[2]}" || fail "The client did not follow Sentinel."
for number in 0 1 2; do eventually 60 "node-$number is healthy" healthy "$number"; done

step "stop and start again"
timeout 90 docker stop --time 20 "${IDS[@]}" >/dev/null
for number in 0 1 2; do
    [ "$(docker inspect -f '{{.State.ExitCode}}' "${IDS[$number]}")" = 0 ] || fail "node-$number did not end by itself"
done
docker start "${IDS[@]}" >/dev/null
for number in 0 1 2; do eventually 60 "node-$number is healthy" healthy "$number"; done
[ "$(resp 2 LOCK.CHECK held TOKEN "${TOKEN#:}")" = :1 ] || fail "the held lock was lost"

step "the same data with TLS, tokens and sealed values from Docker secrets"
export SYNCLINE_SECRETS=$WORK/secrets
docker run --rm --user "$(id -u)" --volume "$WORK:$WORK" --entrypoint syncline "$SYNCLINE_IMAGE" \
    init "$SYNCLINE_SECRETS" >/dev/null
# A folder from an earlier version lacks this key, until init.sh adds it below.
rm "$SYNCLINE_SECRETS"/node-*/sqs.keys
chmod a+r "$SYNCLINE_SECRETS"/admin.token "$SYNCLINE_SECRETS"/node-*/*
quietly compose -f compose.yml -f compose.protected.yml up --detach
for number in 0 1 2; do IDS[number]=$(compose ps -q "node-$number"); done
for number in 0 1 2; do eventually 60 "node-$number is healthy" healthy "$number"; done
as_admin() { docker exec --env SYNCLINE_AUTH_TOKEN_FILE=/run/secrets/admin-token "${IDS[$1]}" syncline "${@:2}"; }
[[ $(resp 0 PING) = *"TLS only"* ]] || fail "a plain client was not refused"
eventually 20 "a sealed write" as_admin 0 cache set sealed:key value
[ "$(as_admin 1 cache get sealed:key)" = value ] || fail "the sealed value did not come back"
[[ $(as_admin 2 locks list) = *held* ]] || fail "the held lock was lost"
if docker exec "${IDS[1]}" syncline cache get sealed:key 2>/dev/null; then fail "a client without a token was served"; fi
[[ $(docker inspect "${IDS[@]}") != *"$(cat "$SYNCLINE_SECRETS/admin.token")"* ]] || fail "docker inspect shows the token"

step "the same data and secrets under compose.stack.yml"
COMPOSE_PROFILES=nodes ./init.sh --no-build >/dev/null
up
[ "$(cli cache get sealed:key)" = value ] || fail "The sealed value did not survive the move."
quietly cli token sqs
quietly compose down --volumes
rm .env

step "compose.redis.yml"
quietly compose -f compose.yml -f compose.protected.yml -f compose.redis.yml up --detach
for number in 0 1 2; do IDS[number]=$(container "node-$number"); done
eventually 60 "a write through to Redis" as_admin 0 cache set stored value --durability through
[[ $(in_redis keys '*stored*') = *stored* ]] || fail "The value did not reach Redis."
unset SYNCLINE_SECRETS
