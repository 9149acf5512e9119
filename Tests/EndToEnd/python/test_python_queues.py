# SPDX-License-Identifier: Apache-2.0
"""Publishing and working with the Python package."""

import asyncio
import contextlib
import pickle
import threading
import time
from concurrent.futures import Future
from datetime import datetime, timedelta, timezone

import pytest
import syncline.asyncio
from syncline import Duplicate, LeaseLost, Refused, Reject

from harness import DEADLINE, eventually
from support.locks import outlast


def reaches(client, name, **counts):
    eventually(f"{name} has {counts}", lambda: counts.items() <= client.call("QUEUE.STATS", name).items())


def test_every_option_of_a_publish_takes_effect(client, name):
    queue, seen, body = client.queue(name), [], bytes(range(256)) * 2_000
    with pytest.raises(Refused, match="^NOQUEUE"):
        queue.publish("", declare=False)
    with client.lock(name, namespace="other") as grant:
        first = queue.publish(body, key="k", priority=9, ttl=600, tenant="t", id="1", headers={"é": b"\0"}, lock=grant)
    with pytest.raises(Refused, match="^FENCED"):
        queue.publish("", lock=grant)
    assert queue.publish("again", id="1") == first
    assert len({queue.publish("", delay=600, producer="p", sequence=1) for _ in range(2)}) == 1
    queue.publish("", at=time.time() + 600)
    stored = client.call("QUEUE.GET", name, first)
    assert (stored["tenant"], stored["expires"] - stored["published"]) == (b"t", 600_000)
    with queue.work(seen.append):
        reaches(client, name, acked_total=1, delayed=2, ready=0)
    assert [(each.id, each.body, each.key, each.priority, each.headers) for each in seen] == [
        (first, body, "k", 9, {"é": b"\0"})]


def test_a_unique_publish_raises_for_a_duplicate(client, name):
    queue = client.queue(name)
    for options in {"id": "1"}, {"producer": "p", "sequence": 1}:
        first = queue.publish("first", unique=True, **options)
        with pytest.raises(Duplicate, match=f"message {first}") as caught:
            queue.publish("again", unique=True, **options)
        assert pickle.loads(pickle.dumps(caught.value)).id == first
    assert queue.stats()["ready"] == 2


def test_a_datetime_says_when_a_message_is_due(client, name):
    queue, due = client.queue(name), datetime.now(timezone(timedelta(hours=5))) + timedelta(hours=1)
    ids = [queue.publish("", delay=datetime.now() - timedelta(days=1))]
    queue.nack(*queue.receive(), delay=due)
    ids += queue.publish("", delay=due), queue.publish("", at=due), queue.publish("", at=due.astimezone())
    for each in ids:
        assert client.call("QUEUE.GET", name, each)["due_at"] / 1_000 == pytest.approx(due.timestamp(), abs=DEADLINE)


def test_many_publishes_at_once_share_few_connections(connect, relay, name, beside):
    queue = connect(relay).queue(name)
    assert len({each.result() for each in [beside(queue.publish, "") for _ in range(300)]}) == 300
    assert relay.count(b"HELLO") <= 32


def test_a_handler_acknowledges_rejects_or_nacks_and_may_start_before_its_queue(client, name, caplog):
    def handle(message):
        if error := {"bad": Reject("é" * 600), "odd": KeyError("odd")}.get(message.text):
            raise error

    letters = []
    with client.queue(name).work(handle, retry_delay=0.01), client.queue(f"{name}.dead").work(letters.append):
        eventually("the worker waits for its queue", lambda: "NOQUEUE" in caplog.text)
        client.call("QUEUE.DECLARE", name, "MAXATTEMPTS", 2, "DEADLETTER", f"{name}.dead")
        for body in "good", "bad", "odd":
            client.queue(name).publish(body)
        eventually("two are dead letters", lambda: len(letters) == 2)
    assert [(each.text, each.dead_letter["cause"], each.dead_letter["reason"]) for each in letters] == [
        ("bad", "rejected", "é" * 512), ("odd", "attempts", "KeyError: 'odd'")]
    reaches(client, name, acked_total=1)


