# SPDX-License-Identifier: Apache-2.0
"""Follows a W3C trace context, with OpenTelemetry's propagator at both ends."""

import pytest
from opentelemetry import trace
from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator

from harness import Cluster, run, same
from support.certificates import client_env
from support.monitoring import PARENT, SPAN, TRACE, start_monitored

OTHER = f"00-{'1' * 32}-{'2' * 16}-00"
MEMBERS = [f"k{number:02}={'v' * 12}" for number in range(33)]


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3) as cluster:
        start_monitored(cluster)
        yield cluster


def delivered(cluster, body, headers):
    """Publishes at one node, and returns the answer's headers and those of the messages at another."""
    answer = cluster[0].http("POST", "/v1/queues/traced/messages", body, headers)
    same(answer.status, 201)
    messages = cluster[1].http("POST", "/v1/queues/traced/receive", {"count": 9, "lease_ms": 600_000}).json["messages"]
    return [answer.headers] + [message.get("headers", {}) for message in messages]


def test_a_context_reaches_answers_and_messages(cluster):
    w3c, headers = TraceContextTextMapPropagator(), {}
    state = trace.TraceState([("rojo", "00f0"), ("t@congo", "t6 1")])
    sent = trace.SpanContext(int(TRACE, 16), int(SPAN, 16), True, trace.TraceFlags(1), state)
    w3c.inject(headers, trace.set_span_in_context(trace.NonRecordingSpan(sent)))
    # A large body takes the other of the two ways through the server.
    carriers = delivered(cluster, {"messages": [{"body": "a"}, {"body": "b"}]}, headers)
    carriers += delivered(cluster, {"body": "x" * 100_000}, headers)
    carriers += [cluster[0].http("GET", path, headers=headers, token=None).headers for path in ("/livez", "/status")]
    same([trace.get_current_span(w3c.extract(each)).get_span_context() for each in carriers], [sent] * 7)


def echo(cluster, parent, state="a=1", **more):
    answer = cluster[0].http("GET", "/livez", headers={"TraceParent": parent, "TraceState": state, **more})
    same(answer.status, 200)
    return answer.headers["traceparent"], answer.headers["tracestate"]


@pytest.mark.parametrize("parent", [
    "", "00", PARENT.upper(), PARENT[:-1], PARENT + "-", PARENT + "0", "ff" + PARENT[2:],
    pytest.param("é" * 55, id="accents"), PARENT.replace(TRACE, "0" * 32), PARENT.replace(SPAN, "0" * 16),
    f"cc{PARENT[2:]}.x"])
def test_a_wrong_parent_is_dropped_with_its_state(cluster, parent):
    same(echo(cluster, parent), (None, None))


def test_two_parents_are_dropped(cluster):
    same(echo(cluster, PARENT, traceparent=OTHER), (None, None))


def test_a_later_version_is_read_as_the_known_one(cluster):
    same(echo(cluster, f"cc-{TRACE}-{SPAN}-f1-more-to-come"), (PARENT, "a=1"))


def test_states_are_joined_and_lose_their_padding(cluster):
    same(echo(cluster, PARENT + " \t", "a=1 ,,\tb= 2", tracestate="c=3"), (PARENT, "a=1,b= 2,c=3"))


@pytest.mark.parametrize("state", [
    "", "a", "a=", "A=1", "@a=1", "a=1=2", "a=é", "a=1\t2", pytest.param("a=" + "v" * 257, id="long"),
    pytest.param(",".join(MEMBERS), id="many")])
def test_a_wrong_state_is_dropped_alone(cluster, state):
    same(echo(cluster, PARENT, state), (PARENT, None))


def test_a_long_state_loses_its_large_members_first(cluster):
    same(echo(cluster, PARENT, ",".join(["long=" + "v" * 200] + MEMBERS[:31])), (PARENT, ",".join(MEMBERS[:30])))


@pytest.mark.parametrize("own", [
    {"Traceparent": OTHER}, {f"h{number}": "v" for number in range(64)}, {"h": "v" * 65_500},
], ids=["own-trace", "most-headers", "largest-header"])
def test_the_own_headers_of_a_message_come_first(cluster, own):
    same(delivered(cluster, {"body": "a", "headers": own}, {"traceparent": PARENT})[1:], [own])


def test_a_wrong_parent_does_not_reach_a_message(cluster):
    same(delivered(cluster, {"body": "a"}, {"traceparent": PARENT[1:]})[1:], [{}])


def test_the_command_line_passes_the_context_through_its_variables(cluster):
    def syncline(*words, **env):
        return run(cluster.binary, *words, env=client_env(cluster) | env).stdout

    publish = "queue", "publish", "jobs", "body"
    syncline("lock", "job", "--", cluster.binary, *publish, TRACEPARENT=PARENT, TRACESTATE="a=1")
    syncline(*publish, "--header", f"traceparent={OTHER}", TRACEPARENT=PARENT, TRACESTATE="a=1")
    syncline(*publish, TRACEPARENT="wrong")
    seen = syncline("queue", "consume", "jobs", "--max", 3, "--", "sh", "-c", 'echo "$TRACEPARENT|$TRACESTATE"',
                    TRACEPARENT="inherited", TRACESTATE="b=2")
    same([line for line in seen.split() if "|" in line], [f"{PARENT}|a=1", f"{OTHER}|", "inherited|b=2"])
