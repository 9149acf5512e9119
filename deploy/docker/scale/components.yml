# SPDX-License-Identifier: Apache-2.0
#
# This runs locks, queues and the cache as three services of one cluster, each with its own number of containers:
#
#   docker compose -f components.yml up --detach --scale lock=2 --scale queue=1 --scale cache=2
x-component: &component
  extends: { file: compose.yml, service: node }
  deploy: { replicas: 1 }

services:
  lock:
    <<: *component
    image: ${SYNCLINE_LOCK_IMAGE:-syncline-lock:latest}
    build: { context: ../../.., target: lock }
    mem_limit: ${SYNCLINE_LOCK_MEMORY:-512m}

  queue:
    <<: *component
    image: ${SYNCLINE_QUEUE_IMAGE:-syncline-queue:latest}
    build: { context: ../../.., target: queue }
    mem_limit: ${SYNCLINE_QUEUE_MEMORY:-512m}

  cache:
    <<: *component
    image: ${SYNCLINE_CACHE_IMAGE:-syncline-cache:latest}
    build: { context: ../../.., target: cache }
    mem_limit: ${SYNCLINE_CACHE_MEMORY:-512m}

  locust:
    extends: { file: compose.yml, service: locust }
    profiles: [load]
    environment:
      SYNCLINE_LOCKS_URLS: http://lock:7701
      SYNCLINE_QUEUES_URLS: http://queue:7701
      SYNCLINE_CACHE_URLS: http://cache:7701

volumes:
  data:
