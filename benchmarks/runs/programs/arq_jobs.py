# SPDX-License-Identifier: Apache-2.0
"""arq, whose workers poll a sorted set and claim jobs under WATCH."""

import asyncio

import arq
import job

SETTINGS = arq.connections.RedisSettings.from_dsn(job.URL)


async def square(_: object, number: int) -> object:
    return job.square(number)


async def main() -> None:
    if job.ROLE == "work":
        await arq.Worker([square], redis_settings=SETTINGS, poll_delay=0.05).async_run()
        return
    pool = await arq.create_pool(SETTINGS)
    jobs = [await pool.enqueue_job("square", number, _defer_by=job.delay(number)) for number in job.NUMBERS]
    if job.ROLE == "ask":
        job.check([await each.result(poll_delay=0.05) for each in jobs])


asyncio.run(main())
