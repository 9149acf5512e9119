# SPDX-License-Identifier: Apache-2.0
"""Publishing and working with the Python package."""

import threading
import time

import pytest
from syncline import Refused, Reject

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


def test_running_handlers_outlast_their_lease_a_broken_connection_and_a_stop(cluster, client, connect, relay, name):
    client.call("QUEUE.DECLARE", name, "LEASE", 2_000)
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
            relay.is_cut = False

    causes = []
    client.queue(name).publish("")
    with connect(relay).queue(name).work(handle, ttl=2):
        reaches(client, name, acked_total=1)
    assert causes == ["none", "consumer_expired"]


def test_each_message_is_stored_once_and_handled_while_a_node_is_killed(cluster, client, name, beside):
    queue, seen = client.queue(name), set()
    with queue.work(lambda message: seen.add(message.id), 4):
        published = beside(lambda: {queue.publish("") for _ in range(300)})
        eventually("work has begun", lambda: seen)
        cluster[0].kill()
        eventually("all are handled", lambda: seen == published.result())
    cluster[0].start()
    reaches(client, name, published_total=300, acked_total=300)
