#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# The service `tokens` runs this to make the cluster accept the tokens that init.sh drew for Prometheus and Locust.
set -euo pipefail
TIMEOUT_SECONDS=120
WRONG_TOKEN=77

# register TOOL FLAG…: makes the tool's file the only token of its principal.
register() {
    local principal=compose-$1 file=/run/secrets/$1-token status=0
    syncline token whoami --auth-token-file "$file" || status=$?
    [ "$status" = "$WRONG_TOKEN" ] || return "$status"
    local principals
    principals=$(syncline token list) || return
    if grep -q "^$principal " <<<"$principals"; then syncline token revoke "$principal" || return; fi
    syncline token create "$principal" --secret-file "$file" "${@:2}" >/dev/null
}

register_all() {
    register prometheus --grant 'read node:*' \
        && register locust --grant 'write lock:default/load.*' --grant 'read,write queue:load.*' \
            --grant 'read,write cache:load.*' --grant 'read,write,admin queue:load-*'
}

until output=$(register_all 2>&1); do
    if [ "$SECONDS" -ge "$TIMEOUT_SECONDS" ]; then
        printf '%s\nThe tokens could not be registered. Look at the logs of the nodes.\n' "$output" >&2
        exit 1
    fi
    sleep 1
done
echo "The cluster accepts the tokens of Prometheus and Locust."
