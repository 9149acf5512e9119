#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# This part of test.sh scales the files of the folder scale under load, wipes a node, and stops and starts everything.

nodes() { for service in node lock queue cache; do container "$service"; done; }
on_a_node() { docker exec "$(nodes | head -1)" syncline "$@"; }
name_of() { docker exec "$1" syncline cluster status --output json | jq -er .node; }

is_at_rest() {
    on_a_node cluster status --output json | jq -ce --argjson count "$1" '., (.missing_copies == 0 and .moves == []
        and (.nodes | length == $count and all(.membership == "active" and .connected and .copies >= 8)))'
}

# scale COUNT FLAG…: runs `up`, and waits until the cluster has that many members, each with its share.
scale() {
    quietly compose up --detach "${@:2}"
    eventually 240 "$1 nodes are at rest" is_at_rest "$1"
    [ "$(nodes | wc -l)" = "$1" ] || fail "There are not $1 containers."
    quietly every_container '.RestartCount == 0'
}

write_keys() { quietly docker exec "$1" sh -ec 'for n in $(seq 16); do syncline cache set "kept-$n" "$n"; done'; }

has_keys() {
    [ "$(docker exec "$1" sh -ec 'for n in $(seq 16); do syncline cache get "kept-$n"; echo; done' | xargs)" \
        = "$(seq 16 | xargs)" ] || fail "Keys were lost."
}

locust=127.0.0.1:$LOCUST_PORT

begin_load() {
    quietly compose up --detach locust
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
    quietly compose rm --stop --force locust
}

cd scale || exit

step "five nodes from nothing"
scale 5 --scale node=5
write_keys "$(nodes | head -1)"
begin_load

step "back to three, and up to five again, under load"
scale 3 --scale node=3
has_keys "$(nodes | head -1)"
scale 5 --scale node=5
end_load 2

step "a node is wiped"
victim=$(nodes | tail -1)
name=$(name_of "$victim")
quietly docker rm --force "$victim"
quietly docker exec "$(nodes | head -1)" rm -r "/var/lib/syncline/$name"
quietly compose up --detach --scale node=5
eventually 120 "all nodes are healthy" every_container '.State.Health.Status == "healthy"'
scale 5 --scale node=5
for id in $(nodes); do has_keys "$id"; done

step "five nodes are stopped and come back"
quietly compose down
scale 5 --scale node=5
has_keys "$(nodes | head -1)"

step "three nodes are stopped and find their folders among the five"
scale 3 --scale node=3
quietly compose down
scale 3
has_keys "$(nodes | head -1)"
quietly compose down --volumes

step "three components from nothing, each scaled by itself under load"
export COMPOSE_FILE=components.yml
scale 4 --build --scale cache=2
write_keys "$(container cache | head -1)"
begin_load
scale 6 --scale lock=2 --scale queue=2 --scale cache=2
[ "$(on_a_node cluster status --output json | jq -r '[.nodes[].serve[]] | sort | join(" ")')" \
    = "cache cache locks locks queues queues" ] || fail "The nodes do not serve what their images say."
scale 3
end_load 3
has_keys "$(container cache)"
unset COMPOSE_FILE
cd ..
