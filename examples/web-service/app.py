# SPDX-License-Identifier: Apache-2.0
"""This web service hands out reports that are costly to compute. Any number of copies can run side by side.

The cache has the finished reports, and the queue has the requests for missing ones. A lock for each report keeps the
workers from computing it many times when many visitors ask at once.
"""

import json
import logging
import math
import threading
import time

from flask import Flask
from flask.typing import ResponseReturnValue
from syncline_http import Problem, Syncline

QUEUE = "example.reports"
LARGEST_LIMIT = 100_000_000
REPORT_TTL_MS = 3_600_000

log = logging.getLogger("reports")
syncline = Syncline()


def name_of(limit: int) -> str:
    """Returns the name of a report's key and of its lock."""
    return f"example.primes.{limit}"


def count_primes(limit: int) -> int:
    """Counts the primes up to a limit. This stands for a slow query or a rendered document."""
    is_prime = bytearray([1]) * (limit + 1)
    for number in range(2, math.isqrt(limit) + 1):
        if is_prime[number]:
            is_prime[number * number::number] = bytes(limit // number - number + 1)
    return is_prime.count(1, 2)


def show_report(limit: int) -> ResponseReturnValue:
    """Answers from the cache, or orders the report and asks the visitor to come back."""
    if limit > LARGEST_LIMIT:
        return {"error": f"The limit may be at most {LARGEST_LIMIT}."}, 400
    try:
        if report := syncline.get(name_of(limit)):
            return report
        syncline.call("POST", "queues", QUEUE, "messages", json={"body": str(limit)})
        return {"status": "pending"}, 202, {"Retry-After": "1"}
    except Problem as problem:
        log.warning("A visitor was turned away: %s", problem)
        return {"error": "Reports are not available at the moment."}, 503, {"Retry-After": "5"}


def build_report(limit: int) -> None:
    """Computes and stores a report unless another worker has done so, which makes a repeated message harmless."""
    name = name_of(limit)
    with syncline.lock(name, wait_ms=20_000, hold_ms=20_000) as guard:
        if syncline.get(name) is None:
            report = {"limit": limit, "primes": count_primes(limit)}
            # The cache refuses the write if this worker took so long that it has lost the lock.
            syncline.call("PUT", "cache", name, json=report,
                          params={"ttl_ms": REPORT_TTL_MS, "lock": json.dumps(guard)})
            log.info("The report for %d was computed.", limit)


def work() -> None:
    """Builds reports for as long as the process lives."""
    while True:
        try:
            answer = syncline.call("POST", "queues", QUEUE, "receive", json={"wait_ms": 20_000, "lease_ms": 45_000})
            for message in answer["messages"]:
                build_report(int(message["body"]))
                syncline.call("POST", "queues", QUEUE, "ack", json={"receipt": message["receipt"]})
        except Exception:
            # A message without an ack comes back when its lease ends, and is a dead letter after five attempts.
            log.exception("The worker failed and goes on in a second.")
            time.sleep(1)


def create_app() -> Flask:
    """Declares the queue, starts this copy's worker and returns the application."""
    logging.basicConfig(level=logging.INFO)
    # A full queue turns visitors away instead of making them wait ever longer.
    syncline.call("PUT", "queues", QUEUE, json={"max_length": 10_000, "max_attempts": 5})
    threading.Thread(target=work, daemon=True).start()
    app = Flask(__name__)
    app.add_url_rule("/primes/<int:limit>", view_func=show_report)
    return app
