# SPDX-License-Identifier: Apache-2.0
"""Transfers that meet a full disk are refused whole, leave no key held, and go on when there is room."""

import os

import pytest

from harness import Cluster, Refusal, eventually
from support.bank import Bank, transaction
from support.small_disk import fill, small_disk


@pytest.mark.needs("mounts")
def test_a_full_disk_refuses_a_transaction_whole_and_holds_no_key():
    flags = ["--shards", 4, "--key-shards", 4, "--wal-segment-bytes", "1MiB"]
    with small_disk() as disk, Cluster(1, flags=flags) as cluster:
        node, filler = cluster[0], f"{disk}/filler"
        node.data = f"{disk}/data"
        node.start()
        client, keys = node.resp(), [f"ballast:{number}" for number in range(8)]
        with Bank(cluster) as bank:
            bank.advance()
            fill(filler)
            # The log still has room in the segment that it has begun.
            for number in range(1_000):
                answer = transaction(client, *[("SET", key, f"{number:20000}") for key in keys])
                if isinstance(answer, Refusal):
                    break
            assert "disk" in answer, answer
            values = eventually("the keys can be read", lambda: node.redis().mget(keys))
            allowed = [number - 1, number] if answer.startswith("UNKNOWN") else [number - 1]
            assert len(set(values)) == 1 and int(values[0] or -1) in allowed, (answer, number)
            os.remove(filler)
            bank.advance()
        node.kill()
        node.start()
        bank.check(node.resp())
