# SPDX-License-Identifier: Apache-2.0
"""Crowds of waits in the Python package. A client has few seats here, so that a dozen waits are a crowd."""

import asyncio
import sys
import threading

import pytest
import syncline
import syncline.asyncio
from syncline import Deadlock, LockLost, NotAcquired

from harness import DEADLINE, eventually, run
from support.locks import is_free, sessions, token_of, waiters

SEATS = 2


@pytest.fixture(autouse=True)
def few_seats(monkeypatch):
    for constant, value in {"crowd.MAX_DIRECT": 0, "crowd.SWEEP": 0.1, "crowd.PAUSE": 0.02, "turns.MAX_SEATS": SEATS,
                            "turns.SITTING": 0.05, "turns.MAX_TOGETHER": 2}.items():
        monkeypatch.setattr(f"syncline._core.{constant}", value)


def usher(client, waits="lock_waits"):
    return getattr(getattr(client, "inner", client)._cluster(), waits)._usher


def blocked(node):
    """Returns the number of connections on which something waits."""
    return sum("b" in each["flags"] for each in node.redis().client_list())


@pytest.fixture
def other(cluster):
    """Another process, whose locks go nowhere near the seats."""
    ask = cluster[1].resp().must
    session = ask("SESSION.OPEN", "TTL", 600_000)
    yield lambda verb, name, *words: ask(verb, name, "SESSION", session, *words)
    ask("SESSION.CLOSE", session)


@pytest.fixture
def line_up(beside):
    def line_up(client, function, *given):
        before = usher(client).turns.copy()
        future = beside(function, *given)
        eventually("it waits", lambda: usher(client).turns - before)
        return future

    return line_up


@pytest.fixture
def no_seats(monkeypatch):
    monkeypatch.setattr("syncline._core.turns.MAX_SEATS", 0)


def test_waiters_for_one_lock_keep_their_order_and_let_other_processes_in(cluster, client, other, line_up, name):
    other("LOCK.ACQUIRE", name)
    waiting = [line_up(client, token_of, client.lock(name)) for _ in range(12)]
    waiters(cluster[0], name, 1)
    (stranger := cluster[1].resp()).send("LOCK.TAKE", name, "WAIT", "FOREVER")
    waiters(cluster[0], name, 2)
    for wait in 0, 0.01:
        with pytest.raises(NotAcquired):
            token_of(client.lock(name, wait))
    assert all(token_of(client.lock(f"{name}-free", wait)) for wait in [None, 0.000_05, 0.000_1, 0.000_2, 0.000_4])
    other("LOCK.RELEASE", name)
    token, session = stranger.reply()
    stranger.must("SESSION.CLOSE", session)
    tokens = [each.result(DEADLINE) for each in waiting]
    assert tokens == sorted(tokens) and tokens[0] < token < tokens[1]
    eventually("nothing is left", lambda: not usher(client).turns and not usher(client)._lines)


def test_waiters_for_many_locks_share_the_seats_and_each_gets_its_own(cluster, client, other, line_up, name):
    names = [f"{name}-{each}" for each in range(8)]
    for each in names:
        other("LOCK.ACQUIRE", each)
    waiting = [line_up(client, token_of, client.lock(each)) for each in names]
    eventually("the others are parked", lambda: len(usher(client).parked) >= 8 - SEATS)
    assert blocked(cluster[0]) <= SEATS and token_of(client.lock(f"{name}-free"))
    for index in 3, 0, 7, 5, 1, 6, 2, 4:
        other("LOCK.RELEASE", names[index])
        assert waiting[index].result(DEADLINE)


def test_a_wait_without_a_seat_sees_each_way_of_becoming_free(connect, relay, other, no_seats, beside, name):
    def convert(name):
        with client.lock(name, mode="shared") as grant:
            grant.convert("exclusive")

    def take_all(name):
        with client.lock_all({f"{name}-2": "exclusive", name: "shared"}):
            pass

    client = connect(relay)
    for index, (take, wait, give) in enumerate([
        ("LOCK.ACQUIRE", lambda name: token_of(client.lock(name, mode="shared")), "LOCK.CONVERT MODE update"),
        ("LOCK.ACQUIRE MODE update", lambda name: token_of(client.lock(name, mode="update")), "LOCK.CONVERT MODE S"),
        ("LOCK.ACQUIRE MODE shared", convert, "LOCK.RELEASE"),
        ("LOCK.ACQUIRE", take_all, "LOCK.RELEASE"),
        ("SEMAPHORE.ACQUIRE LIMIT 3 PERMITS 2", lambda name: token_of(client.semaphore(name, 3, permits=2)),
         "SEMAPHORE.RELEASE PERMITS 1"),
        ("ELECTION.CAMPAIGN VALUE other", lambda name: token_of(client.campaign(name, "me")), "ELECTION.RESIGN"),
    ]):
        own = f"{name}-{index}-"
        other(take.split()[0], own, *take.split()[1:])
        waiting = beside(wait, own)
        eventually("it is parked", lambda: usher(client).parked)
        tries, asked = relay.count(b"WAIT"), relay.count(own.encode())
        eventually("it only asks", lambda: relay.count(own.encode()) >= asked + 3)
        assert relay.count(b"WAIT") == tries and not waiting.done()
        other(give.split()[0], own, *give.split()[1:])
        waiting.result(DEADLINE)


