#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
#   pre-stop.sh CALM_SECONDS LIMIT_SECONDS PEERS_HOST
#
# Kubernetes runs this before it stops a node. The StatefulSet's controller deletes a pod even while one with a lower
# number is down, so this keeps the node running until it has not been needed for a while.

# A member that is linked but not ready may be unable to vote, as after a rebuild.
has_unready_member() {
    for address in $(echo "$1" | grep -Eo '"http_address" ?: ?"[^"]+' | sed 's/.*"//'); do
        syncline health --ready --quiet --http "$address" 2>/dev/null
        [ $? != 1 ] || return 0
    done
    return 1
}

is_needed() {
    status=$(syncline cluster status --json 2>/dev/null) \
        && echo "$status" | grep -Eq '"ready" ?: ?true' \
        && { echo "$status" | grep -Eq '"connected" ?: ?false' || has_unready_member "$status"; } \
        && getent hosts "$1" >/dev/null # Without the Service, the release is gone and no node will return.
}

calm=0
end=$(($(date +%s) + $2))
while [ "$calm" -lt "$1" ] && [ "$(date +%s)" -lt "$end" ]; do
    sleep 1
    # Several pods may be waiting for the same node. They must not all go when it returns, so the higher wait longer.
    if is_needed "$3"; then calm=$((-5 * ${POD_NAME##*-})); else calm=$((calm + 1)); fi
done
