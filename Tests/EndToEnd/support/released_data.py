# SPDX-License-Identifier: Apache-2.0
"""Three nodes store some of everything, and an archive keeps it as it lies after kill -9.

Beside the nodes' folders it has `noted.json`, with what they answered. Later archives also have a backup, and the admin
token and the key for sealed values, which protect nothing else.
"""

import contextlib
import json
import os
import pathlib
import secrets
import tarfile
import time

from harness import Cluster, eventually, exclusive, fields, run

from .backups import backup
from .cache import ask, database, pipeline, store
from .data_types import contents as typed_contents
from .data_types import fill_collections
from .growth import begun
from .key_moves import arrived, want
from .machine_faults import faults

HOUR = 3_600_000
# The peers' addresses are part of what a node keeps, so they must be the same when the data is opened again.
PEER_PORTS = (29702, 29712, 29722)
FLAGS = ["--wal-segment-bytes", "1MiB", "--snapshot-log-bytes", "64KiB", "--shards", 4, "--cache-flush-ms", HOUR]
NOTE, BACKUP, ADMIN_TOKEN, CACHE_KEYS = "noted.json", "cluster.backup", "admin.token", "cache-keys"
# The early writes end up in snapshots, and the late ones stay in the logs.
STAGES = ("early", "late")
SEALED = "sealed-marker"
TOGETHER = 12
# Only the recording nodes evict, so the log alone must tell later ones which keys went.
EVICTING = ["--cache-store-bytes", "4MiB", "--cache-store-policy", "page:=allkeys-lru"]
# From rule set 3 on, keys and delays age in an archive. So its nodes always live on this day, 1 September 2026.
DATE = 1_788_220_800
MEMBER_CHANGES = """HDEL h@ m0|HSETNX h@ new 1|HINCRBY h@ m1 7|HINCRBYFLOAT h@ m2 0.1|EXPIRE h@ 2592000|SMOVE s@ t@ m1
SPOP s@ 2|SUNIONSTORE u@ s@ t@|ZINCRBY z@ 0.1 m3|ZPOPMAX z@|ZREMRANGEBYSCORE z@ 0 0.25|LMOVE l@ k@ LEFT RIGHT
LSET l@ 0 set|LINSERT l@ AFTER m2 new|LREM l@ 0 m3|LTRIM l@ 0 -2|XADD x@ MAXLEN 280 * a b|XTRIM x@ MINID 1-1
XDEL x@ 1-3|BITFIELD b@ SET u8 0 200 OVERFLOW SAT INCRBY u8 0 99
SETBIT b@ 99 1|BITOP NOT n@ b@|PFADD p@ a b c|PFMERGE q@ p@|ZRANGESTORE r@ z@ 0 2|GEOADD e@ 13.4 52.5 here"""
GROUP_CHANGES = """XGROUP CREATE @ kept 0|XGROUP CREATE @ gone $|XGROUP CREATECONSUMER @ kept idle
XREADGROUP GROUP kept ada COUNT 9 STREAMS @ >|XREADGROUP GROUP kept bob COUNT 2 STREAMS @ >|XACK @ kept 1-1|XDEL @ 1-2
XREADGROUP GROUP kept ada COUNT 3 STREAMS @ 0|XCLAIM @ kept eve 0 1-5 RETRYCOUNT 7|XAUTOCLAIM @ kept eve 0 0 COUNT 3
XGROUP DELCONSUMER @ kept bob|XGROUP SETID @ kept 1-20 ENTRIESREAD 21|XGROUP DESTROY @ gone|XSETID @ 2-0"""


def protect(cluster):
    """Clients need no token, so that the same questions can be put to every archive."""
    cluster.env |= {"SYNCLINE_AUTH": "optional", "SYNCLINE_ADMIN_TOKEN_FILE": cluster.path(ADMIN_TOKEN),
                    "SYNCLINE_CACHE_KEYS_FILE": cluster.path(CACHE_KEYS), "SYNCLINE_CACHE_SEALED": "sealed:"}


def set_clocks(cluster, date):
    for node in cluster:
        node.env = faults(cluster, "clocks", clock_seconds=date - int(time.time()), sync_ms=-1, free_mib=-1)


@contextlib.contextmanager
def three_nodes():
    with exclusive("released-peers"), Cluster(3, flags=FLAGS) as cluster:
        for node, port in zip(cluster, PEER_PORTS):
            node.peer_port = port
        yield cluster


