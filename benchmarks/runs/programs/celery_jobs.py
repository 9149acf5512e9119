# SPDX-License-Identifier: Apache-2.0
"""Celery with its result backend, whose chords gather their results in a sorted set."""

from datetime import UTC, datetime, timedelta

import job
from celery import Celery, chord, group


def add_up(numbers: list[int]) -> int:
    return sum(numbers)


app = Celery("shop", broker=job.URL, backend=job.URL)
square = app.task(job.square)
total = app.task(add_up)

if job.ROLE == "work":
    app.worker_main(["--quiet", "worker", "--concurrency=4", "--loglevel=error", f"--hostname={job.NOTES}"])
elif job.ROLE == "send":
    for number in job.NUMBERS:
        square.delay(number)
elif job.ROLE == "bulk":
    # The workers take jobs before they are due, so it is the results that are left to remove.
    due = datetime.now(UTC) + timedelta(seconds=job.BULK_DELAY)
    bulk = group(square.s(number) for number in job.NUMBERS).apply_async(eta=due)
    job.check(bulk.get())
    keys = [app.backend.get_key_for_task(result.id) for result in bulk.results]
    assert app.backend.client.delete(*keys) == len(keys), "results are left"
else:
    results = [square.apply_async([number], countdown=job.delay(number)) for number in job.NUMBERS]
    job.check([result.get() for result in results])
    assert chord(total.s([number, 1]) for number in range(10))(total.s()).get() == 55
    assert len(app.control.ping(timeout=10, limit=2)) == 2, "a worker did not answer the broadcast"
