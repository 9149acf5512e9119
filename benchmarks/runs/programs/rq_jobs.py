# SPDX-License-Identifier: Apache-2.0
"""RQ, whose results come by streams. The worker does not fork for each job, which would hide the server's speed."""

import time
from datetime import UTC, datetime, timedelta

import job
import redis
import rq

queue = rq.Queue(connection=redis.Redis.from_url(job.URL, socket_timeout=600))

if job.ROLE == "work":
    rq.SimpleWorker([queue], connection=queue.connection).work(with_scheduler=True, logging_level="WARNING")
elif job.ROLE == "bulk":
    due = datetime.now(UTC) + timedelta(seconds=job.BULK_DELAY)
    with queue.connection.pipeline() as pipeline:
        for number in job.NUMBERS:
            queue.schedule_job(queue.create_job(job.square, [number]), due, pipeline)
        pipeline.execute()
    while queue.scheduled_job_registry.count > 0 or queue.finished_job_registry.count == 0:
        time.sleep(0.05)
    removed = queue.empty()  # type: ignore[no-untyped-call]
    assert removed > len(job.NUMBERS) // 10 and queue.count == 0, "jobs are left"
else:
    jobs = [queue.enqueue_in(timedelta(seconds=delay), job.square, number) if (delay := job.delay(number))
            else queue.enqueue(job.square, number) for number in job.NUMBERS]
    if job.ROLE == "ask":
        dependent = queue.enqueue(abs, -7, depends_on=jobs[-1])
        job.check([result.return_value for each in jobs if (result := each.latest_result(timeout=60))])
        assert dependent.latest_result(timeout=60) and dependent.return_value() == 7
