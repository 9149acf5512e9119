# SPDX-License-Identifier: Apache-2.0
"""Rolling upgrades from the last release to the program under test."""

import random
import time

from harness import Client, Cluster, Node, eventually, program, run, same

from .bank import Bank, transaction
from .certificates import metric
from .checked_load import Caller, CheckedLoad
from .counter import count
from .growth import at_rest, begun, newest_level, say, status, tool

# The logs are cut often, so that the two programs also read each other's snapshots.
FLAGS = ["--snapshot-log-bytes", "64KiB", "--wal-segment-bytes", "4MiB"]
KEYS = [f"key:{number}" for number in range(24)]


def start_old(cluster: Cluster, old: str) -> int:
    """Starts the nodes with the old program and returns their level. The command line stays the new one."""
    for node in cluster:
        node.binary = old
    cluster.start()
    begun(cluster)
    return newest_level(cluster[0])


def start_beside_old(cluster: Cluster, old: str, older: Node) -> None:
    """Founds the cluster with the old program, as a rolling upgrade needs it, and upgrades all nodes but one."""
    start_old(cluster, old)
    for node in cluster:
        if node is not older:
            node.stop()
            node.binary = program()
            node.start()


def check_nothing_is_halted(cluster: Cluster) -> None:
    for node in cluster:
        assert not node.in_service or "\nsyncline_raft_halted_shards 0\n" in node.http("GET", "/metrics").text


def rolling_upgrade(old: str, shards: int, stage_seconds: float = 0) -> None:
    """Upgrades three nodes one by one under a checked load, goes back once, finishes and grows."""
    def work() -> None:
        time.sleep(stage_seconds)
        load.advance()
        check_nothing_is_halted(cluster)

    def install(node: Node, binary: str) -> None:
        say(f"{node.name} gets the {'new' if binary == new else 'old'} program")
        node.stop()
        # The node has to catch up on what the other version wrote meanwhile. A log keeps 4 MiB, so for the shard of
        # this key it needs a snapshot.
        call = Caller(load)
        for _ in range(24):
            call("SET", "ballast", random.randbytes(300_000))
        load.advance()
        node.binary = binary
        node.start()
        eventually(f"{node.name} installs a snapshot", lambda: metric(node, "raft_snapshots_installed_total"))
        work()

    new = program()
    with Cluster(3, flags=[*FLAGS, "--shards", shards]) as cluster:
        first, second, last = cluster
        old_level = start_old(cluster, old)
        with CheckedLoad(cluster) as load:
            work()
            # While the last node is old, no shard switches to newer rules, so the others can go back.
            for node, binary in (first, new), (second, new), (second, old), (first, old), (first, new), (second, new):
                install(node, binary)
            new_level = newest_level(first)
            say(f"the old program goes to level {old_level}, and the new one to {new_level}")
            assert new_level >= old_level, "the program under test is the older one"
            awaited = first.http("GET", "/v1/cluster/upgrade").json["waits_for"]
            if new_level > old_level:
                say("the upgrade cannot be finished while a node is old")
                tool(first, "upgrade", "--finish", status=1)
                assert last.name in str(awaited), awaited
            else:
                same(awaited, None)
            same([status(node)["level"] for node in cluster], [old_level] * 3)
            install(last, new)

            say("the upgrade is finished")
            tool(first, "upgrade", "--finish")
            fourth = cluster.add()
            fourth.start(wait=False)
            fourth.wait_ready()
            begun(cluster)
            at_rest(cluster, load=load)
            copies = [each["copies"] for each in status(first)["nodes"]]
            say(f"the fourth node has joined, and the nodes hold {copies}")

            second.kill()
            if new_level > old_level:
                say("the old program refuses the data")
                run(old, *second.command()[1:], status=1)
            say("the new program goes on with the data after a kill")
            second.start()
            at_rest(cluster, load=load)
            work()
    print(load.summary())


def check_one_key(client: Client, old: Client) -> None:
    """So many keys are used that the old node is the home of some."""
    for key in KEYS:
        same(transaction(client, ("SET", key, 1), ("DEL", key), ("INCRBY", key, 5), ("GET", key)), ["OK", 1, 5, "5"])
        client.must("WATCH", key)
        old.must("INCR", key)
        same(transaction(client, ("SET", key, 0)), None)
        same(client("EVAL", "return redis.call('INCRBY', KEYS[1], redis.call('GET', KEYS[1]))", 1, key), 12)
    same(transaction(client, *[("GET", key) for key in KEYS]), old("MGET", *KEYS))


def transactions_beside_an_old_node(old: str) -> None:
    def transfer(prefix: str) -> None:
        with Bank(cluster, [prefix]) as bank:
            bank.advance(10)
        say(bank.summary())

    with Cluster(3, flags=["--wal-segment-bytes", "4MiB"]) as cluster:
        first, second, last = cluster
        start_beside_old(cluster, old, last)
        eventually("the old node is the home of a key", lambda: any(
            first.http("GET", f"/v1/cache/{key}/line").json["home"] == last.name for key in KEYS), within=120)
        check_one_key(first.resp(), last.resp())
        transfer("mixed:")
        with first.redis().lock("job", timeout=60):
            same(last.resp()("EXISTS", "job"), 1)
        same(last.resp()("EXISTS", "job"), 0)
        say(f"beside the old node, four threads counted to 400 in {count([first, second]):.2f} s")
        check_nothing_is_halted(cluster)

        last.stop()
        last.binary = program()
        last.start()
        transfer("upgraded:")
