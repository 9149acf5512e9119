# SPDX-License-Identifier: Apache-2.0
"""Real clients come to a cluster that requires TLS, in the right way and in the wrong ones."""

import contextlib
import socket
import ssl

import pytest

from harness import HOST, Cluster, connect, eventually, run, same
from support.certificates import Authority, lines, linked, metric
from support.tls import Stepwise, give_certificates, half_hello, rest, sent

HANDSHAKE_SECONDS = 5


@pytest.fixture(scope="module")
def authority():
    with Cluster(0) as folder:
        yield Authority(folder)


@pytest.fixture(scope="module")
def cluster(authority):
    with Cluster(3) as cluster:
        give_certificates(cluster, authority)
        cluster.start()
        linked(cluster)
        yield cluster


@pytest.fixture(scope="module", autouse=True)
def stalled(cluster):
    """These connect before the first test, so that the other clients are served beside them."""
    first = cluster[0]
    return [sent(port, data) for port in (first.port, first.http_port, first.peer_port)
            for data in (b"", half_hello(cluster.ca))]


@pytest.mark.parametrize("port", ["port", "http_port", "peer_port"])
@pytest.mark.parametrize("version, ciphers, from_clients, from_peers", [
    ("1_1", "ALL", False, False), ("1_2", "ALL", True, False), ("1_3", "ALL", True, True),
    ("1_2", "ECDHE+CHACHA20", True, False), ("1_2", "kRSA:ECDHE+SHA1:ECDHE+SHA256", False, False),
])
def test_only_modern_versions_and_ciphers_are_taken(cluster, authority, port, version, ciphers, from_clients,
                                                    from_peers):
    stem, is_taken = authority.issue("node-2"), from_peers if port == "peer_port" else from_clients
    done = run("openssl", "s_client", "-connect", f"{HOST}:{getattr(cluster[0], port)}", f"-tls{version}",
               "-CAfile", cluster.ca, "-cipher", f"{ciphers}:@SECLEVEL=0", "-cert", f"{stem}.pem",
               "-key", f"{stem}.key", "-verify_return_error", status=0 if is_taken else 1)
    assert is_taken or "SSL alert number" in done.stderr, done


def test_clients_are_served_with_tls_and_told_what_to_do_without(cluster):
    first, second, third = cluster
    cli, address = ["redis-cli", "-h", HOST, "-p", second.port], f"{HOST}:{third.http_port}/v1/cache/tls?a=b"
    same(run(*cli, "--tls", "--cacert", cluster.ca, "SET", "tls", "works").stdout, "OK\n")
    same(run("curl", "-sS", "--noproxy", "*", "--cacert", cluster.ca, f"https://{address[:-4]}").stdout, "works")
    same(run(*cli, "DEL", "tls", status=None).stdout.strip(),
         "ERR this port takes TLS only; use redis-cli --tls --cacert FILE, or a rediss:// address")
    answer = third.http("PUT", "/v1/cache/tls?a=b", "x" * 500_000, ca=None)
    same((answer.status, answer.json["code"]), (400, "tls_required"))
    assert answer.json["detail"].endswith(f"https://{address}"), answer
    same(first.redis(protocol=3).get("tls"), "works")


def test_the_swift_client_accepts_the_ed25519_key_that_peers_accept(cluster):
    run(cluster.binary, "cache", "set", "k", "v", "--endpoint", cluster[1].endpoint, "--tls-ca", cluster.ca)


@pytest.fixture
def quiet_node(cluster):
    """What the test does to this node must leave no connection, no failed handshake and no line about TLS."""
    node = cluster[2]
    noise = len(lines(node, "TLS")), metric(node, "tls_failed_handshakes_total")
    yield node
    eventually("only the scrape is connected", lambda: metric(node, 'connections{transport="tls"}') == 1)
    same((len(lines(node, "TLS")), metric(node, "tls_failed_handshakes_total")), noise)


def test_a_request_that_comes_with_the_clients_close_is_answered(quiet_node):
    node = quiet_node
    for port, request, answer in [(node.port, b"SET a b\r\n", b"+OK"),
                                  (node.http_port, b"GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n", b"HTTP/1.1 200")]:
        for notifies in False, True:
            client = Stepwise(node.cluster.ca, connect(port))
            for byte in client.output.read():
                client.socket.sendall(bytes([byte]))
            client.until(client.tls.do_handshake)
            client.tls.write(request)
            with contextlib.suppress(ssl.SSLWantReadError):
                if notifies:
                    client.tls.unwrap()
            client.flush()
            if not notifies:
                client.socket.shutdown(socket.SHUT_WR)
            client.input.write(rest(client.socket))
            assert client.tls.read().startswith(answer)


def test_a_node_reads_on_when_the_answers_that_piled_up_are_taken(quiet_node):
    client, value = quiet_node.resp(), "v" * 500_000
    client.must("SET", "large", value)
    client.socket.sendall(b"GET large\r\n" * 40 + b"PING\r\n" * 15_000 + b"QUIT\r\n")
    assert [client.reply() for _ in range(15_041)] == [value] * 40 + ["PONG"] * 15_000 + ["OK"]
    same(client.input.read(), b"")


def test_a_client_that_is_still_sending_can_read_why_it_was_closed(cluster, quiet_node):
    node = quiet_node
    assert rest(sent(node.port, b"*x\r\n" + b"y" * 8_000_000, cluster.ca)).startswith(b"-ERR Protocol error")
    assert b"malformed_http" in rest(sent(node.http_port, b"*x\r\n" + b"y" * 8_000_000, cluster.ca))


def test_strangers_cannot_flood_the_log(cluster):
    second = cluster[1]
    before = len(lines(second))
    for port in [second.port, second.http_port, second.peer_port] * 100:
        rest(sent(port, b"GET / HTTP/1.1\r\n\r\n"))
    assert 0 < len(lines(second)) - before < 50


def test_a_handshake_that_stalls_is_closed(stalled):
    for connection in stalled:
        connection.settimeout(HANDSHAKE_SECONDS + 5)
        same(rest(connection), b"")


def test_a_node_stops_cleanly_while_handshakes_are_unfinished(authority):
    with Cluster(3) as cluster:
        give_certificates(cluster, authority)
        cluster.start()
        linked(cluster)
        node = cluster[2]
        with connect(node.port), connect(node.http_port), sent(node.peer_port, half_hello(cluster.ca)):
            node.stop()
