# SPDX-License-Identifier: Apache-2.0
#
# This adds to compose.yml or compose.stack.yml the ports at which the nodes call themselves replicas.
services:
  node-0:
    environment:
      SYNCLINE_REPLICA_PORT: "7703"
      SYNCLINE_ADVERTISE_REPLICA: "${SYNCLINE_CLIENT_HOST:-127.0.0.1}:${SYNCLINE_NODE_0_REPLICA_PORT:-7703}"
    ports:
      - "${SYNCLINE_PUBLISH:-127.0.0.1}:${SYNCLINE_NODE_0_REPLICA_PORT:-7703}:7703"

  node-1:
    environment:
      SYNCLINE_REPLICA_PORT: "7703"
      SYNCLINE_ADVERTISE_REPLICA: "${SYNCLINE_CLIENT_HOST:-127.0.0.1}:${SYNCLINE_NODE_1_REPLICA_PORT:-7713}"
    ports:
      - "${SYNCLINE_PUBLISH:-127.0.0.1}:${SYNCLINE_NODE_1_REPLICA_PORT:-7713}:7703"

  node-2:
    environment:
      SYNCLINE_REPLICA_PORT: "7703"
      SYNCLINE_ADVERTISE_REPLICA: "${SYNCLINE_CLIENT_HOST:-127.0.0.1}:${SYNCLINE_NODE_2_REPLICA_PORT:-7723}"
    ports:
      - "${SYNCLINE_PUBLISH:-127.0.0.1}:${SYNCLINE_NODE_2_REPLICA_PORT:-7723}:7703"
