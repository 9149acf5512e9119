# SPDX-License-Identifier: Apache-2.0
"""Each check of checked_load.py fails when somebody does to a real node what a faulty cluster would do."""

import itertools

import pytest

from harness import Cluster
from support.checked_load import Broken, Caller, CheckedLoad, Counter, Lock, Queue


@pytest.fixture(scope="module")
def cluster():
    with Cluster(1, flags=["--shards", 2]) as cluster:
        cluster.start()
        yield cluster


@pytest.fixture
def call(cluster):
    return Caller(CheckedLoad(cluster))


def before(command, interference, call):
    """Returns a client that lets something happen just before it sends the command."""
    def interfering(*words, **options):
        if words[0] == command:
            interference()
        return call(*words, **options)

    return interfering


def use(lock, call, name, client=None):
    session = call("SESSION.OPEN", "ID", f"{lock.space}/{name}", "TTL", 600_000)
    lock.use(client or call, session, itertools.count(1))


def break_lock(lock, call):
    call("LOCK.BREAK", "guard", "REASON", "planted", "NAMESPACE", lock.space)


def published(name, call):
    queue = Queue(name)
    queue.publish(call)
    return queue


def test_a_lost_lock_is_found(call):
    lock = Lock("lost")
    with pytest.raises(Broken, match="was lost"):
        use(lock, call, "ada", before("LOCK.CHECK", lambda: break_lock(lock, call), call))


def test_two_holders_of_a_lock_are_found(call):
    lock = Lock("shared")
    with pytest.raises(Broken, match="two clients hold"):
        use(lock, call, "ada", before("LOCK.CHECK", lambda: (break_lock(lock, call), use(lock, call, "bob")), call))


def test_a_fallen_token_is_found(call):
    lock = Lock("fallen")
    lock.token = 2**53
    with pytest.raises(Broken, match="fell from"):
        use(lock, call, "ada")


def test_a_lost_message_is_found(call):
    queue = published("lost", call)
    call("QUEUE.PURGE", "lost")
    with pytest.raises(Broken, match="messages were lost"):
        queue.drain(call)


def test_an_invented_message_is_found(call):
    queue = published("invented", call)
    call("QUEUE.PUBLISH", "invented", "invented:0 with another body")
    with pytest.raises(Broken, match="invented or changed"):
        queue.drain(call)


def test_a_message_that_is_stored_twice_is_found(call):
    queue = published("twice", call)
    call("QUEUE.PUBLISH", "twice", queue.sent["twice:0"])
    with pytest.raises(Broken, match="stored twice"):
        queue.drain(call)


def test_a_message_that_comes_back_after_its_acknowledgement_is_found(call):
    queue = published("back", call)
    queue.consume(lambda *words, **_: call("QUEUE.RETURN" if words[0] == "QUEUE.ACK" else words[0], *words[1:]))
    with pytest.raises(Broken, match="came back"):
        queue.drain(call)


@pytest.mark.parametrize("text, command, action", [
    ("was lost", "DECR", Counter.increment), ("stale", "DECR", Counter.read), ("doubled", "INCR", Counter.increment),
])
def test_a_wrong_counter_is_found(call, text, command, action):
    counter = Counter(f"counter-{command}-{action.__name__}")
    counter.increment(call)
    call(command, counter.key)
    with pytest.raises(Broken, match=text):
        action(counter, call)


def test_a_request_that_fails_for_good_fails_the_whole_load(cluster, call):
    with pytest.raises(Broken, match="failed for good"), CheckedLoad(cluster, pause=0):
        call("QUEUE.PAUSE", "queue-1", "PUBLISH")
