# SPDX-License-Identifier: Apache-2.0
"""The Python package when answers are lost or spoiled, links are cut and nodes fail."""

import errno
import os
import socket

import pytest
from syncline import Duplicate, LockLost, OutcomeUnknown, State, Unavailable

from harness import DEADLINE, HOST, eventually, free_port
from support.fenced_counter import count_under_faults
from support.locks import is_free, token_of, waiters

SPOILED = [None, b"?\r\n", b":x\r\n", b"$1\r\nabc\r\n", b"$999999999999\r\n", b"*-5\r\n", b"*1\r\n" * 5_000,
           b"+" * (2 << 20), b"%1\r\n*0\r\n:1\r\n", b"*0\r\n", b"-UNKNOWN maybe\r\n"]


def test_a_lost_or_malformed_answer_is_asked_for_again_and_acts_once(cluster, connect, relay, name):
    client = connect(relay)
    for answer in SPOILED:
        relay.spoiled = dict.fromkeys([b"SESSION.OPEN", b"LOCK.ACQUIRE", b"LOCK.RELEASE", b"QUEUE.PUBLISH"], answer)
        with client.session() as session:
            with session.lock(name):
                client.queue(name).publish("once")
            assert is_free(cluster[1], name) and session.state is not State.LOST and not relay.spoiled
    assert client.call("QUEUE.STATS", name)["ready"] == len(SPOILED) <= relay.count(b"QUEUE.PUBLISH") / 2


def test_a_lost_answer_neither_makes_nor_hides_a_duplicate(connect, relay, name):
    queue = connect(relay).queue(name)
    relay.spoiled[b"QUEUE.OFFER"] = None
    first = queue.publish("once", id="1", unique=True)
    relay.spoiled[b"QUEUE.OFFER"] = None
    with pytest.raises(Duplicate, match=first):
        queue.publish("again", id="1", unique=True)
    assert relay.count(b"QUEUE.OFFER") >= 4


def test_not_done_is_told_from_unknown(cluster, connect, relay, name):
    nobody = f"{HOST}:{free_port()}"
    with pytest.raises(Unavailable, match=nobody):
        token_of(connect(nobody, timeout=0.1).lock(name, wait=0.2))
    client = connect(nobody, relay, timeout=2)
    relay.spoiled[b"INCR"] = None
    with pytest.raises(OutcomeUnknown):
        client.call("INCR", name)
    assert client.call("GET", name) == b"1"
    client.queue(name).publish("first")
    relay.is_cut = True
    with pytest.raises(OutcomeUnknown):
        client.queue(name).publish("second")


def test_acquire_keeps_to_its_timeout_rather_than_the_clients(cluster, connect, relay, name, beside):
    def acquire(owner):
        return beside(owner.lock(name).acquire, timeout=0.1)

    # Without a limit of its own, each call would outlast the test's deadline.
    with connect(relay, timeout=120).session(ttl=600) as session:
        relay.is_cut = True
        unanswered = acquire(session)
        refused, silent = (acquire(connect(each, timeout=120)) for each in (f"{HOST}:{free_port()}", relay))
        assert unanswered.result(DEADLINE) is False
        assert [type(each.exception(DEADLINE)) for each in (refused, silent)] == [Unavailable] * 2
        assert connect(relay, cluster[1], timeout=120).lock(f"{name}-2").acquire(timeout=3)
        relay.is_cut = False
        relay.break_connections()
    assert is_free(cluster[1], name)


def test_a_cancelled_wait_goes_on_under_the_next_number(cluster, client, connect, relay, name, beside):
    with client.lock(name):
        waiting = beside(token_of, connect(relay).lock(name))
        waiters(cluster[1], name, 1)
        [blocked] = [each for each in cluster[0].redis().client_list() if "b" in each["flags"]]
        cluster[0].resp().must("CLIENT", "UNBLOCK", blocked["id"], "ERROR")
        eventually("it asks anew", lambda: relay.count(b"SEQ\r\n$1\r\n2\r\n"))
    assert waiting.result(DEADLINE)


def test_a_silent_wait_is_repeated_without_losing_its_place(cluster, connect, relay, name, beside, monkeypatch):
    monkeypatch.setattr("syncline._core.session.RESEND", 1)
    ask, second = cluster[1].resp().must, cluster[1].resp()
    _, holder = ask("LOCK.TAKE", name, "TTL", 60_000)
    first = beside(token_of, connect(relay).lock(name))
    waiters(cluster[1], name, 1)
    second.send("LOCK.TAKE", name, "WAIT", "FOREVER")
    waiters(cluster[1], name, 2)
    goal = relay.count(b"LOCK.ACQUIRE") + 1
    eventually("it is repeated", lambda: relay.count(b"LOCK.ACQUIRE") >= goal)
    relay.spoiled[b"LOCK.ACQUIRE"] = b""
    eventually("the next answer will vanish", lambda: not relay.spoiled)
    ask("SESSION.CLOSE", holder)
    assert first.result(DEADLINE) < second.reply()[0]


