# SPDX-License-Identifier: Apache-2.0
"""Checks the comparison of `make bench`: its generator on scripted answers, its arithmetic, and a very short run."""

import json
import os
import re
import select
import signal
import socket
import struct
import subprocess
import sys
import types
from xml.etree import ElementTree

import pytest

from benchmarks.compare import loads, measure, report, results
from benchmarks.compare.servers import base, etcd, nats, rabbitmq, resp
from harness import ROOT, environment, program, run, same

pytestmark = pytest.mark.deep

PING = resp.encode("PING")
CALL, TRAILERS = etcd.frame(etcd.DATA, 0, 1), etcd.frame(etcd.HEADERS, etcd.END_STREAM, 3)
DELIVERY = rabbitmq.method((60, 60), rabbitmq.short("worker"), struct.pack(">Q", 7))


@pytest.fixture(scope="module")
def generator(tmp_path_factory):
    return measure.Generator(tmp_path_factory.mktemp("generator"), warmup=0, seconds=2e-9)


def generate(generator, protocol, answers, depth=1, request=None, once=False):
    """Returns the operations counted and the bytes sent. Each answer arrives a byte at a time, and after the end."""
    ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
    for byte in answers:
        ours.send(bytes([byte]))
    load = loads.Load("test", "queues", "publish", "Test", 1, depth)
    request = request or (PING if protocol == "resp" else b"?")
    counts = generator.run(protocol, load, [types.SimpleNamespace(socket=theirs, requests=[request])], once)
    theirs.close()
    return counts["all_operations"], b"".join(iter(lambda: ours.recv(1000), b""))


def confirm(tag, multiple, number=80):
    return rabbitmq.method((60, number), struct.pack(">Q?", tag, multiple))


@pytest.mark.needs("c-compiler")
@pytest.mark.parametrize("protocol, answers, options, counted, sent", [
    ("resp", b"+OK\r\n$4\r\n\r\n-a\r\n*2\r\n:1\r\n:2\r\n", {"depth": 3}, 3, 3 * PING),
    ("resp", b":-1\r\n", {"depth": 3, "once": True}, 1, PING),
    ("resp", b">3\r\n+queue-message\r\n$1\r\nq\r\n%1\r\n+receipt\r\n$1\r\nr\r\n:1\r\n", {}, 1,
     PING + resp.encode("QUEUE.ACK", "q", "r")),
    ("nats", b'PING\r\nMSG i 1 9\r\n{"seq":1}\r\n', {}, 1, b"?PONG\r\n"),
    ("amqp", DELIVERY + confirm(1, False) + confirm(4, True), {"depth": 4}, 4, b"????" + confirm(7, False)),
    ("grpc", CALL + TRAILERS, {"request": CALL}, 1, etcd.frame(etcd.DATA, 0, 3)),
    ("grpc", CALL + CALL + TRAILERS + TRAILERS, {"request": CALL, "depth": 2}, 2,
     etcd.frame(etcd.DATA, 0, 3) + etcd.frame(etcd.DATA, 0, 5)),
    ("resp", b"+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:1\r\n:1\r\n" * 2, {"request": 4 * PING, "depth": 2}, 2,
     8 * PING),
], ids=["resp", "resp-once", "resp-push", "nats", "amqp", "grpc", "grpc-pipelined", "resp-multi"])
def test_successes_are_counted_and_answered(generator, protocol, answers, options, counted, sent):
    same(generate(generator, protocol, answers, **options), (counted, sent))


@pytest.mark.needs("c-compiler")
@pytest.mark.parametrize("protocol, answer", [
    ("resp", b"-BUSY\r\n"), ("resp", b"$-1\r\n"), ("grpc", TRAILERS),
    ("nats", b'MSG i 1 20\r\n{"error":{},"seq":0}\r\n'), ("nats", b"HMSG i 1 16 16\r\n"),
    ("amqp", confirm(1, False, number=120)),
], ids=["resp-error", "resp-null", "grpc-trailers", "nats-error", "nats-status", "amqp-nack"])
def test_a_refusal_is_not_counted(generator, protocol, answer):
    with pytest.raises(base.BenchError, match="no success"):
        generate(generator, protocol, answer, request=CALL if protocol == "grpc" else None)


