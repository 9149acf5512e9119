# SPDX-License-Identifier: Apache-2.0
"""Two nodes that require TLS take the third only with a good certificate, and say why they refuse the others."""

import contextlib
import socket
import ssl

import pytest

from harness import DEADLINE, HOST, Cluster, connect, eventually, same
from support.certificates import Authority, lines, linked, logged, serial
from support.tls import give_certificates, invalid_certificates, rest, sent


@pytest.fixture
def cluster():
    with Cluster(3) as cluster:
        yield cluster


@pytest.fixture
def authority(cluster):
    authority = Authority(cluster)
    give_certificates(cluster, authority)
    return authority


@pytest.fixture
def bad(cluster, authority):
    return invalid_certificates(cluster, authority) | {"does not name node-2": authority.issue("node-1")}


@pytest.fixture
def hello(cluster, authority):
    """Starts two nodes beside one without TLS, and returns the hello of that one."""
    first, second, third = cluster
    with_tls, third.flags = third.flags, []
    with socket.create_server((HOST, first.peer_port)) as server:
        server.settimeout(DEADLINE)
        third.start(wait=False)
        # An empty node asks who is there, and says hello when that gets no answer. This byte is the frame's type.
        hello = bytes(5)
        while hello[4] != 1:
            with server.accept()[0] as connection:
                hello = connection.recv(4096)
    first.flags.append("--no-wait-for-peers")
    first.start(wait=False)
    second.start()
    third.flags = with_tls
    return hello


def as_peer(node, stem, hello):
    context = ssl.create_default_context(cafile=node.cluster.ca)
    if stem:
        context.load_cert_chain(f"{stem}.pem", f"{stem}.key")
    with context.wrap_socket(connect(node.peer_port), server_hostname=HOST) as connection:
        try:
            with contextlib.suppress(OSError):
                connection.sendall(hello)
            # This byte is the tag of the refusal.
            return connection.recv(4096)[13]
        except ssl.SSLError as error:
            return error.reason


def is_taken_with_its_certificate(node):
    node.start()
    linked(node.cluster)
    same(logged(node.cluster[0], "a peer's certificate was taken", node.name)["logger"], "syncline.audit")


def test_both_sides_log_why_a_peer_without_tls_is_refused(cluster, hello):
    first, _, third = cluster
    logged(first, "node-2 came without TLS")
    logged(third, "node-0: this node was refused by the peer: its setting tls is required")
    third.kill()
    is_taken_with_its_certificate(third)


def test_a_peer_that_dials_with_a_bad_certificate_is_refused_and_audited(cluster, authority, bad, hello):
    first, second, third = cluster
    third.kill()
    same(as_peer(first, authority.issue("NODE-2"), hello), 1)
    assert "CERTIFICATE_REQUIRED" in as_peer(first, None, b"")
    for node, (reason, stem) in zip([first, second] * 2, bad.items()):
        def refused():
            answer = as_peer(node, stem, hello if "name" in reason else b"")
            assert answer == 8 if "name" in reason else "ALERT" in answer, answer
            return lines(node, "syncline.audit", "a peer's certificate was refused", reason)

        line = eventually(reason, refused, within=5)[0]
        same(line["serial"], serial(f"{stem}.pem"))
        assert HOST in line["address"] and "node-" in line["names"] and line["from"] < line["until"], line
    same(second.resp()("SET", "served", "on"), "OK")
    is_taken_with_its_certificate(third)


def test_a_peer_that_answers_with_a_bad_certificate_gets_no_link(cluster, bad, hello):
    _, second, third = cluster
    third.kill()
    with socket.create_server((HOST, third.peer_port)) as server:
        server.settimeout(DEADLINE)
        for reason, stem in bad.items():
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(f"{stem}.pem", f"{stem}.key")
            with contextlib.suppress(ssl.SSLError), context.wrap_socket(server.accept()[0], server_side=True):
                raise AssertionError(f"a node took a certificate that {reason}")
            eventually(reason, lambda: any(lines(node, "no link to a peer", reason) for node in cluster))
    same(second.resp()("SET", "served", "on"), "OK")
    is_taken_with_its_certificate(third)


def test_the_oldest_silent_connection_loses_its_place_to_a_peer(cluster, authority, hello):
    first, _, third = cluster
    third.kill()
    is_taken_with_its_certificate(third)
    stem = authority.issue("node-2")
    silent = [sent(first.peer_port, b"") for _ in range(100)]
    # This is less than the deadline of a handshake.
    silent[0].settimeout(3)
    same(rest(silent[0]), b"")
    same(as_peer(first, stem, hello), 1)
