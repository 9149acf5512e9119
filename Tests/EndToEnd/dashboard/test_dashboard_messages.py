# SPDX-License-Identifier: Apache-2.0
"""Reads, redrives and deletes single messages in the dashboard."""

from urllib.parse import quote

import pytest

from harness import eventually, same
from support.browser import Browser
from support.dashboard import act, agree, cells, go_to, log_in, switch_to, visit
from support.dashboard_audit import audit
from support.dashboard_data import MARKUP
from support.sqs import Queue, endpoint, nodes

pytestmark = pytest.mark.needs("chromium")


@pytest.fixture(scope="module")
def node():
    with nodes(1, "--shards", 2, signed=True) as cluster:
        yield cluster[0]


@pytest.fixture(scope="module")
def browser(tmp_path_factory):
    with Browser(tmp_path_factory.mktemp("browser"), []) as browser:
        yield browser


@pytest.fixture
def page(browser, node):
    with visit(browser, node, tolerated=("network",)) as page:
        log_in(page, node.cluster.token)
        page.shows("logged in as admin")
        yield page


def open_queue(page, name, **more):
    go_to(page, "queue", name=name, **more)


def lists(page, *bodies):
    agree("the messages", lambda: cells(page, "Messages", "Body"), lambda: [(str(body),) for body in bodies])
    return [row["Id"] for row in page.rows("Messages")]


def take(node, name):
    return node.http("POST", f"/v1/queues/{quote(name, safe='')}/receive").json["messages"]


def bury(node, name, *bodies):
    client = node.resp()
    for body in bodies:
        client.must("QUEUE.PUBLISH", name, body)
        client.must("QUEUE.REJECT", name, take(node, name)[0]["receipt"], "REASON", MARKUP)


def test_each_state_lists_its_messages_with_the_actions_that_they_allow(page, node):
    node.resp().must("QUEUE.DECLARE", "states", "LEASE", 600_000)
    bury(node, "states", "Dead")
    node.resp().must("QUEUE.PUBLISHMANY", "states", "In flight", "Ready")
    node.resp().must("QUEUE.PUBLISH", "states", "Delayed", "DELAY", 600_000)
    take(node, "states")
    open_queue(page, "states", state="unknown")
    for state, actions in [("Ready", ["Delete"]), ("In flight", []), ("Delayed", ["Delete"]),
                           ("Dead", ["Redrive", "Delete"])]:
        page.activate(state)
        lists(page, state)
        same((page.each("[aria-pressed=true]"), page.each("td button")), ([state], ["Show", *actions]))


def test_bodies_and_headers_stay_text_and_long_ones_are_cut(page, node):
    client = node.resp()
    client.must("QUEUE.PUBLISH", "bodies", f"{MARKUP}\n\u202e", "HEADER", MARKUP, MARKUP, "HEADER", "raw", b"\xff")
    client.must("QUEUE.PUBLISHMANY", "bodies", b"\xff\x00" * 50_000, "x" * 100_000, "")
    open_queue(page, "bodies")
    text, *long, _ = lists(page, MARKUP + r"\u{a}\u{202e}", f"binary {'ff 00 ' * 20}…", "x" * 120 + "…", "")
    page.activate(f"Show message {text}")
    same(page.text("dialog pre"), MARKUP + "\n\\u{202e}")
    same((page.figures()[MARKUP], page.figures()["raw"]), (MARKUP, "binary ff"))
    audit(page, "message")
    for message in long:
        page.activate("Close")
        page.activate(f"Show message {message}")
        page.shows("only the beginning", "dialog")
        same(len(page.text("dialog pre")), 65_537)


def test_pages_turn_and_one_whose_start_has_gone_gives_way_to_the_previous(page, node):
    bury(node, "pages", *range(22))
    open_queue(page, "pages", state="dead")
    *_, last = lists(page, *range(20))
    for turn, bodies in [("Next", [20, 21]), ("Previous", range(20)), ("Next", [20, 21])]:
        page.activate(turn)
        lists(page, *bodies)
    same(page.each("main [aria-disabled]"), ["Next"])
    node.resp().must("QUEUE.CANCEL", "pages", last)
    lists(page, *range(19), 20)
    same(page.text("[role=alert]"), "")


