# SPDX-License-Identifier: Apache-2.0
"""The dashboard in a real browser, while nodes fail and on a node without protection."""

import pytest

from harness import Cluster, eventually, same
from support.browser import Browser
from support.dashboard import act, agree, browser_for, cells, filled_cluster, listen, log_in, visit
from support.dashboard_audit import audit

pytestmark = pytest.mark.needs("chromium")


@pytest.fixture(scope="module")
def browser(tmp_path_factory):
    with Browser(tmp_path_factory.mktemp("browser"), []) as browser:
        yield browser


@pytest.fixture
def node():
    with Cluster(1, flags=["--shards", 1]) as cluster:
        cluster.start()
        yield cluster[0]


@pytest.fixture
def page(browser, node):
    with visit(browser, node, tolerated=("network",)) as page:
        yield page


@pytest.fixture
def protected():
    with filled_cluster() as cluster, browser_for(cluster) as browser:
        with visit(browser, cluster[0], tolerated=("network",)) as page:
            yield cluster, page


def test_the_page_warns_of_a_store_that_is_nearly_full(browser):
    with Cluster(1, flags=["--shards", 1, "--cache-store-bytes", "1MiB"]) as cluster:
        cluster.start()
        cluster[0].resp().must("SET", "large", "v" * 1_000_000)
        with visit(browser, cluster[0], tolerated=("network",)) as page:
            page.shows("nearly full of keys", "[role=alert]")


def test_the_page_tells_of_each_lost_node_and_recovers_by_itself(protected):
    cluster, page = protected
    log_in(page, cluster.token)
    cluster[1].kill()
    page.shows("cannot reach node-1.", "[role=alert]")
    assert "quorum" not in page.text("[role=alert]")
    same(cells(page, "Nodes", "State", "Memory", "Actions")[1], ("unreachable", "–", ""))
    same(cells(page, "Memory", "Node", "Store used"), [(cluster[0].name, "0%"), (cluster[2].name, "0%")])
    page.screenshot("node-gone")
    cluster[2].kill()
    page.shows("no quorum for 16 of 16 shards", "[role=alert]")
    audit(page, "no-quorum")
    page.activate("Locks")
    page.shows("locks may be old or missing")
    page.shows("of 1,000")
    cluster[0].kill()
    page.shows("This node does not answer. What is shown dates from", "[role=alert]")
    cluster.start()
    eventually("the page recovers by itself", lambda: not page.text("[role=alert]") and "ledger" in page.text("main"))


def test_empty_views_say_so(page):
    for view, text in [("Cluster", "1 of 1"), ("Locks", "No such lock"), ("Queues", "no such queue")]:
        page.activate(view)
        page.shows(text)
        audit(page, f"empty-{view.lower()}")


def test_an_action_needs_no_login_without_tokens(page, node):
    page.activate("Queues")
    page.shows("no such queue")
    node.resp().must("QUEUE.PUBLISH", "q", "body")
    act(page, "Purge", "q", "removed 1 message")


def test_locks_and_events_have_limits_and_a_pause_holds_the_events_still(page, node):
    listen(page)
    page.activate("Cluster")
    client = node.resp()
    client.must("SESSION.OPEN", "ID", "s", "TTL", 600_000)
    for batch in range(21):
        client.must("LOCK.ACQUIREALL", "SESSION", "s", *(word for n in range(100) for word in (f"{batch}-{n}", "X")))
    page.activate("Locks")
    page.shows("2,000+")
    page.fill("input", "20-99")
    agree("a lock beyond the limit", lambda: cells(page, "Locks", "Name"), lambda: [("20-99",)])
    page.activate("Events")
    page.shows("listening")
    page.shows("of 1,000")
    page.activate("Pause")
    before = page.rows("Events")
    node.stop()
    page.shows("connecting")
    same(page.rows("Events"), before)
    page.activate("Continue")
    same(page.rows("Events")[0]["Details"], "reason: The stream was interrupted.")


def test_with_optional_tokens_an_action_needs_a_login(browser, node):
    node.cluster.use_admin_token()
    node.flags += ["--auth", "optional"]
    node.restart()
    with visit(browser, node, tolerated=("network",)) as page:
        page.activate("Drain node-0")
        page.shows("Log in with a token", "[role=status]")
        page.activate("Log in")
        log_in(page, node.cluster.token)
        page.shows("logged in as admin")
        page.activate("Drain node-0")
        page.activate("Drain")
        page.shows("still leads 1 shard that no other node took", "dialog [role=alert]")
        page.press("Escape")


def test_the_policy_of_the_page_forbids_markup_and_other_hosts(page, node):
    page.shows("1 of 1")
    same([error for error in page.errors if error[0] != "network"], [])
    same(page.evaluate("try { document.body.innerHTML = '<b>' } catch (error) { error.name }"), "TypeError")
    eventually("the browser reports the attempt",
               lambda: page.text("body") and any(source != "network" for source, _ in page.errors))
    page.errors.clear()
    policy = node.http("GET", "/").headers["Content-Security-Policy"]
    assert policy.startswith("default-src 'none'") and "connect-src 'self';" in policy and "unsafe" not in policy


def test_the_page_links_to_the_list_of_routes(page):
    page.activate("Routes")
    page.shows("/v1/locks/{name}/acquire")
