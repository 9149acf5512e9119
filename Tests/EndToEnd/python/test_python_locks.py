# SPDX-License-Identifier: Apache-2.0
"""Locks, semaphores and elections of the Python package on a healthy cluster."""

import asyncio
import contextlib
import math
import sys
from datetime import timedelta

import pytest
import syncline.asyncio
from syncline import Deadlock, LockLost, NotAcquired, Refused, State

from harness import DEADLINE, eventually, run
from support.blocking import for_driver
from support.locks import is_free, outlast, sessions, token_of, waiters


def test_blocks_of_one_client_take_turns_and_outlast_their_ttl(cluster, client, name, beside):
    with client.lock(name, ttl=2) as grant:
        for wait in 0, 0.01:
            with pytest.raises(NotAcquired, match=name):
                token_of(client.lock(name, wait=wait))
        later = []
        for count in 1, 2, 3:
            later.append(beside(token_of, client.lock(name, ttl=2)))
            waiters(cluster[0], name, count)
        outlast(cluster[0], 2_100)
        grant.check()
        assert client.call("LOCK.CHECK", name, "TOKEN", grant.token) == 1
    tokens = [grant.token, *(each.result(DEADLINE) for each in later)]
    assert tokens == sorted(set(tokens)) and grant.state is State.LOST and is_free(cluster[0], name)
    with pytest.raises(LockLost):
        grant.check()


def test_modes_permits_and_leaders_leave_no_session(cluster, client, name):
    with client.lock("l", mode="shared", namespace=name), client.lock("l", 0, mode="update", namespace=name):
        with pytest.raises(Refused) as refusal:
            token_of(client.semaphore("l", 1, namespace=name))
        assert refusal.value.code == "WRONGKIND"
    with client.semaphore("s", 3, permits=2, namespace=name), client.semaphore("s", 3, 0, namespace=name):
        with pytest.raises(NotAcquired):
            token_of(client.semaphore("s", 3, 0, namespace=name))
    with pytest.raises(KeyError), client.campaign("e", b"\xff", namespace=name) as grant:
        assert client.leader("e", namespace=name) == (grant.session, b"\xff", grant.token)
        raise KeyError
    assert client.leader("e", namespace=name) is None and sessions(cluster[0], name) == []


def test_a_session_reenters_and_gives_each_thing_back(client, name):
    with client.session(namespace=name) as session:
        with session.lock("l") as outer, session.semaphore("s", 2, permits=2), session.campaign("e", "me"):
            assert token_of(session.lock("l", wait=0)) == outer.token and session.leader("e").value == b"me"
            assert len(client.call("LOCK.LIST", "NAMESPACE", name)["locks"]) == 3
        assert client.call("LOCK.LIST", "NAMESPACE", name)["locks"] == [] and session.state is State.LIVE
        with pytest.raises(ValueError):
            session.lock("l", ttl=5)
    with pytest.raises(LockLost):
        token_of(session.lock("l"))


def test_no_block_gives_back_what_another_holds(client, name):
    with client.session(namespace=name) as session, contextlib.ExitStack() as later:
        with session.campaign("e", "me"), pytest.raises(ValueError, match="already campaigns"):
            token_of(session.campaign("e", "me"))
        assert token_of(session.campaign("e", "me"))
        seen = []
        with pytest.raises(LockLost), session.lock("l", on_change=seen.append):
            client.call("LOCK.BREAK", "l", "REASON", "test", "NAMESPACE", name)
            newer = later.enter_context(session.lock("l"))
        assert client.call("LOCK.CHECK", "l", "TOKEN", newer.token, "NAMESPACE", name) and seen == [State.LOST]


def test_a_newer_conversion_or_permit_does_not_hide_a_break(client, name):
    with client.session() as session:
        for is_lock, take in enumerate([lambda: session.semaphore(name, 1), lambda: session.lock(name, mode="shared")]):
            with contextlib.ExitStack() as later:
                with pytest.raises(LockLost), take():
                    client.call("LOCK.BREAK", name, "REASON", "test")
                    newer = later.enter_context(take())
                    if is_lock:
                        newer.convert("exclusive")
                assert client.call("LOCK.CHECK", name, "TOKEN", newer.token)


