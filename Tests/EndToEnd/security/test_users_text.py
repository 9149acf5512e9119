# SPDX-License-Identifier: Apache-2.0
"""Control characters, markup and formulas in users' names stay text wherever they are shown."""

import base64
import contextlib
import hashlib
import json
import os
import re
import subprocess
import sys
import tty

import pytest

from harness import DEADLINE, Cluster, run, same, spawn

NAME = "=1+1<b>'\"$(id)zebra\u009b35m\u202e\u2066\x1b[31m\x1b]0;title\x07\x08\x7f\r\nforged"
BYTES = NAME.encode() + b"\x9b\xff\x00"
ACTIVE = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]")


def inert(text):
    assert not ACTIVE.search(text), f"a terminal would act on this: {text!r}"
    assert "=1+1<b>" in text, f"the name is not shown: {text!r}"
    return text


def output(node, *words, terminal=False):
    """Returns the bytes that a command writes to a pipe or a terminal."""
    ours, theirs = os.openpty() if terminal else os.pipe()
    if terminal:
        tty.setraw(theirs)
    env = {"SYNCLINE_ENDPOINTS": node.endpoint, "TERM": "xterm", "NO_COLOR": ""}
    process = spawn(node.binary, *words, env=env, stdin=subprocess.DEVNULL, stdout=theirs, stderr=theirs)
    os.close(theirs)
    written = b""
    # A terminal ends with an error when its other side is closed.
    with contextlib.suppress(OSError):
        while part := os.read(ours, 65_536):
            written += part
    os.close(ours)
    process.wait(DEADLINE)
    return written


def on_terminal(node, *words):
    """The program's own bold type is taken out."""
    return re.sub("\x1b\\[[01]m", "", output(node, *words, terminal=True).decode())


@pytest.fixture
def node():
    """Whatever a test has done, the name must be neither in the metrics nor active in the log."""
    with Cluster(1, flags=["--shards", 2, "--log-level", "trace"]) as cluster:
        cluster.start()
        node = cluster[0]
        yield node
        if node.in_service:
            assert "zebra" not in node.http("GET", "/metrics").text.lower()
            node.stop()
        assert not ACTIVE.search(node.log()) and "\nforged" not in node.log()


@pytest.fixture(autouse=True)
def message(node):
    """Gives the name to everything that can have one, and returns the id of the first message."""
    client = node.resp()
    session = client.must("SESSION.OPEN", "TTL", 600_000, "LABEL", NAME)
    client.must("LOCK.ACQUIRE", NAME, "SESSION", session)
    client.must("SEMAPHORE.ACQUIRE", NAME + "s", "SESSION", session, "LIMIT", 2)
    client.must("ELECTION.CAMPAIGN", NAME + "e", "SESSION", session, "VALUE", NAME)
    client.must("SESSION.OPEN", "ID", NAME, "TTL", 600_000, "NAMESPACE", NAME)
    client.must("MSET", NAME, BYTES, "=1+1<b>\u202e", "")
    return [client.must("QUEUE.PUBLISH", NAME, BYTES, "KEY", NAME, "TENANT", NAME, "HEADER", "note", NAME)
            for _ in range(4)][0]


def test_listings_show_names_as_text(node, message):
    for words in [("locks", "list"), ("locks", "show", NAME), ("locks", "show", NAME + "e"), ("sessions", "list"),
                  ("sessions", "list", "--namespace", NAME), ("queue", "list"), ("queue", "stats", NAME),
                  ("queue", "peek", NAME), ("queue", "get", NAME, message)]:
        for text in on_terminal(node, *words), output(node, *words).decode():
            assert "\nforged" not in inert(text), text
        json.loads(inert(on_terminal(node, *words, "--output", "json")))
    same(json.loads(output(node, "sessions", "list", "--output", "json"))[0]["label"], NAME)
    assert output(node, "locks", "list", terminal=True).startswith(b"\x1b[1m")


