#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# build.sh PROGRAM FOLDER [PART …] writes packages and their checksums into the folder. The parts are tarball and deb,
# which are the default, and wheels, chart and dependencies, which need the tools of `scripts/setup.sh release`.
#
# REVISION is the .deb's revision, DEBFULLNAME and DEBEMAIL name its maintainer, and SOURCE_DATE_EPOCH dates all files.
set -euo pipefail
umask 022
export LC_ALL=C

fail() { printf 'package: %s\n' "$*" >&2; exit 1; }

[ $# -ge 2 ] || fail "usage: build.sh PROGRAM FOLDER [tarball] [deb] [wheels] [chart] [dependencies]"
[ -f "$1" ] && [ -x "$1" ] || fail "$1 is not a program."
program=$(realpath "$1")
out=$(realpath -m "$2")
parts=("${@:3}")
cd "$(dirname "$0")/../.."
PATH=$PATH:$PWD/.build-tools/helm/bin
python=$PWD/.build-tools/release/bin/python
version=$("$program" version | sed -n 's/^syncline //p')
[ -n "$version" ] || fail "$program is not Syncline."
[[ $(objdump -p "$program" | grep NEEDED) != *libswift* ]] || fail "$program needs Swift's shared libraries."
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}
units=(deploy/systemd/*.{service,timer})
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT

# put FILE writes standard input to the file.
put() { mkdir -p "$(dirname "$1")" && cat >"$1"; }

# shared_files PREFIX writes what the .deb and the tarball have in common.
shared_files() {
    local doc=$1/share/doc/syncline
    install -D "$program" "$1/bin/syncline"
    strip --remove-section=.comment "$1/bin/syncline"
    "$program" manual | sed "1s/\"\"/$(date -u -d "@$SOURCE_DATE_EPOCH" +%F)/" | gzip -9n \
        | put "$1/share/man/man1/syncline.1.gz"
    "$program" completion bash | put "$1/share/bash-completion/completions/syncline"
    "$program" completion zsh | put "$1/share/zsh/site-functions/_syncline"
    "$program" completion fish | put "$1/share/fish/vendor_completions.d/syncline.fish"
    put "$1/lib/sysusers.d/syncline.conf" <deploy/systemd/sysusers.conf
    put "$doc/examples/node.conf" <deploy/systemd/node.conf
    put "$doc/examples/backup.env" <deploy/systemd/backup.env
    install -m 0644 docs/*.md docs/*.png "$doc"
    deploy/package/licences.sh >"$doc/copyright"
}

tarball() {
    local name unit
    name=syncline-$version-linux-$(uname -m)
    cp -a "$stage/shared" "$stage/$name"
    for unit in "${units[@]}"; do
        sed 's|=/usr/bin/|=/usr/local/bin/|' "$unit" | put "$stage/$name/lib/systemd/system/${unit##*/}"
    done
    tar -C "$stage" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" -c "$name" \
        | gzip -n | put "$stage/out/$name.tar.gz"
}

# debian_documents FOLDER RELEASE MAINTAINER writes a changelog, and a copyright file that refers to Debian's own copy
# of the licence, as its policy demands.
debian_documents() {
    mv "$1/copyright" "$1/NOTICE"
    cat >"$1/copyright" <<END
Copyright $(date -u -d "@$SOURCE_DATE_EPOCH" +%Y) The Syncline authors

Syncline is licensed under the Apache License 2.0, which is in
/usr/share/common-licenses/Apache-2.0. The licences and notices of the projects
whose code its program includes are in /usr/share/doc/syncline/NOTICE.
END
    gzip -9n >"$1/changelog.Debian.gz" <<END
syncline ($2) unstable; urgency=medium

  * Package version $version.

 -- $3  $(date -u -R -d "@$SOURCE_DATE_EPOCH")
END
}

