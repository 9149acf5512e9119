# SPDX-License-Identifier: Apache-2.0
#
# The memory limit by its older name, as ../limit.yml explains.
services:
  limit:
    mem_limit: ${SYNCLINE_MEMORY:-512m}
