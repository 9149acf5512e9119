#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# This builds the image, makes the missing secrets and the volume for backups, and sets up .env for compose.stack.yml.
# It never replaces a secret, and it keeps the choices of earlier runs.
#
#   --redis, --no-redis     A Redis backs the cache, or the cluster does. Choose before the first start.
#   --components, --nodes   Locks, queues and the cache get a container each, or every node serves all three.
#   --host NAME             The certificates also name this host or address, for clients on other machines.
#   --no-build              The image that SYNCLINE_IMAGE names is used as it is.
set -euo pipefail
cd "$(dirname "$0")"
. ./common.sh
MAX_NODES=32

# setting NAME DEFAULT: prints the value that Compose takes from the environment or from .env.
setting() {
    local value=${!1:-}
    if [ -z "$value" ]; then
        value=$(sed -nE "s/^ *(export +)?$1 *= *//p" <<<"$settings" | tail -1 \
            | sed -E "s/( +#.*| +)$//; s/^[\"'](.*)[\"']$/\1/")
    fi
    echo "${value:-$2}"
}

# store NAME VALUE: replaces the variable's line, or its commented default, or else adds a line.
store() {
    settings=$(awk -v name="$1" -v value="$2" '
        $0 ~ "^#? *(export +)?" name " *=" { if (!found++) print name "=" value; next }
        { print }
        END { if (!found) print name "=" value }' <<<"$settings")
}

drop_profile() { profiles=${profiles//,$1,/,}; }
add_profile() { drop_profile "$1"; profiles+=$1,; }
has_profile() { [[ $profiles = *,$1,* ]]; }

# in_image SCRIPT ARGUMENT…: files go through pipes, so they belong to this user with a rootless engine too.
in_image() {
    docker run --rm --interactive --network none --log-driver none --read-only --tmpfs /tmp --workdir /tmp \
        --entrypoint sh "$(setting SYNCLINE_IMAGE syncline:latest)" -ec "$1" - "${@:2}"
}

make_certificates() {
    local name=${host:-127.0.0.1}
    if [[ $name = *:* ]]; then name=[$name]; fi
    [ -z "$(find "$secrets/" -name admin.token -o -name '*.key*')" ] \
        || fail "$secrets has keys but no ca.pem. Copy it from node-0/ca.pem, or choose another SYNCLINE_SECRETS."
    in_image 'syncline init new --peers "$1" >/dev/null && cd new && tar -c .gitignore *' \
        "node-0=$name:7702,node-1=$name:7712,node-2=$name:7722" </dev/null | tar -xof - -C "$secrets"
}

# The nodes that `--scale` adds share a certificate. It has the hosts of node-0's, and the names of their containers.
make_scaled_certificate() {
    local project number names=()
    project=$(setting COMPOSE_PROJECT_NAME docker)
    for number in $(seq 4 $MAX_NODES); do names+=("node-$((number - 1))" "$project-node-$number"); done
    tar -C "$secrets" -c ca.pem ca.key node-0/node-0.pem | in_image 'tar -x
        hosts=$(syncline certs show node-0/node-0.pem | sed -n "s/.* node-0 //p")
        syncline certs node node "$@" $hosts --dir . --out scaled >/dev/null
        tar -c scaled' "${names[@]}" | tar -xof - -C "$secrets"
}

client_port() { setting "SYNCLINE_NODE_$1_CLIENT_PORT" "77${1}0"; }

if [ -e .env ]; then settings=$(tr -d '\r' <.env); else settings=$(cat .env.example); fi
settings=${settings#$'\xef\xbb\xbf'}
profiles=,$(setting COMPOSE_PROFILES nodes,monitoring,load | tr -d ' '),
if [ "$(setting SYNCLINE_BACKING_STORE cluster)" = redis ]; then add_profile redis; fi
host='' build=true
while [ $# -gt 0 ]; do
    case $1 in
        --redis) add_profile redis ;;
        --no-redis) drop_profile redis ;;
        --components) drop_profile nodes; add_profile components ;;
        --nodes) drop_profile components; add_profile nodes ;;
        --host) [[ ${2:-} =~ ^[[:alnum:]:][[:alnum:].:-]*$ ]] || usage 64 >&2; host=$2; shift ;;
        --no-build) build=false ;;
        -h | --help) usage 0 ;;
        *) usage 64 >&2 ;;
    esac
    shift
