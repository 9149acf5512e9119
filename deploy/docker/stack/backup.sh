#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# backup.sh FOLDER takes a backup whenever the newest one there is too old. So a failure is tried again soon, and
# restarts of the container do not push the older backups out.
set -u
trap 'kill $! 2>/dev/null; wait; exit 0' TERM INT

while true; do
    if [ -z "$(find "$1" -maxdepth 1 -name 'syncline-*.backup' -mmin "-$((BACKUP_HOURS * 60))")" ]; then
        syncline backup "$1" --keep "$BACKUP_KEEP" ${BACKUP_UPLOAD:+--upload "$BACKUP_UPLOAD"} &
        wait $!
    fi
    sleep 300 &
    wait $!
done
