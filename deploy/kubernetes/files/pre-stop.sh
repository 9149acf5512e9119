#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
#   pre-stop.sh CALM_SECONDS LIMIT_SECONDS PEERS_HOST
#
# Kubernetes runs this before it stops a node. The StatefulSet's controller deletes a pod even while one with a lower
# number is down, so this keeps the node running until it has not been needed for a while.

is_needed() {
    status=$(syncline cluster status --json 2>/dev/null) \
        && echo "$status" | grep -Eq '"ready" ?: ?true' \
        && echo "$status" | grep -Eq '"connected" ?: ?false' \
        && getent hosts "$1" >/dev/null # Without the Service, the release is gone and no node will return.
}

calm=0
end=$(($(date +%s) + $2))
while [ "$calm" -lt "$1" ] && [ "$(date +%s)" -lt "$end" ]; do
    sleep 1
    if is_needed "$3"; then calm=0; else calm=$((calm + 1)); fi
done
