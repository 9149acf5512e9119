# SPDX-License-Identifier: Apache-2.0
"""Dramatiq runs a delayed job after a later one, and puts a failing one into its own dead-letter queue."""

import base64
import json
import os

import dramatiq
from dramatiq_sqs import SQSBroker

from harness import eventually, same
from support.sqs import Queue

broker = SQSBroker(namespace="dramatiq", dead_letter=True, tags={"team": "shop"},
                   endpoint_url=os.environ["AWS_ENDPOINT_URL"])
dramatiq.set_broker(broker)
ran: list[str] = []


def work(kind: str) -> None:
    ran.append(kind)
    if kind == "failing":
        raise ValueError("This job is meant to fail.")


job = dramatiq.actor(work, max_retries=2, min_backoff=1_000, max_backoff=1_000)
queue, dead = (Queue(broker.sqs.meta.client, name) for name in ("dramatiq_default", "dramatiq_default_dlq"))
job.send_with_options(args=("delayed",), delay=3_000)
job.send("prompt")
failing = job.send("failing")
worker = dramatiq.Worker(broker, worker_threads=1)
worker.start()
same(json.loads(base64.b64decode(dead.take()["Body"]))["message_id"], failing.message_id)
eventually("the delayed job has run", lambda: "delayed" in ran)
queue.reaches(0, 0, 0)
worker.stop()
same((ran.count("failing"), [kind for kind in ran if kind != "failing"]), (3, ["prompt", "delayed"]))
