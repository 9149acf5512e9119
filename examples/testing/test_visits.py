# SPDX-License-Identifier: Apache-2.0
"""Tests that run against a temporary Syncline. In a larger project, the two fixtures belong in conftest.py."""

import json
import subprocess
from collections.abc import Iterator

import pytest
import redis

import syncline


@pytest.fixture(scope="session")
def server() -> Iterator[dict[str, str]]:
    """Yields the node's `redis_url`, and its `http_url`, which is also the endpoint for SQS."""
    with subprocess.Popen(["syncline", "dev", "--port", "0", "--json"], stdout=subprocess.PIPE) as process:
        try:
            # The line comes when the node serves, so there is nothing more to wait for.
            assert process.stdout and (line := process.stdout.readline()), "Syncline did not start."
            yield json.loads(line)["nodes"][0]
        finally:
            process.terminate()


@pytest.fixture
def cache(server: dict[str, str]) -> Iterator[redis.Redis]:
    """Yields a client of an empty cache."""
    with redis.Redis.from_url(server["redis_url"]) as client:
        client.flushall()
        yield client


def test_visits_are_counted(cache: redis.Redis) -> None:
    cache.incr("visits")
    assert cache.incr("visits") == 2


def test_a_later_holder_of_a_lock_has_a_higher_fencing_token(server: dict[str, str]) -> None:
    with syncline.Client([server["redis_url"]]) as client:
        with client.lock("report") as first:
            pass
        with client.lock("report") as second:
            assert second.token > first.token
