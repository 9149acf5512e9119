# SPDX-License-Identifier: Apache-2.0
"""Nodes behind nginx and HAProxy, with their default settings and with those that OPERATING shows."""

import contextlib
import http.client
import json
import re
import socket
from pathlib import Path
from urllib.parse import quote, urljoin

import pytest

from harness import HOST, Cluster, eventually, program, run, same
from support.browser import Browser
from support.certificates import Authority, flags, protect, settled
from support.dashboard import act, listen, log_in, open_view, visit
from support.proxies import documented, front_of, running

pytestmark = pytest.mark.needs("nginx", "haproxy")
NAMES = ["users/7", "poem/line", "https://a.example//b", "..", "a/../poem", "_", "50% + ü?#"]
TIMEOUTS = "defaults\n timeout connect 5s\n timeout client 60s\n timeout server 60s\n"


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, flags=["--shards", 3, "--trusted-proxies", HOST]) as cluster:
        cluster.use_admin_token()
        cluster.env["SYNCLINE_SQS_KEY_FILE"] = cluster.write("sqs-key", "0123456789abcdef" * 4)
        cluster.start()
        settled(cluster)
        yield cluster


@contextlib.contextmanager
def behind(kind, cluster):
    """Every kind serves the nodes under /syncline/."""
    front, tool, port = front_of(cluster), kind.split("-")[0], cluster[0].http_port
    settings = {
        "nginx-default": f"http {{ server {{ listen {HOST}:{front.http_port}; "
                         f"location /syncline/ {{ proxy_pass http://{HOST}:{port}/; }} }} }}",
        "haproxy-default": f"{TIMEOUTS}listen one\n mode http\n bind {HOST}:{front.http_port}\n option httpchk\n"
                           f" http-request replace-path /syncline(/.*) \\1\n server one {HOST}:{port} check",
    }.get(kind) or documented(tool, cluster, front)
    with running(tool, settings, front):
        yield front


@pytest.fixture(scope="module", params=["nginx-default", "haproxy-default", "nginx", "haproxy"])
def front(request, cluster):
    with behind(request.param, cluster) as front:
        yield front


def test_every_name_survives_in_the_query(cluster, front):
    for name in NAMES:
        value = f"{front.http_port} {name}"
        same(front.http("PUT", f"/syncline/v1/cache/_?key={quote(name, safe='')}", value.encode()).status, 200)
        same(cluster[1].redis().get(name), value)
    session = front.http("POST", "/syncline/v1/sessions", {"namespace": "shop"}).json["session"]
    for path in (f"{quote(session, safe='')}/renew", f"_/renew?id={quote(session)}"):
        same(front.http("POST", f"/syncline/v1/sessions/{path}", {}).status, 200)


def test_an_event_arrives_at_once(cluster, front):
    with contextlib.closing(front.request("GET", "/syncline/v1/events?name=job")) as connection:
        stream, client = connection.getresponse(), cluster[0].resp()
        same(stream.readline(), b": syncline events\n")
        session = client("SESSION.OPEN")
        client.must("LOCK.ACQUIRE", "job", "SESSION", session)
        client.must("SESSION.CLOSE", session)
        while not (line := stream.readline()).startswith(b"event: lock"):
            assert line


def test_every_link_stays_under_the_sub_path(front):
    page = "/syncline/routes"
    links = re.findall(r'href="([^"]*)"', front.http("GET", page).text)
    assert len(links) > 20
    same(front.http("GET", "/syncline/./version").status, 200)
    links.append(front.http("GET", "/syncline/openapi.json").json["servers"][0]["url"])
    for link in links:
        path = urljoin(page, link)
        assert path.startswith("/syncline/") and front.http("GET", path).status == 200, link


@pytest.mark.needs("chromium")
def test_the_dashboard_listens_and_acts_behind_nginx(cluster, tmp_path):
    client = cluster[0].resp()
    client.must("QUEUE.PUBLISH", "a//b", "body")
    with behind("nginx-default", cluster) as front, Browser(tmp_path, []) as browser:
        with visit(browser, front, tolerated=("network",), path="/syncline/") as page:
            log_in(page, cluster.token)
            listen(page)
            open_view(page, "Queues")
            page.shows("a//b")
            act(page, "Purge", "a//b", "removed 1 message")
        foreign = {"Origin": "https://ops.example"}
        for more, status in [({}, 403), ({"Sec-Fetch-Site": "cross-site"}, 403), ({"X-Requested-With": "a"}, 403),
                             ({"X-Requested-With": "syncline"}, 200),
                             ({"Sec-Fetch-Site": "same-origin"}, 200)]:
            same(front.http("POST", "/syncline/v1/cache/flush", {}, foreign | more).status, status)


def test_a_check_by_options_tells_readiness():
    with Cluster(2, flags=["--shards", 1]) as two:
        def statuses():
            return [two[0].http("OPTIONS", path).status for path in ("/", "/readyz", "/livez")]

        two.start()
        eventually("the node is ready", lambda: statuses() == [200, 200, 200])
        two[1].kill()
        eventually("the node is not ready", lambda: statuses() == [503, 503, 200])