def test_running_handlers_outlast_their_lease_a_broken_connection_and_a_stop(cluster, client, connect, relay, name,
                                                                             monkeypatch):
    for module in "consumer", "worker":
        monkeypatch.setattr(f"syncline._core.{module}.WORKER_LEASE", 2)
    client.call("QUEUE.PUBLISHMANY", name, *"abcde")
    seen, may_end = [], threading.Event()
    relay.spoiled[b"QUEUE.RECEIVE"] = None
    with connect(relay).queue(name).work(lambda each: seen.append(each) or may_end.wait(DEADLINE), 3, ttl=2) as worker:
        eventually("three run", lambda: len(seen) == 3)
        worker.stop()
        relay.break_connections()
        outlast(cluster[0], 2_500)
        may_end.set()
    assert [(each.attempts, each.cause) for each in seen] == [(1, "not_resumed")] * 3
    reaches(client, name, acked_total=3, ready=2, in_flight=0)


def test_messages_are_received_and_settled_by_hand_and_a_lost_answer_costs_no_attempt(connect, relay, name):
    queue = connect(relay).queue(name)
    for _ in range(2):
        queue.declare(lanes=1, lease=timedelta(minutes=1), max_attempts=2, max_length=9, max_bytes=999, ttl=600,
                      dedup=1, overflow="drop_oldest", per_key=2)
    assert queue.receive(wait=0.01) == [] and queue.publish_many([]) == []
    ids = queue.publish_many(iter("abcd"))
    relay.spoiled[b"QUEUE.RECEIVE"] = None
    a, b, c, d = received = queue.receive(9)
    assert [(each.id, each.attempts, each.is_lost) for each in received] == [(each, 1, False) for each in ids]
    queue.ack(pickle.loads(pickle.dumps(a)))
    queue.nack(b, delay=600)
    queue.reject(c, "bad")
    queue.extend(d, 0.001)
    [again] = queue.receive(wait=None)
    with pytest.raises(LeaseLost):
        queue.ack(d)
    assert d.is_lost and (again.id, again.attempts) == (d.id, 2)
    queue.ack(again)
    stats = queue.stats()
    assert (stats["acked_total"], stats["delayed"], stats["dead"]) == (2, 1, 1)
    assert (stats["settings"]["lease_ms"], stats["settings"]["overflow"]) == (60_000, "drop_oldest")
    eventually("the consumers without a message are closed", lambda: relay.count(b"CLOSE") == 2)


def test_only_the_handler_whose_message_has_gone_is_told(client, name):
    seen, may_end = [], threading.Event()
    client.queue(name).publish_many(["a", "b"])
    with client.queue(name).work(lambda each: seen.append(each) or may_end.wait(DEADLINE), 2, ttl=3):
        eventually("both run", lambda: len(seen) == 2)
        client.call("QUEUE.REJECT", name, seen[0].receipt)
        eventually("one is told", lambda: seen[0].is_lost and not seen[1].is_lost)
        with pytest.raises(LeaseLost):
            seen[0].check()
        may_end.set()


def test_a_handler_that_is_cancelled_or_exits_costs_an_attempt(client, name):
    def handle(message):
        raise asyncio.CancelledError if message.attempts == 1 else SystemExit

    client.queue(name).declare(max_attempts=2)
    client.queue(name).publish("")
    client.queue(name).work(handle, retry_delay=0)
    reaches(client, name, dead=1, nacked_total=2)


def test_a_handler_that_fails_gives_up_the_lock_that_it_acquired(cluster, name):
    def handle(message):
        if message.text == "bad":
            client.lock(name, ttl=2).acquire()
            raise Reject("It fails before the release.")

    def is_free():
        # Messages keep the handler's thread alive.
        client.queue(name).publish("other")
        return not client.lock(name).locked()

    with syncline.Client(cluster[0].endpoint) as client, client.queue(name).work(handle):
        client.queue(name).publish("bad")
        reaches(client, name, dead=1)
        eventually("the lock is free", is_free)


def test_work_that_has_not_run_is_not_acknowledged(cluster, name):
    def generator(_):
        yield

    async def stream(_):
        yield

    async def coroutine(_):
        pass

    async def unawaited(message):
        return coroutine(message)

    async def awaited(message):
        return generator(message)

    async def main():
        async with syncline.asyncio.Client(cluster[0].endpoint) as tasks:
            for kind, handlers in (threads, [*hidden, coroutine]), (tasks, [*hidden, unawaited, awaited]):
                for handler in handlers:
                    threads.queue(own := f"{name}-{id(kind)}-{id(handler)}").declare(max_attempts=1)
                    threads.queue(own).publish("")
                    kind.queue(own).work(lambda message, inner=handler: inner(message))
                    await asyncio.to_thread(reaches, threads, own, dead=1, acked_total=0)
            with pytest.raises(TypeError):
                await tasks.lead(name, "me", awaited)

    def future(_):
        promise = Future()
        threading.Thread(target=promise.set_exception, args=[ValueError()]).start()
        return promise

    hidden = generator, stream, future, contextlib.contextmanager(generator), contextlib.asynccontextmanager(stream)
    with syncline.Client(cluster[0].endpoint) as threads:
        asyncio.run(main())


