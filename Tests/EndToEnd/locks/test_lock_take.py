# SPDX-License-Identifier: Apache-2.0
"""LOCK.TAKE by both protocols and from four languages, and commands that die with the tool that runs them."""

import json
import os
import subprocess
from pathlib import Path

import pytest

from harness import DEADLINE, Cluster, eventually, fields, run, spawn
from support.certificates import settled
from support.locks import is_free, outlast, sessions, waiters
from support.recipes import COMMANDS, check_recipe


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, flags=["--shards", 1, "--auth", "optional", "--max-waiters", 2]) as cluster:
        cluster.use_admin_token()
        cluster.start()
        settled(cluster)
        yield cluster


def waiting(node, name, count, *options, **access):
    client = node.resp(**access)
    client.send("LOCK.TAKE", name, "WAIT", "FOREVER", *options)
    waiters(node, name, count)
    return client


def test_waiters_of_both_protocols_outlast_their_ttl_and_take_turns(cluster):
    ask = cluster[0].resp().must
    first, session = cluster[0].resp().must("LOCK.TAKE", "turns", "TTL", 60_000)
    second = waiting(cluster[1], "turns", 1, "TTL", 2_000)
    third = cluster[2].request("POST", "/v1/locks/turns/take", {"ttl_ms": 2_000, "wait_ms": 60_000})
    waiters(cluster[0], "turns", 2)
    assert cluster[0].resp()("LOCK.TAKE", "turns", "WAIT", 1).startswith("LIMIT")
    outlast(cluster[0], 2_200)
    assert ask("SESSION.CLOSE", session) == 1
    token, session = second.reply()
    assert (ask("SESSION.RENEW", session), ask("SESSION.CLOSE", session)) == (2_000, 1)
    assert first < token < json.load(third.getresponse())["token"]
    eventually("the node renews no longer", lambda: sessions(cluster[0], "default") == [])


def test_a_refusal_leaves_no_session(cluster):
    node, take = cluster[0], ("LOCK.TAKE", "a", "NAMESPACE", "n")
    ask = node.resp(token=node.create_token("narrow", "write lock:n/a"))
    held = [ask.must(*take, "MODE", "SHARED", "LABEL", "mine", "LOCKDELAY", 5, "TTL", 60_000)[1] for _ in range(2)]
    view = fields(ask("SESSION.INFO", held[0]))
    assert (view["label"], view["lock-delay"]) == ("mine", 5) and held[0].endswith("~narrow")
    assert ask(*take) is None and ask(*take, "WAIT", 10) is None
    refusal = node.http("POST", "/v1/locks/a/take", {"namespace": "n"})
    assert (refusal.status, refusal.json["code"]) == (409, "held")
    for option in ("TTL", 999), ("WAIT", -1), ("MODE", "ALL"), ("LOCKDELAY", 60_001), ("LABEL", "x" * 257), ("SEQ", 1):
        assert ask(*take, *option).startswith("ERR")
    assert [ask("LOCK.TAKE", name, "NAMESPACE", "n").split()[0] for name in ("", "b")] == ["ERR", "NOPERM"]
    assert "not allowed from script" in node.resp()("EVAL", "return redis.call(unpack(ARGV))", 0, *take)
    assert [ask(*words).split()[0] for words in (["MULTI"], take, ["EXEC"])] == ["OK", "ERR", "EXECABORT"]
    assert len(sessions(node, "n")) == 2


def test_a_wait_ends_with_its_client_its_session_its_token_or_its_node(cluster):
    def only_the_holder_is_left():
        eventually("one session is left", lambda: len(sessions(node, "default")) == 1)

    node, lasting = cluster[0], ("TTL", 600_000)
    _, holder = node.resp().must("LOCK.TAKE", "ends", *lasting)
    by_resp = waiting(node, "ends", 1, *lasting)
    by_http = node.request("POST", "/v1/locks/ends/take", {"ttl_ms": 600_000, "wait_ms": "forever"})
    waiters(node, "ends", 2)
    for each in by_resp.input, by_resp.socket, by_http:
        each.close()
    only_the_holder_is_left()
    client = waiting(node, "ends", 1, *lasting)
    node.resp().must("SESSION.CLOSE", node.http("GET", "/v1/locks/ends").json["waiters"][0]["session"])
    assert client.reply().startswith("SESSIONENDED")
    client = waiting(node, "ends", 1, *lasting, token=node.create_token("brief", "write lock:*"))
    node.resp().must("TOKEN.REVOKE", "brief")
    only_the_holder_is_left()
    client = waiting(cluster[1], "ends", 1, "TTL", 2_000)
    cluster[1].kill()
    cluster[1].start()
    settled(cluster)
    only_the_holder_is_left()
    node.resp().must("SESSION.CLOSE", holder)


@pytest.mark.parametrize("language", [pytest.param(k, marks=pytest.mark.needs(v[0])) for k, v in COMMANDS.items()])
def test_a_recipe_waits_for_longer_than_its_ttl(cluster, language):
    check_recipe(cluster[0], language)


@pytest.mark.parametrize("tool", [["lock", "a", "--namespace", "killed"], ["queue", "consume", "killed"]])
def test_sigkill_takes_the_command_and_its_children_along(cluster, tool):
    cluster[0].resp().must("QUEUE.PUBLISH", "killed", "")
    process = spawn(cluster.binary, *tool, "--", "sh", "-c", "trap '' TERM HUP; tail -f /dev/null & echo started; wait",
                    env={"SYNCLINE_ENDPOINTS": cluster[0].endpoint}, stdout=subprocess.PIPE)
    assert process.stdout.readline() == b"started\n"
    eventually("both ends of the tool's pipe are armed", lambda: 2 == sum(
        bool(int(path.read_text().split()[3], 8) & os.O_ASYNC) for path in Path(f"/proc/{process.pid}/fdinfo").iterdir()
    ))
    process.kill()
    # The output ends only when all who share it have died.
    assert process.communicate(timeout=DEADLINE)[0] == b""


def test_what_a_command_leaves_running_outlives_the_tool(cluster):
    script = "(tail --pid=$PPID -s 0.05 -f /dev/null; echo alive) &"
    done = run("sh", "-c", '"$@"; true', "sh", cluster.binary, "lock", "left", "--", "sh", "-c", script,
               env={"SYNCLINE_ENDPOINTS": cluster[0].endpoint})
    assert done.stdout == "alive\n" and is_free(cluster[0], "left")


def test_a_wait_whose_shard_falls_silent_is_unknown_and_its_session_ends(cluster):
    cluster[0].resp().must("LOCK.TAKE", "silent", "TTL", 600_000)
    client = waiting(cluster[0], "silent", 1, "TTL", 2_000)
    for node in cluster[1:]:
        node.kill()
    answer = client.reply()
    for node in cluster[1:]:
        node.start()
    assert answer.startswith("UNKNOWN")
    settled(cluster)
    waiters(cluster[0], "silent", 0)