@pytest.mark.parametrize("tool", ["nginx", "haproxy"])
def test_the_documented_proxy_serves_both_protocols_and_names_the_client(cluster, tool):
    with behind(tool, cluster) as front:
        for name in [name for name in NAMES if name != ".."]:
            same(front.resp()("SET", name, tool), "OK")
            same(front.http("GET", f"/syncline/v1/cache/{quote(name, safe='')}").text, tool)
        source = f"127.0.0.{len(tool)}"
        connection = http.client.HTTPConnection(HOST, front.http_port, source_address=(source, 0))
        connection.request("POST", "/syncline/v1/tokens", json.dumps({"name": tool, "grants": ["read node:*"]}),
                           {"Authorization": f"Bearer {cluster.token}", "X-Forwarded-For": "6.6.6.6"})
        same(connection.getresponse().status, 201)
        line = eventually("a node logs it", lambda: [json.loads(line) for node in cluster
                                                     for line in node.log().split("\n")[:-1] if source in line])[0]
        same((line["client"], line["proxy"].split(":")[0], line["scheme"]), (f"{source}:0", HOST, "http"))


@pytest.mark.parametrize("tool", ["nginx", "haproxy"])
def test_the_documented_proxy_reaches_nodes_with_tls(tool):
    with Cluster(3, flags=["--shards", 1]) as three:
        protect(three)
        three.start()
        front = front_of(three)
        settings = documented(tool, three, front).replace("proxy_pass http://", "proxy_pass https://")
        settings = settings.replace(" check\n", f" check ssl ca-file {three.ca}\n")
        settings = settings.replace(" check port", f" check-ssl ca-file {three.ca} check port")
        with running(tool, settings, front):
            for node in three:
                same(front.resp()("SET", "k", node.name), "OK")
                same(front.http("GET", "/syncline/v1/cache/k", ca=None).text, node.name)


def test_clients_behind_a_trusted_proxy_have_rates_of_their_own():
    with Cluster(1, flags=["--shards", 1, "--rate-ops", 1, "--trusted-proxies", "127.0.0.0/30"]) as one:
        one.start()

        def status(client, source=HOST):
            connection = http.client.HTTPConnection(HOST, one[0].http_port, source_address=(source, 0))
            connection.request("GET", "/v1/cache/k", headers={"X-Forwarded-For": client})
            return connection.getresponse().status

        eventually("the busy client is refused", lambda: status("10.0.0.1") == 429)
        same(status("10.0.0.2"), 404)
        made_up = (f"10.1.{number // 250}.{number % 250}" for number in range(60_000))
        eventually("an address that is not trusted counts as itself", lambda: status(next(made_up), "127.0.0.9") == 429)
    assert "'proxy' is not an IP" in run(program(), "config", "check", "--trusted-proxies", "proxy", status=64).stderr


def test_commands_work_through_a_balancer_when_the_nodes_own_addresses_do_not(tmp_path):
    """The certificates lack the addresses that the nodes announce."""
    with Cluster(3, flags=["--shards", 3]) as three:
        three.use_admin_token()
        authority, front = Authority(three), front_of(three)
        for node in three:
            stem = authority.issue_with_openssl(node.name, names=f"DNS:{node.name},DNS:localhost")
            node.flags += ["--tls", "optional", *flags(stem, authority.path)]
        three.start()
        settled(three)
        same(three[0].resp()("MSET", *range(40)), "OK")
        three[0].create_token("new", "read node:*")

        def command(port, *words, status=0):
            return run(program(), *words, "--http", f"localhost:{port}", "--tls-ca", authority.path, status=status,
                       env={"SYNCLINE_AUTH_TOKEN": three.token})

        servers = "".join(f" server {node.name} {HOST}:{node.http_port}\n" for node in three)
        with running("haproxy", f"{TIMEOUTS}listen all\n bind {HOST}:{front.http_port}\n{servers}", front):
            done = command(front.http_port, "backup", tmp_path / "whole")
            assert "20 keys" in done.stdout and "does not answer" not in done.stderr, done
            assert "on every node" in command(front.http_port, "token", "revoke", "new").stdout
            assert "name the one" in command(front.http_port, "cluster", "leave", status=64).stderr
            assert "Every node answers" in command(front.http_port, "doctor", status=None).stdout
        failed = command(three[0].http_port, "backup", tmp_path / "part", status=123).stderr
        assert "certificate is not valid" in failed.splitlines()[-1] and "--without-quorum" not in failed, failed


def test_input_behind_a_request_for_a_tunnel_is_not_kept():
    with Cluster(1, flags=["--shards", 1]) as one:
        one.start()
        status = Path(f"/proc/{one[0].process.pid}/status")

        def peak():
            return int(re.search(r"VmHWM:\s*(\d+)", status.read_text())[1]) << 10

        before = peak()
        with socket.create_connection((HOST, one[0].http_port)) as connection:
            connection.sendall(b"CONNECT x:1 HTTP/1.1\r\n\r\n")
            for _ in range(256):
                connection.sendall(bytes(1 << 20))
            assert peak() < before + (128 << 20)


def test_a_command_says_when_only_the_proxy_answers():
    with Cluster(1) as stopped:
        front = front_of(stopped)
        server = f"listen {HOST}:{front.http_port}; location / {{ proxy_pass http://{HOST}:{stopped[0].http_port}; }}"
        with running("nginx", f"http {{ server {{ {server} }} }}", front):
            done = run(program(), "cluster", "status", "--http", f"{HOST}:{front.http_port}", status=123)
            assert "a proxy or another server answered in place of a node: 502 Bad Gateway" in done.stderr
