# SPDX-License-Identifier: Apache-2.0
"""A worker or a producer that finds its node by Sentinel.

    sentinel_jobs.py celery|rq PORT,PORT,… [QUEUE]

With a queue it is the worker. The producer prints a line for each line of its input: `send QUEUE` makes twenty jobs,
and `results QUEUE` waits for the results of all that it has sent there.
"""

import collections
import operator
import sys

LIBRARY, PORTS, *QUEUES = sys.argv[1:]
SENTINELS = [("127.0.0.1", int(port)) for port in PORTS.split(",")]
SENTINEL_OPTIONS = {"socket_timeout": 1, "retry": None}
PATIENCE = 30


def by_celery():
    import celery

    url = ";".join(f"sentinel://{host}:{port}" for host, port in SENTINELS)
    options = {"master_name": "syncline", "sentinel_kwargs": SENTINEL_OPTIONS}
    app = celery.Celery("shop", broker=url, backend=url, broker_transport_options=options,
                        result_backend_transport_options=options)

    @app.task
    def negate(number):
        return -number

    if QUEUES:
        sys.exit(app.worker_main(["--quiet", "worker", "--pool=solo", "--without-mingle", "--queues", *QUEUES,
                                  "--hostname", *QUEUES]))

    def result(job):
        # `get` remembers its answer, so the stored result is read too.
        assert job.get(timeout=PATIENCE) == app.backend.get_task_meta(job.id, cache=False)["result"]
        return job.result

    return lambda queue, number: negate.apply_async([number], queue=queue), result


def by_rq():
    import redis
    import rq

    client = redis.Sentinel(SENTINELS, sentinel_kwargs=SENTINEL_OPTIONS).master_for("syncline", socket_timeout=600)
    if QUEUES:
        sys.exit(rq.Worker(QUEUES, connection=client).work(logging_level="WARNING"))
    return (lambda queue, number: rq.Queue(queue, connection=client).enqueue(operator.neg, number),
            lambda job: job.latest_result(timeout=PATIENCE).return_value)


send, result = {"celery": by_celery, "rq": by_rq}[LIBRARY]()
sent = collections.defaultdict(list)
for action, queue in map(str.split, sys.stdin):
    jobs = sent[queue]
    if action == "send":
        jobs += [send(queue, len(jobs) + number) for number in range(20)]
    print(len(jobs) if action == "send" else [result(job) for job in jobs], flush=True)