def test_a_wait_that_is_passed_over_gets_a_seat(cluster, client, other, line_up, name):
    def take():
        (taker := cluster[1].resp()).send("LOCK.TAKE", name, "WAIT", "FOREVER")
        return taker

    session = take().reply()[1]
    waiting = line_up(client, token_of, client.lock(name))
    for each in range(SEATS + 1):
        other("LOCK.ACQUIRE", f"{name}-{each}")
        line_up(client, token_of, client.lock(f"{name}-{each}"))
    eventually("it has lost its seat", lambda: name in [each.lines[0].name for each in usher(client).parked.copy()])
    # The lock is never free, because the next holder always waits before the last one leaves.
    taker, info = take(), lambda: cluster[1].http("GET", f"/v1/locks/{name}").json

    def hand_over():
        nonlocal session, taker
        eventually("the next one waits", lambda: [each for each in info()["waiters"] if not each["label"]])
        cluster[1].resp().must("SESSION.CLOSE", session)
        session, taker = taker.reply()[1], take()
        return waiting.done()

    eventually("it is granted", hand_over)
    assert waiting.result()


def test_readers_and_permits_come_together_and_keep_their_place_before_a_writer(cluster, client, other, line_up, name):
    def meet(block):
        with block:
            barrier.wait(DEADLINE)

    barrier = threading.Barrier(6)
    other("LOCK.ACQUIRE", name)
    other("SEMAPHORE.ACQUIRE", f"{name}-s", "LIMIT", 6, "PERMITS", 6)
    readers = [line_up(client, meet, client.lock(name, mode="shared")) for _ in range(6)]
    writer = line_up(client, token_of, client.lock(name))
    waiters(cluster[0], name, 2)
    other("LOCK.RELEASE", name)
    assert [each.result(DEADLINE) for each in readers] and writer.result(DEADLINE)
    users = [line_up(client, meet, client.semaphore(f"{name}-s", 6)) for _ in range(6)]
    other("SEMAPHORE.RELEASE", f"{name}-s", "PERMITS", 6)
    assert [each.result(DEADLINE) for each in users]


def test_a_session_does_not_stand_in_line_for_what_it_holds(client, line_up, name):
    with client.session() as session:
        with session.lock(name, mode="update") as grant:
            waiting = [line_up(client, token_of, client.lock(name)) for _ in range(3)]
            with session.lock_all({name: "shared", f"{name}-2": "exclusive"}):
                grant.convert("exclusive")
        assert all(each.result(DEADLINE) for each in waiting)


@pytest.mark.parametrize("clients", [1, 3])
def test_a_deadlock_is_found_among_waits_that_stand_in_lines(cluster, connect, other, line_up, beside, name, clients):
    def cross(client, index):
        with client.session() as session, session.lock(f"{name}-{index}"):
            barrier.wait(DEADLINE)
            barrier.wait(DEADLINE)
            token_of(session.lock(f"{name}-{(index + 1) % 3}"))

    barrier, all_clients = threading.Barrier(4), [connect(*cluster) for _ in range(clients)] * 3
    crossing = [beside(cross, all_clients[index], index) for index in range(3)]
    barrier.wait(DEADLINE)
    for index, client in enumerate(all_clients[:3]):
        line_up(client, token_of, client.lock(f"{name}-{(index + 1) % 3}"))
    for index, client in enumerate(all_clients[:3] * (SEATS + 1)):
        other("LOCK.ACQUIRE", f"{name}-busy-{index}")
        line_up(client, token_of, client.lock(f"{name}-busy-{index}"))
    eventually("the cluster has none of those in front", lambda: not any(
        cluster[0].http("GET", f"/v1/locks/{name}-{index}").json["waiter_count"] for index in range(3)))
    barrier.wait(DEADLINE)
    errors = [error for each in crossing if (error := each.exception(DEADLINE))]
    assert errors and all(isinstance(each, Deadlock) for each in errors)


def test_waits_in_a_line_have_no_session_and_end_with_their_client(cluster, client, no_seats, line_up, name):
    cluster[1].resp().must("LOCK.TAKE", "l", "NAMESPACE", name)
    waiting = [line_up(client, token_of, client.lock("l", namespace=name)) for _ in range(5)]
    eventually("the first is parked", lambda: usher(client).parked)
    assert len(sessions(cluster[0], name)) == 2
    client.close()
    assert all(isinstance(each.exception(DEADLINE), LockLost) for each in waiting)


