#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# This part of test.sh tries the drills of README.md, and then runs the same data as three components.

step "a backup is restored"
quietly ./init.sh --no-build
up
quietly cli cache set sealed:key saved
cli backup - >"$WORK/backup"
quietly cli cache set sealed:key mistake
quietly compose down
quietly docker volume rm "$COMPOSE_PROJECT_NAME"_node-{0,1,2}
time=$(date +%s)
for node in node-{0,1,2}; do quietly compose run --rm -T "$node" restore - --time "$time" <"$WORK/backup"; done
up
[ "$(cli cache get sealed:key)" = saved ] || fail "The backup was not restored."

step "a lost volume is rebuilt"
is_whole() { api 0 admin /v1/cluster | jq -ce '., (.missing_copies == 0 and .moves == [] and (.nodes | length) == 3)'; }
for accepted in false true; do
    quietly compose rm --stop --force node-1
    quietly docker volume rm "${COMPOSE_PROJECT_NAME}_node-1"
    SYNCLINE_NODE_1_ACCEPT_DATA_LOSS=$accepted up node-1
    eventually 60 "all copies are there" is_whole
    up node-1
    [ "$(api 1 admin /v1/cache/sealed:key)" = saved ] || fail "The rebuilt node lacks the value."
done

step "the same data in three components"
quietly compose down
quietly ./init.sh --components
up --build
[ "$(cli cache get sealed:key)" = saved ] || fail "The components lack the data of the nodes."
refused not_served api 0 admin /v1/cache/sealed:key
refused not_served api 1 admin /v1/cache/sealed:key
refused "not serve" cli queue publish orders body --endpoint node-2:7700
quietly compose run --rm -T locust --headless --users 4 --spawn-rate 4 --run-time 5s
eventually 30 "three components are scraped" has_series 'sum(up{job="syncline"}) == 3'
./partition.sh

step "one component is built, sized and started by itself"
others=$(container lock; container queue)
SYNCLINE_CACHE_MEMORY=768m SYNCLINE_CACHE_CPUS=1 up --build cache
[ "$(docker inspect -f '{{.HostConfig.Memory}} {{.HostConfig.NanoCpus}}' "$(container cache)")" \
    = "$((768 << 20)) 1000000000" ] || fail "The cache did not get its size."
[ "$(container lock; container queue)" = "$others" ] || fail "The other components were replaced."
./scan.py "$(container lock)" "$(container queue)" "$(container cache)"

step "a full cache refuses writes before a memory limit kills a node"
head -c 1M /dev/urandom >"$WORK/value"
api 2 admin '/v1/cache/big-[1-800]' -X PUT --data-binary "@$WORK/value" -w '\nstatus %{http_code}\n' \
    >"$WORK/writes" 2>/dev/null || true
grep ^status "$WORK/writes" | sort | uniq -c
quietly grep '^status 20' "$WORK/writes"
quietly grep '^status 507' "$WORK/writes"
quietly every_container '.RestartCount == 0 and (.State.OOMKilled | not)'

step "the image is healthy by its own check"
quietly compose down
quietly docker run --detach --read-only --network none --env SYNCLINE_INSECURE=true \
    --label "com.docker.compose.project=$COMPOSE_PROJECT_NAME" "$SYNCLINE_LOCK_IMAGE"
eventually 60 "the container is healthy" every_container '.State.Health.Status == "healthy"'
