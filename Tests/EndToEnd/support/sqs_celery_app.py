# SPDX-License-Identifier: Apache-2.0
"""The worker and the producer that sqs_celery.py starts. The producer makes a task of each line of its input."""

import fcntl
import os
import sys
from urllib.parse import urlsplit

import botocore.httpsession
from celery import Celery

url = urlsplit(os.environ["AWS_ENDPOINT_URL"])
if authority := os.environ.get("AWS_CA_BUNDLE"):
    # kombu's receives ignore that variable, and would trust only the bundle of certifi.
    botocore.httpsession.where = lambda: authority

app = Celery("shop", broker=f"sqs://{url.netloc}", task_acks_late=True, worker_prefetch_multiplier=50,
             broker_transport_options={"is_secure": url.scheme == "https", "visibility_timeout": 5,
                                       "polling_interval": 0.01})


@app.task
def note(name: str, line: str) -> None:
    with open(name, "a") as file:
        # The test stops the work by holding this lock.
        fcntl.flock(file, fcntl.LOCK_SH)
        file.write(line)


if sys.argv[1] == "worker":
    app.worker_main(["--quiet", "worker", "--concurrency=2", "--loglevel=warning"])
else:
    for line in sys.stdin:
        note.delay("done", line)
        note("sent", line)