def test_a_handler_beyond_its_time_limit_fails_and_makes_room(client, name, monkeypatch):
    def handle(message):
        if message.text == "hangs":
            seen.append(message)
            may_end.wait(DEADLINE)

    monkeypatch.setattr("syncline._core.worker.CLEAN_UP", 0)
    queue, seen, may_end = client.queue(name), [], threading.Event()
    queue.declare(max_attempts=2, dead_letter=f"{name}.dead")
    queue.publish_many(["hangs", "returns"])
    with queue.work(handle, retry_delay=0, time_limit=0.5):
        [letter] = eventually("it is dead", lambda: client.call("QUEUE.RECEIVE", f"{name}.dead"))
        reaches(client, name, acked_total=1)
    assert b"time limit" in letter["dead_letter"]["reason"] and [each.attempts for each in seen] == [1, 2]
    may_end.set()


def test_a_time_limit_cancels_a_task_and_too_many_overdue_threads_end_the_worker(cluster, name, monkeypatch):
    async def handle(message):
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.Event().wait()
        seen.append(message.is_lost)
        workers[0].stop()

    async def main():
        async with syncline.asyncio.Client(cluster[0].endpoint) as client:
            await client.queue(name).publish("")
            workers.append(client.queue(name).work(handle, retry_delay=0, time_limit=0.05))
            await workers[0].join()

    seen, workers, may_end = [], [], threading.Event()
    asyncio.run(main())
    monkeypatch.setattr("syncline._core.worker.CLEAN_UP", 0)
    monkeypatch.setattr("syncline._core.worker.MAX_OVERDUE", 2)
    with syncline.Client(cluster[0].endpoint) as client:
        with pytest.raises(TimeoutError, match="More than 2"):
            client.queue(name).work(lambda _: may_end.wait(DEADLINE), retry_delay=0, time_limit=0.01).join()
        reaches(client, name, acked_total=0, nacked_total=4)
    may_end.set()
    assert seen == [True]


def test_a_silent_receive_costs_no_attempt_however_short_the_lease(cluster, client, connect, relay, name):
    seen = []
    client.queue(name).declare(max_attempts=1, lease=0.1)
    with connect(relay, cluster[1]).queue(name).work(seen.append, ttl=6):
        reaches(client, name, waiters=1)
        relay.is_cut = True
        for count in 1, 2:
            client.queue(name).publish("")
            reaches(client, name, acked_total=count)
    assert [(each.attempts, each.cause) for each in seen] == [(1, "not_resumed"), (1, "none")]


def test_a_handler_cannot_wait_for_itself(client, name, caplog):
    with client.queue(name).work(lambda _: worker.join()) as worker:
        client.queue(name).publish("")
        eventually("it is told", lambda: "cannot wait for its own worker" in caplog.text)


def test_a_worker_goes_on_after_its_consumer_has_expired(client, connect, relay, name):
    def handle(message):
        causes.append(message.cause)
        if len(causes) == 1:
            relay.is_cut = True
            reaches(client, name, ready=1)
            causes.append(message.is_lost)
            relay.is_cut = False

    causes = []
    client.queue(name).publish("")
    with connect(relay).queue(name).work(handle, ttl=2):
        reaches(client, name, acked_total=1)
    assert causes == ["none", True, "consumer_expired"]


def test_each_message_is_stored_once_and_handled_while_a_node_is_killed(cluster, client, name, beside):
    queue, seen = client.queue(name), set()
    with queue.work(lambda message: seen.add(message.id), 4):
        published = beside(lambda: {queue.publish("") for _ in range(300)})
        eventually("work has begun", lambda: seen)
        cluster[0].kill()
        eventually("all are handled", lambda: seen == published.result())
    cluster[0].start()
    reaches(client, name, published_total=300, acked_total=300)