def series(*rates, busy=0.5):
    return results.Series("server", "", [measure.Sample(rate, 1, 2, 3, busy) for rate in rates])


def test_doubts_are_marked():
    same(report.ratio(series(900, 200, 300), series(100, 150, 120)), "2.5 ×")
    same(report.ratio(series(100, 150, 120), series(140, 200, 300)), "≈ 0.71 ×")
    same(report.ratio(series(100), series(200, busy=0.9)), "0.5 × ?")
    same(series(12_345, busy=0.9).rate_text, "≥ 12,300")


def test_the_table_divides_within_each_round():
    rows = {"Syncline": series(100, 400, 300), "Floor": series(200, 500, 1000), "Redis": series(0, 0, 0)}
    lines = report.text_table(results.Results("", 3, 1, 0, loads={"set": rows})).splitlines()
    same([" ".join(line.split()) for line in lines[1:]],
         ["set Syncline 300 3 1 2", "set Floor 500 3 1 2 0.5 (0.3 to 0.8)", "set Redis 0 3 1 2"])


@pytest.fixture
def floor(tmp_path):
    server = resp.Floor(resp.Floor.find(), tmp_path / "floor")
    try:
        server.start()
        yield server
    finally:
        server.stop()


@pytest.mark.needs("c-compiler")
def test_the_floor_answers_only_what_two_nodes_hold(floor):
    writer, reader = resp.RESPConnection(floor.ports[0]), resp.RESPConnection(floor.ports[0])
    same(writer.call("SET", "key", "first"), b"OK")
    followers = set(floor.process_ids()) - {floor.processes[0].pid}
    for follower in followers:
        os.kill(follower, signal.SIGSTOP)
    writer.socket.sendall(command := resp.encode("SET", "key", "second"))
    # Each read takes a turn of the leader, so it has synced the write by the last one.
    same([reader.call("GET", "key") for _ in range(3)], [loads.BODY] * 3)
    same(select.select([writer.socket], [], [], 0)[0], [])
    os.kill(followers.pop(), signal.SIGCONT)
    same(writer.answer(), b"OK")
    same(sum(command in log.read_bytes() for log in floor.folder.glob("node-*.log")), 2)


@pytest.mark.needs("c-compiler")
def test_a_server_that_holds_another_count_fails(floor, generator):
    floor.keeps_data, floor.remove_counter = True, lambda name: 49
    with pytest.raises(base.BenchError, match="counted 50 confirmed operations, but the server held 49"):
        generator.measure(floor, next(load for load in loads.LOADS if load.name == "hot-multi"), "key")


def test_percentiles_weigh_their_buckets():
    same([measure.percentile([[9e6, 1], [1e6, 60], [2e6, 39]], share) for share in (0.5, 0.99, 1)], [1, 2, 9])


def compare(output, *words, status=0, **env):
    done = subprocess.run([sys.executable, "-m", "benchmarks.compare", "--syncline", program(),
                           "--output", output, "--seconds", "0.2", "--warmup", "0", *words],
                          cwd=ROOT, env=environment(env), stdout=subprocess.PIPE, text=True)
    same(done.returncode, status)
    same(list(output.glob("data-*")), [])
    return done.stdout, (output / "report.md").read_text(), (output / "report.html").read_text()


@pytest.mark.needs("c-compiler", "redis-server")
def test_every_load_gets_a_chart(tmp_path):
    _, markdown, html = compare(tmp_path, "--rounds", "1", "--peers", "redis", "floor")
    measured = json.loads((tmp_path / "results.json").read_text())["loads"]
    same(re.findall(r"\]\((.*)\.svg\)", markdown), [load.name for load in loads.LOADS])
    for load in loads.LOADS:
        same(list(measured[load.name]), [kind.name for kind in (resp.Syncline, resp.Floor, resp.Redis)
                                         if load.kind in kind.kinds])
        svg = (tmp_path / f"{load.name}.svg").read_text()
        for row in measured[load.name].values():
            rate = results.figure(row["samples"][0]["rate"])
            assert rate in "".join(ElementTree.fromstring(svg).itertext()) and f" {rate} |" in markdown, row
        assert svg in html
    assert measured["get"]["Redis"]["samples"][0]["rate"] > 0 and "(one node)" in markdown


