# SPDX-License-Identifier: Apache-2.0
#
# docker build -f deploy/docker/Dockerfile -t syncline .        (from the top folder of the source)
#
# This needs BuildKit, the default since Docker 23. With an older Docker, set DOCKER_BUILDKIT=1.
# You can replace both base images with equivalent ones, as deploy/docker/test.sh does when it reaches no registry.
ARG BUILD_IMAGE=swift:6.3-bookworm
ARG RUNTIME_IMAGE=debian:bookworm-slim

# ── base ──────────────────────────────────────────────────────────────────────────────────────────────────────
# This stage has everything but the program, which needs only libc, libm, libstdc++ and libgcc_s from the slim Debian.
FROM ${RUNTIME_IMAGE} AS base

# A node checks a backing Redis against the system's authorities, and the command line a public certificate.
RUN apt-get update -q && apt-get install -qy --no-install-recommends ca-certificates && rm -rf /var/lib/apt/lists/*

RUN groupadd --system --gid 10001 syncline \
    && useradd --system --uid 10001 --gid syncline --home-dir /var/lib/syncline --shell /usr/sbin/nologin syncline \
    && install -d -o syncline -g syncline -m 0750 /var/lib/syncline

LABEL org.opencontainers.image.title=Syncline org.opencontainers.image.licenses=Apache-2.0 \
    org.opencontainers.image.version=0.15.0
COPY LICENSE /usr/share/doc/syncline/LICENSE

# The operator sets SYNCLINE_SEEDS or SYNCLINE_PEERS, and either certificates and a token or SYNCLINE_INSECURE. Without
# them a container is a cluster of one that refuses to listen beyond loopback, and says how to change that.
ENV SYNCLINE_HOST=0.0.0.0 \
    SYNCLINE_CLIENT_PORT=7700 \
    SYNCLINE_HTTP_PORT=7701 \
    SYNCLINE_PEER_PORT=7702 \
    SYNCLINE_DATA_DIR=/var/lib/syncline \
    SWIFT_BACKTRACE=enable=no

# These ports serve clients (Redis protocol), HTTP and peers.
EXPOSE 7700 7701 7702
VOLUME /var/lib/syncline
USER 10001:10001
WORKDIR /var/lib/syncline

# On this signal the node hands its leaderships over and exits. Allow for that in `stop_grace_period`.
STOPSIGNAL SIGTERM

# This checks liveness only: a cluster that lost its quorum must not have its healthy members restarted.
HEALTHCHECK --interval=5s --timeout=3s --start-period=15s --retries=3 \
    CMD ["syncline", "health"]

ENTRYPOINT ["syncline"]
CMD ["node"]

# ── build ────────────────────────────────────────────────────────────────────────────────────────────────────────
FROM ${BUILD_IMAGE} AS build
WORKDIR /source

# The cache mount keeps SwiftPM's folder between builds, so only the modules that a change affects are compiled again.
# A layer would not do, because SwiftPM compares exact file times and cannot build the dependencies alone.
COPY Package.swift ./
RUN --mount=type=cache,id=syncline-build,target=/source/.build,sharing=locked swift package resolve

COPY Sources ./Sources
# The tests and the example are not built, but the manifest names them and the package manager wants to see them.
COPY Tests ./Tests
COPY examples/swift/Sources ./examples/swift/Sources
# This is the recipe of `make build`, so the image holds the program that the tests have run.
COPY scripts/swift.sh scripts/clang.sh ./scripts/
COPY LICENSE ./
COPY deploy/package/licences.sh ./deploy/package/
RUN --mount=type=cache,id=syncline-build,target=/source/.build,sharing=locked \
    scripts/swift.sh release build --product syncline \
    && install -D -m 0755 "$(scripts/swift.sh release build --show-bin-path)/syncline" /out/syncline \
    && strip /out/syncline \
    && deploy/package/licences.sh >/out/copyright

# ── the image ────────────────────────────────────────────────────────────────────────────────────────────────────
FROM base AS node
COPY --from=build /out/syncline /usr/local/bin/syncline
COPY --from=build /out/copyright /usr/share/doc/syncline/copyright

# With --target lock, queue or cache, the node takes only the requests of that service.
FROM node AS lock
ENV SYNCLINE_SERVE=locks

FROM node AS queue
ENV SYNCLINE_SERVE=queues

FROM node AS cache
ENV SYNCLINE_SERVE=cache

# The last stage is the default.
FROM node
