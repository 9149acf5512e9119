#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# Without a registry, test.sh makes images from Debian's Redis and Prometheus and from PyPI's Locust. They have the
# users, data folders and entry points of the official images. Neither source has Grafana.

pinned() { sed -n "s/.*{$1_IMAGE:-\(.*\)}/\1/p" compose.stack.yml; }

# One Debian holds all three programs, because making it is what takes time.
stand_in_base() {
    local root=$WORK/tools version
    step "making $1 by debootstrap and pip"
    debootstrap_into "$root" --include=redis-tools,busybox,python3
    (cd "$WORK" && quietly apt-get download prometheus)
    dpkg-deb --fsys-tarfile "$WORK"/prometheus_*.deb | tar -C "$root" -x ./usr/bin/prometheus ./usr/share/prometheus
    version=$(basename "$(readlink "$root/usr/bin/python3")")
    quietly python3 -m pip install --python-version "${version#python}" --only-binary :all: \
        --target "$root/usr/local/lib/$version/dist-packages" -r ../../benchmarks/requirements.txt
    tar -C "$root" -c . | docker import - "$1" >/dev/null
    rm -rf "$root"
}

# stand_in NAME: unless the official image can be had, builds the instructions on standard input and sets NAME_IMAGE.
stand_in() {
    local base instructions
    instructions=$(cat)
    if have_image "$(pinned "$1")"; then return; fi
    [ -n "${SYNCLINE_DOCKER_OFFLINE:-}" ] || fail "The registry does not have $(pinned "$1")."
    base=syncline-test/stand-ins:$(pinned LOCUST | cut -d: -f2)
    is_local "$base" || stand_in_base "$base"
    mkdir "$WORK/$1"
    RUNTIME_IMAGE=$base derive "syncline-test/${1,,}" "$WORK/$1" <<<"$instructions"
    export "$1_IMAGE=syncline-test/${1,,}"
    NOTES+=("A stand-in took the place of $(pinned "$1").")
}

tool_images() {
    stand_in REDIS <<'END'
RUN ln -s redis-check-rdb /usr/bin/redis-server && install -d -o redis -g redis /data
VOLUME /data
WORKDIR /data
END
    stand_in PROMETHEUS <<'END'
RUN ln -s /bin/busybox /usr/bin/wget && install -d -o nobody /prometheus
USER nobody
VOLUME /prometheus
WORKDIR /prometheus
ENTRYPOINT ["/bin/prometheus"]
END
    stand_in LOCUST <<'END'
RUN ln -s python3 /usr/bin/python && useradd --create-home locust
USER locust
ENTRYPOINT ["python", "-m", "locust"]
END
    if have_image "$(pinned GRAFANA)"; then return; fi
    [ -n "${SYNCLINE_DOCKER_OFFLINE:-}" ] || fail "The registry does not have $(pinned GRAFANA)."
    sed -i '/^  grafana:$/,/profiles:/s/\[monitoring\]/[unavailable]/' compose.stack.yml
    NOTES+=("Grafana was NOT tested, because its image cannot be had.")
}