def fill(cluster, admin):
    """Stores some of everything; returns the names that the cluster gave, by which `state` asks for it."""
    one, two, three = (node.resp() for node in cluster)
    access = {}

    def stage(name):
        fill_databases(cluster[1], name)
        fill_commits(three, name)
        fill_transfers(cluster[2], name)
        fill_retries(cluster[2], name)
        fill_fifo(cluster[2], name)
        fill_transactions(cluster[2], name)
        fill_members(three, name)
        fill_large(cluster[2], name)
        one.must("SET", f"sealed:{name}", f"{SEALED} {name}")
        access[name] = secrets.token_hex(24)
        cluster[0].resp(token=admin).must("TOKEN.CREATE", name, "GRANT", "read cache:key:*",
                                          "GRANT", "read cache/1:key:*", "SECRET", access[name])

    def move_keys(shards):
        want(cluster, shards)
        arrived(cluster, shards)

    stage("early")
    move_keys(2)
    fill_cache(one)
    kept = {"tokens": fill_locks(one, two), **fill_queues(three), "access": access}
    stage("late")
    move_keys(3)
    backup(cluster[0], cluster.path(BACKUP), env={"SYNCLINE_AUTH_TOKEN": admin})
    # The second value stands in one node's journal alone.
    two.must("SET", "onlocal", "1", "DURABILITY", "replicated")
    two.must("GET", "onlocal")
    two.must("SET", "onlocal", "2", "DURABILITY", "local")
    return kept


def fill_databases(node, stage):
    """Database 1 gets keys of each kind, 2 is cleared, 3 loses keys by eviction, and 15 gets one by MOVE."""
    one, two, three = (database(node, number) for number in (1, 2, 3))
    pages = [f"page:{stage}:{i}" for i in range(60)]
    # These commands are short, so no snapshot takes the late evictions out of the logs.
    for page in pages:
        three.must("SETRANGE", page, 100_000, "x")
    eventually("pages are evicted", lambda: three.must("EXISTS", *pages) < len(pages))
    # The others shrink, so that eviction has ended when the state is noted.
    pipeline(three, [("SET", page, "spared", "XX") for page in pages])
    one.must("MSET", "key:1", "in database 1", f"sealed:{stage}", f"{SEALED} in database 1", f"moved:{stage}", stage)
    one.must("SET", f"expiring:{stage}", "e", "PX", 30 * 24 * HOUR)
    one.must("MOVE", f"moved:{stage}", 15)
    store(two, [f"cleared:{i}" for i in range(12)], stage)
    two.must("FLUSHDB")
    two.must("SET", f"after:{stage}", stage)


def sqs(node, action, **members):
    headers = {"Content-Type": "application/x-amz-json-1.0", "X-Amz-Target": f"AmazonSQS.{action}"}
    return node.http("POST", "/", json.dumps(members), headers).json


def fill_transfers(node, stage):
    """Of three letters in a queue with labels, one is removed late, one is transferred, and one comes back."""
    client, queue, graves = node.resp(), f"sqs-{stage}", f"graves-{stage}"
    sqs(node, "CreateQueue", QueueName=queue, tags={"made": stage})
    sqs(node, "TagQueue", QueueUrl=queue, Tags={"amended": stage})
    client.must("QUEUE.UPDATE", queue, "DEADLETTER", graves)
    client.must("QUEUE.PUBLISHMANY", queue, "removed", "redriven", "dead")
    late, *others = (fields(message)["receipt"] for message in client.must("QUEUE.RECEIVE", queue, "COUNT", 3))
    for seconds in (0, 600):
        sqs(node, "ChangeMessageVisibility", QueueUrl=queue, ReceiptHandle=late, VisibilityTimeout=seconds)
    sqs(node, "DeleteMessage", QueueUrl=queue, ReceiptHandle=late)
    for receipt in others:
        client.must("QUEUE.REJECT", queue, receipt, "REASON", stage)
    eventually("the letters have moved", lambda: len(client.must("QUEUE.PEEK", graves)) == 2)
    client.must("QUEUE.REDRIVE", graves, "COUNT", 1)
    eventually("one is back", lambda: client.must("QUEUE.PEEK", queue))
    # A message that was never delivered has its time from the queue's retention alone.
    client.must("QUEUE.PUBLISH", queue, "waiting")