def test_a_holder_learns_of_a_break_and_takes_no_change_of_its_own_for_one(connect, relay, name):
    client = connect(relay)
    with client.session(ttl=3, namespace=name) as session, session.lock("c", mode="update") as outer:
        with session.lock("c", mode="shared") as inner, session.semaphore("s", 2), session.semaphore("s", 2):
            inner.convert("exclusive")
            assert inner.token > outer.token
            for block in session.lock("b"), session.semaphore("b", 1), session.campaign("b", ""):
                with pytest.raises(LockLost, match="broken") as loss, block as grant:
                    client.call("LOCK.BREAK", "b", "REASON", "test", "NAMESPACE", name)
                    eventually("the holder is told", lambda: grant.state is State.LOST)
                assert not isinstance(loss.value.__cause__, AssertionError)


def test_several_locks_come_together_and_a_conversion_waits_for_readers(cluster, client, name):
    other = f"{name}-2"
    with client.session(timedelta(minutes=1)) as session, client.lock(name, mode="shared"):
        for owner in client, session:
            with pytest.raises(NotAcquired):
                token_of(owner.lock_all([other, name], wait=timedelta(milliseconds=10)))
            with owner.lock_all({name: "update", other: "exclusive"}, wait=0) as grants:
                assert client.call("LOCK.CHECK", other, "TOKEN", grants.get(other).token)
                with pytest.raises(NotAcquired):
                    grants.get(name).convert("exclusive", wait=0)
            assert is_free(cluster[0], other)


def test_a_token_does_no_harm_while_auth_is_off(cluster, connect, name):
    assert token_of(connect(*cluster, token="early").lock(name))


def test_a_deadlock_names_its_cycle(cluster, client, name, beside):
    with client.session(label="one") as one, client.session(label="two") as two, one.lock("first"):
        with two.lock(name):
            waiting = beside(token_of, one.lock(name))
            waiters(cluster[0], name, 1)
            with pytest.raises(Deadlock) as found:
                token_of(two.lock("first"))
        assert waiting.result(DEADLINE)
    assert set(found.value.cycle) == {f"{one.id} (one) waits for {name} exclusive",
                                      f"{two.id} (two) waits for first exclusive"}


def test_a_broken_lock_and_a_closed_session_or_client_are_reported(cluster, client, name):
    with client.session() as session:
        for owner in client, session:
            with pytest.raises(LockLost, match="broken"), owner.lock(name):
                client.call("LOCK.BREAK", name, "REASON", "test")
    for end, words in (lambda: client.call("SESSION.CLOSE", grant.session), "has ended"), (client.close, "client"):
        seen = []
        with pytest.raises(LockLost, match=words), client.lock(name, ttl=3, on_change=seen.append) as grant:
            end()
            eventually("the holder is told", lambda: State.LOST in seen)
    assert is_free(cluster[0], name)
    with pytest.raises(RuntimeError, match="closed"):
        client.leader(name)


def test_bad_arguments_raise_before_anything_is_sent(connect, relay):
    client = connect(relay)
    queue = client.queue("q")
    for call, usual, values, types in [
        (client.lock, {"name": "l"}, {"name": "é" * 257, "wait": -1, "ttl": 0.5, "mode": "x", "namespace": "a/b"},
         {"name": b"l", "wait": True, "ttl": "5", "on_change": asyncio.sleep, "priority": 0.5}),
        (client.semaphore, {"name": "s", "limit": 2}, {"limit": 0, "permits": 3, "wait": math.nan}, {"limit": 2.0}),
        (client.campaign, {"name": "e", "value": ""}, {"value": "x" * 4_097, "name": "\ud800"}, {"value": None}),
        (client.leader, {"name": "e"}, {"name": "", "namespace": ""}, {"name": 1}),
        (lambda **given: client.session(**given).__enter__(), {}, {"ttl": 3_601, "lock_delay": 61}, {"label": 1}),
        (client.queue, {}, {"name": "a#1"}, {"name": None}),
        (client.call, {}, {"command": "multi"}, {"command": None}),
        (queue.publish, {"body": "", "delay": 1}, {"at": 1, "priority": 10, "ttl": -1, "headers": {"": ""}},
         {"body": {}, "headers": [], "lock": "l", "sequence": 1, "id": 7}),
        (lambda names: client.lock_all(names), {}, {"names": [str(each) for each in range(129)]}, {}),
        (queue.publish_many, {}, {"bodies": [""] * 4_097}, {"bodies": "one"}),
        (queue.receive, {}, {"count": 1_025, "lease": 43_201, "per_key": 1_025}, {"count": 1.0}),
        (queue.declare, {}, {"overflow": "drop", "lanes": -1}, {"lease": "5"}),
        (lambda handler=print, **given: queue.work(handler, **given), {}, {"concurrency": 0, "time_limit": 0},
         {"handler": 1}),
        (lambda at=relay, **given: connect(at, **given), {}, {"at": "127.0.0.1:x", "timeout": 0, "token": "",
                                                              "ca": "missing.pem"}, {"at": 1, "token": 1, "tls": "on"}),
    ]:
        for error, wrong in (ValueError, values), (TypeError, types):
            for key, value in wrong.items():
                with pytest.raises(error):
                    call(**usual | {key: value})
    assert relay.sockets == []


