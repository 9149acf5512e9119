# SPDX-License-Identifier: Apache-2.0
"""`syncline top` shows a real cluster in a pseudo-terminal and in a pipe."""

import contextlib
import fcntl
import json
import os
import re
import select
import signal
import struct
import subprocess
import termios

import pyte
import pytest

from harness import DEADLINE, Cluster, eventually, run, same, spawn
from support.certificates import client_env, metric, protect, settled
from support.elections import PATIENT_ELECTIONS

pytestmark = pytest.mark.needs("setsid")
LOCK, ESCAPED = "pay\u202eroll", r"pay\u202eroll"
LABEL = "\x1b]0;title\x07"


class Terminal:
    def __init__(self, cluster, interval):
        self.master, self.slave = os.openpty()
        self.modes, self.output, self.screen = termios.tcgetattr(self.slave), b"", pyte.Screen(1, 1)
        self.stream = pyte.ByteStream(self.screen)
        self.resize(40, 120)
        self.process = spawn("setsid", "--ctty", cluster.binary, "top", "--interval", interval,
                             env=client_env(cluster) | {"TERM": "xterm"},
                             stdin=self.slave, stdout=self.slave, stderr=self.slave)

    def close(self):
        self.process.kill()
        self.process.wait()
        os.close(self.master)
        os.close(self.slave)

    def resize(self, rows, columns):
        self.screen.resize(rows, columns)
        fcntl.ioctl(self.master, termios.TIOCSWINSZ, struct.pack("4H", rows, columns, 0, 0))

    def text(self):
        while select.select([self.master], [], [], 0)[0]:
            data = os.read(self.master, 65_536)
            self.output += data
            self.stream.feed(data)
        return "\n".join(line.rstrip() for line in self.screen.display)

    def shows(self, pattern):
        try:
            eventually(f"the screen shows {pattern}", lambda: re.search(pattern, self.text(), re.M))
        except AssertionError:
            print(self.text())
            raise

    def press(self, key):
        os.write(self.master, key.encode())

    def is_restored(self):
        self.text()
        return (termios.tcgetattr(self.slave) == self.modes and not self.screen.cursor.hidden
                and pyte.modes.DECAWM in self.screen.mode and self.output.endswith(b"\x1b[?1049l"))

    def ends(self, status):
        eventually("the terminal is restored", self.is_restored)
        same(self.process.wait(DEADLINE), status)


@contextlib.contextmanager
def in_terminal(cluster, interval):
    with contextlib.closing(Terminal(cluster, interval)) as terminal:
        terminal.shows("CONTENDED LOCK")
        assert not terminal.is_restored()
        yield terminal


def populate(cluster):
    """Returns the connections that wait for locks, which must stay open."""
    client, waiters = cluster[1].resp(), []
    for number in range(12):
        client.must("QUEUE.PUBLISH", f"q{number}", "x")
    for _ in range(20):
        client.must("QUEUE.PUBLISH", "deep", "x")
    client.must("SET", "k", "v")
    client.must("SESSION.OPEN", "ID", "holder", "TTL", 600_000, "LABEL", LABEL)
    # These locks push the contended ones to the second page.
    for batch in range(20):
        names = [word for number in range(50) for word in (f"idle-{batch}-{number}", "exclusive")]
        client.must("LOCK.ACQUIREALL", "SESSION", "holder", *names)
    for name in "mild", LOCK:
        client.must("LOCK.ACQUIRE", name, "SESSION", "holder")
    for name in "mild", LOCK, LOCK:
        waiters.append(cluster[1].resp())
        session = waiters[-1].must("SESSION.OPEN", "TTL", 600_000)
        waiters[-1].send("LOCK.ACQUIRE", name, "SESSION", session, "WAIT", "FOREVER")
    eventually("all three wait", lambda: sum(metric(node, "lock_waiters") for node in cluster) == 3)
    return waiters


@contextlib.contextmanager
def populated_cluster(*flags):
    with Cluster(3, flags=["--shards", 2, *flags]) as cluster:
        protect(cluster)
        cluster[0].flags += ["--serve", "cache"]
        cluster.start()
        settled(cluster)
        _waiters = populate(cluster)
        yield cluster


@pytest.fixture(scope="module")
def cluster():
    """Most tests see a single frame, which would rightly show an election."""
    with populated_cluster(*PATIENT_ELECTIONS) as cluster:
        yield cluster


