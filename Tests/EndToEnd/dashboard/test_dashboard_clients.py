# SPDX-License-Identifier: Apache-2.0
"""The dashboard shows the channels, clients and slow commands of all nodes, and the node that Sentinel names."""

import pytest

from harness import same
from support.dashboard import agree, cells, go_to, shrink_pages, switch_to
from support.dashboard_audit import audit
from support.dashboard_data import MARKUP, pipeline
from support.sentinel import named
from support.sqs import nodes

pytestmark = pytest.mark.needs("chromium")


@pytest.fixture(scope="module")
def cluster():
    with nodes(3, "--shards", 2, "--slow-log-ms", 0, signed=True) as cluster:
        yield cluster


def connect(node, *commands, **access):
    client = node.resp(**access)
    pipeline(client, commands)
    return client


def test_channels_add_up_the_subscribers_of_all_nodes(page, cluster):
    _clients = [connect(cluster[0], ("SUBSCRIBE", MARKUP), ("PSUBSCRIBE", "news.*")),
                connect(cluster[1], ("SUBSCRIBE", MARKUP), ("SSUBSCRIBE", b"news\xff"))]
    go_to(page, "channels")
    agree("the channels", lambda: set(cells(page, "Channels", "Name", "Kind", "Subscribers")), lambda: {
        (MARKUP, "channel", "2"), ("news.*", "pattern", "1"), (r"binary news\xff", "shard channel", "1")})
    same(page.figures(), {"Channels": "1", "Patterns": "1", "Shard channels": "1", "Subscriptions": "4"})
    audit(page, "channels")
    page.fill("main input", "news.")
    same(cells(page, "Channels", "Name"), [("news.*",)])


def test_the_page_says_when_it_has_loaded_only_some_channels_or_clients(page, cluster):
    _clients = [connect(node, ("SUBSCRIBE", node.name)) for node in cluster]
    shrink_pages(page)
    go_to(page, "channels")
    page.shows("Of 3 channels, the 1 with most subscribers")
    go_to(page, "clients")
    page.shows("Of 3 clients, the 1 with most commands")


def test_clients_of_all_nodes_show_what_they_do(page, cluster):
    worker = connect(cluster[0], ("CLIENT", "SETNAME", "app:<b>worker</b>"), ("SELECT", 2))
    worker.send("BLPOP", "jobs", 0)
    _listener = connect(cluster[1], ("CLIENT", "SETNAME", "app:listener"), ("SUBSCRIBE", "a"), ("PSUBSCRIBE", "b*"))
    _other = connect(cluster[2], ("PING",))
    go_to(page, "clients", filter="app:")
    agree("the clients", lambda: set(cells(page, "Clients", "Node", "Database", "Last command", "Subscriptions")),
          lambda: {("node-0", "2", "blpop", "0"), ("node-1", "0", "psubscribe", "2")})
    agree("the totals", lambda: page.each("dd")[:3], lambda: ["2", "1", "1"])
    audit(page, "clients")
    page.fill("main input", "blocked")
    row, = page.rows("Clients")
    assert row["Client"].startswith("app:<b>worker</b> blocked"), row
    assert "{}:{}".format(*worker.socket.getsockname()) in row["Client"], row
    agree("the rate", lambda: cells(page, "Clients", "Commands/s"), lambda: [("0",)])


def test_the_slow_log_has_the_commands_of_all_nodes_with_their_keys(page, cluster):
    connect(cluster[0], ("SET", f"slow{MARKUP}", 1))
    connect(cluster[1], ("DEL", *(f"slow:{n}" for n in range(10))))
    digest = cluster[2].resp().must("SCRIPT", "LOAD", "return redis.call('INCR', KEYS[1])")
    connect(cluster[2], ("EVALSHA", digest, 1, "slow:counter"))
    go_to(page, "slowlog", filter="slow")
    agree("the commands", lambda: set(cells(page, "Slow commands", "Node", "Command", "Keys or names")), lambda: {
        ("node-2", f"EVALSHA{digest}", "slow:counter"),
        ("node-1", "DEL", "".join(f"slow:{n}" for n in range(8)) + "and 2 more"), ("node-0", "SET", f"slow{MARKUP}")})
    audit(page, "slow-log")


def test_a_token_sees_only_its_own_clients_and_the_names_that_it_may_read(page, cluster):
    _clients = [connect(cluster[0], ("SET", "private", 1), ("SUBSCRIBE", "private"), ("SUBSCRIBE", "public"))]
    switch_to(page, cluster[0], "viewer", "read node:*", "read channel:public")
    _clients.append(connect(cluster[1], token=page.evaluate("sessionStorage.token")))
    go_to(page, "clients")
    page.shows("may not see the clients of other principals")
    agree("the clients", lambda: cells(page, "Clients", "Principal"), lambda: [("viewer",)])
    go_to(page, "channels")
    agree("the channels", lambda: cells(page, "Channels", "Name"), lambda: [("public",)])
    go_to(page, "slowlog", filter="SET")
    agree("the names", lambda: set(cells(page, "Slow commands", "Keys or names")), lambda: {("(hidden)",)})
    switch_to(page, cluster[0], "monitor", "read node:*")
    go_to(page, "channels")
    page.shows("a grant like read channel:*")


def test_the_mark_of_sentinel_follows_a_failover(page, cluster):
    def marked():
        return [name.split("named")[0].removesuffix("this node")
                for name, in cells(page, "Nodes", "Node") if "named by Sentinel" in name]

    first = named(cluster)
    agree("the mark", marked, lambda: [first.name])
    first.resp().must("SENTINEL", "FAILOVER", "syncline")
    agree("the mark", marked, lambda: [named([node for node in cluster if node is not first]).name])


def test_each_view_names_a_node_that_does_not_answer(page, cluster):
    cluster[1].kill()
    try:
        for view, missing in [("keys", "keys and requests"), ("channels", "subscribers"), ("clients", "clients"),
                              ("slowlog", "commands")]:
            go_to(page, view)
            page.shows(f"No answer came from node-1, so {missing} may be missing.")
    finally:
        cluster[1].start()
