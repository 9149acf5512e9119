# SPDX-License-Identifier: Apache-2.0
#
# This runs a cluster with TLS and tokens, and the tools around it:  ./init.sh && docker compose up --detach
# Add `--scale node=5` for five nodes.
#
# Choose one of the profiles `nodes` and `components`, and any of `redis`, `backup`, `monitoring` and `load`.
# See README.md.
x-service: &service
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  networks: [syncline]
  logging:
    driver: json-file
    options: { max-size: 20m, max-file: "5" }

x-check: &check
  interval: 5s
  timeout: 5s
  retries: 3
  start_period: 90s

x-build: &build
  context: ../..
  dockerfile: deploy/docker/Dockerfile
  args:
    BUILD_IMAGE: ${SYNCLINE_BUILD_IMAGE:-swift:6.3-bookworm}
    RUNTIME_IMAGE: ${SYNCLINE_RUNTIME_IMAGE:-debian:bookworm-slim}

x-node: &node
  <<: *service
  profiles: [nodes]
  image: ${SYNCLINE_IMAGE:-syncline:latest}
  env_file: stack/store-${SYNCLINE_BACKING_STORE:-cluster}.env
  # With leave-on-stop, a node gives its replicas away for up to a minute before it ends.
  stop_grace_period: 2m
  extends: {file: "memory/${SYNCLINE_CONTAINER_MEMORY:-unset/any}/../limit.yml", service: limit}
  # Compose does not restart unhealthy containers, so it can show readiness where the image checks only liveness.
  healthcheck:
    <<: *check
    test: [CMD, syncline, health, --ready]

x-settings: &settings
  SYNCLINE_TLS_CA: /run/secrets/tls-ca
  SYNCLINE_TLS_CERT: /run/secrets/tls-cert
  SYNCLINE_TLS_KEY: /run/secrets/tls-key
  SYNCLINE_ADMIN_TOKEN_FILE: /run/secrets/admin-token
  SYNCLINE_CACHE_KEYS_FILE: /run/secrets/cache-keys
  SYNCLINE_CACHE_SEALED: "${SYNCLINE_CACHE_SEALED:-sealed:}"
  # These are passed on only if .env sets them, so the node's own defaults apply.
  SYNCLINE_SQS_KEY_FILE:
  SYNCLINE_LOG_LEVEL:
  SYNCLINE_SESSION_TTL_MS:
  SYNCLINE_SHARDS:
  SYNCLINE_MAX_MESSAGE_BYTES:
  SYNCLINE_MAX_CLIENTS:
  SYNCLINE_LOOPS:
  SYNCLINE_RATE_OPS:
  SYNCLINE_RATE_BYTES:
  SYNCLINE_CACHE_DURABILITY:
  SYNCLINE_CACHE_BYTES:
  SYNCLINE_CACHE_STORE_BYTES:

x-founder: &founder
  <<: *settings
  SYNCLINE_PEERS: node-0=node-0:7702,node-1=node-1:7702,node-2=node-2:7702
  SYNCLINE_WAIT_FOR_PEERS: ${SYNCLINE_WAIT_FOR_PEERS:-true}

