# SPDX-License-Identifier: Apache-2.0
"""Transfers that meet a full disk are refused whole, leave no key held, and go on when there is room."""

import contextlib
import os

import pytest

from harness import Cluster, Refusal, eventually
from support.bank import Bank, transaction
from support.small_disk import fill, small_disk

pytestmark = pytest.mark.needs("mounts")


@contextlib.contextmanager
def on_a_small_disk(*flags):
    """Yields a cluster of one node, and the path of a file with which to fill its disk."""
    flags = ["--shards", 4, "--key-shards", 4, "--wal-segment-bytes", "1MiB", *flags]
    with small_disk() as disk, Cluster(1, flags=flags) as cluster:
        cluster[0].data = f"{disk}/data"
        cluster[0].start()
        yield cluster, f"{disk}/filler"


@pytest.mark.parametrize("kind", ["set", "transaction"])
def test_a_write_that_the_log_took_before_it_knew_of_the_full_disk_names_the_disk(kind):
    with on_a_small_disk("--request-timeout-ms", 2_000) as (cluster, filler):
        client = cluster[0].resp()
        eventually("the cache serves", lambda: transaction(client, *[("DEL", f"key:{n}") for n in range(8)]) == [0] * 8)
        fill(filler)
        # These are larger than the room that the log has prepared, and than the reserve.
        if kind == "set":
            answer = client("SET", "key:0", "x" * 8_000_000)
        else:
            answer = transaction(client, *[("SET", f"key:{n}", "x" * 900_000) for n in range(8)])
        assert isinstance(answer, Refusal) and "disk is full" in answer, answer


def test_a_full_disk_refuses_a_transaction_whole_and_holds_no_key():
    with on_a_small_disk() as (cluster, filler):
        node = cluster[0]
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
