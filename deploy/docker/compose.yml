# SPDX-License-Identifier: Apache-2.0
#
# This runs three nodes on one machine:  docker compose -f deploy/docker/compose.yml up --build
#
# Settings can be put into deploy/docker/.env (see .env.example). This file works with Compose v2 and docker-compose 1.29.
x-node: &node
  image: ${SYNCLINE_IMAGE:-syncline:latest}
  build:
    context: ../..
    dockerfile: deploy/docker/Dockerfile
    args:
      BUILD_IMAGE: ${SYNCLINE_BUILD_IMAGE:-swift:6.3-bookworm}
      RUNTIME_IMAGE: ${SYNCLINE_RUNTIME_IMAGE:-debian:bookworm-slim}
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # With leave-on-stop, a node gives its replicas away for up to a minute before it ends.
  stop_grace_period: 2m
  # The bound keeps a node from being killed for its neighbours' use of memory.
  # A node's defaults follow this bound.
  extends: {file: "memory/${SYNCLINE_CONTAINER_MEMORY:-unset/any}/../limit.yml", service: limit}
  networks:
    - syncline
  # A node is ready when it knows its shards' leaders and has caught up. The image checks only liveness, which suits an
  # orchestrator that restarts unhealthy containers. Compose does not restart them, so it can show readiness.
  healthcheck:
    test: ["CMD", "syncline", "health", "--ready"]
    interval: 2s
    timeout: 3s
    retries: 5
    start_period: 15s

x-environment: &environment
  SYNCLINE_PEERS: node-0=node-0:7702,node-1=node-1:7702,node-2=node-2:7702
  SYNCLINE_WAIT_FOR_PEERS: ${SYNCLINE_WAIT_FOR_PEERS:-true}
  # The nodes talk on a network of their own, but without authentication: publish the ports no further than you trust.
  SYNCLINE_INSECURE: "true"
  SYNCLINE_LOG_LEVEL: ${SYNCLINE_LOG_LEVEL:-info}
  SYNCLINE_SESSION_TTL_MS: ${SYNCLINE_SESSION_TTL_MS:-10000}

services:
  node-0:
    <<: *node
    hostname: node-0
    environment:
      <<: *environment
      SYNCLINE_NODE_ID: node-0
      SYNCLINE_ADVERTISE_CLIENT: "${SYNCLINE_CLIENT_HOST:-127.0.0.1}:${SYNCLINE_NODE_0_CLIENT_PORT:-7700}"
    ports:
      - "${SYNCLINE_PUBLISH:-127.0.0.1}:${SYNCLINE_NODE_0_CLIENT_PORT:-7700}:7700"
      - "${SYNCLINE_PUBLISH:-127.0.0.1}:${SYNCLINE_NODE_0_HTTP_PORT:-7701}:7701"
    volumes:
      - node-0:/var/lib/syncline

  node-1:
    <<: *node
    hostname: node-1
    environment:
      <<: *environment
      SYNCLINE_NODE_ID: node-1
      SYNCLINE_ADVERTISE_CLIENT: "${SYNCLINE_CLIENT_HOST:-127.0.0.1}:${SYNCLINE_NODE_1_CLIENT_PORT:-7710}"
    ports:
      - "${SYNCLINE_PUBLISH:-127.0.0.1}:${SYNCLINE_NODE_1_CLIENT_PORT:-7710}:7700"
      - "${SYNCLINE_PUBLISH:-127.0.0.1}:${SYNCLINE_NODE_1_HTTP_PORT:-7711}:7701"
    volumes:
      - node-1:/var/lib/syncline

  node-2:
    <<: *node
    hostname: node-2
    environment:
      <<: *environment
      SYNCLINE_NODE_ID: node-2
      SYNCLINE_ADVERTISE_CLIENT: "${SYNCLINE_CLIENT_HOST:-127.0.0.1}:${SYNCLINE_NODE_2_CLIENT_PORT:-7720}"
    ports:
      - "${SYNCLINE_PUBLISH:-127.0.0.1}:${SYNCLINE_NODE_2_CLIENT_PORT:-7720}:7700"
      - "${SYNCLINE_PUBLISH:-127.0.0.1}:${SYNCLINE_NODE_2_HTTP_PORT:-7721}:7701"
    volumes:
      - node-2:/var/lib/syncline

networks:
  syncline:
    driver: bridge

volumes:
  node-0:
  node-1:
  node-2:
