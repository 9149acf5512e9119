#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# This tries the images, Compose files and scripts on a real engine, which it starts if none runs. It works in a copy of
# the source, so it leaves your .env, secrets and cluster alone.
#
#   deploy/docker/test.sh [--keep] [basic] [stack] [growth] [components] [scale] [rebuild]
#
#   SYNCLINE_DOCKER_BINARY=path   The images get this program instead of compiling one. Link it with
#                                 --static-swift-stdlib.
#   SYNCLINE_DOCKER_OFFLINE=1     No registry is asked, and the images are made from Debian's and PyPI's packages.
set -euo pipefail
[ -z "${SYNCLINE_DOCKER_BINARY:-}" ] || SYNCLINE_DOCKER_BINARY=$(realpath -e "$SYNCLINE_DOCKER_BINARY")
cd "$(dirname "$0")"
. ./common.sh
. test/engine.sh
. test/images.sh
. test/stand-ins.sh
. test/helpers.sh
. test/scaling.sh

KEEP=false PARTS=() NOTES=() ENGINE=''
for argument in "$@"; do
    case $argument in
        --keep) KEEP=true ;;
        basic | stack | growth | components | scale | rebuild) PARTS+=("$argument") ;;
        *) usage 64 ;;
    esac
done
[ ${#PARTS[@]} -gt 0 ] || PARTS=(basic stack growth components scale rebuild)
STATE=$(realpath ../..)/.build-docker
WORK=$(mktemp -d /tmp/syncline-docker.XXXXXX)
unset COMPOSE_FILE COMPOSE_PROFILES SYNCLINE_SECRETS
export COMPOSE_PROJECT_NAME=synclinetest

finish() {
    local code=$? id
    set +e
    if [ "$code" != 0 ]; then
        for id in $(containers); do docker inspect -f '── log of {{.Name}}' "$id" && docker logs --tail 15 "$id"; done
    fi
    if $KEEP; then
        echo "The project $COMPOSE_PROJECT_NAME is left running from $PWD."
        [ -z "$ENGINE" ] || { echo "Use DOCKER_HOST=$DOCKER_HOST; dockerd is process $ENGINE."; disown "$ENGINE"; }
    else
        remove_project
        [ -z "$ENGINE" ] || { kill "$ENGINE"; wait "$ENGINE"; }
        rm -rf "$WORK"
    fi
    [ "$code" = 0 ] || echo "docker-test: FAILED" >&2
}
trap finish EXIT

install_missing docker:docker.io python3:python3 git:git curl:curl jq:jq openssl:openssl
docker compose version >/dev/null 2>&1 || install_missing docker-compose:docker-compose

step "the engine"
mkdir -p "$STATE" "$WORK/source"
if ! docker info >/dev/null 2>&1; then
    need_root "to start dockerd"
    install_missing dockerd:docker.io iptables:iptables
    start_engine
fi
docker version --format "client {{.Client.Version}}, engine {{.Server.Version}}, Compose $(compose version --short)"
# Since version 23 the client needs the plug-in buildx for BuildKit. The older client of Debian 12 does not.
if ! docker buildx version &>/dev/null && [ -x /usr/bin/docker ]; then
    mkdir "$WORK/bin" && ln -s /usr/bin/docker "$WORK/bin"
    PATH=$WORK/bin:$PATH
fi
git -C ../.. ls-files -z --cached --others --exclude-standard | tar -C ../.. -c --null --ignore-failed-read -T - \
    | tar -C "$WORK/source" -x
cd "$WORK/source/deploy/docker"

step "the images"
probe_registry
runtime_image
if [ -n "${SYNCLINE_DOCKER_BINARY:-}" ]; then prebuilt_image; else build_image; fi
tool_images
export SYNCLINE_BUILD_IMAGE=$BUILD_IMAGE SYNCLINE_RUNTIME_IMAGE=$RUNTIME_IMAGE SYNCLINE_IMAGE=syncline-test/syncline
for component in lock queue cache; do export "SYNCLINE_${component^^}_IMAGE=syncline-test/$component"; done
export_free_ports SYNCLINE_NODE_{0,1,2}_{CLIENT,HTTP}_PORT {PROMETHEUS,GRAFANA,LOCUST}_PORT
quietly compose build node-0
docker image inspect -f 'The image has {{.Size}} bytes.' "$SYNCLINE_IMAGE"

for part in "${PARTS[@]}"; do
    remove_project
    rm -rf .env secrets
    # shellcheck source=/dev/null
    . "test/$part.sh"
done

# Each build leaves the image that it replaces behind.
if [ -n "$ENGINE" ]; then docker image prune -f >/dev/null; fi
step "docker-test: passed"
printf '%s\n' "${NOTES[@]}"
