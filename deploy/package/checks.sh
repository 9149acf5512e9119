#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# test.sh runs this in its container. It follows docs/INSTALL.md, and takes the marked examples from that page.
set -Eeuo pipefail
[ "$HOSTNAME" = syncline-test ] || { echo "This script removes data, so only test.sh may run it." >&2; exit 1; }
trap 'echo "checks.sh:$LINENO: this failed: $BASH_COMMAND" >&2' ERR
export DEBIAN_FRONTEND=noninteractive

step() { echo "── $*"; }
not() { ! "$@"; }
same() { [ "$1" = "$2" ] || { echo "Line ${BASH_LINENO[0]} expected '$2', but got '$1'." >&2; false; }; }
unit() { systemctl show --value --property "$1" syncline; }
shows() { [[ $(unit "$1") == *"$2"* ]]; }
has_value() { same "$(syncline cache get "$1")" hello; }

example() {
    local commands
    commands=$(sed -n "/^<!-- make package-test runs: $1 -->/,/^\`\`\`\$/p" /srv/INSTALL.md | sed '1,2d;$d')
    bash -ec "${commands:?INSTALL.md lacks the example $1}" <<<y >/dev/null
}

eventually() {
    local deadline=$((SECONDS + 60))
    until "$@" &>/dev/null; do
        [ $SECONDS -lt $deadline ] || { echo "This did not happen in time: $*" >&2; return 1; }
        sleep 0.2
    done
}

step "the .deb installs and serves without Swift"
cd /srv/1
not command -v swift
sha256sum --quiet --check SHA256SUMS
cmp ./*.tar.gz ../2/*.tar.gz
example deb
same "$(dpkg --verify syncline)" ""
syncline cache set greeting hello
eventually shows StatusText "node-0 is ready"
same "$(man --warnings syncline 2>&1 >/tmp/manual)" ""
grep -q -- --client-port /tmp/manual
for name in swift-{nio-ssl,crypto,certificates,asn1}/NOTICE CNIOLLHTTP "OpenSSL Project" Dispatch; do
    grep -q "$name" /usr/share/doc/syncline/NOTICE
done
[[ $(dpkg-query --show --showformat '${Depends}' syncline) = *"libc6 (>= 2.34)"*ca-certificates* ]]
(cd /usr/share/doc/syncline && sed -nE 's/.*!\[.*\]\((.*)\).*/\1/p' ./*.md | xargs stat >/dev/null)
for script in bash-completion/completions/syncline zsh/vendor-completions/_syncline fish/vendor_completions.d/syncline.fish; do
    grep -q -- --query "/usr/share/$script"
done

step "the unit is valid and confines the node"
same "$(systemd-analyze verify syncline.service 2>&1)" ""
systemd-analyze security --threshold=15 syncline.service | tail -1
process=$(unit MainPID)
same "$(stat -c %U "/proc/$process")" syncline
same "$(grep -cP '^(CapBnd:\t0+|NoNewPrivs:\t1)$' "/proc/$process/status")" 2
not nsenter --mount --target "$process" test -w /etc/syncline
same "$(journalctl -u syncline -o cat | grep -E '"level":"(warning|error)"' || true)" ""

step "the timer's service takes a backup"
same "$(systemd-analyze verify syncline-backup.timer syncline-backup.service 2>&1)" ""
example timer
syncline backup --verify /var/lib/syncline-backups/syncline-*.backup >/dev/null
[[ $(syncline doctor) = *"The last backup is"* ]]

step "a backup that fails is tried again"
mkdir /run/systemd/system/syncline-backup.service.d
printf '[Service]\nRestartSec=1\n' >/run/systemd/system/syncline-backup.service.d/quick.conf
systemctl daemon-reload
systemctl stop syncline
rm /var/lib/syncline-backups/syncline-*.backup
systemctl start --no-block syncline-backup
has_failed_once() { [ "$(systemctl show --value --property NRestarts syncline-backup)" -gt 0 ]; }
eventually has_failed_once
systemctl start syncline
has_backup() { compgen -G '/var/lib/syncline-backups/syncline-*.backup' && ! pgrep -f 'syncline backup'; } >/dev/null
eventually has_backup
systemctl revert --quiet syncline-backup

