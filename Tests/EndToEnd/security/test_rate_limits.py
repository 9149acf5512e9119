# SPDX-License-Identifier: Apache-2.0
"""A principal at its limit is slowed, keeps its sessions and does not slow another."""

import re
import subprocess

import pytest

from harness import DEADLINE, eventually, same, spawn
from support.principals import LIMITED_GRANTS, RATE, flood, greedy_and_modest, node_with_tokens, throttled

TTL = 2_000


@pytest.fixture
def node():
    with node_with_tokens() as node:
        yield node


def refusal(node, token):
    answers = (node.http("GET", "/v1/cache/count", token=token) for _ in range(20))
    return next((answer for answer in answers if answer.status == 429), None)


@pytest.mark.alone
def test_a_principal_at_its_limit_is_slowed_alone_and_keeps_its_sessions(node, request):
    greedy, modest = greedy_and_modest(node)
    holder = spawn(node.binary, "lock", "job", "--ttl", f"{TTL}ms", "--endpoint", node.endpoint, "--", "sh", "-c",
                   "echo held; cat", env={"SYNCLINE_AUTH_TOKEN": greedy}, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    request.addfinalizer(holder.kill)
    request.addfinalizer(holder.stdin.close)
    same(holder.stdout.readline(), b"held\n")
    own, other = node.resp(token=greedy), node.resp(token=modest)
    for session in ("resp", "http", "neglected"):
        own.must("SESSION.OPEN", "ID", session, "TTL", 2 * TTL if session == "neglected" else TTL)

    def outlives_the_neglected_session():
        own.must("SESSION.RENEW", "resp")
        same(node.http("POST", "/v1/sessions/http/renew", token=greedy).status, 200)
        for _ in range(20):
            other.must("GET", "count")
        same(node.http("GET", "/v1/cache/count", token=modest).status, 200)
        assert "modest" not in throttled(node)
        return node.http("GET", "/v1/sessions/neglected~greedy").status == 404

    with flood(node, greedy):
        eventually("a session without renewals expires", outlives_the_neglected_session)
        answer = eventually("HTTP is refused", lambda: refusal(node, greedy))
        same((answer.json["code"], answer.headers["Retry-After"]), ("rate_limited", "1"))
        holder.stdin.close()
        same(holder.wait(DEADLINE), 0)
    # A slow machine only lowers the count, so this bound holds on any.
    count, seconds = int(other("GET", "count")), node.http("GET", "/status").json["uptime_ms"] / 1000
    assert RATE < count < RATE * (seconds + 2), (count, seconds)
    eventually("the debt is paid", lambda: node.http("GET", "/v1/cache/count", token=greedy).status == 200)


def test_a_connection_beyond_the_limit_is_refused(node):
    token = node.create_token("heavy", *LIMITED_GRANTS, rate_bytes=10_000, max_connections=2)
    admitted = [node.resp(token=token) for _ in range(2)]
    assert re.match("LIMIT .* 2 connections", node.resp(token=None)("AUTH", token))
    same([client("PING") for client in admitted], ["PONG"] * 2)


def test_a_principal_deep_in_debt_renews_and_releases_at_once(node):
    token = node.create_token("heavy", *LIMITED_GRANTS, rate_bytes=10_000, max_connections=2)
    writer, keeper = node.resp(token=token), node.resp(token=token)
    keeper.must("SESSION.OPEN", "ID", "s", "TTL", 60_000)
    keeper.must("LOCK.ACQUIRE", "heavy", "SESSION", "s")
    node.resp().must("SET", "large", "x" * 300_000)
    writer.must("GET", "large")
    eventually("the answer is charged", lambda: refusal(node, token))
    for _ in range(100):
        keeper.must("SESSION.RENEW", "s")
    keeper.must("LOCK.RELEASE", "heavy", "SESSION", "s")
    # Had each renewal been held up, the debt would be paid by now.
    assert int(refusal(node, token).headers["Retry-After"]) > 1
