#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# This part of test.sh takes the default stack from three nodes to five and back, with its tools and under load.

# grow COUNT FLAG…: runs `up`, and waits until the cluster has that many members and Prometheus scrapes just those.
grow() {
    up "${@:2}"
    eventually 240 "$1 nodes are at rest" is_at_rest "$1" cli
    eventually 60 "$1 nodes are scraped" answers ".data.activeTargets | length == $1 and all(.health == \"up\")" \
        "127.0.0.1:$PROMETHEUS_PORT/api/v1/targets"
    quietly every_container '.RestartCount == 0'
}

numbered() {
    containers --filter label=com.docker.compose.service=node --filter "label=com.docker.compose.container-number=$1"
}

says() { [[ $(docker logs "$(container "$1")" 2>&1) = *"$2"* ]]; }

# Debian 12 has only Compose 1, with which the other parts go on.
usual_path=$PATH
if [[ $(compose version --short) = 1.* ]]; then
    if ! command -v micromamba >/dev/null; then
        NOTES+=("Scaling the default stack was NOT tested, because it needs Compose 2 or micromamba.")
        return
    fi
    [ -d "$STATE/compose" ] \
        || quietly micromamba create -qy -p "$STATE/compose" --override-channels -c conda-forge docker-compose=2.40
    PATH=$STATE/compose/bin:$PATH
fi

step "the founders wait for each other"
quietly ./init.sh --no-build
# A folder from an earlier version lacks this, and must run three nodes as before.
rm -r secrets/scaled
quietly compose up --detach node-0 node-1
eventually 60 "node-0 waits for node-2" says node-0 "an answer from node-2"
refused "not ready" docker exec "$(container node-0)" syncline health --ready
grow 3
founders=$(container node-0; container node-1; container node-2)
write_keys "$(container node-0)"

step "five nodes with TLS and tokens"
quietly ./init.sh --no-build
grow 5 --scale node=5
has_keys "$(numbered 5)"
quietly cli doctor --json
quietly jq -e '[.findings[] | select(.check == ("nodes", "ports", "certificates")).status] | unique == ["ok"]' \
    "$WORK/output"
quietly cli backup -
added=$(docker port "$(numbered 4)" 7701)
refused tls_required fetch "http://$added/metrics"
refused 401 fetch --cacert secrets/ca.pem "https://$added/metrics"
scan

step "Locust uses all five, and goes on with three"
begin_load
eventually 60 "five nodes have clients" has_series 'count(sum by (instance) (syncline_cache_hits_total) > 0) == 5'
grow 3 --scale node=3
has_keys "$(container node-1)"
end_load 2

step "a killed node returns, and the founders were never replaced"
grow 5 --scale node=5
quietly docker kill "$(numbered 4)"
eventually 60 "Prometheus misses the node" has_series "up{job='syncline'} == 0"
grow 5 --scale node=5
[ "$(container node-0; container node-1; container node-2)" = "$founders" ] || fail "Scaling replaced a founder."

step "five nodes are stopped, and three come back"
quietly compose down
grow 3
has_keys "$(container node-2)"

step "five nodes from nothing"
quietly compose down --volumes
SYNCLINE_SCALE=5 grow 5
refused "has an underscore" compose run --rm -T --no-deps --name named_node_4 node
PATH=$usual_path