def fill_retries(node, stage):
    """One of two failed messages has had its retry, so it is the backlog's turn."""
    queue = f"retries-{stage}"
    sqs(node, "CreateQueue", QueueName=queue)
    node.resp().must("QUEUE.PUBLISHMANY", queue, "retried", "failed", "waiting")
    sqs(node, "ReceiveMessage", QueueUrl=queue, MaxNumberOfMessages=2, VisibilityTimeout=1)
    eventually("both have failed", lambda: len(node.resp().must("QUEUE.PEEK", queue)) == 3)
    sqs(node, "ReceiveMessage", QueueUrl=queue, VisibilityTimeout=3_600)


def fill_fifo(node, stage):
    """A batch is in flight under an attempt id, its retention is amended, and a move task waits for it."""
    queue, other = f"batch-{stage}.fifo", f"other-{stage}.fifo"
    for name in queue, other:
        sqs(node, "CreateQueue", QueueName=name, Attributes={"FifoQueue": "true", "ContentBasedDeduplication": "true"})
    for body in "a1", "a2", "a3", "b1":
        sqs(node, "SendMessage", QueueUrl=queue, MessageBody=body, MessageGroupId=body[0])
    sqs(node, "ReceiveMessage", QueueUrl=queue, MaxNumberOfMessages=2, VisibilityTimeout=3_600,
        ReceiveRequestAttemptId=stage)
    sqs(node, "SetQueueAttributes", QueueUrl=queue, Attributes={"MessageRetentionPeriod": "1209600"})
    sqs(node, "StartMessageMoveTask", SourceArn=queue, DestinationArn=other)
    eventually("the free group has moved", lambda: node.resp().must("QUEUE.PEEK", other))


def fill_members(client, stage):
    """The log keeps operations and not their results, so this has one of each kind that writes."""
    for count in 5, 300:
        name = f":members:{stage}:{count}"
        fill_collections(client, name, count)
        change(client, MEMBER_CHANGES, name)
    pipeline(client, [("XADD", grouped(stage), "1-*", "job", number) for number in range(30)])
    change(client, GROUP_CHANGES, grouped(stage))


def change(client, lines, name):
    for line in lines.replace("@", name).replace("\n", "|").split("|"):
        client.must(*line.split())


def grouped(stage):
    return f"x:members:{stage}:groups"


def with_one_time(report):
    """Leaves out a consumer's `active-time` if that is its `seen-time`, since 0.14.0 showed only the latter."""
    if not isinstance(report, list):
        return report
    if report[2:6:2] == ["seen-time", "active-time"] and report[3] == report[5]:
        return report[:4] + report[6:]
    return [with_one_time(part) for part in report]


def fill_large(node, stage):
    """Logs pieces, and each mark of a step: for freed bytes, for a first write that removes, and for held keys."""
    client, rival = node.resp(), node.resp()
    source, target, gate = (f"{letter}:members:{stage}:large" for letter in "abg")
    client.must("SADD", source, *range(9_000))
    client.must("RENAME", source, target)
    client.must("EVAL", "redis.call('SREM', KEYS[2], 0) return redis.call('SADD', KEYS[1], 0)", 2, source, target)
    slow = """redis.call('GET', KEYS[2]) for _ = 1, 5e6 do end
    redis.call('SET', KEYS[2], 0) return redis.call('SADD', KEYS[1], 'held')"""
    client.send("EVAL", slow, 2, source, gate)
    eventually("the script has beaten its rival, which it can only by holding its keys",
               lambda: rival.must("INCR", gate) and rival.must("SISMEMBER", source, "held"))
    assert client.reply() == 1


def fill_commits(client, prefix):
    keys = [f"{prefix}:{i}" for i in range(12)]
    client.must("MSET", *[word for key in keys for word in (key, 10)])
    for first, second in zip(keys, keys[1:]):
        client.must("CACHE.COMMIT", "INCREMENT", first, "BY", -1, "INCREMENT", second, "BY", 2)
        client.must("CACHE.COMMIT", "IFABSENT", first, "SET", second, "never")


def fill_transactions(node, stage):
    keys = [f"together:{stage}:{i}" for i in range(TOGETHER)]
    with node.redis().pipeline() as transaction:
        for value, key in enumerate(keys):
            transaction.set(key, value)
        transaction.execute()
    node.resp().must("EVAL", "for _, key in ipairs(KEYS) do redis.call('INCRBY', key, 100) end", len(keys), *keys)
    assert len({node.http("GET", f"/v1/cache/{key}/line").json["shard"] for key in keys}) > 1


