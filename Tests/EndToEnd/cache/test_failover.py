# SPDX-License-Identifier: Apache-2.0
"""Redis clients go on when their node is killed, stopped, paused or cut off."""

import contextlib
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest
import redis

from harness import HOST, Cluster, eventually, fields, run
from support.certificates import protect, settled
from support.counters import PROGRAMS, counting
from support.peer_tap import tap_peers
from support.sentinel import named

FLAGS = ["--shards", 2, "--request-timeout-ms", 3_000]


def go_on_through(fault, cluster, clients):
    cluster.start()
    settled(cluster)
    victim = named(cluster)
    others = [node for node in cluster if node is not victim]
    with ThreadPoolExecutor() as pool, contextlib.ExitStack() as stack:
        ports = [node.port for node in (victim, *others)]
        counters = [stack.enter_context(counting(name, cluster, ports)) for name in clients]
        for counter in counters:
            counter.go_on()
        under_way = [pool.submit(counter.go_on) for counter in counters]
        fault(victim)
        for each in under_way:
            each.result()
        list(pool.map(lambda counter: counter.go_on(), counters))
    heir = named(others).redis()
    assert all(int(eventually("it is read", lambda: heir.get(each.name))) >= each.value for each in counters)


@pytest.mark.needs("ruby", "php")
@pytest.mark.parametrize("fault", ["kill", "stop", "pause", "cut"])
def test_clients_go_on_by_sentinel_and_lose_no_write(fault):
    cut = set()
    with Cluster(3, flags=FLAGS) as cluster, tap_peers(cluster, cut):
        go_on_through(lambda node: cut.add(node.name) if fault == "cut" else getattr(node, fault)(), cluster, PROGRAMS)


@pytest.mark.needs("ruby")
def test_sentinel_works_with_tls_and_needs_a_login_but_no_grant():
    with Cluster(3, flags=FLAGS) as cluster:
        protect(cluster)
        go_on_through(lambda node: node.kill(), cluster, ["redis-py", "redis-rb"])
        node = next(node for node in cluster if node.in_service)
        assert node.resp(token=None)("SENTINEL", "MASTERS").startswith("NOAUTH")
        ask = node.resp(token=node.create_token("weak", "read queue:none")).must
        others = {(each["flags"], int(each["port"])) for each in map(fields, ask("SENTINEL", "SENTINELS", "syncline"))}
        assert others == {("sentinel", each.port) for each in cluster if each is not node}


@pytest.mark.alone
def test_the_name_moves_before_a_stop_and_with_a_drain_and_never_back():
    def switch(old, new):
        return ["message", "+switch-master", f"shop {HOST} {old.port} {HOST} {new.port}"]

    with Cluster(3, flags=[*FLAGS, "--sentinel-name", "shop"]) as cluster:
        cluster[0].flags += ["--serve", "locks"]
        cluster.start()
        settled(cluster)
        # This leaves one node that can have the name.
        cluster[2].restart()
        first, second = named(cluster, "shop"), cluster[2]
        assert first is cluster[1]
        own, other = first.resp(), cluster[0].resp()
        for each in own, other:
            each.must("SUBSCRIBE", "+switch-master")
        first.restart()
        assert own.reply() == other.reply() == switch(first, second)
        assert named(cluster, "shop") is second and other("PING") == ["pong", ""]
        assert first.http("POST", f"/v1/cluster/nodes/{second.name}/drain").status == 200
        assert other.reply() == switch(second, first)


def test_a_client_of_one_name_goes_on_at_the_next_address(monkeypatch):
    def resolve(host, port, *more, real=socket.getaddrinfo, **options):
        ports = [node.port for node in cluster] if host == "all.test" else [port]
        return [found for each in ports for found in real(HOST, each, *more, **options)]

    with Cluster(3, flags=FLAGS) as cluster:
        cluster.start()
        monkeypatch.setattr(socket, "getaddrinfo", resolve)
        client = redis.Redis.from_url("redis://all.test:7700?socket_timeout=10")
        before = eventually("it counts", lambda: client.incr("n"))
        cluster[0].kill()
        assert eventually("it goes on", lambda: client.incr("n")) > before


def test_init_puts_the_shared_name_into_every_certificate():
    with Cluster(0) as cluster:
        init = cluster.binary, "init", cluster.path("init"), "--shared-name"
        assert "a node has that name" in run(*init, "Node-1", status=64).stderr
        run(*init, "all.test")
        assert "a node has that name" in run(*init[:-1], "--add", "all.test=127.0.0.1:7732", status=64).stderr
        run(*init[:-1], "--add", "node-3=127.0.0.1:7732")
        for name in "node-0", "node-2", "node-3":
            run("openssl", "verify", "-CAfile", "ca.pem", "-verify_hostname", "all.test", f"{name}/{name}.pem",
                cwd=cluster.path("init"))


def test_info_has_the_figures_that_exporters_read():
    with Cluster(1) as cluster:
        cluster.start()
        ask = cluster[0].resp()
        for command in ("SET", "k", "v" * 10_000), ("GET", "k"), ("GET", "k"), ("NOSUCH",):
            ask(*command)
        assert ask("LATENCY", "LATEST") == [] and "cmdstat" not in ask("INFO")
        info = cluster[0].redis().info("all")
        assert (info["cmdstat_set"]["calls"], info["cmdstat_get"]["calls"], info["loading"]) == (1, 2, 0)
        assert info["cmdstat_set"]["usec"] > 0 and "cmdstat_ping" not in info
        assert 10_000 < info["total_net_input_bytes"] < 20_000 < info["total_net_output_bytes"]
        assert info["used_cpu_user"] + info["used_cpu_sys"] > 0
