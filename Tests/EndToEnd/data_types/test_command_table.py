# SPDX-License-Identifier: Apache-2.0
"""A running node's commands are those of the reference, and differ from Redis' only as this file lists."""

import fnmatch
import re

from harness import ROOT, Refusal, same
from support.bank import transaction
from support.cache import refused

# Redis describes these by their subcommands, of which each has an example here.
CONTAINERS = {"client": "id", "cluster": "info", "command": "count", "config": "get save", "latency": "latest",
              "memory": "usage a", "object": "encoding a", "pubsub": "numpat", "script": "kill", "sentinel": "masters",
              "slowlog": "len", "xgroup": "destroy a g", "xinfo": "stream a"}
# A Redis without cluster mode answers ERR to these too.
OF_CLUSTER_MODE = {"asking", "readonly", "readwrite"}
# The ranks have an option since Redis 7.2.
NEWER_ARITY = {"zrank", "zrevrank"}
FLAGS = {"write", "readonly", "denyoom", "admin", "pubsub", "blocking", "fast", "movablekeys"}
CALL = "return redis.pcall(unpack(ARGV))"


def table(client):
    return {row[0]: row for row in client.must("COMMAND")}


def shortest(row):
    """Returns as few words as the command takes."""
    return [row[0], *CONTAINERS.get(row[0], "1 " * (abs(row[1]) - 1)).split()]


def listed_as_refused(names, place, code):
    """Returns those of the names that the manual's table says are refused in that place with that error."""
    page = (ROOT / "docs/TRANSACTIONS.md").read_text()
    rows = re.findall(rf"^\| (?:{place}|Both) \| (.*) \| `{code}` \|$", page, re.M)
    matches = {pattern: fnmatch.filter(names, pattern.lower()) for pattern in re.findall(r"`(.+?)`", "".join(rows))}
    assert all(matches.values()), matches
    return set().union(*matches.values())


def test_the_reference_lists_exactly_the_commands_of_a_node(node):
    page = (ROOT / "docs/COMMANDS.md").read_text()
    rows = page[page.index("## Watches and nodes"):page.index("## Objects")]
    listed = re.findall(r"^```text\n([A-Z.]+)", page, re.M) + re.findall(r"^\| `([A-Z._]+)", rows, re.M)
    assert {name.lower() for name in listed} == set(table(node.resp()))


def test_each_command_has_the_arity_flags_and_keys_of_redis(node, real):
    def facts(row):
        return [row[0] in NEWER_ARITY or row[1], FLAGS & set(row[2]), row[3:6]]

    ours, theirs = table(node.resp()), table(real)
    shared = (ours.keys() & theirs.keys()) - CONTAINERS.keys()
    assert {name: facts(ours[name]) for name in shared} == {name: facts(theirs[name]) for name in shared}
    for line in ("ZUNIONSTORE to 2 a b WEIGHTS 1 2", "BLMPOP 0 2 a b LEFT", "SINTERCARD 1 a", "EVAL x 1 a b",
                 "EVAL x 0 a", "XREAD COUNT 1 STREAMS a b 0 0", "LMPOP 9 a LEFT", "MSET a 1 b 2", "ECHO a",
                 "XREADGROUP GROUP streams c STREAMS a >", "GEORADIUS a 1 2 3 m STORE b", "BITOP OR a b c"):
        same(node.resp()("COMMAND", "GETKEYS", *line.split()), real("COMMAND", "GETKEYS", *line.split()))


def test_whatever_only_redis_has_is_unsupported(node, real):
    ours = table(node.resp())
    for name, row in table(real).items():
        if name not in ours.keys() | OF_CLUSTER_MODE:
            refused(node.resp()(name), "UNSUPPORTED")
            refused(node.resp()("EVAL", CALL, 0, name), "UNSUPPORTED")
        for subcommand in row[9]:
            assert not str(node.resp()(*subcommand[0].split("|"))).startswith("ERR unknown"), subcommand[0]
    for probe in "WAITAOF 0 0 0", "CONFIG SET save 0":
        refused(node.resp()(*probe.split()), "ERR")