def fill_locks(one, two):
    for name in ("alice", "bob"):
        one.must("SESSION.OPEN", "ID", name, "TTL", HOUR, "LABEL", f"label of {name}")
    tokens = {
        "x": one.must("LOCK.ACQUIRE", "x", "SESSION", "alice"),
        "s": one.must("LOCK.ACQUIRE", "s", "SESSION", "alice", "MODE", "SHARED"),
    }
    two.must("LOCK.ACQUIRE", "s", "SESSION", "bob", "MODE", "SHARED")
    two.must("LOCK.ACQUIRE", "ü/名", "SESSION", "bob", "MODE", "UPDATE")
    one.must("SEMAPHORE.ACQUIRE", "pool", "SESSION", "alice", "LIMIT", 3, "PERMITS", 2)
    one.must("ELECTION.CAMPAIGN", "chief", "SESSION", "alice", "VALUE", "host:1")
    return tokens


def fill_queues(client):
    client.must("QUEUE.DECLARE", "jobs", "MAXATTEMPTS", 2, "LEASE", HOUR, "DEDUP", HOUR)
    client.must("QUEUE.DECLARE", "wide", "LANES", 4)
    ids = [
        client.must("QUEUE.PUBLISH", "jobs", f"body {i} " + "x" * (i % 50), "PRIORITY", i % 10, "KEY", f"k{i % 7}",
                    "HEADER", "n", i)
        for i in range(300)
    ]
    ids.append(client.must("QUEUE.PUBLISH", "jobs", b"\x00\xff\r\nbinary", "ID", "once"))
    ids.append(client.must("QUEUE.PUBLISH", "jobs", "later", "DELAY", 2_000_000_000))
    wide = [client.must("QUEUE.PUBLISH", "wide", f"w{i}", "KEY", f"k{i}") for i in range(100)]
    receipts = [fields(message)["receipt"] for message in client.must("QUEUE.RECEIVE", "jobs", "COUNT", 5)]
    client.must("QUEUE.ACK", "jobs", receipts[0])
    client.must("QUEUE.NACK", "jobs", receipts[1], "REASON", "no")
    client.must("QUEUE.REJECT", "jobs", receipts[2])
    return {"ids": ids, "wide": wide, "receipt": receipts[3]}


def fill_cache(one):
    for i in range(2000):
        one.must("SET", f"key:{i}", f"value {i}")
    one.must("SET", "binary", bytes(range(256)))
    one.must("SET", "big", "y" * 300_000)
    one.must("INCRBY", "counter", 41)
    one.must("INCR", "counter")
    one.must("SET", "expiring", "e", "PX", 30 * 24 * HOUR)


