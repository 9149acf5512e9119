# SPDX-License-Identifier: Apache-2.0
"""Finds the node to which Sentinel clients are sent."""

from harness import eventually


def named(nodes, name="syncline"):
    """Returns the one of these nodes that all of them name."""
    def agreed():
        ports = {int(node.resp().must("SENTINEL", "GET-MASTER-ADDR-BY-NAME", name)[1]) for node in nodes}
        return [node for node in nodes if {node.port} == ports]

    return eventually("all name the same node", agreed)[0]
