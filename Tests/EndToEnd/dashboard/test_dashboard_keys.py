# SPDX-License-Identifier: Apache-2.0
"""Finds and reads keys in the dashboard, and sees which are hot, big or long."""

import pytest

from harness import eventually, same
from support.dashboard import agree, cells, go_to, open_view, shrink_pages, switch_to
from support.dashboard_audit import audit
from support.dashboard_data import MARKUP, pipeline
from support.sqs import nodes

pytestmark = pytest.mark.needs("chromium")


@pytest.fixture(scope="module")
def cluster():
    with nodes(3, "--shards", 2, signed=True) as cluster:
        pipeline(cluster[0].resp(), [
            ("RPUSH", "jobs", *range(3000)), ("SET", "report", "x" * 300_000),
            ("SELECT", 3), ("SET", "page:home", "welcome"), ("SET", "secret", "hidden"),
            ("SELECT", 4), ("MSET", *(word for n in range(2400) for word in (f"user:{n}", n)))])
        yield cluster


def find(page, pattern, db):
    page.each("[name=db]", f"e.value = {db}")
    page.fill("[name=match]", pattern)
    page.press("Enter")


def finds(page, *keys):
    agree("the keys", lambda: cells(page, "Found keys", "Key"), lambda: [(key,) for key in keys])


def contains(page, *entries):
    agree("the contents", lambda: page.rows("Contents"), lambda: list(entries))


def requests_for(page, route):
    return len([url for _, url in page.requests if route in url])


def test_a_pattern_finds_the_keys_of_one_database_and_a_link_opens_each(page):
    open_view(page, "Keys")
    find(page, "page:*", 0)
    page.shows("found 0 keys")
    find(page, "", 3)
    finds(page, "page:home", "secret")
    page.activate("page:home")
    contains(page, {"Value": "welcome"})
    page.evaluate("history.back()")
    finds(page, "page:home", "secret")


def test_a_search_stops_at_its_limits_and_goes_further_on_request(page):
    open_view(page, "Keys")
    find(page, "user:*", 4)
    page.shows("keys so far")
    page.activate("Search further")
    eventually("the search ends", lambda: page.each('[data-key="Search further"]', "e.click()") == [])
    page.shows("found 2,400 keys at")
    shrink_pages(page)
    before = requests_for(page, "v1/keys?")
    find(page, "absent:*", 4)
    page.shows("found 0 keys so far")
    same(requests_for(page, "v1/keys?") - before, 200)


def test_each_type_shows_its_members_as_text(page, cluster):
    client = cluster[0].resp()
    for kind, (verb, *arguments), entry in [
        ("string", ("SET", "é" + "€" * 400), {"Value": "é" + "€" * 332}),
        ("hash", ("HSET", MARKUP, b"a\\\xff"), {"Field": MARKUP, "Value": r"binary a\x5c\xff"}),
        ("set", ("SADD", "a\n\u202e"), {"Member": r"a\u{a}\u{202e}"}),
        ("sorted set", ("ZADD", 1.5, "ada"), {"Member": "ada", "Score": "1.5"}),
        ("list", ("RPUSH", ""), {"Element": '""'}),
        ("stream", ("XADD", "7-1", "to", "bob"), {"Id": "7-1", "Fields": "to bob"}),
    ]:
        client.must(verb, kind, *arguments)
        go_to(page, "key", key=kind)
        contains(page, entry)
        same([page.figures()[name] for name in ("Type", "Members", "Time to live")],
             [kind, "–" if kind == "string" else "1", "no expiry"])