def test_other_commands_and_their_complaints_show_names_as_text(node):
    for words in [("cache", "scan"), ("cache", "line", NAME), ("cache", "get", NAME + "x"),
                  ("queue", "stats", NAME + "x"), ("queue", "declare", NAME),
                  ("lock", NAME, "--wait", "0s", "--", "true")]:
        assert "\nforged" not in inert(on_terminal(node, *words)), words
    inert(on_terminal(node, "locks", "list", "--limit", NAME))
    inert(on_terminal(node, "config", "print", "--data-dir", NAME))


def test_values_reach_a_pipe_unchanged_and_a_terminal_as_text(node, message):
    for words, end in [(("cache", "get", NAME), b""), (("queue", "get", NAME, message, "--body"), b""),
                       (("queue", "receive", NAME, "--bodies", "--ack"), b"\n")]:
        same(output(node, *words), BYTES + end)
        inert(on_terminal(node, *words))
    assert "=1+1<b>\u202e\n".encode() in output(node, "cache", "scan")


def test_a_consumer_gets_names_and_bodies_unchanged(node):
    """The command gets the body on standard input and the rest in variables, and no shell sees its arguments."""
    program = ("import json, os, sys; print(json.dumps([sys.argv[1:], sys.stdin.buffer.read().hex(),"
               "[os.environ['SYNCLINE_' + name] for name in ('QUEUE', 'KEY', 'HEADER_NOTE')]]))")
    done = run(node.binary, "queue", "consume", NAME, "--max", 1, "--endpoint", node.endpoint,
               "--", sys.executable, "-c", program, "$SYNCLINE_KEY; *")
    same(json.loads(done.stdout), [["$SYNCLINE_KEY; *"], BYTES.hex(), [NAME, NAME, NAME]])


def test_a_browser_takes_no_name_or_value_for_markup(node):
    page = node.http("GET", "/routes")
    style = base64.b64encode(hashlib.sha256(re.search("<style>(.*)</style>", page.text)[1].encode()).digest())
    policy = page.headers["Content-Security-Policy"]
    assert policy.startswith(f"default-src 'none'; style-src 'sha256-{style.decode()}'")
    node.http("PUT", "/v1/cache/zebra", "<script>", {"Content-Type": "text/html"})
    value = node.http("GET", "/v1/cache/zebra")
    same(value.headers["Content-Type"], "application/octet-stream")
    same([answer.headers["X-Content-Type-Options"] for answer in (page, value)], ["nosniff"] * 2)
    missing = node.http("GET", "/zebra<b>%0d%0aforged:1")
    same((missing.headers["Content-Type"], missing.headers["forged"]), ("application/problem+json", None))
    metrics = node.http("GET", "/metrics").text
    assert "syncline_queue" in metrics and "zebra" not in (metrics + page.text).lower()


def test_a_name_in_an_error_forges_no_reply(node):
    client = node.resp()
    assert client("a\r\n+forged").startswith("ERR unknown command 'a  +forged")
    assert "forged" in client("QUEUE.PURGE", NAME + "x")
    same(client("PING"), "PONG")


def events_and_log(node, lock):
    # A node that has just started may still be applying earlier entries about this lock, and a read waits for them.
    node.resp().must("LOCK.INFO", lock)
    stream = node.request("GET", "/v1/events").getresponse()
    inert(on_terminal(node, "locks", "break", lock, "--reason", NAME))
    event = next(line for line in stream if b"title" in line)
    same(json.loads(event.removeprefix(b"data:"))["reason"], NAME)
    stream.close()
    node.stop()
    assert "\nforged" not in inert(node.log())
    return [line for line in node.log().splitlines() if "a lock was taken" in line][-1]


def test_events_and_the_json_log_show_a_reason_as_text(node):
    same(json.loads(events_and_log(node, NAME))["reason"], NAME)


def test_the_text_log_shows_a_reason_as_text(node):
    node.flags = ["--log-format", "text"]
    node.restart()
    assert " reason=" + json.dumps(NAME).replace("\\b", "\\u0008") in events_and_log(node, NAME + "s")
