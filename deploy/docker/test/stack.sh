#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# This part of test.sh follows README.md from a fresh clone to a cluster with Redis, graphs and load.

step ".env.example has every variable, with its default"
memory=$(grep -oP 'MEMORY:-\K\w+' memory/unset/limit.yml)
while read -r line; do
    grep -qF "#${line/unset\/any/$memory}" .env.example || fail ".env.example lacks $line"
done < <(grep -oE '\$\{\w+:-[^}]*|SYNCLINE_\w+:$' compose.stack.yml | sed -E 's/^\$\{//; s/:-?/=/')
grep -qx "locust==$(pinned LOCUST | cut -d: -f2)" ../../benchmarks/requirements.txt || fail "Locust has two versions."

step "init.sh"
refused "--no-build" ./init.sh --host
printf '\xef\xbb\xbfSYNCLINE_MAX_CLIENTS=777\r\nSYNCLINE_SECRETS="./secrets" # a comment\r\n' >.env
(umask 077 && quietly ./init.sh --redis --host syncline.example)
before=$(find .env secrets -type f -exec sha256sum {} +)
./init.sh --no-build
quietly sha256sum --check <<<"$before"
refused "exist already" ./init.sh --host other.example
[ "$(stat -c %a secrets secrets/ca.key | xargs)" = "700 600" ] || fail "Other users can read the secrets."
# Python 3.13, which Locust's image may have, checks certificates this strictly.
quietly openssl verify -x509_strict -verify_hostname syncline.example -CAfile secrets/ca.pem \
    secrets/{node-1/node-1,scaled/node}.pem
refused "must be running" ./partition.sh
SYNCLINE_BACKING_STORE=cluster refused "would not use this Redis" compose run --rm -T redis

step "the whole stack"
up
cli cluster status
[[ $(cli token sqs) = *AWS_SECRET_ACCESS_KEY=* ]] || fail "The nodes have no SQS key."
[[ $(api 0 admin /) = *"<title>"*Syncline* ]] || fail "The dashboard is not served."
[[ $(docker exec "$(container node-1)" syncline config print) = *" 777 "* ]] || fail "A setting of .env was lost."
quietly docker exec "$(container node-0)" grep -q "BEGIN CERTIFICATE" /etc/ssl/certs/ca-certificates.crt
quietly docker exec "$(container node-0)" grep -q swift-certificates /usr/share/doc/syncline/copyright
(
    quietly docker cp "$(container node-0):/usr/local/bin/syncline" "$WORK"
    . secrets/client.env
    quietly "$WORK/syncline" cluster status
    eventually 30 "a write through to Redis" "$WORK/syncline" cache set stored value --durability through
)
[[ $(in_redis keys '*stored*') = *stored* ]] || fail "The value did not reach Redis."
[[ $(docker exec "$(container redis)" redis-cli ping) = NOAUTH* ]] || fail "Redis asks for no password."

step "each tool has only the grants that it needs"
refused tls_required fetch "http://127.0.0.1:$SYNCLINE_NODE_0_HTTP_PORT/metrics"
refused 401 fetch --cacert secrets/ca.pem "https://127.0.0.1:$SYNCLINE_NODE_0_HTTP_PORT/metrics"
refused 403 api 0 locust /metrics
for tool in prometheus locust; do
    refused 403 api 0 $tool /v1/cache/stored
    refused 403 api 0 $tool /v1/tokens
    [ "$(docker exec "$(container $tool)" ls /run/secrets | grep -vx tls-ca)" = $tool-token ] \
        || fail "$tool has secrets that are not its own."
done

step "a load test from Locust's page"
locust=127.0.0.1:$LOCUST_PORT
[[ $(fetch "$locust") = *LockHeavyUser* ]] || fail "Locust's page does not offer the users."
quietly answers .success "$locust/swarm" -d user_count=4 -d spawn_rate=4 -d user_classes=MixedUser
for metric in lock_grants queue_acked_messages cache_hits cache_memory_writes; do
    eventually 90 "Prometheus sees $metric rise" has_series "rate(syncline_${metric}_total[1m]) > 0"
done
quietly fetch -X POST "$locust/stop"
quietly answers '.stats[-1] | .num_requests > 0 and .num_failures == 0' "$locust/stats/requests"