def test_odd_names_stay_text_and_lead_to_their_keys(page, cluster):
    names = {f"odd {MARKUP}+#/..": f"odd {MARKUP}+#/..", "odd\n\u202e": r"odd\u{a}\u{202e}",
             b"odd\xff\n+": r"binary odd\xff\x0a+"}
    pipeline(cluster[0].resp(), [("SET", name, number) for number, name in enumerate(names)])
    for number, shown in enumerate(names.values()):
        go_to(page, "keys", match="odd*")
        page.shows("found 3 keys")
        page.activate(shown)
        contains(page, {"Value": str(number)})
    page.activate("Cached copies")
    page.shows("belongs to shard")
    assert page.figures()["node-2"] != "No copy"
    go_to(page, "key", base64="%")
    page.shows("names no key")


def test_a_key_is_read_once_and_again_on_request(page, cluster):
    client = cluster[0].resp()
    client.must("SET", "session", "x" * 2048, "EX", 9000)
    # The page's timer can run between a change of the address and its event. This early event does what the timer does.
    page.evaluate("location.hash = 'key?key=session'; dispatchEvent(new Event('hashchange'))")
    page.shows("Time to live\n2 h ")
    assert page.figures()["Size"] in ("2 KiB", "2.1 KiB")
    client.must("DEL", "session")
    before = requests_for(page, "overview")
    eventually("the page is refreshed", lambda: page.text("h1") and requests_for(page, "overview") > before + 1)
    same(requests_for(page, "/info"), 1)
    page.activate("Read again")
    page.shows("There was no such key")
    same(([source for source, _ in page.errors], page.text("[role=alert]")), (["network"], ""))
    page.errors.clear()


def test_a_hot_key_names_its_client_and_big_and_long_keys_lead_to_their_members(page, cluster):
    client = cluster[1].resp()
    pipeline(client, [("CLIENT", "SETNAME", "<b>poller</b>"), ("SELECT", 3)])

    def hottest():
        pipeline(client, [("GET", "page:home")] * 100)
        return [row for row in page.rows("Hot keys")[:1] if row["Key"] == "page:home"]

    go_to(page, "keys", match="*", db=3)
    row, = eventually("the key is hot", hottest)
    assert row["Database"] == "3" and float(row["Share"].rstrip("%")) > 50, row
    assert "from <b>poller</b> at {}:{} ".format(*client.socket.getsockname()) in row["Busiest clients"], row
    assert "node-1" in row["Busiest clients"], row
    agree("the biggest", lambda: cells(page, "Big keys", "Key", "Type")[:1], lambda: [("report", "string")])
    agree("the longest", lambda: cells(page, "Longest lists and streams", "Key", "Members")[:1],
          lambda: [("jobs", "3,000")])
    audit(page, "keys")
    page.activate("jobs")
    contains(page, *({"Element": str(n)} for n in range(20)))
    page.shows("First 20 members")
    audit(page, "key")


def test_a_long_list_without_copies_does_not_read_as_damage(page, cluster):
    cluster[0].resp().must("RPUSH", "backlog", *range(300))
    go_to(page, "cache", key="backlog")
    page.shows("It is a list of 300 members.")
    page.shows("always read from the replicas")
    same(page.each("dd")[1:], ["No copy"] * 2)
    assert "Invalid" not in page.text("main").split()
    page.screenshot("long-list")


def test_a_token_sees_only_the_keys_and_databases_of_its_grants(page, cluster):
    switch_to(page, cluster[0], "web", "read cache/3:page:*", "read cache/*:report")
    page.shows("may not see hot and big keys")
    find(page, "*", 3)
    finds(page, "page:home")
    page.activate("page:home")
    contains(page, {"Value": "welcome"})
    for key, db, grant in [("secret", 3, "cache/3:secret"), ("page:home", 0, "cache:page:home")]:
        go_to(page, "key", key=key, db=db)
        page.shows(f"a grant like read {grant}.")
    go_to(page, "key", key="report")
    contains(page, {"Value": "x" * 1000})
    switch_to(page, cluster[0], "watcher", "read node:*", "read cache:jobs")
    go_to(page, "keys", match="*", db=3)
    page.shows("may not see database 3")
    agree("the big keys", lambda: cells(page, "Big keys", "Key"), lambda: [("jobs",)])