def test_asyncio_cancels_the_blocks_of_a_lost_session_and_keeps_other_cancellations(cluster, name):
    async def hold(block, then):
        async with block:
            await then()
            await asyncio.Event().wait()

    async def main():
        async with syncline.asyncio.Client(cluster[0].endpoint) as client, client.session(3) as session:
            holder = asyncio.create_task(hold(client.lock(name), lambda: client.call("PING")))
            await asyncio.to_thread(eventually, "it holds", lambda: not is_free(cluster[0], name))
            waiter = asyncio.create_task(hold(session.lock(name), lambda: client.call("PING")))
            await asyncio.to_thread(waiters, cluster[0], name, 1)
            # The loop is blocked, so the grant is on its way when the waiter is cancelled.
            cluster[0].resp().must("LOCK.BREAK", name, "REASON", "test")
            for task in waiter, holder:
                task.cancel()
                with pytest.raises(asyncio.CancelledError):
                    await task
            assert is_free(cluster[0], name) and session.state is not State.LOST
            with pytest.raises(LockLost):
                await hold(session.lock(name),
                           lambda: hold(session.lock(name), lambda: client.call("SESSION.CLOSE", session.id)))
            assert await client.call("PING") == b"PONG"

    asyncio.run(main())


def test_asyncio_finishes_a_cancelled_release_and_works_on_the_next_loop(cluster, name):
    async def main():
        async with client.session() as session:
            with pytest.raises(asyncio.CancelledError):
                async with session.lock(name):
                    asyncio.current_task().cancel()
            assert session.state is State.LIVE and is_free(cluster[0], name)

    client = syncline.asyncio.Client(cluster[0].endpoint)
    asyncio.run(main())
    asyncio.run(main())
    asyncio.run(client.aclose())


FORK = """
import asyncio, contextlib, os, sys, threading, syncline, syncline.asyncio
client, name = syncline.asyncio.Client(sys.argv[1]), sys.argv[2]

async def child(stack, grant):
    try:
        await stack.aclose()
    except syncline.LockLost as error:
        print(error)
    async with client.lock(name + "-own", wait=0):
        await client.queue(name).publish("child")

async def main():
    async with contextlib.AsyncExitStack() as stack:
        grant = await stack.enter_async_context(client.lock(name))
        await client.queue(name).publish("before")
        if os.fork() == 0:
            print(grant.state)
            asyncio.run(child(stack, grant))
            os._exit(0)
        os.wait()
        await client.queue(name).publish("after")
        print(await client.call("LOCK.CHECK", name, "TOKEN", grant.token))

asyncio.run(main())
"""


def test_a_fork_loses_its_grants_without_releasing_them_and_publishes_under_its_own_numbers(cluster, driver, name):
    printed = run(sys.executable, "-uc", for_driver(FORK, driver), cluster[0].endpoint, name).stdout
    assert printed.splitlines() == ["State.LOST", "The session belongs to the parent process.", "1"]
    assert cluster[0].http("GET", f"/v1/queues/{name}").json["ready"] == 3


def test_sessions_beyond_one_batch_are_renewed_too(connect, relay, monkeypatch):
    monkeypatch.setattr("syncline._core.renewals.MAX_BATCH", 2)
    client = connect(relay)
    with contextlib.ExitStack() as stack:
        sessions = [stack.enter_context(client.session(ttl=4)) for _ in range(9)]
        eventually("each is renewed for longer than its TTL", lambda: relay.count(b"SESSION.RENEW") >= 4 * 9)
        assert State.LOST not in [session.state for session in sessions]
