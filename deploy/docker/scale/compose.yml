# SPDX-License-Identifier: Apache-2.0
#
# This runs any number of nodes on one machine. In this folder:  docker compose up --detach --scale node=5
#
# The nodes use neither TLS nor tokens. ../README.md says how to shrink and stop the cluster.
services:
  node:
    image: ${SYNCLINE_IMAGE:-syncline:latest}
    build:
      context: ../../..
      dockerfile: deploy/docker/Dockerfile
      args:
        BUILD_IMAGE: ${SYNCLINE_BUILD_IMAGE:-swift:6.3-bookworm}
        RUNTIME_IMAGE: ${SYNCLINE_RUNTIME_IMAGE:-debian:bookworm-slim}
    deploy: { replicas: 3 }
    environment:
      SYNCLINE_SEEDS: syncline:7702
      # This many nodes found the cluster. They must be more than half of those that the first start has.
      SYNCLINE_BOOTSTRAP_EXPECT: ${SYNCLINE_BOOTSTRAP_EXPECT:-3}
      # Scaled containers share one volume. Each takes a folder in it, and that folder's name.
      SYNCLINE_DATA_POOL: /var/lib/syncline
      SYNCLINE_LEAVE_ON_STOP: ${SYNCLINE_LEAVE_ON_STOP:-true}
      SYNCLINE_INSECURE: "true"
      SYNCLINE_LOG_LEVEL: ${SYNCLINE_LOG_LEVEL:-info}
    volumes: ["data:/var/lib/syncline"]
    # The engine chooses the ports:  docker compose port --index 1 node 7700
    ports: ["127.0.0.1::7700", "127.0.0.1::7701"]
    networks: { default: { aliases: [syncline] } }
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    # A node gives its copies away before it ends, for up to a minute.
    stop_grace_period: 2m
    extends: {file: "../memory/${SYNCLINE_CONTAINER_MEMORY:-unset/any}/../limit.yml", service: limit}
    # Compose does not restart unhealthy containers, so it can show readiness where the image checks only liveness.
    healthcheck:
      test: [CMD, syncline, health, --ready]
      interval: 5s
      timeout: 5s
      retries: 3
      start_period: 30s

  # This is a load test:  docker compose run --rm locust --headless --users 20 --run-time 1m
  locust:
    profiles: [load]
    image: ${LOCUST_IMAGE:-locustio/locust:2.47.0}
    command: [--class-picker, --users, "20", --spawn-rate, "5"]
    environment:
      LOCUST_LOCUSTFILE: /mnt/locust/load_test_scenarios.py
      SYNCLINE_URLS: http://node:7701
    volumes: ["../../../benchmarks/load_test_scenarios.py:/mnt/locust/load_test_scenarios.py:ro"]
    ports: ["127.0.0.1:${LOCUST_PORT:-8089}:8089"]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    mem_limit: ${LOCUST_MEMORY:-512m}
    tmpfs: [/tmp]

volumes:
  data:
