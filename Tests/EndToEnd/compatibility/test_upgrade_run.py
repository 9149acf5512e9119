# SPDX-License-Identifier: Apache-2.0
"""Nodes of the last release are upgraded while they work. `make upgrade-run` is the long form."""

from support.upgrade import rolling_upgrade, transactions_beside_an_old_node


def test_a_rolling_upgrade_that_goes_back_once_loses_nothing_under_load(old_program):
    rolling_upgrade(old_program, shards=4)


def test_transactions_stay_whole_beside_a_node_of_the_last_release(old_program):
    transactions_beside_an_old_node(old_program)