def test_a_wait_that_cannot_be_repeated_still_hears_of_its_grant(cluster, connect, name, beside, monkeypatch):
    def refuse(*_):
        refused.append(True)
        raise OSError(errno.EMFILE, "Too many open files")

    monkeypatch.setattr("syncline._core.session.RESEND", 0.2)
    ask, refused = cluster[1].resp().must, []
    _, holder = ask("LOCK.TAKE", name, "TTL", 60_000)
    lock = connect(cluster[0]).lock(name)
    waiting = beside(lambda: lock.__enter__().token)
    waiters(cluster[1], name, 1)
    with monkeypatch.context() as patch:
        patch.setattr("syncline._io.streams.Sockets.make", refuse)
        eventually("no further connection can be opened", lambda: refused)
        ask("SESSION.CLOSE", holder)
        assert waiting.result(DEADLINE)
    lock.__exit__(None, None, None)


def test_a_release_goes_on_after_its_block(cluster, connect, relay, name):
    with connect(relay, timeout=2).session(ttl=600) as session:
        with session.lock(name):
            relay.is_cut = True
        assert not is_free(cluster[1], name)
        relay.is_cut = False
        eventually("it is released", lambda: is_free(cluster[1], name))
        assert session.state is State.LIVE


def test_a_wait_outlasts_its_session(cluster, client, connect, relay, name, beside, caplog):
    with client.lock(name):
        waiting = beside(token_of, connect(relay, timeout=2).lock(name, ttl=2))
        waiters(cluster[1], name, 1)
        relay.is_cut = True
        eventually("no new session can be opened", lambda: caplog.text.count("goes on") >= 2)
    relay.is_cut = False
    assert waiting.result(DEADLINE)


def test_clients_spread_over_the_addresses_of_a_name_and_leave_a_silent_one(cluster, connect, relay, name, monkeypatch):
    def resolve(host, port, *more, real=socket.getaddrinfo, **named):
        ports = [relay.listener.getsockname()[1], cluster[1].port] if host == "all.test" else [port]
        return [found for each in ports for found in real(HOST, each, *more, **named)]

    monkeypatch.setattr(socket, "getaddrinfo", resolve)
    for _ in range(40):
        connect("all.test", spread=True).call("ECHO", "")
    assert 0 < relay.count(b"ECHO") < 40
    with connect("all.test", timeout=5).lock(name, ttl=600):
        monkeypatch.setattr(socket, "getaddrinfo", lambda *_, **__: os.stat(""))
        relay.is_cut = True
    monkeypatch.undo()
    assert relay.count(b"LOCK.ACQUIRE") and is_free(cluster[1], name)


def test_a_namespace_whose_renewals_hang_holds_up_no_other(client, name, monkeypatch):
    def send(self, data, real=socket.socket.send):
        if b"SESSION.RENEW" not in (text := bytes(data)) or stuck.session.encode() not in text:
            return real(self, data)
        return len(text)

    with client.lock("l", ttl=3, namespace=name) as healthy:
        with pytest.raises(LockLost), client.lock("l", ttl=3, namespace=f"{name}-stuck") as stuck:
            monkeypatch.setattr(socket.socket, "send", send)
            eventually("the one is lost", lambda: stuck.state is State.LOST)
        healthy.check()


def test_check_waits_through_jeopardy(connect, relay, name, beside):
    seen = []
    with connect(relay).lock(name, ttl=5, on_change=seen.append) as grant:
        relay.is_cut = True
        eventually("jeopardy begins", lambda: seen)
        checked = beside(lambda: grant.check() or grant.state)
        relay.is_cut = False
        assert checked.result(DEADLINE) is State.LIVE
        eventually("the holder is told", lambda: seen == [State.JEOPARDY, State.LIVE])


@pytest.mark.alone
def test_a_holder_that_is_cut_off_is_told_before_the_next_is_granted(client, connect, relay, name):
    seen = []
    with pytest.raises(LockLost), connect(relay).lock(name, ttl=3, on_change=seen.append):
        relay.is_cut = True
        with client.lock(name):
            told = seen.copy()
    assert told == [State.JEOPARDY, State.LOST]


def test_holder_and_waiter_leave_a_silent_node(cluster, connect, relay, name, beside):
    client = connect(relay, cluster[1], timeout=5)
    with client.lock(name):
        waiting = beside(token_of, client.lock(name))
        waiters(cluster[1], name, 1)
        relay.is_cut = True
    assert waiting.result(DEADLINE) and is_free(cluster[1], name)


def test_eight_processes_lose_no_increment(driver):
    assert count_under_faults(driver, rounds=3)[1] == 0