deb() {
    local root=$stage/debian/syncline libraries
    local release=$version-${REVISION:-1}
    local maintainer="${DEBFULLNAME:-The Syncline authors} <${DEBEMAIL:-syncline@example.invalid}>"
    install -D -t "$root/DEBIAN" deploy/package/debian/*
    cp -a "$stage/shared" "$root/usr"
    mv "$root"/usr/share/zsh/{site-functions,vendor-completions}
    debian_documents "$root/usr/share/doc/syncline" "$release" "$maintainer"
    install -D -m 0644 -t "$root/usr/lib/systemd/system" "${units[@]}"
    install -D -m 0644 -t "$root/etc/syncline" deploy/systemd/{backup.env,node.conf}
    printf '%s\n' /etc/syncline/{backup.env,node.conf} >"$root/DEBIAN/conffiles"
    (cd "$root" && find usr -type f | sort | xargs md5sum >DEBIAN/md5sums)
    # dpkg-shlibdeps works only in a source package, for which an empty file is enough.
    touch "$stage/debian/control"
    libraries=$(cd "$stage" && dpkg-shlibdeps -O "$root/usr/bin/syncline")
    cat >"$root/DEBIAN/control" <<END
Package: syncline
Version: $release
Architecture: $(dpkg --print-architecture)
Maintainer: $maintainer
Installed-Size: $(du -sk --apparent-size "$root" | cut -f1)
Depends: ${libraries#*=}, ca-certificates, passwd
Suggests: redis-tools
Section: database
Priority: optional
Description: replicated server for locks, work queues and a coherent cache
 Syncline speaks the Redis protocol and HTTP, and replicates with Raft.
 This package has the server, its command-line client, a systemd service and
 a timer for backups.
END
    dpkg-deb --root-owner-group -Zgzip -z6 --build "$root" "$stage/out" >/dev/null
}

# The client's wheel has the name syncline, and both must fit into one environment.
program_wheel() {
    local name=syncline_server-$version root=$stage/wheel
    deploy/package/portable.sh "$program"
    install -D -t "$root/$name.data/scripts" "$stage/shared/bin/syncline"
    put "$root/$name.dist-info/licenses/LICENSE" <LICENSE
    put "$root/$name.dist-info/licenses/NOTICE" <"$stage/shared/share/doc/syncline/copyright"
    cat >"$root/$name.dist-info/METADATA" <<END
Metadata-Version: 2.4
Name: syncline-server
Version: $version
Summary: Replicated server for locks, work queues and a coherent cache, with its command line
License-File: LICENSE
License-File: NOTICE
END
    cat >"$root/$name.dist-info/WHEEL" <<END
Wheel-Version: 1.0
Generator: deploy/package/build.sh
Root-Is-Purelib: false
Tag: py3-none-manylinux_2_34_$(uname -m)
END
    "$python" -m wheel pack --dest-dir "$stage/out" "$root" >/dev/null
}

wheels() {
    program_wheel
    "$python" -m pip wheel --quiet --disable-pip-version-check --no-index --no-build-isolation --no-deps \
        --wheel-dir "$stage/out" ./clients/python
    [ -f "$stage/out/syncline-$version-py3-none-any.whl" ] || fail "The Python client is not of version $version."
}

chart() {
    # Helm stores the files' times.
    cp -r deploy/kubernetes "$stage/chart"
    find "$stage/chart" -exec touch -d "@$SOURCE_DATE_EPOCH" {} +
    helm package --destination "$stage/out" "$stage/chart" >/dev/null
    [ -f "$stage/out/syncline-$version.tgz" ] || fail "The chart is not of version $version."
}

dependencies() {
    "$python" -B deploy/package/dependencies.py >"$stage/out/syncline-$version-linux-$(uname -m)-dependencies.txt"
}

if [ ${#parts[@]} = 0 ]; then
    parts=(tarball)
    command -v dpkg-shlibdeps >/dev/null && parts+=(deb) || echo "package: dpkg-dev is missing, so no .deb is made." >&2
fi
mkdir "$stage/out"
shared_files "$stage/shared"
for part in "${parts[@]}"; do
    case $part in
        tarball | deb | wheels | chart | dependencies) "$part" ;;
        *) fail "There is no part $part." ;;
    esac
done
cd "$stage/out"
sha256sum syncline* >SHA256SUMS
install -D -m 0644 -t "$out" ./*
for file in *; do echo "$out/$file"; done
