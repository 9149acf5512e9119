# SPDX-License-Identifier: Apache-2.0
#
# The memory limit of a node's container. It has two names, but docker-compose 1.29 cannot make one variable the default
# of another. So the path by which a service extends this file leads to unset/limit.yml unless the variable is set.
services:
  limit:
    mem_limit: ${SYNCLINE_CONTAINER_MEMORY}
