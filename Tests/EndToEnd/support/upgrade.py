# SPDX-License-Identifier: Apache-2.0
"""Rolling upgrades from an older program to the one under test.

Each program is asked for its newest level. What must hold follows from the two answers, so the same steps serve for a
release that raises the level and for one that does not.
"""

import random
import time

from harness import Client, Cluster, Node, eventually, program, run, same

from .bank import Bank, transaction
from .certificates import logged, metric
from .checked_load import Caller, CheckedLoad
from .counter import count
from .growth import at_rest, begun, newest_level, say, status, tool

# Members can change from the first of these levels on, and a commit can have several keys from the second.
GROWING_LEVEL, COMMIT_LEVEL = 2, 3
# The logs are cut often, so that the two programs also read each other's snapshots.
FLAGS = ["--snapshot-log-bytes", "64KiB", "--wal-segment-bytes", "4MiB"]
KEYS = [f"key:{number}" for number in range(24)]
PAIRS = [word for key in KEYS for word in (key, 1)]


def start_old(cluster: Cluster, old: str) -> int:
    """Starts the nodes with the old program and returns their level. The command line stays the new one."""
    for node in cluster:
        node.binary = old
    cluster.start()
    begun(cluster)
    return newest_level(cluster[0])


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
            # The first release tells no level.
            same([status(node).get("level", 1) for node in cluster], [old_level] * 3)
            install(last, new)
            # Only the first level waits for the operator. Later ones begin when the last node has been upgraded.
            if old_level < GROWING_LEVEL:
                same([status(node)["level"] for node in cluster], [old_level] * 3)

            fourth = cluster.add()
            if old_level < GROWING_LEVEL:
                say("a fourth node waits for the end of the upgrade")
                fourth.start(wait=False)
                logged(fourth, "upgrade")
            say("the upgrade is finished")
            tool(first, "upgrade", "--finish")
            if not fourth.process:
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


def check_several_keys_are_refused(client: Client) -> None:
    for answer in [transaction(client, *[("INCR", key) for key in KEYS]), client("RENAME", *KEYS[:2]),
                   client("EVAL", "redis.call('DEL', KEYS[1]) redis.call('DEL', KEYS[2])", 2, *KEYS[:2]),
                   client("CACHE.COMMIT", "REMOVE", KEYS[0], "REMOVE", KEYS[1])]:
        assert "syncline cluster upgrade" in str(answer), answer
    same(client("MGET", *KEYS), ["12"] * len(KEYS))
    # MSET worked before, so it goes on key by key.
    same((client("MSET", *PAIRS), client("MGET", *KEYS)), ("OK", ["1"] * len(KEYS)))


def transactions_beside_an_old_node(old: str) -> None:
    """What has one key works. What has several works if the old node knows it, and is otherwise refused whole."""
    def install(node: Node) -> None:
        node.stop()
        node.binary = program()
        node.start()

    def transfer(prefix: str) -> None:
        with Bank(cluster, [prefix]) as bank:
            bank.advance(10)
        say(bank.summary())

    with Cluster(3, flags=["--wal-segment-bytes", "4MiB"]) as cluster:
        first, second, last = cluster
        old_level = start_old(cluster, old)
        install(first)
        install(second)
        eventually("the old node is the home of a key", lambda: any(
            first.http("GET", f"/v1/cache/{key}/line").json["home"] == last.name for key in KEYS), within=120)
        check_one_key(first.resp(), last.resp())
        if old_level < COMMIT_LEVEL:
            check_several_keys_are_refused(second.resp())
        else:
            transfer("mixed:")
        with first.redis().lock("job", timeout=60):
            same(last.resp()("EXISTS", "job"), 1)
        same(last.resp()("EXISTS", "job"), 0)
        say(f"beside the old node, four threads counted to 400 in {count([first, second]):.2f} s")
        check_nothing_is_halted(cluster)

        install(last)
        eventually("the upgrade is finished", lambda: tool(first, "upgrade", "--finish", status=None).returncode == 0)
        for node in cluster:
            eventually(f"{node.name} takes several keys", lambda: node.redis().pipeline().incr("a").incr("b").execute())
        transfer("upgraded:")
