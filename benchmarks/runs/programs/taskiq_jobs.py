# SPDX-License-Identifier: Apache-2.0
"""taskiq, whose workers read a stream as one consumer group and claim the jobs that another has left pending."""

import asyncio
import logging

import job
from taskiq.api import run_receiver_task
from taskiq_redis import RedisStreamBroker

logging.basicConfig()
broker = RedisStreamBroker(job.URL, queue_name="jobs", consumer_group_name="workers", consumer_name=job.NOTES,
                           xread_count=10, idle_timeout=2_000)
square = broker.task("square")(job.square)


async def main() -> None:
    await broker.startup()
    if job.ROLE == "work":
        await run_receiver_task(broker, max_async_tasks=4)
    for number in job.NUMBERS:
        await square.kiq(number)


asyncio.run(main())