def test_a_cancelled_task_and_a_closed_loop_give_up_their_place(cluster, other, name):
    async def hold():
        async with client.lock(name):
            pass

    async def start(count):
        task = asyncio.create_task(hold())
        await asyncio.to_thread(eventually, "it waits", lambda: len(usher(client).turns) == count)
        return task

    async def main():
        cancelled, last = await start(2), await start(3)
        cancelled.cancel()
        loop.close()
        other("LOCK.RELEASE", name)
        await asyncio.wait_for(last, DEADLINE)

    client, loop = syncline.asyncio.Client(cluster[0].endpoint), asyncio.new_event_loop()
    other("LOCK.ACQUIRE", name)
    loop.run_until_complete(start(1))._log_destroy_pending = False
    asyncio.run(main())
    assert is_free(cluster[0], name)


def test_a_parked_wait_and_its_line_outlast_an_outage(connect, relay, other, no_seats, line_up, name, caplog):
    client = connect(relay, timeout=1)
    other("LOCK.ACQUIRE", name)
    waiting = [line_up(client, token_of, client.lock(name, ttl=2)) for _ in range(3)]
    eventually("the first is parked", lambda: usher(client).parked)
    relay.is_cut = True
    eventually("its session has expired", lambda: "goes on" in caplog.text)
    other("LOCK.RELEASE", name)
    relay.is_cut = False
    tokens = [each.result(DEADLINE) for each in waiting]
    assert tokens == sorted(tokens)


def test_workers_and_receives_of_many_queues_share_the_seats(cluster, client, beside, name):
    queues, seen = [client.queue(f"{name}-{each}") for each in range(6)], []
    for queue in queues:
        queue.declare()
    before = set(threading.enumerate())
    for queue in queues[:4] * 3:
        queue.work(seen.append, concurrency=8)
    assert len(set(threading.enumerate()) - before) <= 2
    receiving = [beside(queue.receive, wait=None) for queue in queues[4:] * 3]
    eventually("all wait", lambda: len(usher(client, "_receives").turns) == 18 and usher(client, "_receives").parked)
    assert blocked(cluster[0]) <= SEATS and queues[4].receive(wait=0.01) == []
    sent = {each for queue in queues for each in queue.publish_many([f"{queue.name} {index}" for index in range(3)])}
    seen += [message for each in receiving for message in each.result(DEADLINE)]
    eventually("each has come", lambda: len({each.text for each in seen}) == 18)
    assert {each.id for each in seen} == sent and {each.attempts for each in seen} == {1}
    client.close()
    eventually("its threads end", lambda: "syncline" not in [each.name for each in set(threading.enumerate()) - before])


def test_a_busy_worker_stands_before_no_idle_one(client, monkeypatch, name):
    monkeypatch.setattr("syncline._core.turns.MAX_TOGETHER", 1)
    queue, seen, may_end = client.queue(name), [], threading.Event()
    queue.publish("")
    with queue.work(lambda each: seen.append(each) or may_end.wait(DEADLINE), concurrency=2):
        eventually("it runs one and waits for another", lambda: seen and queue.stats()["waiters"] == 1)
        with queue.work(print):
            eventually("both wait at the cluster", lambda: queue.stats()["waiters"] == 2)
        may_end.set()


def test_a_worker_pauses_after_an_empty_answer_that_comes_early(connect, relay, name):
    class Always(dict):
        pop = dict.get

    client = connect(relay)
    client.queue(name).declare()
    with client.queue(name).work(print), client.session(ttl=1):
        relay.spoiled = Always({b"QUEUE.RECEIVE": b"*0\r\n"})
        client.queue(name).publish_many([""] * 100)
        eventually("it asks again", lambda: relay.count(b"QUEUE.RECEIVE") >= 6)
        relay.spoiled = {}
    assert relay.count(b"SESSION.RENEW")


CROWD = """
import asyncio, os, resource, sys, threading, syncline.asyncio
resource.setrlimit(resource.RLIMIT_NOFILE, (128, 128))

async def hold(lock):
    async with lock:
        open(os.devnull).close()

async def main(name):
    async with syncline.asyncio.Client(sys.argv[1]) as client, client.session() as session:
        names = [f"{name}-{each}" for each in range(128)]
        async with client.lock_all(names):
            locks = [*map(session.lock, names[1:]), *[client.lock(names[0])] * 100]
            tasks = [asyncio.create_task(hold(lock)) for lock in locks]
            await hold(client.lock(name))
        await asyncio.gather(*tasks)
        print(threading.active_count())

asyncio.run(main(sys.argv[2]))
"""


def test_with_the_real_limits_a_crowd_leaves_descriptors_to_its_program(cluster, name):
    assert run(sys.executable, "-c", CROWD, cluster[0].endpoint, name).stdout == "3\n"
