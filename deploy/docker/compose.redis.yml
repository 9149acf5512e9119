# SPDX-License-Identifier: Apache-2.0
#
# This adds a Redis with a password to compose.yml, as the cache's backing store. See README.md.
x-node: &node
  depends_on:
    - redis
  environment:
    SYNCLINE_MEMORY: redis
    SYNCLINE_REDIS_URL: redis://redis:6379
    SYNCLINE_REDIS_PASSWORD_FILE: /run/secrets/redis-password
  secrets:
    - redis-password

services:
  node-0: *node
  node-1: *node
  node-2: *node

  redis:
    image: ${REDIS_IMAGE:-redis:7}
    user: redis
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    # Redis reads its configuration from standard input, so the password is in no argument and no variable.
    command:
      - sh
      - -c
      - |
        exec redis-server - <<END
        appendonly yes
        maxmemory-policy noeviction
        requirepass $$(cat /run/secrets/redis-password)
        END
    secrets:
      - redis-password
    networks:
      - syncline
    volumes:
      - redis:/data

secrets:
  redis-password:
    file: ${SYNCLINE_SECRETS:-./secrets}/redis.password

volumes:
  redis:
