# SPDX-License-Identifier: Apache-2.0
"""Shards are spread over zones, so that a cluster serves on while one of them is lost."""

import json

import pytest

from harness import Cluster, eventually, run, same
from support.backups import backup, restore
from support.browser import Browser
from support.certificates import logged, metric
from support.checked_load import CheckedLoad
from support.dashboard import agree, cells, visit
from support.growth import anyone, at_rest, change, findings, status, tool
from support.peer_tap import tap_peers

SHARDS = 6
FLAGS = ["--shards", SHARDS, "--wal-segment-bytes", "1MiB"]


def give_zones(nodes, layout):
    for node, zone in zip(nodes, layout, strict=True):
        node.env["SYNCLINE_ZONE"] = zone


def zones(node):
    return "".join(each["zone"] or "-" for each in status(node)["nodes"])


def lies_in(cluster, *wanted):
    """Waits until every shard has settled in one of these ways, such as `aab`, by the zones that the test has given."""
    def has_settled():
        zone = {node.name: node.env["SYNCLINE_ZONE"] for node in cluster}
        rows = json.loads(tool(anyone(cluster), "shards", "--all", "--json").stdout)
        return len(rows) == SHARDS and all(
            row["settled"] and "".join(sorted(zone[name] for name in row["holders"])) in wanted for row in rows)

    eventually(f"the shards lie in {wanted}", has_settled, within=90)


def doctor(node):
    return findings(node, "zones")


def warns_of_every_shard(node):
    """The views agree unless a shard moves between them."""
    view, table = status(node), tool(node, "status").stdout
    warnings = [text for text in view["warnings"] if "would not survive the loss of the zone" in text]
    return (sorted(shard for risk in view["zone_risks"] for shard in risk["shards"]) == list(range(SHARDS))
            and len(warnings) == len(view["zone_risks"]) and all(text in table for text in warnings)
            and doctor(node) == [("warning", text) for text in warnings]
            and metric(node, "cluster_zone_risk_shards") == SHARDS)


def test_six_nodes_serve_on_without_a_zone_and_are_spread_again_when_it_returns():
    with Cluster(6, flags=FLAGS) as cluster:
        give_zones(cluster, "aabbcc")
        cluster.start()
        first, lost = cluster[0], cluster[4:]
        lies_in(cluster, "abc")
        same([row.split()[-1] for row in tool(first, "status").stdout.splitlines() if " active " in row], [*"aabbcc"])
        same(status(first)["zone_risks"], [])
        with CheckedLoad(cluster) as load:
            for node in lost:
                node.kill()
            load.advance()
            change(cluster, "PATCH", body={"replace_after_ms": 3_000})
            lies_in(cluster, "aab", "abb")
            change(cluster, "PATCH", body={"replace_after_ms": 600_000})
            same([each["membership"] for each in status(first)["nodes"]], ["active"] * 4 + ["down"] * 2)
            eventually("every shard is warned of", lambda: warns_of_every_shard(first))
            for node in lost:
                node.start()
            lies_in(cluster, "abc")
            at_rest(cluster, load=load)
        same(([outcome for outcome, _ in doctor(first)], metric(first, "cluster_zone_risk_shards")), (["ok"], 0))


def test_a_node_takes_its_first_zone_and_changes_it_only_when_that_is_accepted():
    with Cluster(1, flags=FLAGS) as cluster:
        (node,) = cluster
        give_zones(cluster, [""])
        cluster.start()
        node.resp().must("SET", "kept", "yes")
        assert "is not a zone" in run(node.binary, "config", "check", "--zone", "eu west", status=64).stderr
        give_zones(cluster, "a")
        node.restart()
        eventually("the node has its zone", lambda: zones(node) == "a")
        backup(node, cluster.path("backup"))
        node.stop()
        refused = run(*node.command(), "--zone", "b", status=1)
        assert "in the zone a, but its setting zone says b" in refused.stdout + refused.stderr
        give_zones(cluster, [""])
        node.start()
        logged(node, "keeps its zone")
        node.flags += ["--zone", "b", "--accept-zone-change"]
        node.restart()
        eventually("the node has the new zone", lambda: zones(node) == "b")
        same(node.resp()("GET", "kept"), "yes")
        with Cluster(1, flags=[*FLAGS, "--zone", "c"]) as restored:
            restore(restored, cluster.path("backup"))
            eventually("the restored node has its own zone", lambda: zones(restored[0]) == "c")
            same(restored[0].resp()("GET", "kept"), "yes")


@pytest.mark.needs("chromium")
def test_the_dashboard_shows_zones_and_warns():
    with Cluster(3, flags=["--shards", 2]) as cluster:
        give_zones(cluster, ["a", "a", ""])
        cluster.start()
        with Browser(cluster.path("browser"), []) as browser, visit(browser, cluster[0]) as page:
            page.shows("Shards 0, 1 would not survive the loss of the zone a.")
            page.shows("No zone is set on node-2")
            agree("the zones", lambda: cells(page, "Nodes", "Zone"), lambda: [("a",), ("a",), ("–",)])


def test_the_doctor_counts_a_broken_link_against_the_third_zone():
    cut = set()
    with Cluster(3, flags=["--shards", 1]) as cluster, tap_peers(cluster, cut):
        give_zones(cluster, "abc")
        cluster.start()
        cut.update(("node-0", "node-1"))
        eventually("the doctor warns",
                   lambda: doctor(cluster[2]) == [("warning", "Shard 0 would not survive the loss of the zone c.")])
