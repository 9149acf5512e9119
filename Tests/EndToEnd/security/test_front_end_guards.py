# SPDX-License-Identifier: Apache-2.0
"""A client's mistake harms nobody else, and what goes wrong is told in words."""

import re
import socket

import pytest

from harness import HOST, Cluster, Refusal, c_compiler, eventually, free_port, program, run, same

NO_DATABASE = "UNSUPPORTED SELECT was refused"
RAW_VALUE = re.compile(r"errno|\w\(\w+:|NIO|Error Domain|\w+Error\b")
SMALL_MACHINE = r"""
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>
int open(const char *path, int flags, int mode) {
    return syscall(SYS_openat, -100, strcmp(path, "/proc/meminfo") ? path : getenv("MEMINFO"), flags, mode);
}"""


@pytest.fixture(scope="module")
def node():
    with Cluster(1, flags=["--shards", 2, "--request-timeout-ms", 25_000]) as cluster:
        cluster.start()
        yield cluster[0]


def pipeline(client, *lines):
    client.socket.sendall("".join(line + "\r\n" for line in lines).encode())
    return [client.reply() for _ in lines]


@pytest.mark.parametrize("way_back", ["SELECT 0", "RESET"])
def test_the_cache_takes_no_commands_after_a_refused_select(node, way_back):
    client = node.resp()
    refused = ["GET kept", "SET kept 2", "SET kept 2 DURABILITY volatile", "DEL kept", "FLUSHDB", "FLUSHALL", "KEYS *",
               "CACHE.EVICT kept", "EVAL \"return redis.call('DEL', 'kept')\" 0"]
    # The write is still under way when the commands behind the SELECT arrive.
    answers = pipeline(client, "SET kept 1", "GET kept", "SELECT 16", *refused)
    same(answers[:3], ["OK", "1", "ERR DB index is out of range"])
    for answer in answers[3:] + [pipeline(client, line)[0] for line in [*refused, "WATCH kept"]]:
        assert answer.startswith(NO_DATABASE), answer
    for line in ["PING", "SESSION.OPEN", "QUEUE.LIST", "CACHE.STATS"]:
        client.must(*line.split())
    same(pipeline(client, way_back, "GET kept")[1], "1")


def test_a_select_in_a_transaction_decides_about_the_commands_behind_it(node):
    client = node.resp()
    done = pipeline(client, "MULTI", "SET order 1", "SELECT 16", "SET order 2", "EXEC")[-1]
    assert done[0] == "OK" and done[2].startswith(NO_DATABASE), done
    assert pipeline(client, "MULTI", "SELECT 0", "DISCARD", "GET order")[-1].startswith(NO_DATABASE)
    done = pipeline(client, "MULTI", "DEL order", "SELECT 0", "GET order", "EXEC")[-1]
    assert done[0].startswith(NO_DATABASE) and done[1:] == ["OK", "1"], done


def test_a_script_that_overlooks_a_refused_select_changes_nothing(node):
    client = node.resp()
    assert client("EVAL", "redis.pcall('SELECT', 16) redis.call('SET', 'page', 1)", 0).startswith(NO_DATABASE)
    same(client("GET", "page"), None)


def test_a_port_that_is_in_use_is_told_in_words():
    with Cluster(1) as cluster, socket.create_server((HOST, cluster[0].http_port)):
        said = run(*cluster[0].command(), status=1).stderr
    assert "Address already in use" in said and not RAW_VALUE.search(said), said


def test_a_peer_that_is_away_is_told_in_words():
    with Cluster(1) as cluster:
        said = run(program(), "cluster", "join", "--timeout", 1, "--node-id", "late", "--data-dir", cluster[0].data,
                   "--seeds", f"{HOST}:{free_port()}", status=1).stderr
    assert "Connection refused" in said and not RAW_VALUE.search(said), said


def test_a_folder_that_cannot_be_made_is_told_in_words(tmp_path):
    (tmp_path / "file").touch()
    said = run(program(), "demo", "--no-stay", "--data-dir", tmp_path / "file" / "data", status=1).stderr
    assert "Not a directory" in said and not RAW_VALUE.search(said), said


