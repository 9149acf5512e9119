# SPDX-License-Identifier: Apache-2.0
"""TLS is turned on, and certificates and their authority change, without a failed command."""

from pathlib import Path

import pytest

from harness import Cluster, Load, connect, eventually, same
from support.certificates import Authority, flags, lines, linked, logged, metric, serial, settled
from support.upgrade import start_old


@pytest.fixture
def cluster():
    with Cluster(3) as cluster:
        yield cluster


@pytest.fixture
def old(cluster):
    """The nodes' files are from this authority, although no flag names them yet."""
    authority = Authority(cluster)
    cluster.write("trusted.pem", authority.text)
    for node in cluster:
        install(node, authority.issue(node.name))
    return authority


def tls_flags(node):
    return [*flags(node.cluster.path(node.name), node.cluster.path("trusted.pem")), "--reload-ms", 50]


def install(node, stem, endings=("key", "pem")):
    for ending in endings:
        node.cluster.write(f"{node.name}.{ending}", Path(f"{stem}.{ending}").read_text())


def shows(node, wanted):
    return all(connect(port, node.cluster.ca).getpeercert()["serialNumber"] == wanted
               for port in (node.port, node.http_port))


def turn_on(cluster, authority, load):
    def restart(node, mode):
        node.stop()
        node.binary, node.flags = cluster.binary, [*tls_flags(node), *mode]
        node.start()
        linked(cluster)
        load.advance()

    first = cluster[0]
    for node in cluster:
        restart(node, ["--tls", "optional"])
        logged(node, "tls is optional")
        for peer in set(cluster) - {node}:
            link = logged(node, "a peer connected", f'"peer":"{peer.name}"')
            same(link["transport"], "tls" if peer.flags else "plain")
    plain, series = first.resp(), 'connections{transport="plain"}'
    plain.must("PING")
    cluster.ca = authority.path
    load.advance()
    eventually("one plain client is left", lambda: metric(first, series) == 1)
    plain.must("QUIT")
    eventually("no plain client is left", lambda: metric(first, series) == 0)
    before = metric(first, "tls_plain_connections_total")
    first.http("GET", "/livez", ca=None)
    same(metric(first, "tls_plain_connections_total"), before + 1)
    for node in cluster:
        restart(node, [])
        assert "TLS only" in node.resp(ca=None)("PING")


def trust(cluster, *authorities):
    wanted = ",".join(serial(authority.path) for authority in authorities)
    cluster.write("trusted.pem", "".join(authority.text for authority in authorities))
    for node in cluster:
        eventually("the authorities are taken", lambda: logged(node, "took its certificate")["authorities"] == wanted)


def rotate(cluster, old, new, load):
    first = cluster[0]
    original = serial(cluster.path(f"{first.name}.pem"))
    client, disconnects = first.resp(), metric(first, "transport_disconnects_total")
    stems = {node: new.issue(node.name, "--days", 2) for node in cluster}
    for ending, reason in ("key", "is not the key"), ("pem", "not signed by an authority"):
        install(first, stems[first], [ending])
        logged(first, "cannot be used", reason)
        load.advance()
        assert shows(first, original) and len(lines(first, "cannot be used", reason)) == 1
    trust(cluster, old, new)
    for node, stem in stems.items():
        install(node, stem)
        eventually("the new serial is shown", lambda: shows(node, serial(f"{stem}.pem")))
        eventually("its expiry is shown", lambda: 86_400 < metric(node, "certificate_expiry_seconds") <= 2 * 86_400)
    same(metric(first, "transport_disconnects_total"), disconnects)
    cluster.ca = new.path
    trust(cluster, new)
    for node, stem in stems.items():
        for peer in set(cluster) - {node}:
            logged(peer, "a peer's certificate was taken", serial(f"{stem}.pem"))
    linked(cluster)
    same(client("PING"), "PONG")


def test_a_node_without_tls_says_so_to_whoever_begins_it(cluster):
    cluster.start()
    first = cluster[0]
    for port in first.port, first.http_port, first.peer_port:
        with connect(port) as connection:
            connection.sendall(bytes([22, 3, 1, 2, 0, 1]))
            assert b"TLS" in connection.makefile("rb").read() or port == first.peer_port
    logged(first, "the peer began TLS, but this node's setting tls is off")


def test_tls_is_turned_on_under_load(cluster, old):
    cluster.start()
    with Load(cluster) as load:
        turn_on(cluster, old, load)


def test_tls_is_turned_on_under_load_during_an_upgrade(cluster, old, old_program):
    start_old(cluster, old_program)
    with Load(cluster) as load:
        turn_on(cluster, old, load)


def test_certificates_and_their_authority_change_under_load(cluster, old):
    new = Authority(cluster)
    cluster.ca = cluster.write("both.pem", old.text + new.text)
    for node in cluster:
        node.flags = tls_flags(node)
    cluster.start()
    settled(cluster)
    with Load(cluster) as load:
        rotate(cluster, old, new, load)
