# SPDX-License-Identifier: Apache-2.0
"""Few keys come, go and change their types beside a real Redis. A difference is cut down to its fewest commands."""

import contextlib
import itertools
import os
import random

import pytest

from harness import Cluster, Refusal
from support.certificates import settled
from support.data_types import READS, SCRIPT
from support.machine_faults import faults, faults_for_a_while
from support.peer_tap import SlowNode, tap_peers

GENERAL = ("DEL k, RENAME k k, RENAME k k, RENAMENX k k, COPY k k REPLACE, COPY k k, EXPIRE k t, EXPIRE k 0, "
           "PERSIST k, TTL k, EXISTS k k, SET k m XX KEEPTTL").split(", ")
# The first of each creates its key.
FAMILIES = [family.split(", ") for family in [
    "SET k m, SETEX k t 1, INCR k, APPEND k m, GETDEL k, GETEX k EX t, MSETNX k 1 k 2, MGET k k",
    "HSET k m 1, HDEL k m m, HINCRBY k m 2, HLEN k",
    "SADD k m, SREM k m m, SMOVE k k m, SINTERSTORE k k k, SUNIONSTORE k k k",
    "ZADD k 1 m, ZPOPMAX k, ZINCRBY k 2 m, ZMPOP 2 k k MIN, ZUNIONSTORE k 2 k k",
    "LPUSH k m, RPOP k, RPUSHX k m, RPOPLPUSH k k, LTRIM k 1 9, LMPOP 2 k k RIGHT",
    "XADD k 1-* m 1, XTRIM k MAXLEN 0, XLEN k"]]
KEYS = ["@a", "@b", "@c", "@d"]
HOUR = 3_600
WORDS = {"k": KEYS, "m": ["one", "two", "long"], "t": [str(hours * HOUR) for hours in (1, 2, 3)]}
SURVEY = [" ".join(map(str, [read[0], key, *read[1:]])) for key in KEYS for read in [["TTL"], *READS.values()]]
WAYS = ["alone", "multi", "script", "declaring script"]
OUTAGES = ("BUSY", "UNAVAILABLE", "UNKNOWN", "PARTLYDONE")
runs = itertools.count()


class Outage(Exception):
    pass


def draw(chance):
    """Returns commands, each with the number and the way of its batch."""
    family = chance.choice(FAMILIES)
    batches = [family[:1] * 3] + [chance.choices(GENERAL + 2 * family, k=chance.randint(1, 6)) for _ in range(3)]
    return [(batch, " ".join(chance.choice(WORDS.get(word, [word])) for word in form.split()))
            for batch, forms in zip(enumerate(chance.choices(WAYS, k=4)), batches) for form in forms]


def comparable(line, answer):
    if line.startswith("TTL") and answer > 0:
        return round(answer / HOUR)
    return sorted(answer) if line.startswith(("HGETALL", "SMEMBERS")) and isinstance(answer, list) else answer


def replies(client, case, prefix):
    """Sends all batches in one pipeline."""
    def spelt(text):
        # The long member makes a collection too large for a cached copy.
        return text.replace("@", prefix).replace("long", "x" * 17_000)

    requests = []
    for (_, way), group in itertools.groupby(case, lambda each: each[0]):
        lines = [spelt(line) for _, line in group]
        keys = [spelt(key) for key in KEYS[:2] if way == "declaring script"]
        plain = [line.split() for line in lines]
        requests += {"alone": plain, "multi": [["MULTI"], *plain, ["EXEC"]]}.get(
            way, [["EVAL", SCRIPT, len(keys), *keys, *lines]])
    for request in requests:
        client.send(*request)
    found = []
    for request in requests:
        answer = client.reply()
        if isinstance(answer, Refusal) and answer.startswith(OUTAGES):
            raise Outage(answer)
        if request != ["MULTI"] and answer != "QUEUED":
            found += answer if request[0] in ("EXEC", "EVAL") else [answer]
    return [comparable(line, answer) for (_, line), answer in zip(case, found, strict=True)]


def differences(case, writer, reader, control):
    """Runs the case on fresh keys, and then reads them at another node."""
    prefix, survey = f"{next(runs)}:", [((0, "multi"), line) for line in SURVEY]
    ours = replies(writer, case, prefix) + replies(reader, survey, prefix)
    theirs = replies(control, case, prefix) + replies(control, survey, prefix)
    return [f"{line}: {mine!r:.80}, and in Redis {its!r:.80}"
            for (_, line), mine, its in zip(case + survey, ours, theirs) if mine != its]


def check(chance, nodes, control):
    case, clients = draw(chance), [node.resp() for node in chance.sample(nodes, 2)]
    if found := differences(case, *clients, control):
        with contextlib.suppress(Outage, OSError):
            for place in reversed(range(len(case))):
                shorter = case[:place] + case[place + 1:]
                if still := differences(shorter, *clients, control):
                    case, found = shorter, still
        pytest.fail(f"{case} gives {found}")


def test_a_short_search_finds_no_difference(cluster, control):
    chance = random.Random(1)
    for _ in range(200):
        check(chance, list(cluster), control)


@pytest.mark.deep
@pytest.mark.needs("c-compiler")
def test_a_search_with_faults_finds_no_difference(control):
    def search(nodes):
        served = 0
        for _ in range(50):
            with contextlib.suppress(Outage, OSError):
                check(chance, nodes, control)
                served += 1
        assert served > 25

    chance = random.Random(os.environ.get("SYNCLINE_FIRST_SEED", "1"))
    slow = SlowNode(delay_seconds=0.01)
    with Cluster(4, flags=["--shards", 4]) as cluster, tap_peers(cluster, slow=slow) as recorded:
        for node in cluster:
            node.env = faults(cluster, node.name)
        cluster.start()
        for _ in range(int(os.environ.get("SYNCLINE_SEEDS", 2))):
            settled(cluster)
            victim, *others = chance.sample(list(cluster), 4)
            with faults_for_a_while(cluster, victim.name, sync_ms=10):
                search(list(cluster))
            slow.name = victim.name
            search(list(cluster))
            slow.name = ""
            # The records of a long run would fill the memory.
            for stream in recorded:
                del stream[1:]
            for harm, heal in (victim.pause, victim.resume), (victim.kill, victim.start):
                harm()
                search(others)
                heal()
                search(list(cluster))
