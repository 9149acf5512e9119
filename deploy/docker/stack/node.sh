#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
#   node.sh run|health
#
# Container N of the service `node` is the cluster's Nth node. The founders have services of their own, because only
# those can have fixed ports and volumes. So the first three containers only sleep, and show the founders' health.
set -euo pipefail
FOUNDERS=3
# A container's first process ignores the signals that it does not handle.
trap 'exit 0' TERM INT

fail() { echo "$*" >&2; exit 64; }

# Only the engine's DNS tells a container its name, which ends with its number.
read -r address _ < <(hostname -i)
read -r _ container _ < <(getent -s dns hosts "$address") || fail "The engine does not tell this container's name."
container=${container%%.*}
# Clients accept no certificate for such a name.
[[ $container != *_* ]] || fail "$container has an underscore. Use Compose 2 or newer, and a project name without one."
[[ $container =~ -node-([0-9]+)$ ]] || fail "$container has no number. Use: docker compose up --scale node=N"
number=${BASH_REMATCH[1]}
name=node-$((number - 1))
target=/var/tmp/$name.json

if [ "$1" = health ]; then
    [ "$number" -gt $FOUNDERS ] || export SYNCLINE_ENDPOINTS=$name:7700
    exec syncline health --ready
elif [ "$number" -le $FOUNDERS ]; then
    echo "This container stands for $name, which runs as a service of its own."
    sleep infinity &
    wait
fi

[[ "$(syncline certs show "$SYNCLINE_TLS_CERT") " = *" $container "* ]] \
    || fail "The certificate does not name $container. See Scaling in deploy/docker/README.md."
echo "[{\"targets\": [\"$container:7701\"]}]" >"$target.new"
mv "$target.new" "$target"
syncline node --node-id "$name" --data-dir "/var/lib/syncline/$name" --advertise "$container" &
node=$!
# The file of a node that crashes stays, so that Prometheus raises its alert.
trap 'rm -f "$target"; kill $node' TERM INT
# A signal ends the wait before the node has ended.
while [ -e /proc/$node ]; do wait $node || true; done
wait $node