def test_one_dead_letter_is_redriven_and_another_deleted(page, node):
    bury(node, MARKUP, "stays", "returns", "goes")
    open_queue(page, MARKUP, state="dead")
    _, returns, goes = lists(page, "stays", "returns", "goes")
    same(cells(page, "Messages", "Died in", "Cause", "Reason"), [(MARKUP, "rejected", MARKUP)] * 3)
    audit(page, "dead-letters")
    act(page, "Redrive", f"message {returns}", f"has returned to {MARKUP}")
    act(page, "Delete", f"message {goes}", "was deleted")
    lists(page, "stays")
    page.activate("Ready")
    lists(page, "returns")


@pytest.mark.parametrize("name, target, outcome", [("near", "{near}.dead", "has returned"), ("far", "away", "its way")])
def test_one_letter_returns_from_a_dead_letter_queue(page, node, name, target, outcome):
    node.resp().must("QUEUE.DECLARE", name, "DEADLETTER", target)
    bury(node, name, "stays", "returns")
    open_queue(page, name)
    page.activate(target)
    _, returns = lists(page, "stays", "returns")
    same(cells(page, "Messages", "Died in", "Reason"), [(name, MARKUP)] * 2)
    act(page, "Redrive", f"message {returns}", outcome)
    lists(page, "stays")
    same(eventually("the letter is back", lambda: take(node, name))[0]["body"], "returns")


def test_the_dead_letters_of_sqs_queues_count_once_while_they_wait_in_their_dead_letter_queue(page, node):
    client = endpoint(node).client()
    target = Queue(client, "sqs-failed").create()
    for name in ("sqs-mail", "sqs-orders"):
        source = Queue(client, name).create(RedrivePolicy=target.as_target(), VisibilityTimeout=0)
        source.send()
        eventually("the message has died", lambda source=source: not source.receive() and source.counts() == [0, 0, 0])
    go_to(page, "queues", filter="sqs-")
    agree("the dead letters", lambda: cells(page, "Queues", "Name", "Dead letters"),
          lambda: [("sqs-failed", "0"), ("sqs-mail", "2 in sqs-failed"), ("sqs-orders", "2 in sqs-failed")])
    same(page.figures()["Dead letters"], "2")
    audit(page, "sqs-queues")
    page.activate("sqs-orders")
    page.shows("Waiting receives")
    same((page.figures()["Dead letters"], page.figures()["dead lettered"]), ("2", "1"))
    target.purge_queue()
    agree("the count", lambda: page.figures()["Dead letters"], lambda: "0")


def test_a_dead_letter_queue_that_the_token_may_not_read_is_not_counted_as_empty(page, node):
    node.resp().must("QUEUE.DECLARE", "open", "DEADLETTER", "closed")
    switch_to(page, node, "outsider", "read queue:open")
    agree("the dead letters", lambda: cells(page, "Queues", "Dead letters"), lambda: [("– in closed",)])
    page.activate("open")
    page.shows("Waiting receives")
    same(page.figures()["Dead letters"], "0+")


@pytest.mark.parametrize("verb, problem", [("Redrive", "was not moved"), ("Delete", "no message")])
def test_an_action_on_a_message_that_has_gone_says_so(page, node, verb, problem):
    bury(node, verb, "body")
    open_queue(page, verb, state="dead")
    page.activate(f"{verb} message {lists(page, 'body')[0]}")
    node.resp().must("QUEUE.PURGE", verb)
    page.activate(verb)
    page.shows(problem, "dialog [role=alert]")


def test_a_reader_is_told_which_grant_an_action_needs(page, node):
    bury(node, "guarded", "body")
    switch_to(page, node, "reader", "read queue:guarded")
    page.activate("guarded")
    page.shows("guarded", "h2")
    page.activate("Dead")
    for verb in ("Redrive", "Delete"):
        page.activate(f"{verb} message {lists(page, 'body')[0]}")
        page.shows("needs a token with the grant admin queue:guarded", "[role=status]")
        page.activate("Dismiss")
    same({method for method, _ in page.requests}, {"GET"})
