# SPDX-License-Identifier: Apache-2.0
"""The tests of the dashboard share its cluster, and the ways to open it, read it and act on it."""

import contextlib
from collections.abc import Callable, Iterator
from urllib.parse import urlencode

from harness import HOST, Cluster, Node, eventually, same
from support.browser import Browser
from support.certificates import protect, settled
from support.dashboard_audit import audit
from support.dashboard_data import fill


@contextlib.contextmanager
def filled_cluster() -> Iterator[Cluster]:
    with Cluster(3) as cluster:
        protect(cluster)
        # Most tests look through this node, which must show the other services all the same.
        cluster[2].flags += ["--serve", "locks"]
        cluster.start()
        _waiters = fill(cluster)
        settled(cluster)
        yield cluster


def browser_for(cluster: Cluster) -> Browser:
    certificates = [node.flags[node.flags.index("--tls-cert") + 1] for node in cluster if cluster.ca]
    return Browser(cluster.path("browser"), certificates)


@contextlib.contextmanager
def visit(page: Browser, node: Node, tolerated: tuple[str, ...] = (), path: str = "/") -> Iterator[Browser]:
    """Opens a node's page in a new tab. It must ask no other host, and have errors only of the tolerated sources."""
    address = f"{'https' if node.cluster.ca else 'http'}://{HOST}:{node.http_port}{path}"
    page.new_tab()
    page.call("Page.navigate", url=address)
    try:
        yield page
    finally:
        # pytest shows this only after a failure.
        with contextlib.suppress(ConnectionError):
            print("── the page", page.errors[-5:], page.text("body")[:1000], sep="\n")
    page.call("Page.navigate", url="about:blank")
    same([url for _, url in page.requests if not url.startswith((address, "data:"))], [])
    same([error for error in page.errors if error[0] not in tolerated], [])


def log_in(page: Browser, token: str) -> None:
    page.fill("[name=token]", token)
    page.press("Enter")


def switch_to(page: Browser, node: Node, name: str, *grants: str) -> None:
    """Logs in anew, with a token that has only these grants."""
    page.activate("Log out")
    log_in(page, node.create_token(name, *grants))
    page.shows(f"logged in as {name}")


def open_view(page: Browser, name: str) -> None:
    page.activate(name)
    page.shows(name, "h1")


def go_to(page: Browser, view: str, **parameters: object) -> None:
    page.evaluate(f"location.hash = '{view}?{urlencode(parameters)}'")


def shrink_pages(page: Browser) -> None:
    """The page gets one entry where it asks for 1,000, so that a little data reaches its limits."""
    page.evaluate("{ const real = fetch; fetch = (url, more) => real(url.replace('limit=1000', 'limit=1'), more) }")


def listen(page: Browser) -> None:
    """Waits until the page collects events. It never learns of earlier ones."""
    open_view(page, "Events")
    page.shows("listening")


def act(page: Browser, verb: str, subject: str, outcome: str, reason: str | None = None) -> None:
    """The action sends nothing when it is called off, and one request when it is confirmed."""
    def posts() -> list[str]:
        return [url for method, url in page.requests if method != "GET"]

    before = len(posts())
    page.activate(f"{verb} {subject}")
    page.shows(f"{verb} {subject}?", "dialog[open]")
    page.press("Escape")
    same((page.each("dialog[open]"), page.focused()), ([], [f"{verb} {subject}"]))
    page.press("Enter")
    if reason:
        page.fill("[name=reason]", reason)
        audit(page, "dialog")
    assert page.focused() != [verb], "a second Enter would confirm by accident"
    eventually("Tab reaches the button", lambda: page.press("Tab") or page.focused() == [verb])
    same(len(posts()), before)
    page.press("Enter")
    page.shows(outcome, "[role=status]")
    same(len(posts()), before + 1)
    page.activate("Dismiss")


def agree(what: str, shown: Callable[[], object], wanted: Callable[[], object]) -> None:
    try:
        eventually(what, lambda: shown() == wanted())
    except AssertionError:
        same(shown(), wanted())


def cells(page: Browser, table: str, *columns: str) -> list[tuple[str, ...]]:
    return [tuple(row[column] for column in columns) for row in page.rows(table)]


def all_cells(page: Browser, table: str, *columns: str) -> list[tuple[str, ...]]:
    """Turns all pages of a table and goes back to the first."""
    found = cells(page, table, *columns)
    while page.each('[data-key="Next"]:not([aria-disabled])', "e.click()"):
        found += cells(page, table, *columns)
    while page.each('[data-key="Previous"]:not([aria-disabled])', "e.click()"):
        pass
    return found


def shards(node: Node) -> list[dict]:
    return node.http("GET", "/v1/cluster/shards").json["shards"]