def test_the_manual_names_what_only_redis_has(node, real):
    page = (ROOT / "docs/REDIS.md").read_text()
    listed = set(re.findall(r"`([A-Z_-]+)`", page[page.index("| Missing"):page.index("Sidekiq, Celery")]))
    assert {name.lower() for name in listed} == table(real).keys() - table(node.resp()).keys() - OF_CLUSTER_MODE


def test_the_manual_names_what_only_redis_takes_in_multi_and_scripts(node, real):
    ours, theirs, in_multi, in_scripts = table(node.resp()), table(real), set(), set()
    for name, row in ours.items():
        client = node.resp()
        called = str(client("EVAL", CALL, 0, *shortest(row)))
        assert ("not allowed from script" in called) == ("noscript" in row[2]), name
        if name not in theirs or name in ("multi", "watch"):
            continue
        # Scripts may call these since Redis 7.2.
        assert not {"blocking", "noscript"} <= set(row[2]), name
        if "noscript" in row[2] and not all("noscript" in each[2] for each in theirs[name][9] or [theirs[name]]
                                            if not each[0].endswith("|help")):
            assert called.startswith("UNSUPPORTED"), name
            in_scripts.add(name)
        client.must("MULTI")
        if isinstance(queued := client(*shortest(row)), Refusal):
            refused(queued, "UNSUPPORTED")
            in_multi.add(name)
    assert in_multi == listed_as_refused(ours, "`MULTI`", "UNSUPPORTED")
    assert in_scripts == listed_as_refused(ours, "Scripts", "UNSUPPORTED")


def test_the_manual_names_the_own_commands_that_multi_and_scripts_refuse(node, real):
    ours, in_multi, in_scripts = table(node.resp()), set(), set()
    for name in ours.keys() - table(real).keys():
        client = node.resp()
        if str(client("EVAL", CALL, 0, *shortest(ours[name]))).startswith("ERR This Redis command is not allowed"):
            in_scripts.add(name)
        client.must("MULTI")
        if isinstance(queued := client(*shortest(ours[name])), Refusal):
            refused(queued, "ERR")
            in_multi.add(name)
    assert in_multi == listed_as_refused(ours, "`MULTI`", "ERR")
    assert in_scripts == listed_as_refused(ours, "Scripts", "ERR")


def test_a_wrong_subcommand_aborts_a_transaction_as_in_redis(node, real):
    client, theirs = node.resp(), table(real)
    for name in CONTAINERS.keys() - {"cluster", "sentinel"}:
        mistakes = [[name, "nonsense"]]
        for subcommand, arity, *_ in theirs[name][9]:
            counts = [count for count in (abs(arity) - 3, arity - 1) if count >= 0]
            mistakes += [[*subcommand.split("|"), *["1"] * count] for count in counts]
        for words in mistakes:
            for server in real, client:
                server.must("MULTI")
                server.must("SET", "a", 1)
                assert isinstance(server(*words), Refusal), words
                refused(server("EXEC"), "EXECABORT")
    same(client("EXISTS", "a"), 0)
    for line in "OBJECT nonsense a", "OBJECT ENCODING":
        same(client("EVAL", CALL, 0, *line.split()), real("EVAL", CALL, 0, *line.split()))


def test_multi_and_scripts_ask_about_the_node_and_its_channels(node):
    client, listener = node.resp(), node.resp()
    listener.must("SUBSCRIBE", "news")
    same(transaction(client, ["PUBSUB", "NUMSUB", "news"], ["WAIT", 0, 0], ["ROLE"]),
         [["news", 1], 0, ["master", 0, []]])
    same(client("EVAL", CALL, 0, "PUBSUB", "NUMSUB", "news"), ["news", 1])
    version = client("EVAL", "return redis.REDIS_VERSION", 0)
    assert f"redis_version:{version}" in client("EVAL", CALL, 0, "INFO", "server")
