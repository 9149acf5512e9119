# SPDX-License-Identifier: Apache-2.0
"""redis-py, unchanged, drives locks, semaphores and elections in both versions of the protocol."""

import threading

import pytest
import redis

from harness import Cluster


@pytest.fixture(scope="module", params=[2, 3], ids=["resp2", "resp3"])
def connect(request):
    """The tests of one protocol share a cluster, and each has names of its own."""
    with Cluster(3) as cluster:
        cluster.start()
        yield lambda number: cluster[number].redis(
            protocol=request.param, socket_timeout=15, client_name=f"test-{number}")


@pytest.fixture
def one(connect):
    with connect(0) as client:
        yield client


@pytest.fixture
def two(connect):
    with connect(1) as client:
        yield client


@pytest.fixture
def three(connect):
    with connect(2) as client:
        yield client


def as_map(reply):
    """Maps are maps under RESP3 and flat arrays under RESP2."""
    return reply if isinstance(reply, dict) else dict(zip(reply[::2], reply[1::2]))


def test_the_commands_of_the_connection_work(one):
    assert one.ping() is True, "ping"
    assert one.echo("hello") == "hello", "echo"
    assert "redis_version" in one.info(), "INFO has redis_version"
    assert one.client_getname() == "test-0", "client name"
    assert one.client_id() > 0, "client id"
    assert {"multi", "qbuf", "tot-mem"} <= one.client_info().keys(), "CLIENT INFO has Redis' fields"
    assert any(entry["name"] == "test-0" for entry in one.client_list()), "CLIENT LIST has this client"
    assert one.info("memory")["used_memory"] > 0, "INFO memory tells what is used"
    with pytest.raises(redis.ResponseError):
        one.execute_command("NO.SUCH", "x")


def test_a_lock_is_held_awaited_shared_and_released_with_its_session(one, two):
    session = one.execute_command("SESSION.OPEN", "TTL", 30000, "LABEL", "python")
    rival = two.execute_command("SESSION.OPEN", "TTL", 30000)
    token = one.execute_command("LOCK.ACQUIRE", "py", "SESSION", session)
    assert two.execute_command("LOCK.ACQUIRE", "py", "SESSION", rival) is None, "a held lock, tried"
    assert two.execute_command("LOCK.CHECK", "py", "TOKEN", token) == 1, "check"
    assert one.execute_command("LOCK.ACQUIRE", "py", "SESSION", session) == token, "a repeated acquire"
    assert one.execute_command("LOCK.RELEASE", "py", "SESSION", session) == 1, "the first release"
    info = as_map(two.execute_command("LOCK.INFO", "py"))
    assert session in str(info["holders"]), "LOCK.INFO names the holder"

    got = []
    waiter = threading.Thread(
        target=lambda: got.append(two.execute_command("LOCK.ACQUIRE", "py", "SESSION", rival, "WAIT", 10000)))
    waiter.start()
    assert one.execute_command("LOCK.RELEASE", "py", "SESSION", session) == 0, "the last release"
    waiter.join(15)
    assert got and got[0] > token, f"the waiter's token {got} is above {token}"

    with pytest.raises(redis.ResponseError, match="^NOTHELD"):
        one.execute_command("LOCK.RELEASE", "py", "SESSION", session)
    with pytest.raises(redis.ResponseError, match="^NOSESSION"):
        one.execute_command("LOCK.ACQUIRE", "py", "SESSION", "no-such-session")
    shared = [c.execute_command("LOCK.ACQUIRE", "read", "SESSION", s, "MODE", "SHARED")
              for c, s in ((one, session), (two, rival))]
    assert all(shared), "two shared holders"
    tokens = one.execute_command("LOCK.ACQUIREALL", "SESSION", session, "a", "EXCLUSIVE", "b", "SHARED")
    assert len(tokens) == 2, "tokens of an acquire of two"
    assert one.execute_command("SESSION.RENEW", session) > 0, "renewal"
    assert as_map(one.execute_command("SESSION.INFO", session))["label"] == "python", "the session's label"
    assert one.execute_command("SESSION.CLOSE", session) == 3, "locks released by the close"
    assert two.execute_command("LOCK.CHECK", "a", "TOKEN", tokens[0]) == 0, "a closed session's token"


def test_a_semaphore_gives_no_more_permits_than_its_limit(one, two):
    sessions = [one.execute_command("SESSION.OPEN") for _ in range(3)]
    take = lambda client, session: client.execute_command(
        "SEMAPHORE.ACQUIRE", "pool", "SESSION", session, "LIMIT", 2)
    assert take(one, sessions[0]) and take(two, sessions[1]), "two permits of two"
    assert take(one, sessions[2]) is None, "a third permit of two"
    assert two.execute_command("SEMAPHORE.RELEASE", "pool", "SESSION", sessions[0]) == 0, "permits left"
    assert take(one, sessions[2]), "the permit that was given back"


def test_the_next_candidate_wins_when_the_leader_resigns(one, two):
    first, second = (one.execute_command("SESSION.OPEN") for _ in range(2))
    campaign = lambda client, session, value, *more: client.execute_command(
        "ELECTION.CAMPAIGN", "boss", "SESSION", session, "VALUE", value, *more)
    won = campaign(one, first, "first:80")
    assert won, "the first candidate wins"
    assert campaign(two, second, "second:80") is None, "a second candidate, without waiting"
    assert "first:80" in str(two.execute_command("ELECTION.LEADER", "boss")), "the leader's value is seen"
    one.execute_command("ELECTION.RESIGN", "boss", "SESSION", first)
    later = campaign(two, second, "second:80", "WAIT", 5000)
    assert later > won, "the next leader's token is higher"


def test_a_pipeline_keeps_its_order_also_around_an_error(three):
    session = three.execute_command("SESSION.OPEN")
    pipeline = three.pipeline(transaction=False)
    for number in range(300):
        pipeline.execute_command("LOCK.ACQUIRE", f"pipe-{number}", "SESSION", session)
    tokens = pipeline.execute()
    assert len(set(tokens)) == 300 and tokens == sorted(tokens), "300 rising tokens from one pipeline"
    pipeline.execute_command("LOCK.RELEASE", "pipe-0", "SESSION", session)
    pipeline.execute_command("LOCK.RELEASE", "pipe-0", "SESSION", session)
    pipeline.ping()
    left, refused, pong = pipeline.execute(raise_on_error=False)
    assert (left, pong) == (0, True), "replies around an error in a pipeline"
    assert isinstance(refused, redis.ResponseError), "the error is in its place"
    assert three.execute_command("SESSION.CLOSE", session) == 299, "locks released by the close"


def test_a_failed_transaction_counts_nothing(three):
    transaction = three.pipeline()
    transaction.incr("counted").execute_command("SESSION.OPEN")
    with pytest.raises(redis.ResponseError):
        transaction.execute()
    assert three.get("counted") is None, "what a failed transaction has counted"
