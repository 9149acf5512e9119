# SPDX-License-Identifier: Apache-2.0
"""Silent clients, surplus strangers and renewed links each reach their deadline."""

from datetime import datetime
from pathlib import Path

import pytest

from harness import Cluster, eventually, same
from support.certificates import Authority, flags, lines, linked, metric

SEATS_PER_ADDRESS = 256


@pytest.fixture(scope="module")
def cluster():
    """Each test has a node of its own. All nodes trust a second authority, which has signed nothing."""
    with Cluster(3, flags=["--shards", 1, "--tls", "optional", "--reload-ms", 50]) as cluster:
        authority, retired = Authority(cluster), Authority(cluster)
        cluster.ca = authority.path
        cluster.use_admin_token()
        for node in cluster:
            trusted = cluster.write(f"{node.name}-ca.pem", authority.text + retired.text)
            node.flags = flags(authority.issue(node.name), trusted)
        # The silent client then has no deadline for its login.
        cluster[0].flags += ["--auth", "optional"]
        cluster.start()
        linked(cluster)
        yield cluster


@pytest.fixture(scope="module", autouse=True)
def silent(cluster):
    """This connects before the first test, so that its deadline passes while the others run."""
    return cluster[0].resp(ca=None, token=None)


def opened(node, path, **access):
    connection = node.request("GET", path, ca=None, **access)
    connection.getresponse().read()
    return connection


def test_a_surplus_stranger_is_closed(cluster):
    node = cluster[1]
    seated = [opened(node, "/livez", token=None) for _ in range(SEATS_PER_ADDRESS)]
    member, surplus = opened(node, "/version"), opened(node, "/livez", token=None)
    # The socket's timeout is far below the time after which any idle connection is closed.
    same(surplus.sock.recv(1), b"")
    for connection in seated[0], member:
        connection.request("GET", "/livez")
        same(connection.getresponse().status, 200)


def test_links_are_renewed_one_by_one_when_an_authority_is_removed(cluster):
    node = cluster[2]
    cluster.write(f"{node.name}-ca.pem", Path(cluster.ca).read_text())
    words = "a peer disconnected", "an authority was removed"
    eventually("both links are renewed", lambda: len(lines(node, *words)) > 1)
    renewals = lines(node, *words)
    first, second = (datetime.fromisoformat(line["ts"].removesuffix("Z")) for line in renewals[:2])
    # A slow machine may log the first one late, so this asks for less than the whole 2 s.
    assert (second - first).total_seconds() > 1, renewals
    linked(cluster)


def test_a_silent_client_counts_as_plain_and_is_still_served(cluster, silent):
    eventually("the silent client counts as plain", lambda: metric(cluster[0], 'connections{transport="plain"}') == 1)
    same(silent("PING"), "PONG")