def state(cluster, kept):
    """What the nodes answer about all that was stored."""
    one, two = cluster[1].resp(), cluster[2].resp()

    def message(queue, name):
        answer = one("QUEUE.GET", queue, name)
        found = fields(answer) if isinstance(answer, list) else {"answer": answer}
        parts = ("id", "state", "body", "key", "priority", "headers", "failures", "deliveries", "answer")
        return [found.get(part) for part in parts]

    def transferred(queue):
        found = one("QUEUE.PEEK", queue)
        parts = ("id", "body", "deliveries", "published_at", "dead_letter")
        return [[fields(each).get(part) for part in parts] for each in found] if isinstance(found, list) else found

    def rights(name, secret):
        client = cluster[2].resp()
        return [client("AUTH", name, secret), client("GET", "key:1"), str(client("GET", "counter")).split()[0]]

    def opens_database_1(name, secret):
        return not str(ask(cluster[2].resp(), f"AUTH {name} {secret}|SELECT 1|GET key:1")[-1]).startswith("NOPERM")

    def collections():
        with contextlib.suppress(AssertionError):
            return typed_contents(two, "?:members:*")

    def contents(number):
        client = database(cluster[2], number)
        keys = client("KEYS", "*")
        if not isinstance(keys, list):
            return keys
        return {key: [client("GET", key), client("TTL", key) != -1] for key in keys}

    return {
        "tokens held": [one("LOCK.CHECK", name, "TOKEN", token) for name, token in sorted(kept["tokens"].items())],
        "x is taken": two("LOCK.ACQUIRE", "x", "SESSION", "bob"),
        "update lock": two("LOCK.ACQUIRE", "ü/名", "SESSION", "alice", "MODE", "UPDATE"),
        "leader": "host:1" in str(one("ELECTION.LEADER", "chief")),
        "jobs": [message("jobs", name) for name in kept["ids"]],
        "wide": [message("wide", name) for name in kept["wide"]],
        "transfers": [transferred(f"{queue}-{stage}") for queue in ("sqs", "graves") for stage in STAGES],
        "retries": [transferred(f"retries-{stage}") for stage in STAGES],
        "labels": [sqs(cluster[1], "ListQueueTags", QueueUrl=f"sqs-{stage}") for stage in STAGES],
        "move tasks": [sqs(cluster[1], "ListMessageMoveTasks", SourceArn=f"batch-{stage}.fifo") for stage in STAGES],
        "fifo": [transferred(f"{queue}-{stage}.fifo") for queue in ("batch", "other") for stage in STAGES],
        "receipt": one("QUEUE.EXTEND", "jobs", kept["receipt"], "LEASE", HOUR),
        "dedup": one("QUEUE.PUBLISH", "jobs", "again", "ID", "once"),
        "keys": [two("GET", f"key:{i}") for i in range(0, 2000, 7)],
        "count": one("DBSIZE"),
        "binary": one("GET", "binary"),
        "big": one("STRLEN", "big"),
        "counter": one("GET", "counter"),
        "has ttl": (one("PTTL", "expiring") or 0) > 1_000_000,
        "local": one("GET", "onlocal"),
        "commits": two("MGET", *[f"{prefix}:{i}" for prefix in STAGES for i in range(12)]),
        "transactions": two("MGET", *[f"together:{stage}:{i}" for stage in STAGES for i in range(TOGETHER)]),
        "sealed": [one("GET", f"sealed:{stage}") for stage in STAGES],
        "collections": collections(),
        "groups": [with_one_time(two("XINFO", "STREAM", grouped(stage), "FULL")) for stage in STAGES],
        "access": [rights(*token) for token in sorted(kept.get("access", {}).items())],
        "databases": {str(number): found for number in range(1, 16) if (found := contents(number))},
        "access to database 1": [token[0] for token in sorted(kept.get("access", {}).items())
                                 if opens_database_1(*token)],
    }


def zones(node):
    return {each["name"]: each["zone"] for each in node.http("GET", "/v1/cluster").json["nodes"] if each.get("zone")}


def make(archive):
    """Writes the archive with the program under test."""
    with three_nodes() as cluster:
        admin = secrets.token_hex(32)
        cluster.write(ADMIN_TOKEN, admin)
        cluster.write(CACHE_KEYS, secrets.token_hex(32))
        protect(cluster)
        set_clocks(cluster, DATE)
        wanted = {node.name: f"zone-{number}" for number, node in enumerate(cluster)}
        for node in cluster:
            node.flags += ["--zone", wanted[node.name], "--key-shards", 4, *EVICTING]
        cluster.start()
        begun(cluster)
        eventually("the map has the zones", lambda: all(zones(node) == wanted for node in cluster))
        kept = fill(cluster, admin)
        noted = {"version": run(cluster.binary, "version").stdout.strip(), "kept": kept, "state": state(cluster, kept)}
        noted["date"], noted["zones"] = DATE + 600, wanted
        for node in cluster:
            node.kill()
        files = (path for path in pathlib.Path(cluster.folder).rglob("*") if path.is_file())
        assert not any(SEALED.encode() in path.read_bytes() for path in files), "a value was not sealed"
        cluster.write(NOTE, json.dumps(noted, indent=1, sort_keys=True))
        with tarfile.open(archive, "x:xz") as packed:
            for name in [*(node.name for node in cluster), NOTE, BACKUP, ADMIN_TOKEN, CACHE_KEYS]:
                packed.add(cluster.path(name), name)


def unpack(archive, cluster):
    """Gives the archive's data to nodes that have not started, and returns the note."""
    with tarfile.open(archive) as packed:
        packed.extractall(cluster.folder)
    if os.path.exists(cluster.path(ADMIN_TOKEN)):
        protect(cluster)
    noted = json.loads(pathlib.Path(cluster.path(NOTE)).read_text())
    if "date" in noted:
        set_clocks(cluster, noted["date"])
    return noted
