# SPDX-License-Identifier: Apache-2.0
"""The cluster view shows in which shards the keys are, and which slots have yet to move."""

import pytest

from harness import Cluster, eventually
from support.browser import Browser
from support.dashboard import agree, all_cells, visit
from support.growth import begun, status
from support.key_moves import arrived, fill, want

pytestmark = pytest.mark.needs("chromium")
SHARDS = 8


def test_the_cluster_view_follows_a_move_of_the_keys():
    with Cluster(3, flags=["--shards", SHARDS]) as cluster, Browser(cluster.path("browser"), []) as browser:
        cluster.start()
        begun(cluster)
        arrived(cluster, 1)
        node = cluster[0]
        fill(node.resp())
        with visit(browser, node, tolerated=("network",)) as page:
            page.shows("Nodes reachable")
            agree("one shard has all slots", lambda: all_cells(page, "Shards", "Slots"),
                  lambda: [(str(SHARDS if shard == 1 else 0),) for shard in range(SHARDS)])
            want(cluster, SHARDS)
            eventually("the node knows the goal", lambda: len({slot["wanted"] for slot in status(node)["slots"]}) > 1)
            # Without a majority the move stands still.
            cluster[1].kill()
            cluster[2].kill()
            agree("the slots to move", lambda: all_cells(page, "Slots to move", "Slot", "From shard", "To shard"),
                  lambda: [(str(slot["slot"]), "1", str(slot["wanted"])) for slot in status(node)["slots"]
                           if slot["shard"] != slot["wanted"]])
            page.screenshot("slots-to-move")
            cluster[1].start()
            cluster[2].start()
            agree("each shard has a slot", lambda: all_cells(page, "Shards", "Slots"), lambda: [("1",)] * SHARDS)
            assert not page.rows("Slots to move")
