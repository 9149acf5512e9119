# SPDX-License-Identifier: Apache-2.0
"""huey, with its results in a hash and its schedule in a sorted set."""

import logging

import huey
import job

logging.basicConfig()
app = huey.RedisHuey("shop", url=job.URL)
square = app.task()(job.square)

if job.ROLE == "work":
    app.create_consumer(workers=4).run()
else:
    results = [square.schedule((number,), delay=delay) if (delay := job.delay(number)) else square(number)
               for number in job.NUMBERS]
    if job.ROLE == "ask":
        job.check([result.get(blocking=True) for result in results])
