# SPDX-License-Identifier: Apache-2.0
"""Compares each view of the dashboard with the API, where possible with routes that the page itself does not use."""

import pytest

from harness import eventually, same
from support.dashboard import agree, all_cells, cells, go_to, log_in, shards, visit
from support.dashboard_audit import audit, is_dark
from support.dashboard_data import MARKUP

pytestmark = pytest.mark.needs("chromium")


def test_a_wrong_token_is_refused_and_the_right_one_is_kept_only_in_the_tab(browser, cluster):
    with visit(browser, cluster[2]) as page:
        log_in(page, "wrong")
        page.shows("The token is unknown", "[role=alert]")
        audit(page, "login")
        same([source for source, _ in page.errors], ["network"])
        page.errors.clear()
        log_in(page, cluster.token)
        page.shows("Nodes reachable")
        assert cluster.token not in page.evaluate("location + document.cookie + JSON.stringify(localStorage)")


def test_tab_reaches_every_control_and_shows_the_focus(page):
    for name in ["Cluster", "Locks", "Queues", "Keys", "Cache", "Channels", "Clients", "Slow log", "Events", "Pause",
                 "Theme", "Log out"]:
        page.press("Tab")
        same((page.focused(), page.each(":focus", "getComputedStyle(e).outlineStyle")), ([name], ["solid"]))


def test_the_theme_can_be_chosen(page):
    for theme in ("dark", "auto"):
        page.each("header select", f"(e.value = '{theme}', e.dispatchEvent(new Event('change')))")
        same(is_dark(page), theme == "dark")


def test_the_cluster_view_counts_keys_by_type(page, cluster):
    def hashes():
        return {row["Hashes"].split()[0] for row in page.rows("Keys by type")}

    client = cluster[0].resp()
    client.must("HSET", "counted", "field", 1)
    eventually("each node shows the hash", lambda: hashes() == {"1"})
    page.screenshot("keys-by-type")
    client.must("DEL", "counted")
    eventually("it is gone", lambda: hashes() == {"0"})


def test_the_cluster_view_agrees_with_the_api(page, cluster):
    node = cluster[0]
    agree("the shards", lambda: all_cells(page, "Shards", "Shard", "Leader", "Term"),
          lambda: [(str(shard["shard"]), shard["leader"], str(shard["term"])) for shard in shards(node)])
    agree("the ring", lambda: set(page.each(".ring title")),
          lambda: {f"Shard {shard['shard']} is led by {shard['leader']}." for shard in shards(node)})
    agree("the nodes", lambda: cells(page, "Nodes", "State", "Address", "Leads"),
          lambda: [("ready", n.endpoint, str(n.http("GET", "/v1/cluster").json["shards_led"])) for n in cluster])
    agree("the totals", lambda: page.each("dd")[:5], lambda: ["3 of 3", "17", "1,000", "3", "551"])
    audit(page, "cluster")


def test_the_locks_view_lists_draws_and_searches_all_locks(page, cluster):
    node = cluster[0]
    page.activate("Locks")
    page.shows("of 1,000")
    wanted = [(lock["name"].replace("\u202e", "\\u{202e}"), space,
               "{session} {mode} {label} · token {token}".format(**lock["holders"][0]))
              for space in ["default", "shop", *(f"team-{n}" for n in range(12))]
              for lock in node.http("GET", f"/v1/locks?namespace={space}&limit=1000").json["locks"]]
    same(sorted(all_cells(page, "Locks", "Name", "Namespace", "Holders")), sorted(wanted))
    same([entry.split("~")[0] for entry in page.each('[data-key="default/ledger"] ol li')], ["export", "audit"])
    same({edge.replace("~admin", "") for edge in page.each(".spoken li")}, {
        "export waits for default/ledger.", "audit waits for default/ledger.", "default/ledger is held by reports.",
        "reports waits for default/invoices.", "default/invoices is held by billing."})
    drawn = sorted(page.each(".graph text", "[+e.getAttribute('x'), e.textContent.replace('~admin', '')]"))
    same([name for _, name in drawn], ["audit", "export", "default/ledger", "reports", "default/invoices", "billing"])
    audit(page, "locks")
    page.fill("input", "job-995")
    agree("the search", lambda: cells(page, "Locks", "Name", "Namespace"), lambda: [("job-995", "team-11")])


def test_the_queues_view_lists_and_sorts_all_queues(page, cluster):
    node = cluster[0]
    page.activate("Queues")
    page.shows("of 500")
    queues = node.http("GET", "/v1/queues?limit=1000").json["queues"]
    same(sorted(all_cells(page, "Queues", "Name", "Ready", "In flight")),
         sorted(tuple(str(queue[name]) for name in ("name", "ready", "in_flight")) for queue in queues))
    page.activate("Dead letters")
    same(cells(page, "Queues", "Name", "Dead letters")[:2], [("orders", "2"), ("mail", "1 in {mail}.dead")])
    same(page.figures()["Dead letters"], "3")
    page.activate("Dead letters")
    same((page.rows("Queues")[0]["Name"], page.each('[aria-sort="ascending"]')), (MARKUP, ["Dead letters"]))
    audit(page, "queues")


def test_a_queue_has_a_view_of_its_own(page):
    page.activate("Queues")
    page.activate(MARKUP)
    page.shows(MARKUP, "h2")
    same(page.figures()["published"], "3")
    agree("the messages", lambda: cells(page, "Messages", "Body"), lambda: [("body",)] * 3)
    audit(page, "queue")


def test_a_node_that_does_not_serve_the_cache_finds_and_shows_keys(page):
    go_to(page, "keys", match="user:7")
    page.shows("found 1 key")
    page.activate("user:7")
    agree("the value", lambda: cells(page, "Contents", "Value"), lambda: [("7",)])


def test_the_cache_view_agrees_with_the_api_and_follows_a_key(page, cluster):
    def wanted(node):
        cache = node.http("GET", "/v1/cache").json
        ratio = 100 * cache["hits_total"] / (cache["hits_total"] + cache["misses_total"])
        return (f"{round(ratio, 1):g}%", *(str(cache["lines"][state]) for state in "MESI"))

    page.activate("Cache")
    agree("the caches", lambda: cells(page, "Caches", "Hit ratio", "Modified", "Exclusive", "Shared", "No copy")[:2],
          lambda: [wanted(node) for node in cluster[:2]])
    page.fill("input", MARKUP)
    page.press("Enter")
    page.shows(f"The key {MARKUP} belongs")
    first, second = cluster[0].resp(), cluster[1].resp()
    first.must("SET", MARKUP, 1)
    eventually("the line is shared", lambda: first("GET", MARKUP) and second("GET", MARKUP)
               and page.each("dd") == ["Shared", "Shared", "No copy"])
    eventually("the line is modified", lambda: second("SET", MARKUP, 2, "DURABILITY", "VOLATILE")
               and page.each("dd") == ["No copy", "Modified", "No copy"])
    assert len(page.rows("Changes of the copies")) >= 3
    audit(page, "cache")
