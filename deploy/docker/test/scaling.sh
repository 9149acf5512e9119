#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The parts of test.sh that change the number of nodes share these functions.

# is_at_rest COUNT COMMAND…: the command runs `syncline`, and shows that many members, each with its share.
is_at_rest() {
    "${@:2}" cluster status --output json | jq -ce --argjson count "$1" '., (.missing_copies == 0 and .moves == []
        and (.nodes | length == $count and all(.membership == "active" and .connected and .copies >= 8)))'
}

# for_keys CONTAINER SCRIPT: runs the script there for 16 values of n, as the administrator if there is one.
for_keys() {
    docker exec "$1" sh -ec 'export SYNCLINE_AUTH_TOKEN_FILE=$SYNCLINE_ADMIN_TOKEN_FILE
        for n in $(seq 16); do eval "$0"; done' "$2"
}

write_keys() { quietly for_keys "$1" 'syncline cache set "kept-$n" "$n"'; }

has_keys() {
    [ "$(for_keys "$1" 'syncline cache get "kept-$n"; echo' | xargs)" = "$(seq 16 | xargs)" ] || fail "Keys were lost."
}

begin_load() {
    locust=127.0.0.1:$LOCUST_PORT
    eventually 60 "Locust starts" answers .success "$locust/swarm" -d user_count=10 -d spawn_rate=10 \
        -d user_classes=MixedUser
    eventually 60 "the users work" answers '.stats[-1].num_requests > 200' "$locust/stats/requests"
}

# Locust repeats nothing, so each user may lose the requests that were on a connection to a node that ends.
end_load() {
    quietly fetch -X POST "$locust/stop"
    fetch "$locust/stats/requests" >"$WORK/load"
    jq -c '(.stats[-1] | {num_requests, num_failures, max_response_time}), .errors[]' "$WORK/load"
    quietly jq -e --argjson ended "$1" '.stats[-1].num_failures <= 10 * $ended
        and all(.errors[]; .error | test("HTTP [0-9]") | not)' "$WORK/load"
}
