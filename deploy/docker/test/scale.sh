#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# This part of test.sh scales the files of the folder scale under load, wipes a node, and stops and starts everything.

nodes() { for service in node lock queue cache; do container "$service"; done; }
on_a_node() { docker exec "$(nodes | head -1)" syncline "$@"; }
name_of() { docker exec "$1" syncline cluster status --output json | jq -er .node; }

# scale COUNT FLAG…: runs `up`, and waits until the cluster has that many members, each with its share.
scale() {
    quietly compose up --detach "${@:2}"
    eventually 240 "$1 nodes are at rest" is_at_rest "$1" on_a_node
    [ "$(nodes | wc -l)" = "$1" ] || fail "There are not $1 containers."
    quietly every_container '.RestartCount == 0'
}

cd scale || exit

step "five nodes from nothing"
scale 5 --scale node=5
write_keys "$(nodes | head -1)"
quietly compose up --detach locust
begin_load

step "back to three, and up to five again, under load"
scale 3 --scale node=3
has_keys "$(nodes | head -1)"
scale 5 --scale node=5
end_load 2
quietly compose rm --stop --force locust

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
quietly compose up --detach locust
begin_load
scale 6 --scale lock=2 --scale queue=2 --scale cache=2
[ "$(on_a_node cluster status --output json | jq -r '[.nodes[].serve[]] | sort | join(" ")')" \
    = "cache cache locks locks queues queues" ] || fail "The nodes do not serve what their images say."
scale 3
end_load 3
has_keys "$(container cache)"
unset COMPOSE_FILE
cd ..
