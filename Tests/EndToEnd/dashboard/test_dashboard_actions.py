# SPDX-License-Identifier: Apache-2.0
"""Changes a protected cluster through its dashboard, with the keyboard alone, and watches the page follow."""

import pytest

from harness import eventually, same
from support.dashboard import act, agree, all_cells, cells, listen, log_in, open_view, shards, visit
from support.dashboard_audit import audit
from support.dashboard_data import MARKUP

pytestmark = pytest.mark.needs("chromium")


def ready(node):
    """Returns the depths of the first three queues by name: MARKUP, mail and orders."""
    return [queue["ready"] for queue in node.http("GET", "/v1/queues?limit=3").json["queues"]]


def has_event(page, *event):
    """An event may come after the answer to its cause, because a node looks for new leaders only once a second."""
    open_view(page, "Events")
    eventually(f"the page shows {event}", lambda: event in all_cells(page, "Events", "Event", "Subject", "Details"))


def test_a_lock_is_broken_and_its_event_has_the_reason(page, cluster):
    listen(page)
    page.activate("Locks")
    act(page, "Break", f"shop/{MARKUP}", "was taken from 1 holder", reason=MARKUP)
    same(len(cluster[0].http("GET", "/v1/locks?namespace=shop").json["locks"]), 1)
    has_event(page, "broken", f"shop/{MARKUP}", f"reason: {MARKUP}")
    audit(page, "events-broken")


def test_queues_are_purged_and_redriven(page, cluster):
    _, mail, orders = ready(cluster[0])
    page.activate("Queues")
    act(page, "Purge", MARKUP, "removed 3 messages")
    act(page, "Redrive", "orders", "moved 2 messages")
    page.fill("main input", "dead")
    act(page, "Redrive", "{mail}.dead", "moved 1 message")
    same(ready(cluster[0]), [0, mail + 1, orders + 2])


def test_a_node_is_drained_and_resumed_and_a_transfer_shows_as_an_event(page, cluster):
    node = cluster[0]
    listen(page)
    page.activate("Cluster")
    act(page, "Drain", "node-1", "leads no shard")
    page.shows("drained", "table")
    leaders = [shard["leader"] for shard in shards(node)]
    assert "node-1" not in leaders
    target = "node-0" if leaders[3] == "node-2" else "node-2"
    page.shows(leaders[3], '[data-key="3"] [data-label=Leader]')
    act(page, "Transfer", "shard 3", f"{target} leads shard 3")
    shard = shards(node)[3]
    same(shard["leader"], target)
    has_event(page, "elected", "shard 3", f"leader: {target} · term: {shard['term']}")
    audit(page, "events-elected")
    page.activate("Cluster")
    act(page, "Resume", "node-1", "accepts leadership")


def test_a_grant_shows_in_the_open_events_view(page, cluster):
    listen(page)
    token = cluster[0].resp().must("LOCK.ACQUIRE", "fresh", "SESSION", "team-3/worker")
    page.shows(f"team-3/fresh\tsession: team-3/worker~admin · mode: exclusive · token: {token}")
    audit(page, "events")


def test_a_publish_changes_the_rate_and_the_refresh_keeps_the_focus(page, cluster):
    node = cluster[0]
    before = node.http("GET", "/v1/queues/orders").json
    page.activate("Queues")
    page.shows("of 500")
    page.activate("Ready")
    node.resp().must("QUEUE.PUBLISH", "orders", "body")
    depth = str(before["ready"] + 1)
    row = eventually("the message shows", lambda: (top := page.rows("Queues")[0])["Ready"] == depth and top)
    assert 0 < float(row["Published/s"]) <= 0.5 and row["Acked/s"] == "0", row
    *minutes, seconds = map(int, row["Oldest"].split()[::2])
    ages = [before, node.http("GET", "/v1/queues/orders").json]
    assert ages[0]["oldest_ready_ms"] // 1000 <= 60 * sum(minutes) + seconds <= ages[1]["oldest_ready_ms"] // 1000
    same(page.focused(), ["Ready"])
    audit(page, "queue-rates")


def test_a_narrow_token_sees_and_does_only_what_it_may_until_it_is_revoked(browser, cluster):
    node = cluster[0]
    # The test that redrives this queue may have run or not.
    node.resp().must("QUEUE.PURGE", "mail")
    node.resp().must("QUEUE.PUBLISHMANY", "mail", *["body"] * 12)
    with visit(browser, cluster[2], tolerated=("network",)) as page:
        log_in(page, cluster.token)
        page.shows("Nodes reachable")
        # The next user must not be left at this view.
        listen(page)
        page.activate("Log out")
        log_in(page, node.create_token("clerk", "read queue:orders", "read,admin queue:mail"))
        agree("the queues", lambda: cells(page, "Queues", "Name"), lambda: [("orders",), ("mail",)])
        page.activate("Purge orders")
        page.shows("admin queue:orders", "[role=status]")
        same(page.each("dialog[open]"), [])
        audit(page, "narrow-grants")
        act(page, "Purge", "mail", "removed 12 messages")
        for view in ("Cluster", "Locks", "Keys", "Cache", "Channels", "Clients", "Slow log", "Events"):
            page.activate(view)
            page.shows(view, "h1")
            page.shows("Your token may not see")
        same(page.errors, [])
        page.activate("Queues")
        page.shows("orders")
        node.http("DELETE", "/v1/tokens/clerk")
        page.shows("has expired or was revoked", "[role=alert]")
        assert "orders" not in page.text("body")