step "Prometheus has the alerts, and data for every panel"
eventually 30 "three nodes are scraped" has_series 'sum(up{job="syncline"}) == 3'
# Prometheus 3 refuses a target without this type, which the stand-in would accept.
[[ $(api 0 prometheus /metrics -o /dev/null -w '%{content_type}') = text/plain* ]] || fail "/metrics has no type."
eventually 60 "the rules are evaluated" answers '[.data.groups[].rules[].health] | unique == ["ok"]' \
    "127.0.0.1:$PROMETHEUS_PORT/api/v1/rules"
dashboard=../monitoring/grafana-dashboard.json
queries=$(jq -er '.. | .targets? // empty | map("(\(.expr))") | join(" or ")
    | gsub("\\$__\\w+"; "1m") | gsub("\\$job"; "syncline") | gsub("\\$[a-z]+"; ".*")' $dashboard)
while read -r query; do eventually 30 "$query has data" has_series "$query"; done <<<"$queries"

if [ -n "$(container grafana)" ]; then
    step "Grafana has the dashboard and reaches Prometheus"
    grafana=127.0.0.1:$GRAFANA_PORT/api login=admin:$(cat secrets/grafana.password)
    refused 401 fetch "$grafana/search"
    eventually 60 "the dashboard is provisioned" answers .meta.provisioned -u "$login" \
        "$grafana/dashboards/uid/$(jq -r .uid $dashboard)"
    quietly answers '.data.result | length == 3' -u "$login" \
        "$grafana/datasources/proxy/uid/prometheus/api/v1/query?query=up"
fi

step "partition.sh"
./partition.sh node-1 | tee "$WORK/partition"
quietly grep "show the same state" "$WORK/partition"
quietly grep "a majority of the nodes must be up" "$WORK/partition"
eventually 30 "the published port works again" api 1 admin /readyz

step "a tool's token is replaced"
mv secrets/locust.token secrets/old.token
quietly ./init.sh --no-build
up --force-recreate tokens prometheus locust
refused 401 api 0 old /v1/cache/load.key
quietly api 0 locust /v1/cache/load.key -X PUT -d value

step "the service backup takes a backup, and stops when it is asked to"
sed -i 's/^COMPOSE_PROFILES=/&backup,/' .env
quietly compose up --detach backup
eventually 60 "a whole backup is in the volume" docker exec "$(container backup)" \
    sh -c 'syncline backup --verify /var/lib/syncline/syncline-*.backup'
quietly compose stop backup
[ "$(docker inspect -f '{{.State.ExitCode}}' "$(container backup)")" = 0 ] || fail "The service had to be killed."
quietly compose up --detach backup

step "the scan finds nothing"
scan
quietly every_container '.HostConfig.Memory > 0 and .RestartCount == 0'

step "the scan finds what was planted"
mkdir "$WORK/planted"
cp secrets/ca.key "$WORK/planted"
RUNTIME_IMAGE=$SYNCLINE_IMAGE derive syncline-test/planted "$WORK/planted" <<'END'
USER root
COPY ca.key /deleted
RUN rm /deleted
END
quietly docker run --name "$COMPOSE_PROJECT_NAME-planted" --label "com.docker.compose.project=$COMPOSE_PROJECT_NAME" \
    --network none --entrypoint echo syncline-test/planted "$(cat secrets/old.token)"
refused "runs as root" ./scan.py "$COMPOSE_PROJECT_NAME-planted"
for finding in "is writable" capabilities "old.token is in its "{configuration,log} "user is root" \
    {ca.key,"a token"}" is in the file deleted"; do
    [[ $OUTPUT = *"$finding"* ]] || fail "The scan did not say '$finding' but: $OUTPUT"
done
quietly docker rm --volumes "$COMPOSE_PROJECT_NAME-planted"
quietly docker rmi syncline-test/planted

step "the backups outlast down --volumes"
quietly compose down --volumes
quietly docker run --rm --network none --volume "${COMPOSE_PROJECT_NAME}_backups:/backups:ro" --entrypoint sh \
    "$SYNCLINE_IMAGE" -c 'syncline backup --verify /backups/syncline-*.backup'
