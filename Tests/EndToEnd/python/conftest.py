# SPDX-License-Identifier: Apache-2.0
"""The tests of the Python package run in both drivers. Those of one file share three nodes."""

import contextlib
import os
import secrets
from concurrent.futures import ThreadPoolExecutor

import pytest
import syncline
import syncline.asyncio

from harness import Cluster
from support.blocking import Blocking
from support.certificates import settled
from support.client_relay import Relay


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, flags=["--shards", 2]) as cluster:
        cluster.start()
        settled(cluster)
        yield cluster


@pytest.fixture(autouse=True)
def own_variables(monkeypatch):
    for name in [name for name in os.environ if name.startswith(("SYNCLINE_TLS", "SYNCLINE_AUTH"))]:
        monkeypatch.delenv(name)


@pytest.fixture(params=["threads", "asyncio"])
def driver(request):
    return request.param


@pytest.fixture
def relay(cluster):
    with contextlib.closing(Relay(cluster[0])) as relay:
        yield relay


@pytest.fixture
def beside():
    with ThreadPoolExecutor(64) as pool:
        yield pool.submit


@pytest.fixture
def connect(driver, relay, beside):
    """Its clients are closed before the relay and the threads end."""
    def connect(*nodes, **options):
        kind = syncline.Client if driver == "threads" else syncline.asyncio.Client
        client = kind([getattr(node, "endpoint", node) for node in nodes] or None, **{"spread": False} | options)
        return stack.enter_context(client if driver == "threads" else Blocking(client))

    with contextlib.ExitStack() as stack:
        yield connect


@pytest.fixture
def client(connect, cluster):
    return connect(*cluster)


@pytest.fixture
def name():
    return secrets.token_hex(4)