def test_json_frames_have_the_rates_and_put_the_busiest_first(cluster):
    client = cluster[1].resp()
    top = spawn(cluster.binary, "top", "--json", "--interval", "300ms", "--limit", 3, env=client_env(cluster),
                stdout=subprocess.PIPE)
    # The closed pipe ends it.
    with top.stdout:
        frames = [json.loads(top.stdout.readline())]
        for _ in range(10):
            client.must("QUEUE.PUBLISH", "q7", "x")
            client.must("GET", "k")
        while not (frames[-1]["queues"][1]["ready"] == 11 and frames[-1]["queues"][0]["name"] == "deep"):
            frames.append(json.loads(top.stdout.readline()))
            assert len(frames) < 30, frames[-1]
    same(top.wait(DEADLINE), 0)
    assert any(frame["queues"][0]["name"] == "q7" and frame["queues"][0]["publish_rate"] > 0 for frame in frames)
    busy = max((frame["nodes"][1] for frame in frames), key=lambda node: node.get("cache_hit_share", 0))
    assert busy["cache_hit_share"] > 0.5 and 0 < busy["p50_seconds"] <= busy["p99_seconds"], busy
    assert busy["request_rate"] > 0 and busy["cache_lines"] == 1, busy
    assert any(node["publish_rate"] > 0 for frame in frames for node in frame["nodes"])
    same({frame["nodes"][2]["cache_read_rate"] for frame in frames}, {0})
    same([(lock["name"], lock["waiter_count"]) for lock in frames[-1]["locks"]], [(LOCK, 2), ("mild", 1)])
    same(len(frames[-1]["queues"]), 3)


def once(cluster, *words, token=None, status=0):
    return run(cluster.binary, "top", "--count", 1, "--interval", "100ms", *words, env=client_env(cluster, token),
               status=status).stdout


def test_a_prefix_filters_and_a_pipe_gets_no_control_characters(cluster):
    text = once(cluster, "--prefix", "pay")
    assert ESCAPED in text and "\x1b" not in text and "mild" not in text and "There is no queue." in text, text


def test_another_namespace_has_no_waiters(cluster):
    assert "Nobody waits" in once(cluster, "--namespace", "other")


def test_a_narrow_token_sees_its_part(cluster):
    text = once(cluster, token=cluster[0].create_token("viewer", "read node:*", "read queue:q1*"))
    assert "q11" in text and "deep" not in text and "The locks cannot be listed" in text, text


def test_an_unknown_token_is_refused(cluster):
    once(cluster, token="0" * 64, status=77)


@pytest.fixture
def terminal(cluster):
    """No second frame comes, so each change of the screen is the answer to a key or a signal."""
    with in_terminal(cluster, "1h") as terminal:
        yield terminal


def test_names_cannot_control_the_terminal(terminal):
    terminal.shows(rf"^2 .*\\u001b\]0;title.* {re.escape(ESCAPED)}\n1 .* mild$")
    same(terminal.screen.title, "")


def test_the_view_follows_keys_sizes_and_a_suspension_and_restores_the_terminal(terminal):
    terminal.press("s")
    terminal.shows(r"QUEUE BY BACKLOG\n.* 20 .* deep$")
    terminal.press("k")
    terminal.shows(r"BIG KEY\n.* string .* k$")
    terminal.press("k")
    terminal.resize(22, 80)
    terminal.shows(r"\A.*ready: 3/3(.|\n)*BACKLOG \(\d+ more\)(.|\n)* mild$")
    terminal.resize(3, 10)
    terminal.shows("^Per secon…$")
    terminal.press("\x1a")
    eventually("a suspended view restores the terminal", terminal.is_restored)
    os.waitpid(terminal.process.pid, os.WUNTRACED)
    terminal.process.send_signal(signal.SIGCONT)
    eventually("the view returns", lambda: terminal.text() and terminal.screen.cursor.hidden)
    terminal.press("q")
    terminal.ends(0)


def test_sigterm_restores_the_terminal(terminal):
    terminal.process.terminate()
    terminal.ends(128 + signal.SIGTERM)


def test_the_view_outlasts_an_outage_of_all_nodes():
    with populated_cluster() as cluster, in_terminal(cluster, "200ms") as terminal:
        patterns = ["node-0 +down(.|\n)* deep$", "No node is ready", "No node answers"]
        for node, pattern in zip(cluster, patterns, strict=True):
            node.kill()
            terminal.shows(pattern)
        once(cluster, status=123)
        cluster.start()
        terminal.shows("ready: 3/3")
        terminal.press("\x03")
        terminal.ends(0)
