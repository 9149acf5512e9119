# SPDX-License-Identifier: Apache-2.0
"""The tests of one file share three nodes, and each has queues of its own."""

import itertools

import pytest

from support.sqs import Queue, endpoint, nodes


@pytest.fixture(scope="module")
def cluster():
    with nodes(3, "--shards", 4) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def node(cluster):
    return cluster[0]


@pytest.fixture(scope="module")
def sqs(node):
    return endpoint(node).client()


@pytest.fixture(scope="module")
def new(sqs):
    numbers = itertools.count()
    return lambda suffix="", **attributes: Queue(sqs, f"queue-{next(numbers)}{suffix}").create(**attributes)


@pytest.fixture
def queue(new):
    return new()


@pytest.fixture
def fifo(new):
    return new(".fifo", ContentBasedDeduplication="true")
