# SPDX-License-Identifier: Apache-2.0
"""This web service hands out reports that are costly to compute. Any number of copies can run side by side.

The cache has the finished reports, and the queue has the requests for missing ones. A lock for each report keeps the
workers from computing it many times when many visitors ask at once.
"""

import json
import logging
import math

import syncline
from flask import Flask
from flask.typing import ResponseReturnValue

LARGEST_LIMIT = 100_000_000
REPORT_TTL_MS = 3_600_000

log = logging.getLogger("reports")
client = syncline.Client()
orders = client.queue("example.reports")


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
        if report := client.call("GET", name_of(limit)):
            return report, {"Content-Type": "application/json"}
        orders.publish(str(limit))
        return {"status": "pending"}, 202, {"Retry-After": "1"}
    except syncline.Error as problem:
        log.warning("A visitor was turned away: %s", problem)
        return {"error": "Reports are not available at the moment."}, 503, {"Retry-After": "5"}


def build_report(order: syncline.Message) -> None:
    """Computes and stores a report unless another worker has done so, which makes a repeated message harmless."""
    name = name_of(limit := int(order.text))
    with client.lock(name) as grant:
        if not client.call("EXISTS", name):
            report = json.dumps({"limit": limit, "primes": count_primes(limit)})
            # The cache refuses the write if this worker has lost the lock meanwhile.
            client.call("SET", name, report, "PX", REPORT_TTL_MS, "LOCK", name, "TOKEN", grant.token)
            log.info("The report for %d was computed.", limit)


def create_app() -> Flask:
    """Declares the queue, starts this copy's worker and returns the application."""
    logging.basicConfig(level=logging.INFO)
    # A full queue turns visitors away instead of making them wait ever longer.
    client.call("QUEUE.DECLARE", orders.name, "MAXLEN", 10_000, "MAXATTEMPTS", 5)
    orders.work(build_report)
    app = Flask(__name__)
    app.add_url_rule("/primes/<int:limit>", view_func=show_report)
    return app