services:
  node-0: &node-0
    <<: *node
    # The other nodes use this image too. Builds that run at once would compete for its name.
    build: *build
    hostname: node-0
    environment:
      <<: *founder
      SYNCLINE_NODE_ID: node-0
      SYNCLINE_ADVERTISE_CLIENT: "${SYNCLINE_CLIENT_HOST:-127.0.0.1}:${SYNCLINE_NODE_0_CLIENT_PORT:-7700}"
      SYNCLINE_ACCEPT_DATA_LOSS: ${SYNCLINE_NODE_0_ACCEPT_DATA_LOSS:-false}
    ports:
      - "${SYNCLINE_PUBLISH:-127.0.0.1}:${SYNCLINE_NODE_0_CLIENT_PORT:-7700}:7700"
      - "${SYNCLINE_PUBLISH:-127.0.0.1}:${SYNCLINE_NODE_0_HTTP_PORT:-7701}:7701"
    volumes: ["node-0:/var/lib/syncline"]
    secrets:
      - tls-ca
      - { source: node-0-cert, target: tls-cert }
      - { source: node-0-key, target: tls-key }
      - admin-token
      - cache-keys
      - sqs-key
      - redis-password

  node-1: &node-1
    <<: *node
    hostname: node-1
    environment:
      <<: *founder
      SYNCLINE_NODE_ID: node-1
      SYNCLINE_ADVERTISE_CLIENT: "${SYNCLINE_CLIENT_HOST:-127.0.0.1}:${SYNCLINE_NODE_1_CLIENT_PORT:-7710}"
      SYNCLINE_ACCEPT_DATA_LOSS: ${SYNCLINE_NODE_1_ACCEPT_DATA_LOSS:-false}
    ports:
      - "${SYNCLINE_PUBLISH:-127.0.0.1}:${SYNCLINE_NODE_1_CLIENT_PORT:-7710}:7700"
      - "${SYNCLINE_PUBLISH:-127.0.0.1}:${SYNCLINE_NODE_1_HTTP_PORT:-7711}:7701"
    volumes: ["node-1:/var/lib/syncline"]
    secrets:
      - tls-ca
      - { source: node-1-cert, target: tls-cert }
      - { source: node-1-key, target: tls-key }
      - admin-token
      - cache-keys
      - sqs-key
      - redis-password

  node-2: &node-2
    <<: *node
    hostname: node-2
    environment:
      <<: *founder
      SYNCLINE_NODE_ID: node-2
      SYNCLINE_ADVERTISE_CLIENT: "${SYNCLINE_CLIENT_HOST:-127.0.0.1}:${SYNCLINE_NODE_2_CLIENT_PORT:-7720}"
      SYNCLINE_ACCEPT_DATA_LOSS: ${SYNCLINE_NODE_2_ACCEPT_DATA_LOSS:-false}
    ports:
      - "${SYNCLINE_PUBLISH:-127.0.0.1}:${SYNCLINE_NODE_2_CLIENT_PORT:-7720}:7700"
      - "${SYNCLINE_PUBLISH:-127.0.0.1}:${SYNCLINE_NODE_2_HTTP_PORT:-7721}:7701"
    volumes: ["node-2:/var/lib/syncline"]
    secrets:
      - tls-ca
      - { source: node-2-cert, target: tls-cert }
      - { source: node-2-key, target: tls-key }
      - admin-token
      - cache-keys
      - sqs-key
      - redis-password

  # With `--scale node=N`, the cluster has N nodes. The three above count, so the first three containers only sleep.
  node:
    <<: *node
    scale: ${SYNCLINE_SCALE:-0}
    # These containers stop first, while the founders can still take their replicas.
    depends_on: [node-0, node-1, node-2]
    entrypoint: [bash, /etc/syncline/node.sh]
    command: [run]
    environment:
      <<: *settings
      SYNCLINE_SEEDS: node-0:7702,node-1:7702,node-2:7702
      SYNCLINE_LEAVE_ON_STOP: "true"
    healthcheck:
      <<: *check
      test: [CMD, bash, /etc/syncline/node.sh, health]
    # The engine chooses the ports:  docker compose port --index 4 node 7700
    ports: ["${SYNCLINE_PUBLISH:-127.0.0.1}::7700", "${SYNCLINE_PUBLISH:-127.0.0.1}::7701"]
    volumes:
      - scaled:/var/lib/syncline
      - targets:/var/tmp
      - ./stack/node.sh:/etc/syncline/node.sh:ro
    secrets:
      - tls-ca
      - { source: scaled-cert, target: tls-cert }
      - { source: scaled-key, target: tls-key }
      - admin-token
      - cache-keys
      - sqs-key
      - redis-password

  # Each component takes the place of one node, with its name, certificate, ports and volume.
  lock:
    <<: *node-0
    profiles: [components]
    image: ${SYNCLINE_LOCK_IMAGE:-syncline-lock:latest}
    build: { <<: *build, target: lock }
    mem_limit: ${SYNCLINE_LOCK_MEMORY:-512m}
    cpus: ${SYNCLINE_LOCK_CPUS:-0}
    networks: { syncline: { aliases: [node-0] } }

  queue:
    <<: *node-1
    profiles: [components]
    image: ${SYNCLINE_QUEUE_IMAGE:-syncline-queue:latest}
    build: { <<: *build, target: queue }
    mem_limit: ${SYNCLINE_QUEUE_MEMORY:-512m}
    cpus: ${SYNCLINE_QUEUE_CPUS:-0}
    networks: { syncline: { aliases: [node-1] } }

  cache:
    <<: *node-2
    profiles: [components]
    image: ${SYNCLINE_CACHE_IMAGE:-syncline-cache:latest}
    build: { <<: *build, target: cache }
    mem_limit: ${SYNCLINE_CACHE_MEMORY:-512m}
    cpus: ${SYNCLINE_CACHE_CPUS:-0}
    networks: { syncline: { aliases: [node-2] } }

  # This is the administrator's command line:  docker compose run --rm cli cluster status
  cli: &cli
    <<: *service
    profiles: [cli]
    image: ${SYNCLINE_IMAGE:-syncline:latest}
    command: [cluster, status]
    restart: "no"
    extends: {file: "memory/${SYNCLINE_CONTAINER_MEMORY:-unset/any}/../limit.yml", service: limit}
    healthcheck: { disable: true }
    # Its output can be a token or a whole backup.
    logging: { driver: none }
    environment: &client
      SYNCLINE_ENDPOINTS: node-0:7700,node-1:7700,node-2:7700
      SYNCLINE_TLS_CA: /run/secrets/tls-ca
      SYNCLINE_AUTH_TOKEN_FILE: /run/secrets/admin-token
    secrets: [tls-ca, admin-token]

  backup:
    <<: *service
    profiles: [backup]
    image: ${SYNCLINE_IMAGE:-syncline:latest}
    entrypoint: [sh]
    command: [/etc/syncline/backup.sh, /var/lib/syncline]
    extends: {file: "memory/${SYNCLINE_CONTAINER_MEMORY:-unset/any}/../limit.yml", service: limit}
    healthcheck: { disable: true }
    environment:
      <<: *client
      BACKUP_HOURS: ${BACKUP_HOURS:-24}
      BACKUP_KEEP: ${BACKUP_KEEP:-7}
      BACKUP_UPLOAD: ${BACKUP_UPLOAD:-}
    volumes: ["./stack/backup.sh:/etc/syncline/backup.sh:ro", "backups:/var/lib/syncline"]
    secrets: [tls-ca, admin-token]

  tokens:
    <<: *cli
    profiles: [monitoring, load]
    entrypoint: [bash]
    command: [/etc/syncline/tokens.sh]
    logging: { driver: json-file }
    volumes: ["./stack/tokens.sh:/etc/syncline/tokens.sh:ro"]
    secrets: [tls-ca, admin-token, prometheus-token, locust-token]

  redis:
    <<: *service
    profiles: [redis]
    image: ${REDIS_IMAGE:-redis:7.4.11}
    user: redis
    mem_limit: ${REDIS_MEMORY:-512m}
    # Redis reads its configuration from standard input, so the password is in no argument and no variable.
    command:
      - sh
      - -c
      - |
        if [ "${SYNCLINE_BACKING_STORE:-cluster}" != redis ]; then
            echo "The nodes would not use this Redis. Run ./init.sh --redis before their first start." >&2
            exit 64
        fi
        exec redis-server - <<END
        appendonly yes
        maxmemory ${REDIS_MAXMEMORY:-256mb}
        maxmemory-policy noeviction
        requirepass $$(cat /run/secrets/redis-password)
        END
    healthcheck:
      <<: *check
      test: [CMD-SHELL, "REDISCLI_AUTH=$$(cat /run/secrets/redis-password) redis-cli ping | grep -q PONG"]
    volumes: ["redis:/data"]
    secrets: [redis-password]

  prometheus:
    <<: *service
    profiles: [monitoring]
    image: ${PROMETHEUS_IMAGE:-prom/prometheus:v3.5.0}
    depends_on: { tokens: { condition: service_completed_successfully } }
    mem_limit: ${PROMETHEUS_MEMORY:-512m}
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=${PROMETHEUS_RETENTION:-15d}
    healthcheck:
      <<: *check
      test: [CMD, wget, -q, -Y, "off", -O, /dev/null, "http://127.0.0.1:9090/-/ready"]
    # Prometheus and Locust ask for no password, so SYNCLINE_PUBLISH does not apply to them.
    ports: ["127.0.0.1:${PROMETHEUS_PORT:-9090}:9090"]
    volumes:
      - prometheus:/prometheus
      - targets:/mnt/targets:ro
      - ./stack/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../monitoring/alerts.yml:/etc/prometheus/alerts.yml:ro
    secrets: [tls-ca, prometheus-token]

  grafana:
    <<: *service
    profiles: [monitoring]
    image: ${GRAFANA_IMAGE:-grafana/grafana:12.1.1}
    mem_limit: ${GRAFANA_MEMORY:-512m}
    environment:
      GF_SECURITY_ADMIN_PASSWORD__FILE: /run/secrets/grafana-password
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/syncline.json
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
      GF_ANALYTICS_CHECK_FOR_PLUGIN_UPDATES: "false"
      GF_PLUGINS_PREINSTALL_DISABLED: "true"
    healthcheck:
      <<: *check
      test: [CMD, curl, -fsS, --noproxy, "*", "http://127.0.0.1:3000/api/health"]
    ports: ["${GRAFANA_PUBLISH:-127.0.0.1}:${GRAFANA_PORT:-3000}:3000"]
    tmpfs: [/tmp]
    volumes:
      - grafana:/var/lib/grafana
      - ./stack/grafana-datasource.yml:/etc/grafana/provisioning/datasources/syncline.yml:ro
      - ./stack/grafana-provider.yml:/etc/grafana/provisioning/dashboards/syncline.yml:ro
      - ../monitoring/grafana-dashboard.json:/etc/grafana/dashboards/syncline.json:ro
    secrets: [grafana-password]

  locust:
    <<: *service
    profiles: [load]
    image: ${LOCUST_IMAGE:-locustio/locust:2.47.0}
    depends_on: { tokens: { condition: service_completed_successfully } }
    mem_limit: ${LOCUST_MEMORY:-512m}
    command: [--class-picker, --users, "20", --spawn-rate, "5"]
    environment:
      LOCUST_LOCUSTFILE: /mnt/locust/load_test_scenarios.py
      SYNCLINE_URLS: https://node-0:7701,https://node-1:7701,https://node-2:7701
      SYNCLINE_TARGETS: /mnt/targets
      SYNCLINE_LOCKS_URLS:
      SYNCLINE_QUEUES_URLS:
      SYNCLINE_CACHE_URLS:
      SYNCLINE_TLS_CA: /run/secrets/tls-ca
      SYNCLINE_AUTH_TOKEN_FILE: /run/secrets/locust-token
      no_proxy: 127.0.0.1
    healthcheck:
      <<: *check
      test: [CMD, python, -c, "import urllib.request; urllib.request.urlopen('http://127.0.0.1:8089/').read()"]
    ports: ["127.0.0.1:${LOCUST_PORT:-8089}:8089"]
    tmpfs: [/tmp]
    volumes:
      - targets:/mnt/targets:ro
      - ../../benchmarks/load_test_scenarios.py:/mnt/locust/load_test_scenarios.py:ro
    secrets: [tls-ca, locust-token]

