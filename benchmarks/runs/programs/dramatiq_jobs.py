# SPDX-License-Identifier: Apache-2.0
"""Dramatiq, whose one script declares none of the keys that it uses."""

import logging
import signal

import dramatiq
import job
from dramatiq.brokers.redis import RedisBroker
from dramatiq.results import Results
from dramatiq.results.backends.redis import RedisBackend

logging.basicConfig()
broker = RedisBroker(url=job.URL)
broker.add_middleware(Results(backend=RedisBackend(url=job.URL)))
dramatiq.set_broker(broker)
square = dramatiq.actor(job.square, store_results=True)

if job.ROLE == "work":
    dramatiq.Worker(broker, worker_threads=4).start()
    signal.pause()
else:
    messages = [square.send_with_options(args=(number,), delay=1_000 * delay if (delay := job.delay(number)) else None)
                for number in job.NUMBERS]
    if job.ROLE == "ask":
        job.check([message.get_result(block=True, timeout=60_000) for message in messages])
