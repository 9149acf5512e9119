# SPDX-License-Identifier: Apache-2.0
"""A node reports its start, state and stop as to systemd, and feeds the watchdog only while its loops run."""

import contextlib
import ctypes
import os
import pathlib
import socket

import pytest

from harness import DEADLINE, Cluster, eventually, same

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT, WAIT_FOR_THREADS = 17, 0x4206, 0x4207, 0x40000000


class Manager:
    def __init__(self, node, address, **variables):
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(address.replace("@", "\0"))
        self.socket.setblocking(False)
        self.heard = []
        node.env = {"NOTIFY_SOCKET": address, "WATCHDOG_USEC": 60_000} | variables

    def lines(self):
        with contextlib.suppress(BlockingIOError):
            while True:
                self.heard += self.socket.recv(4096).decode().splitlines()
        return self.heard

    def expect(self, text, times=1):
        eventually(f"the node reports {text}", lambda: sum(text in line for line in self.lines()) >= times)

    def forget(self):
        self.lines().clear()


@contextlib.contextmanager
def hanging_loop(node):
    """Stops the thread of the node's shard loop alone. The HTTP thread belongs to an earlier group."""
    threads = eventually("no thread ends while all are read", lambda: [
        ((task / "comm").read_text(), int(task.name))
        for task in pathlib.Path(f"/proc/{node.process.pid}/task").iterdir()])
    _, thread = max(pair for pair in threads if pair[0].startswith("NIO-ELT"))
    trace = lambda request: same(ctypes.CDLL(None).ptrace(request, thread, None, None), 0)
    trace(PTRACE_SEIZE)
    try:
        trace(PTRACE_INTERRUPT)
        os.waitpid(thread, WAIT_FOR_THREADS)
        yield
    finally:
        trace(PTRACE_DETACH)


@pytest.fixture
def cluster():
    with Cluster(3, flags=["--shards", 2]) as cluster:
        yield cluster


@pytest.fixture
def managers(cluster):
    """The second has an abstract address, and the watchdog of the third is meant for another process."""
    managers = [Manager(cluster[0], cluster.path("notify")), Manager(cluster[1], f"@{cluster.folder}"),
                Manager(cluster[2], cluster.path("unwatched"), WATCHDOG_PID=os.getpid())]
    yield managers
    for manager in managers:
        manager.socket.close()


def start(nodes, managers):
    for node in nodes:
        node.start(wait=False)

    # A socket holds only a few reports, so all managers must read on while one waits.
    def all_are_ready():
        return all([any("is ready, reaches 3 of 3 nodes" in line for line in each.lines()) for each in managers])

    eventually("every node reports that it is ready", all_are_ready)


def test_a_node_that_cannot_open_a_port_never_reports_that_it_has_started(cluster, managers):
    cluster[0].flags.append("--no-wait-for-peers")
    with socket.create_server(("127.0.0.1", cluster[0].port)):
        cluster[0].start(wait=False)
        same(cluster[0].process.wait(DEADLINE), 1)
    same(managers[0].lines(), ["STATUS=The node is reading its data."])


def test_neither_the_start_nor_the_watchdog_waits_for_the_first_node_or_a_quorum(cluster, managers):
    first, second, _ = managers
    cluster[1].start(wait=False)
    second.expect("READY=1")
    second.expect("waiting for the cluster's first node, node-0")
    second.expect("WATCHDOG=1", times=3)
    cluster[1].stop()
    cluster[0].start(wait=False)
    first.expect("READY=1")
    first.expect("start node-0 with --no-wait-for-peers")
    cluster[0].stop()
    cluster[0].flags.append("--no-wait-for-peers")
    cluster[0].start(wait=False)
    first.expect("STATUS=node-0 reaches 1 of 3 nodes and is not ready, because shard 0 has no leader.")
    same(cluster[0].resp()("PING"), "PONG")
    first.expect("WATCHDOG=1", times=3)
    start(cluster[1:], managers)


def test_a_watchdog_that_is_meant_for_another_process_is_not_fed(cluster, managers):
    first, _, unwatched = managers
    start(cluster, managers)
    first.forget()
    first.expect("WATCHDOG=1", times=3)
    same(unwatched.lines().count("WATCHDOG=1"), 0)


def test_a_loop_that_hangs_starves_the_watchdog_although_livez_answers(cluster, managers):
    first, second, _ = managers
    start(cluster, managers)
    with hanging_loop(cluster[0]):
        first.forget()
        second.forget()
        second.expect("WATCHDOG=1", times=20)
        same(cluster[0].http("GET", "/livez").status, 200)
        # One report may have been on its way.
        assert first.lines().count("WATCHDOG=1") <= 1, first.heard
    first.expect("WATCHDOG=1", times=3)


def test_the_start_is_reported_once_and_the_stop_is_the_last_report(cluster, managers):
    unwatched = managers[2]
    start(cluster, managers)
    cluster[2].stop()
    same(unwatched.lines()[-2:], ["STOPPING=1", "STATUS=The node was asked to stop."])
    same(unwatched.lines().count("READY=1"), 1)


def test_an_unusable_address_causes_one_warning_and_no_harm(cluster, managers):
    start(cluster, managers)
    cluster[2].stop()
    for count, address in enumerate([cluster.path("missing"), cluster.path("long" * 30), "relative"], 1):
        cluster[2].env["NOTIFY_SOCKET"] = address
        cluster[2].start()
        cluster[2].stop()
        same(cluster[2].log().count("cannot report to the service manager"), count)
