# SPDX-License-Identifier: Apache-2.0
import pytest

from harness import Client, Cluster
from support.certificates import settled
from support.imports import target
from support.redis_server import redis_server


@pytest.fixture(scope="module")
def five_nodes():
    """Two of five nodes lack a key's replica, and have to ask its leader about a large collection."""
    with Cluster(5, flags=["--shards", 4, "--request-timeout-ms", 20_000]) as cluster:
        cluster[1].flags += ["--io-threads", 2]
        cluster[2].flags += ["--io-threads", 1, "--loops", 2]
        cluster.start()
        settled(cluster)
        yield cluster


@pytest.fixture
def cluster(five_nodes):
    five_nodes[0].resp().must("FLUSHALL")
    return five_nodes


@pytest.fixture
def real(tmp_path):
    """A connection to an empty Redis."""
    with redis_server(tmp_path) as (port, _):
        yield Client(port)


@pytest.fixture(scope="module")
def lone_node():
    with target() as node:
        yield node


@pytest.fixture
def node(lone_node):
    """An empty cluster of one node."""
    lone_node.resp().must("FLUSHALL")
    return lone_node
