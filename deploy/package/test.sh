#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# test.sh PROGRAM packages the program, boots a fresh Debian without Swift and without a network in a container, and
# runs checks.sh there. DEBIAN_RELEASE and DEBIAN_MIRROR choose the Debian.
set -euo pipefail

fail() { printf 'package-test: %s\n' "$*" >&2; exit 1; }

[ $# = 1 ] || fail "usage: test.sh PROGRAM"
[ "$(id -u)" = 0 ] || fail "you must be root to make and boot a Debian."
program=$(realpath "$1")
cd "$(dirname "$0")/../.."
release=${DEBIAN_RELEASE:-bookworm}
packages=systemd,dbus,man-db,ca-certificates
image=$PWD/.build-package/$release,$packages.tar
scratch=$(mktemp -d)
root=$scratch/syncline-test
container=

finish() {
    if [ -n "$container" ]; then kill "$container" && wait "$container" || true; fi
    rm -rf --one-file-system "$scratch"
}
trap finish EXIT

inside() {
    nsenter --all --target "$(pgrep -x -P "$container" systemd)" \
        env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin LANG=C.UTF-8 "$@"
}

mkdir -p .build-package "$root"
if [ -f "$image" ]; then
    tar -C "$root" --numeric-owner -xf "$image"
else
    echo "── making Debian $release"
    unshare --mount debootstrap --variant=minbase --include=$packages "$release" "$root" \
        "${DEBIAN_MIRROR:-http://deb.debian.org/debian}" >"$scratch/log" 2>&1 || fail "$(tail -20 "$scratch/log")"
    tar -C "$root" --numeric-owner --exclude='*.deb' -cf "$image.part" .
    mv "$image.part" "$image"
fi
for revision in 1 2; do REVISION=$revision deploy/package/build.sh "$program" "$root/srv/$revision" >/dev/null; done
echo "── lintian finds no error"
lintian --allow-root --fail-on error "$root"/srv/1/*.deb
cp deploy/package/checks.sh docs/INSTALL.md "$root/srv"
echo syncline-test >"$root/etc/hostname"

options=(--boot --register=no --private-network --link-journal=no --console=read-only)
# Without systemd on this machine, nobody could make a unit for the container.
[ -d /run/systemd/system ] || options+=(--keep-unit)
systemd-nspawn --directory "$root" "${options[@]}" >"$scratch/log" 2>&1 &
container=$!
deadline=$((SECONDS + 120))
until inside systemctl is-active multi-user.target &>/dev/null; do
    kill -0 "$container" && [ $SECONDS -lt $deadline ] || fail "the container does not boot: $(tail -20 "$scratch/log")"
    sleep 0.2
done
nsenter --net --target "$(pgrep -x -P "$container" systemd)" ip address add 192.0.2.7/32 dev lo
inside /srv/checks.sh || { inside journalctl --no-pager -n 20 -u syncline; exit 1; }
