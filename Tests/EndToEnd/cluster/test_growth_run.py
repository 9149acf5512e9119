# SPDX-License-Identifier: Apache-2.0
"""Members change under a checked load, and nothing is lost. `make growth-run` is the long form.

The nodes that leave are those that joined, so the system shard need not move, which takes a minute.
"""

from support.scaling import scaling


def test_three_nodes_become_five_despite_a_kill_and_three_again():
    with scaling(shards=8) as steps:
        steps.shrink(steps.grow(), with_kill=False)


def test_a_node_that_is_asked_to_leave_while_dead_ends_when_it_comes_back():
    with scaling(shards=8) as steps:
        steps.leave_while_dead()
