# SPDX-License-Identifier: Apache-2.0
"""Makes the calls of `library_calls.py` to a real Redis and then to three nodes. All must work at both."""

import logging
import warnings

import redis

from harness import HOST, Cluster
from support.growth import begun
from support.redis_server import redis_server

from .library_calls import CALLS


def failure(work, port):
    redis.Redis(HOST, port).flushall()
    try:
        work(f"redis://{HOST}:{port}/0")
    except Exception as error:
        return error


logging.disable()
warnings.simplefilter("ignore")
with Cluster(3) as cluster, redis_server(cluster.folder) as (redis_port, _):
    cluster.start()
    begun(cluster)
    working, failures = 0, []
    for number, (library, what, work) in enumerate(CALLS):
        if error := failure(work, redis_port):
            raise AssertionError(f"{library}: {what} fails with Redis itself") from error
        error = failure(work, cluster[number % 3].port)
        working += not error
        print(f"{library:18} {what:34} {f'{type(error).__name__}: {error}'[:150] if error else 'works'}", flush=True)
        if error:
            failures.append(f"{library}: {what}")
    print(f"{working} of {len(CALLS)} calls of {len({each[0] for each in CALLS})} libraries work.")
if failures:
    raise SystemExit(f"These calls failed: {failures}")
