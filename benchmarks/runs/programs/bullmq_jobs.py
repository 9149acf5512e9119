# SPDX-License-Identifier: Apache-2.0
"""BullMQ's package for Python, which runs the Lua scripts of the one for Node."""

import asyncio

import bullmq
import job


async def square(task: bullmq.Job, _: str) -> object:
    return job.square(task.data["number"])


async def main() -> None:
    if job.ROLE == "work":
        worker = bullmq.Worker("shop", square, {"connection": job.URL, "concurrency": 8, "autorun": False})
        for event in "error", "failed", "stalled":
            worker.on(event, print)
        await worker.run()
        return
    queue = bullmq.Queue("shop", {"connection": job.URL})
    jobs = [await queue.add("square", {"number": number}, {"delay": 1_000 * (job.delay(number) or 0)})
            for number in job.NUMBERS]
    if job.ROLE == "ask":
        while await queue.getCompletedCount() < job.NUMBERS.stop:
            await asyncio.sleep(0.05)
        job.check([(await bullmq.Job.fromId(queue, each.id)).returnvalue for each in jobs])
    await queue.close()


asyncio.run(main())
