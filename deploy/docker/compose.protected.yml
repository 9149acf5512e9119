# SPDX-License-Identifier: Apache-2.0
#
# This adds TLS, tokens and sealed values to compose.yml. README.md says how to make the files that it mounts.
x-environment: &environment
  SYNCLINE_INSECURE: "false"
  SYNCLINE_TLS_CA: /run/secrets/tls-ca
  SYNCLINE_TLS_CERT: /run/secrets/tls-cert
  SYNCLINE_TLS_KEY: /run/secrets/tls-key
  SYNCLINE_ADMIN_TOKEN_FILE: /run/secrets/admin-token
  SYNCLINE_CACHE_KEYS_FILE: /run/secrets/cache-keys
  SYNCLINE_CACHE_SEALED: "${SYNCLINE_CACHE_SEALED:-sealed:}"
  # This is passed on only if .env sets it.
  SYNCLINE_SQS_KEY_FILE:

services:
  node-0:
    environment: *environment
    secrets:
      - tls-ca
      - { source: node-0-cert, target: tls-cert }
      - { source: node-0-key, target: tls-key }
      - admin-token
      - cache-keys
      - sqs-key

  node-1:
    environment: *environment
    secrets:
      - tls-ca
      - { source: node-1-cert, target: tls-cert }
      - { source: node-1-key, target: tls-key }
      - admin-token
      - cache-keys
      - sqs-key

  node-2:
    environment: *environment
    secrets:
      - tls-ca
      - { source: node-2-cert, target: tls-cert }
      - { source: node-2-key, target: tls-key }
      - admin-token
      - cache-keys
      - sqs-key

secrets:
  tls-ca:
    file: ${SYNCLINE_SECRETS:-./secrets}/ca.pem
  admin-token:
    file: ${SYNCLINE_SECRETS:-./secrets}/admin.token
  cache-keys:
    file: ${SYNCLINE_SECRETS:-./secrets}/node-0/cache.keys
  # Compose has no optional secrets, so a public file stands in, unused, until init.sh has made this one.
  sqs-key:
    file: ${SYNCLINE_SECRETS:-./secrets}/${SYNCLINE_SQS_SECRET:-ca.pem}
  node-0-cert:
    file: ${SYNCLINE_SECRETS:-./secrets}/node-0/node-0.pem
  node-0-key:
    file: ${SYNCLINE_SECRETS:-./secrets}/node-0/node-0.key
  node-1-cert:
    file: ${SYNCLINE_SECRETS:-./secrets}/node-1/node-1.pem
  node-1-key:
    file: ${SYNCLINE_SECRETS:-./secrets}/node-1/node-1.key
  node-2-cert:
    file: ${SYNCLINE_SECRETS:-./secrets}/node-2/node-2.pem
  node-2-key:
    file: ${SYNCLINE_SECRETS:-./secrets}/node-2/node-2.key