def fake_program(path, output):
    path.parent.mkdir(exist_ok=True)
    path.write_text(f"#!/bin/sh\necho '{output}'\n")
    path.chmod(0o755)
    return str(path)


@pytest.mark.needs("c-compiler")
def test_servers_take_turns_and_a_broken_peer_is_named(tmp_path):
    fake_program(tmp_path / "redis-server", "7.0.0 <is broken>")
    printed, markdown, html = compare(tmp_path, "--rounds", "2", "--loads", "locks-1", "--peers", "redis", "floor",
                                      status=1, PATH=f"{tmp_path}:{os.environ['PATH']}")
    same(re.findall(r"^  (\w+)", printed, re.M), ["Syncline", "Floor", "Floor", "Syncline"])
    assert "Redis did not start" in markdown and "&lt;is broken&gt;" in html


def test_an_installed_peer_comes_before_the_path_and_must_sync(tmp_path, monkeypatch):
    monkeypatch.setattr(nats.NATS, "folders", [tmp_path / "tools"])
    monkeypatch.setenv("PATH", str(tmp_path))
    fake_program(tmp_path / "nats-server", "nats-server: v2.9.10")
    same(nats.NATS.find(), None)
    current = fake_program(tmp_path / "tools/nats-server", "nats-server: v2.10.1")
    same(nats.NATS.find(), current)


@pytest.mark.needs("c-compiler", "namespaces")
@pytest.mark.skipif(not os.path.exists("/dev/net/tun"), reason="This machine has no /dev/net/tun.")
@pytest.mark.parametrize("option, least_ms", [("--link-ms", 20), ("--sync-ms", 10)])
def test_a_write_waits_for_the_delays(tmp_path, option, least_ms):
    """The bounds are lower ones, which hold on a machine of any speed."""
    printed, _, _ = compare(tmp_path, "--rounds", "1", "--loads", "hot-counter", "--peers", "floor", option, "10")
    measured = re.search(r"between nodes took (\S+)" if option == "--link-ms" else r"fdatasync took (\S+)", printed)
    rows = json.loads((tmp_path / "results.json").read_text())["loads"]["hot-counter"]
    times = [float(measured[1]), *(rows[name]["samples"][0]["p50_ms"] for name in ("Syncline", "Floor"))]
    # The generator rounds latencies down to their buckets.
    assert min(times) > 0.9 * least_ms, times


@pytest.mark.needs("c-compiler")
def test_an_older_program_is_a_peer(tmp_path, old_program):
    printed, markdown, _ = compare(tmp_path, "--rounds", "1", "--loads", "get", "--peers", "--old", old_program)
    same(re.findall(r"^get +([A-Za-z ]+?)  ", printed, re.M), ["Syncline", "Old Syncline"])
    assert f"Ratio to Old Syncline {re.search(r'[0-9.]{5,}', run(old_program, '--version').stdout)[0]} " in markdown


@pytest.mark.needs("make")
@pytest.mark.parametrize("variables, ending", [
    ([], "benchmarks.compare"), (["BENCH=all", "ARGS=--rounds 1"], "compare --rounds 1"),
    (["ARGS=--clients 1"], "bench locks --clients 1"), (["PROTECTED=x"], "bench locks"),
    (["BENCH=cache", "ARGS=get"], "bench cache get"), (["BENCH=sweep", "ARGS=--spread"], "benchmarks.sweep --spread"),
], ids=["default", "all", "arguments", "protected", "cache", "sweep"])
def test_make_keeps_the_single_benches(variables, ending):
    printed = run("env", "-i", "make", "--dry-run", "bench", *variables, cwd=ROOT).stdout
    assert printed.strip().endswith(ending), printed
