# SPDX-License-Identifier: Apache-2.0
import contextlib
import subprocess
import tempfile

import pytest

from harness import HOST, Client, Cluster, eventually, free_port, replace, spawn
from support.certificates import settled
from support.imports import target
from support.redis_server import control_server, redis_server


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
    """A connection to an empty Redis of the machine's own version."""
    with redis_server(tmp_path) as (port, _):
        yield Client(port)


@pytest.fixture
def control(tmp_path):
    """A connection to an empty Redis whose answers count as right."""
    with control_server(tmp_path) as (port, _):
        yield Client(port)


@pytest.fixture
def start(tmp_path):
    """Starts a Redis with these lines in a file of settings, which a Sentinel needs, and returns a connection."""
    def started(*lines, flags=(), program="redis-server"):
        folder, port = tempfile.mkdtemp(dir=tmp_path), free_port()
        settings = replace(f"{folder}/redis.conf", "\n".join([f"bind {HOST}", f"port {port}", *lines]))
        process = stack.enter_context(spawn(program, settings, *flags, cwd=folder, stdout=subprocess.DEVNULL))
        stack.callback(process.kill)
        return eventually("Redis listens", lambda: Client(port))

    with contextlib.ExitStack() as stack:
        yield started


@pytest.fixture(scope="module")
def lone_node():
    with target() as node:
        yield node


@pytest.fixture
def node(lone_node):
    """An empty cluster of one node."""
    lone_node.resp().must("FLUSHALL")
    return lone_node