networks:
  syncline:
    driver: bridge

volumes:
  node-0:
  node-1:
  node-2:
  # The folders of the nodes that `--scale` adds, and the files that announce them to Prometheus and Locust.
  scaled:
  targets:
  # `down --volumes` leaves an external volume alone. init.sh makes it.
  backups:
    external: true
    name: ${COMPOSE_PROJECT_NAME:-docker}_backups
  redis:
  prometheus:
  grafana:

secrets:
  tls-ca: { file: "${SYNCLINE_SECRETS:-./secrets}/ca.pem" }
  admin-token: { file: "${SYNCLINE_SECRETS:-./secrets}/admin.token" }
  cache-keys: { file: "${SYNCLINE_SECRETS:-./secrets}/node-0/cache.keys" }
  # Compose has no optional secrets, so a public file stands in, unused, until init.sh has made this one.
  sqs-key: { file: "${SYNCLINE_SECRETS:-./secrets}/${SYNCLINE_SQS_SECRET:-ca.pem}" }
  node-0-cert: { file: "${SYNCLINE_SECRETS:-./secrets}/node-0/node-0.pem" }
  node-0-key: { file: "${SYNCLINE_SECRETS:-./secrets}/node-0/node-0.key" }
  node-1-cert: { file: "${SYNCLINE_SECRETS:-./secrets}/node-1/node-1.pem" }
  node-1-key: { file: "${SYNCLINE_SECRETS:-./secrets}/node-1/node-1.key" }
  node-2-cert: { file: "${SYNCLINE_SECRETS:-./secrets}/node-2/node-2.pem" }
  node-2-key: { file: "${SYNCLINE_SECRETS:-./secrets}/node-2/node-2.key" }
  scaled-cert: { file: "${SYNCLINE_SECRETS:-./secrets}/scaled/node.pem" }
  scaled-key: { file: "${SYNCLINE_SECRETS:-./secrets}/scaled/node.key" }
  redis-password: { file: "${SYNCLINE_SECRETS:-./secrets}/redis.password" }
  grafana-password: { file: "${SYNCLINE_SECRETS:-./secrets}/grafana.password" }
  prometheus-token: { file: "${SYNCLINE_SECRETS:-./secrets}/prometheus.token" }
  locust-token: { file: "${SYNCLINE_SECRETS:-./secrets}/locust.token" }
