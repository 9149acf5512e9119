# SPDX-License-Identifier: Apache-2.0
"""BullMQ's package for Python, which runs the Lua scripts of the one for Node."""

import asyncio
import time

import bullmq
import job


async def square(task: bullmq.Job, _: str) -> object:
    return job.square(task.data["number"])


async def bulk(queue: bullmq.Queue) -> None:
    options = {"timestamp": int(time.time() * 1_000), "delay": 1_000 * job.BULK_DELAY}
    await queue.addBulk([{"name": "square", "data": {"number": number}, "opts": options} for number in job.NUMBERS])
    while await queue.getDelayedCount() > 0 or await queue.getCompletedCount() == 0:
        await asyncio.sleep(0.05)
    await queue.drain()
    assert await queue.getWaitingCount() == 0, "jobs are left"
    assert await queue.clean(0, 0, "completed"), "no finished job was removed"


async def main() -> None:
    if job.ROLE == "work":
        # By default redis-py gives up after as many seconds as BullMQ blocks, and then blocks anew without end.
        url = f"{job.URL}?socket_timeout=30"
        worker = bullmq.Worker("shop", square, {"connection": url, "concurrency": 8, "autorun": False})
        for event in "error", "failed", "stalled":
            worker.on(event, print)
        await worker.run()
        return
    queue = bullmq.Queue("shop", {"connection": job.URL})
    if job.ROLE == "bulk":
        await bulk(queue)
        await queue.close()
        return
    jobs = [await queue.add("square", {"number": number}, {"delay": 1_000 * (job.delay(number) or 0)})
            for number in job.NUMBERS]
    if job.ROLE == "ask":
        while await queue.getCompletedCount() < job.NUMBERS.stop:
            await asyncio.sleep(0.05)
        job.check([(await bullmq.Job.fromId(queue, each.id)).returnvalue for each in jobs])
    await queue.close()


asyncio.run(main())