def test_other_clients_are_served_between_the_slices_of_a_script(node):
    """Each slice outlasts the node's tick, so that a task is always due."""
    client, other = node.resp(), node.resp()
    client.must("SET", "json", b'{"text": "%s"}' % (b"\\n" * 100_000))
    client.send("EVAL_RO", "local json = redis.call('GET', KEYS[1]) while true do cjson.decode(json) end", 1, "json")
    eventually("the script is killed", lambda: other("SCRIPT", "KILL") == "OK")
    assert client.reply().startswith("ERR Script killed")


def test_a_script_gets_no_more_from_a_command_than_a_client_does(node):
    client = node.resp()
    client.must("SET", "large", b"x" * 100_000)
    script = "local keys = {} for i = 1, ARGV[1] do keys[i] = KEYS[1] end return redis.call('MGET', unpack(keys))"
    assert client("EVAL_RO", script, 1, "large", 7000).startswith("TOOLARGE the values are more than 134217728 bytes")
    same(client("EVAL_RO", script, 1, "large", 5), ["x" * 100_000] * 5)


def start_small(cluster, mebibytes):
    library = cluster.path("small.so")
    run(c_compiler(), "-shared", "-fPIC", "-o", library, cluster.write("small.c", SMALL_MACHINE))
    cluster.env |= {"LD_PRELOAD": library, "MEMINFO": cluster.write("meminfo", f"MemTotal: {mebibytes << 10} kB\n")}
    cluster.start()


@pytest.mark.needs("c-compiler")
def test_scripts_keep_within_a_quarter_of_the_memory():
    with Cluster(1, flags=["--shards", 1, "--request-timeout-ms", 25_000]) as cluster:
        start_small(cluster, 96)
        client = cluster[0].resp()
        script = "local text, rows = ('x'):rep(1e6), {} for i = 1, ARGV[1] do rows[i] = i .. text end return #rows"
        assert client("EVAL", script, 0, 60).startswith(f"LIMIT the request needs more than the {24 << 20} bytes")
        same(client("EVAL", script, 0, 2), 2)
        cluster[0].stop()


@pytest.mark.needs("c-compiler")
def test_transactions_reads_and_http_bodies_share_one_budget():
    with Cluster(1, flags=["--shards", 1]) as cluster:
        start_small(cluster, 192)
        node, value = cluster[0], "x" * (1 << 20)
        reader, hoarder = node.resp(), node.resp()
        for key in "abc":
            reader.must("SET", key, value)
        hoarder.must("MULTI")
        for _ in range(46):
            hoarder.must("SET", "queued", value)
        refusal = f"large requests and replies fill the {48 << 20} bytes"
        assert reader("MGET", *"abc").startswith(f"BUSY {refusal}")
        with socket.create_connection((HOST, node.http_port)) as connection:
            connection.sendall(b"PUT /v1/cache/d HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n" % (3 << 20))
            answer = connection.makefile("rb").read().decode()
        assert answer.startswith("HTTP/1.1 503") and refusal in answer, answer
        hoarder.must("DISCARD")
        assert reader("MGET", *"abc") == [value] * 3


@pytest.mark.needs("c-compiler")
def test_a_read_that_the_whole_budget_cannot_hold_is_too_large():
    with Cluster(1, flags=["--shards", 1]) as cluster:
        start_small(cluster, 192)
        client, keys = cluster[0].resp(), [f"key{number}" for number in range(49)]
        # These writes leave no second copy in the log, which would bring the node close to its memory limit.
        for key in keys:
            client.must("SETRANGE", key, (1 << 20) - 1, "x")
        assert client("MGET", *keys).startswith(f"TOOLARGE the request needs more than the {48 << 20} bytes")


def test_the_reports_of_a_transaction_are_bounded(node):
    client = node.resp()
    done = pipeline(client, "MULTI", *["COMMAND DOCS"] * 500, "SET behind 1", "ECHO end", "EXEC")[-1]
    assert not isinstance(done[0], Refusal)
    assert done[-3].startswith("TOOLARGE a transaction may ask for 1048576 bytes"), done[-3]
    same(done[-2:], ["OK", "end"])
    same(client("COMMAND", "DOCS", "GET", "get"), client("COMMAND", "DOCS", "GET"))