step "the timer is set, and starts that service"
[[ $(TZ=UTC systemctl show --value --property NextElapseUSecRealtime syncline-backup.timer) = *" 03:"* ]]
rm /var/lib/syncline-backups/syncline-*.backup
mkdir /run/systemd/system/syncline-backup.timer.d
printf '[Timer]\nOnActiveSec=1\nAccuracySec=1ms\nRandomizedDelaySec=0\n' \
    >/run/systemd/system/syncline-backup.timer.d/soon.conf
systemctl daemon-reload
systemctl restart syncline-backup.timer
eventually bash -c 'syncline backup --verify /var/lib/syncline-backups/syncline-*.backup'
systemctl revert --quiet syncline-backup.timer

step "an upgrade keeps the settings, the data and the running node"
echo "max.clients = 500" >>/etc/syncline/node.conf
dpkg --install /srv/2/*.deb | grep "systemctl restart"
same "$(unit MainPID)" "$process"
grep -q max.clients /etc/syncline/node.conf
systemctl restart syncline
has_value greeting

step "the watchdog replaces a node that hangs, and a wrong setting is not tried again"
mkdir /run/systemd/system/syncline.service.d
printf '[Service]\nWatchdogSec=5\nTimeoutAbortSec=1\n' >/run/systemd/system/syncline.service.d/quick.conf
systemctl daemon-reload
systemctl restart syncline
kill -STOP "$(unit MainPID)"
eventually shows NRestarts 1
eventually has_value greeting
systemctl revert --quiet syncline
echo "mistake = 1" >>/etc/syncline/node.conf
not systemctl restart --quiet syncline
same "$(unit ActiveState) $(unit ExecMainStatus)" "failed 64"
systemctl reset-failed

step "a node of a protected cluster starts without a quorum, and then joins"
syncline init my-cluster >/dev/null
source my-cluster/client.env
cd my-cluster
example cluster
shows StatusText "is waiting for an answer from node-1, node-2"
start_peers() { for n in 1 2; do systemd-run -qd -u peer-$n -p Type=notify syncline node --config node-$n/node.conf; done; }
start_peers
eventually shows StatusText "is ready, reaches 3 of 3"
eventually syncline cache set sealed:greeting hello
export SYNCLINE_ENDPOINTS=127.0.0.1:7700

step "a backup is restored"
eventually syncline backup nightly.backup
echo SYNCLINE_AUTH_TOKEN_FILE=/etc/syncline/admin.token >>/etc/syncline/backup.env
systemctl start syncline-backup
systemctl stop peer-1 peer-2
systemctl restart syncline
shows StatusText "is not ready"
systemctl stop syncline
same "$(unit Result)" success
rm -r node-?-data
export time=$EPOCHSECONDS
for n in 1 2; do syncline restore nightly.backup --time "$time" --config node-$n/node.conf >/dev/null; done
example restore
start_peers
eventually has_value sealed:greeting

step "the secrets come from credentials that only root can read"
example credentials
not runuser -u syncline -- test -r /etc/credstore/syncline.tls-key
eventually has_value sealed:greeting

step "removing the package stops the node, and purging it keeps the data"
dpkg --remove syncline >/dev/null
same "$(unit ActiveState)" inactive
dpkg --purge syncline 2>&1 | grep "are kept"
same "$(find /usr /etc/systemd -name '*syncline*')" ""
test -d /var/lib/syncline/node-0-data
test ! -e /etc/syncline/node.conf
systemctl stop peer-1 peer-2

step "the tarball installs and serves"
rm -r /etc/syncline /var/lib/syncline
userdel syncline
unset "${!SYNCLINE_@}"
hash -r
cd /srv/1
example tarball
syncline cache set greeting hello
has_value greeting
man -w syncline

step "the confined node finds the machine's address"
printf 'insecure = true\nleave.on.stop = true\n' >>/etc/syncline/node.conf
sed -i 's/^host = .*/host = 0.0.0.0/' /etc/syncline/node.conf
systemctl restart syncline
# test.sh has given the container this address.
[[ $(syncline cluster status) = *192.0.2.7:7700* ]]

step "a node that cannot give its replicas away still stops in time"
eventually syncline cluster set replicas=1 moves=off
systemd-run -qd -u heir -p Type=notify syncline node --node-id heir --seeds 127.0.0.1:7702 \
    --client-port 7710 --http-port 7711 --peer-port 7712
eventually syncline health --ready --endpoint 127.0.0.1:7710
systemctl stop syncline
same "$(unit Result)" success
eventually bash -c 'journalctl -u syncline | grep "stops before it has left"'
step "all checks passed"