done
if has_profile nodes && has_profile components; then fail "Choose either --nodes or --components."; fi
secrets=$(setting SYNCLINE_SECRETS ./secrets)
[[ $secrets != *[~$]* ]] || fail "Write the path in SYNCLINE_SECRETS without ~ and variables."
if [ -n "$host" ] && [ -e "$secrets/ca.pem" ]; then
    fail "The certificates exist already, so --host cannot apply. docs/SECURITY.md says how to renew them."
fi

[ -z "$host" ] || store SYNCLINE_CLIENT_HOST "$([[ $host = *:* ]] && echo "[$host]" || echo "$host")"
store COMPOSE_FILE "$(setting COMPOSE_FILE compose.stack.yml)"
store COMPOSE_PROFILES "${profiles:1:${#profiles}-2}"
store SYNCLINE_BACKING_STORE "$(has_profile redis && echo redis || echo cluster)"
for pair in LOCKS:node-0 QUEUES:node-1 CACHE:node-2; do
    store "SYNCLINE_${pair%:*}_URLS" "$(has_profile components && echo "https://${pair#*:}:7701")"
done
[[ $(setting COMPOSE_FILE '') = *compose.stack.yml* ]] || fail "COMPOSE_FILE names other files. Remove it first."
echo "$settings" >.env
docker volume create "$(setting COMPOSE_PROJECT_NAME docker)_backups" >/dev/null
if $build; then compose --profile nodes build node-0; fi

mkdir -p "$secrets"
secrets=$(cd "$secrets" && pwd)
# Compose mounts files with their owner and mode, so all users must be able to read them. The closed folder keeps this
# machine's other users out.
chmod 700 "$secrets"
[ -e "$secrets/ca.pem" ] || make_certificates
[ -e "$secrets/scaled" ] || make_scaled_certificate \
    || echo "No certificate could be made with $secrets/ca.key, so --scale cannot add nodes." >&2
for file in redis.password grafana.password prometheus.token locust.token node-0/sqs.keys; do
    [ -s "$secrets/$file" ] || od -vAn -N32 -tx1 /dev/urandom | tr -d ' \n' | awk 1 >"$secrets/$file"
done
shopt -s extglob
find "$secrets"/{ca.pem,*.token,*.password,@(node-?|scaled)} stack ../monitoring \
    ../../benchmarks/load_test_scenarios.py -type f ! -perm -444 -exec chmod a+r {} +
# No node would start if .env named the key before it exists.
store SYNCLINE_SQS_SECRET node-0/sqs.keys
store SYNCLINE_SQS_KEY_FILE /run/secrets/sqs-key
echo "$settings" >.env

address=$(setting SYNCLINE_PUBLISH 127.0.0.1)
[ "$address" != 0.0.0.0 ] || address=127.0.0.1
http_port=$(setting SYNCLINE_NODE_0_HTTP_PORT 7701)
client=(ENDPOINTS "$address:$(client_port 0),$address:$(client_port 1),$address:$(client_port 2)" TLS required
    TLS_CA "$secrets/ca.pem" AUTH_TOKEN_FILE "$secrets/admin.token")
# The command line expects HTTP one port above each endpoint.
[ "$http_port" = $(($(client_port 0) + 1)) ] || client+=(HTTP "$address:$http_port")
printf 'export SYNCLINE_%s=%q\n' "${client[@]}" >"$secrets/client.env"

echo "The secrets are in $secrets. Run 'docker compose up --detach' in $PWD, and open:"
echo "  Dashboard  https://$address:$http_port  (trust ca.pem, and log in with admin.token)"
if has_profile monitoring; then
    echo "  Grafana    http://127.0.0.1:$(setting GRAFANA_PORT 3000)  (log in as admin with grafana.password)"
fi
if has_profile load; then echo "  Locust     http://127.0.0.1:$(setting LOCUST_PORT 8089)"; fi
