#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# This prepares the machine to build (setup.sh build) or to test (setup.sh quick, setup.sh test). As root on Debian or
# Ubuntu it installs the missing packages, and otherwise it names them. It returns quickly when nothing is missing.
set -euo pipefail
cd "$(dirname "$0")/.."

say() { printf '── %s\n' "$*" >&2; }
# scripts/checks reports such a line at the end of its run, and fails on it in CI.
skipped() { printf 'skipped: %s\n' "$*" >&2; }
fail() { printf 'setup: %s\n' "$*" >&2; exit 1; }

check_swift() {
    command -v swift >/dev/null || fail "Swift is not installed; get 6.3 or newer from https://www.swift.org/install/linux/"
    local version
    version=$(swift --version 2>/dev/null | sed -nE 's/.*Swift version ([0-9]+)\.([0-9]+).*/\1 \2/p' | head -1)
    read -r major minor <<<"$version"
    [ "${major:-0}" -gt 6 ] || { [ "${major:-0}" = 6 ] && [ "${minor:-0}" -ge 3 ]; } \
        || fail "Swift 6.3 or newer is needed, but this is ${version/ /.}"
}

# ensure tool:package …: installs the packages of the tools that are not there.
ensure() {
    local pair missing=()
    for pair in "$@"; do
        PATH=$PATH:/usr/sbin:/sbin command -v "${pair%%:*}" >/dev/null || missing+=("${pair##*:}")
    done
    [ ${#missing[@]} -eq 0 ] || install "${missing[@]}"
}

# This is for libraries, which have no tool to look for.
ensure_packages() {
    [ "$(dpkg-query -s "$@" 2>/dev/null | grep -c '^Status: .* installed')" = $# ] || install "$@"
}

install() {
    if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
        skipped "Packages are missing. Run: sudo apt-get install $*"
        return
    fi
    say "installing $*"
    local log
    log=$(mktemp)
    if ! { apt-get update -q && DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends "$@"; } \
        >"$log" 2>&1; then
        tail -20 "$log" >&2
        fail "apt-get could not install $*"
    fi
    rm -f "$log"
}

python_packages() {
    # Tests/requirements.txt may include the lists of other folders.
    packages_into .build-tools/venv Tests/requirements.txt "$(cat ./*/requirements.txt)"
}

# packages_into FOLDER LIST WANTED: installs the list, unless the text WANTED is what it was the last time.
packages_into() {
    local venv=$1 list=$2 wanted=$3
    [ -x "$venv/bin/python" ] && [ "$wanted" = "$(cat "$venv/installed.txt" 2>/dev/null)" ] && return
    # Debian splits the module from the interpreter.
    python3 -c 'import ensurepip, venv' 2>/dev/null || install python3-venv
    say "installing $list into $venv"
    if python3 -m venv "$venv" \
        && "$venv/bin/pip" install -q --disable-pip-version-check --no-compile -r "$list"; then
        printf '%s\n' "$wanted" >"$venv/installed.txt"
    else
        skipped "pip could not install $list into $venv."
    fi
}

# from_conda_forge FOLDER PACKAGE …: installs programs that Debian lacks, and fails without micromamba.
from_conda_forge() {
    local folder=$PWD/$1
    shift
    [ -d "$folder/bin" ] && return
    command -v micromamba >/dev/null || return
    say "installing $*"
    micromamba create -qy -p "$folder" --override-channels -c conda-forge "$@" >/dev/null
}

# Tests that compare answers take current servers, since the machine's Redis may have mistakes that were mended since.
control_servers() {
    from_conda_forge .build-tools/redis-8 redis-server=8 || skipped "Redis 8 could not be installed with micromamba."
    from_conda_forge .build-tools/valkey-9 valkey-server=9 || skipped "Valkey 9 could not be installed with micromamba."
}

helm_program() { command -v helm >/dev/null || from_conda_forge .build-tools/helm kubernetes-helm; }

release_tools() {
    ensure strip:binutils python3:python3
    packages_into .build-tools/release deploy/package/requirements.txt "$(cat deploy/package/requirements.txt)"
}

# Debian's package is only unpacked, because installing it would start a server.
prometheus_programs() (
    command -v prometheus >/dev/null && command -v promtool >/dev/null && return
    mkdir -p .build-tools/prometheus && cd .build-tools/prometheus || return
    [ -x usr/bin/promtool ] && return
    say "unpacking prometheus into .build-tools/prometheus"
    { apt-get download prometheus || { apt-get update && apt-get download prometheus; }; } >/dev/null 2>&1 || return
    dpkg-deb --extract prometheus_*.deb . && rm prometheus_*.deb
)

redis_clients=(ruby ruby-redis php-cli php-redis php-predis nodejs node-redis golang-go
    golang-github-gomodule-redigo-dev)

check_swift
ensure git:git make:make
case ${1:-build} in
    build) ;;
    checks) ensure python3:python3 ;;
    lint)
        ensure python3:python3 shellcheck:shellcheck
        python_packages
        ;;
    quick)
        ensure redis-server:redis-server redis-cli:redis-tools openssl:openssl setpriv:util-linux shellcheck:shellcheck
        control_servers
        ;;
    python)
        ensure python3:python3 setpriv:util-linux
        python_packages
        ;;
    redis)
        ensure python3:python3 setpriv:util-linux redis-server:redis-server
        python_packages
        ;;
    frameworks)
        ensure_packages php-cli php-{redis,predis} php-illuminate-{cache,redis} ruby ruby-activesupport ruby-redis
        scripts/setup.sh libraries
        ;;
    languages)
        ensure_packages "${redis_clients[@]}" ruby-{activesupport,rack-attack,redis-rack,sidekiq} \
            php-symfony-{cache,lock,semaphore,rate-limiter,http-foundation} php-illuminate-{cache,redis,queue}
        scripts/setup.sh libraries
        ;;
    applications)
        ensure_packages ruby ruby-{actioncable,redis,sidekiq} php-cli php-{redis,predis} \
            php-symfony-{amazon-sqs-messenger,cache,event-dispatcher,lock,messenger,redis-messenger,semaphore} \
            php-illuminate-{cache,events,redis,queue}
        list=benchmarks/runs/programs/requirements-arq.txt
        scripts/setup.sh libraries
        packages_into .build-tools/arq "$list" "$(cat "$list")"
        from_conda_forge .build-tools/traefik traefik=3.7 || skipped "Traefik could not be installed with micromamba."
        ;;
    libraries)
        ensure python3:python3 setpriv:util-linux redis-server:redis-server redis-benchmark:redis-tools
        list=benchmarks/runs/compatibility/requirements.txt
        packages_into .build-tools/libraries "$list" "$(cat "$list")"
        ;;
    sqs)
        ensure python3:python3 setpriv:util-linux haproxy:haproxy go:golang-go
        ensure_packages php-cli php-symfony-amazon-sqs-messenger golang-github-aws-aws-sdk-go{,-v2}-dev ruby-aws-sdk \
            libamazon-sqs-simple-perl
        list=benchmarks/runs/sqs_clients/requirements.txt
        packages_into .build-tools/sqs "$list" "$(cat "$list" ./*/requirements.txt)"
        from_conda_forge .build-tools/tofu opentofu terraform-provider-aws \
            || skipped "OpenTofu and its provider for AWS could not be installed with micromamba."
        ;;
    wrk)
        ensure python3:python3 setpriv:util-linux wrk:wrk
        python_packages
        ;;
    valkey)
        ensure python3:python3 setpriv:util-linux tclsh:tcl
        control_servers
        python_packages
        ;;
    test)
        ensure redis-cli:redis-tools redis-server:redis-server openssl:openssl setpriv:util-linux ip:iproute2 \
            nft:nftables mkfs.ext4:e2fsprogs mount:mount pgrep:procps python3:python3 valgrind:valgrind \
            objcopy:binutils curl:curl jq:jq mkfs.btrfs:btrfs-progs xz:xz-utils
        ensure zsh:zsh fish:fish mandoc:mandoc
        ensure_packages "${redis_clients[@]}" ruby-sidekiq
        ensure haproxy:haproxy
        [ -e /usr/lib/nginx/modules/ngx_stream_module.so ] || install nginx-light libnginx-mod-stream
        helm_program || skipped "helm is missing, and could not be installed with micromamba."
        command -v actionlint >/dev/null || from_conda_forge .build-tools/actionlint actionlint \
            || skipped "actionlint is missing, and could not be installed with micromamba."
        control_servers
        release_tools
        prometheus_programs || skipped "prometheus and promtool are missing, and could not be downloaded."
        # Ubuntu has Chromium only as a snap, so the dashboard's test is skipped there unless you install it.
        if grep -qsx ID=debian /etc/os-release; then ensure chromium:chromium; fi
        python_packages
        ;;
    s3)
        scripts/setup.sh python
        from_conda_forge .build-tools/s3 rclone seaweedfs || fail "rclone and SeaweedFS need micromamba to be installed"
        ;;
    package) ensure strip:binutils dpkg-shlibdeps:dpkg-dev ;;
    release)
        ensure dpkg-shlibdeps:dpkg-dev
        release_tools
        helm_program || fail "A release needs helm. Install it, or micromamba, with which this script installs it."
        ;;
    peers)
        from_conda_forge .build-tools/peers etcd valkey-server \
            || skipped "etcd and Valkey could not be installed with micromamba."
        from_conda_forge .build-tools/rabbitmq rabbitmq-server \
            || skipped "RabbitMQ could not be installed with micromamba."
        ;;
    package-test)
        ensure strip:binutils dpkg-shlibdeps:dpkg-dev debootstrap:debootstrap systemd-nspawn:systemd-container pgrep:procps
        ensure lintian:lintian ip:iproute2
        ;;
    chart-test)
        ensure python3:python3 ip:iproute2 openssl:openssl
        python_packages
        helm_program && from_conda_forge .build-tools/kubernetes kubernetes-server kubernetes-client etcd \
            || fail "helm and Kubernetes could not be installed, which needs micromamba"
        ;;
    *)
        fail "usage: setup.sh PURPOSE, which is build, checks, lint, quick, python, redis, frameworks, libraries," \
            "languages, applications, sqs, wrk, valkey, s3, peers, test, package, release, package-test or chart-test"
        ;;
esac
