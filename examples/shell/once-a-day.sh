#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# This runs a command until it has succeeded once on each day (UTC), however many machines have it in their crontab.
#
#   once-a-day.sh JOB COMMAND …
#
# If a machine dies after the command and before its success is recorded, the command runs again.
set -euo pipefail

if [ $# -lt 2 ]; then
    echo "Usage: once-a-day.sh JOB COMMAND …" >&2
    exit 64
fi
job=$1
lock=example.job.$job

# The script starts itself again under the lock. The other machines wait here, and take over if this one fails.
if [ "${SYNCLINE_LOCK:-}" != "$lock" ]; then
    exec syncline lock "$lock" --wait 1h -- "$BASH" "$0" "$@"
fi

marker=$lock.$(date -u +%F)
status=0
answer=$(syncline cache get "$marker" 2>&1) || status=$?
case $status in
    0) echo "The job $job has already run today, on $answer." ;;
    # Only this status says that the key does not exist. A cluster that does not answer must not start the job.
    125)
        "${@:2}"
        # The fencing token keeps a machine that has lost the lock from recording a success.
        syncline cache set "$marker" "$HOSTNAME" --ttl 48h --lock "$lock" --token "$SYNCLINE_TOKEN" >/dev/null
        ;;
    *)
        echo "$answer" >&2
        exit "$status"
        ;;
esac
