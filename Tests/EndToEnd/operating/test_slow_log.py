# SPDX-License-Identifier: Apache-2.0
"""Reads the slow log by redis-py, by HTTP and in the node's log."""

import pytest

from harness import HOST, Cluster, eventually, same
from support.bank import transaction
from support.cache import pipeline
from support.certificates import lines, logged, metric
from support.machine_faults import faults, faults_for_a_while
from support.monitoring import PARENT, SPAN, TRACE, start_monitored

pytestmark = pytest.mark.needs("c-compiler")
LINE = "an operation was slow"


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3) as cluster:
        cluster.env |= faults(cluster, "all")
        start_monitored(cluster)
        yield cluster


def entries(node, **access):
    return node.http("GET", "/v1/slowlog", **access).json["operations"]


def test_entries_have_names_and_traces_but_no_values(cluster):
    node, client = cluster[0], cluster[0].resp()
    client.must("SLOWLOG", "RESET")
    client.must("MSET", "k", "s3cret", "other", "s3cret")
    client.must("QUEUE.PUBLISH", "q", "s3cret", "HEADER", "traceparent", PARENT)
    client.must("LOCK.INFO", "l")
    node.http("PUT", "/v1/cache/h", "s3cret", {"traceparent": PARENT})
    node.http("GET", "/v1/queues?prefix=s3cret")
    client.must("TOKEN.LIST")
    node.redis(token=node.create_token("made", "all"), protocol=3).ping()
    for protocol in 2, 3:
        found = node.redis(protocol=protocol, decode_responses=False).slowlog_get()
        same([entry["command"].decode() for entry in found],
             ["GET /v1/queues", "PUT /v1/cache/{key} h", "LOCK.INFO default/l", "QUEUE.PUBLISH q", "MSET k other"])
        same(found[-1]["client_address"].decode(), f"{HOST}:{client.socket.getsockname()[1]}")
        assert 0 <= int(client("TIME")[0]) - found[0]["start_time"] < 600
    same([entry["trace_id"] for entry in entries(node)], [None, TRACE, None, TRACE, None])
    assert "s3cret" not in f"{entries(node)}{node.log()}"


def test_an_entry_names_the_script_or_the_commands_and_the_first_keys(cluster):
    client, keys = cluster[0].resp(), [f"k{number}" for number in range(20)]
    digest = client.must("SCRIPT", "LOAD", "return redis.call('SET', KEYS[1], ARGV[1])")
    client.must("EVALSHA", digest, 2, "a", "b", "s3cret")
    transaction(client, ["INCR", "count"], ["RPUSH", "jobs", "s3cret"], ["INCR", "count"])
    client.must("DEL", *keys)
    same([entry[3] for entry in client("SLOWLOG", "GET", 3)],
         [["DEL", *keys[:8], "... (12 more arguments)"], ["EXEC", "INCR,RPUSH", "count", "jobs"],
          ["EVALSHA", digest, "a", "b"]])
    newest = cluster[2].http("GET", "/v1/cluster/slowlog").json["operations"]
    assert any((each["node"], each["names"], each["more_names"]) == ("node-0", keys[:8], 12) for each in newest)


def test_a_pipeline_counts_a_stall_once(cluster):
    client = cluster[1].resp()
    client.must("SLOWLOG", "RESET")
    with faults_for_a_while(cluster, "all", sync_ms=150):
        pipeline(client, [("LPUSH", "stalled", 1), *[("STRLEN", "absent")] * 50])
    commands = [entry[3][0] for entry in client("SLOWLOG", "GET", -1)]
    assert "LPUSH" in commands and len(commands) < 10, commands


def test_an_answer_that_is_made_in_pieces_is_logged_when_the_last_is(cluster):
    client = cluster[0].resp()
    for field in range(10):
        client.must("HSET", "large", field, "x" * 2**20)
    client.must("SLOWLOG", "RESET")
    same(len(client("HGETALL", "large")), 20)
    [entry] = client("SLOWLOG", "GET")
    same(entry[3], ["HGETALL", "large"])
    counted = cluster[0].redis().info("commandstats")["cmdstat_hgetall"]
    same((counted["calls"], counted["usec"]), (1, entry[2]))


@pytest.mark.parametrize("words", ["GET -2", "GET x", "GET 1 2", "LEN 1", "RESET 1", "WHAT", ""])
def test_wrong_arguments_are_refused(cluster, words):
    assert cluster[0].resp()("SLOWLOG", *words.split()).startswith("ERR ")


def test_entries_names_and_lines_in_the_log_are_bounded(cluster):
    node, client = cluster[0], cluster[0].redis()
    client.set("first", "v")
    before, last, batch = len(lines(node, LINE)), entries(node)[0]["id"], client.pipeline(transaction=False)
    for number in range(100):
        batch.set(f"{'k' * 600}{number}", "v")
    batch.execute()
    same([len(client.slowlog_get(count)) for count in (None, -1, 0, 2**63 - 1)], [10, 16, 0, 16])
    same([entry["id"] - last for entry in entries(node)], list(range(100, 84, -1)))
    same(entries(node)[0]["name"], "k" * 512 + "…")
    same(metric(node, "gateway_slow_requests_total"), last + 101)
    assert len(lines(node, LINE)) - before < 50
    same((client.slowlog_len(), client.config_get("slowlog-max-len")), (16, {"slowlog-max-len": "16"}))
    same((node.http("DELETE", "/v1/slowlog").json, client.slowlog_len()), ({"removed": 16}, 0))
    logged(node, "syncline.audit", "DELETE /v1/slowlog")


def test_a_wait_that_was_asked_for_is_not_slow(cluster):
    node, client = cluster[0], cluster[0].resp()
    client.must("QUEUE.DECLARE", "idle")
    session = client.must("SESSION.OPEN")
    client.must("SLOWLOG", "RESET")
    client.must("LOCK.ACQUIRE", "free", "SESSION", session, "WAIT", 10)
    same(node.http("POST", "/v1/queues/idle/receive", {"wait_ms": 10}).status, 200)
    client.send("QUEUE.RECEIVE", "idle", "WAIT", 2000)
    client.send("GET", "behind")
    same([client.reply(), client.reply()], [[], None])
    same([(entry["name"], entry["duration_us"] < 1_800_000) for entry in entries(node)], [("behind", True)])


def test_time_in_a_rate_limit_is_not_counted(cluster):
    node = cluster[0]
    client = node.resp(token=node.create_token("limited", "all", rate_bytes=1000))
    client.must("SET", "debt", "v" * 20_000)
    client.must("GET", "held")
    assert metric(node, 'gateway_access_events_total{event="throttled"}') > 0
    # The command was held for a second.
    same([entry["duration_us"] < 950_000 for entry in entries(node) if entry["name"] == "held"], [True])


def test_a_token_sees_only_the_names_that_it_may_read(cluster):
    node = cluster[0]
    token = node.create_token("team", "read node:*", "read cache:team.*", "write queue:team.*")
    admin, team = node.resp(), node.resp(token=token)
    admin.must("SLOWLOG", "RESET")
    admin.must("QUEUE.PUBLISH", "team.q", "v")
    admin.must("MSET", "payroll", "v", "team.a", "v")
    admin.must("SET", "team.b", "v")
    team.must("GET", "team.c")
    expected = [("team.c", True, "team"), ("team.b", False, ""), ("(hidden)", False, ""), ("(hidden)", False, "")]
    same([(entry[3][1], bool(entry[4]), entry[5]) for entry in team("SLOWLOG", "GET")], expected)
    same([(each["name"], bool(each["address"]), each["principal"] or "") for each in entries(node, token=token)],
         expected)


def test_each_node_has_its_own_threshold(cluster):
    _, usual, patient = cluster
    with faults_for_a_while(cluster, "all", sync_ms=120):
        for node in usual, patient:
            node.resp().must("SET", "late", "v")
            node.http("PUT", "/v1/cache/late", "v")
    same([entry["duration_us"] >= 120_000 for entry in entries(usual) if entry["name"] == "late"], [True, True])
    same(entries(patient), [])


def test_the_line_in_the_log_names_the_trace(cluster):
    def traced():
        cluster[1].http("PUT", "/v1/cache/traced", "v", {"traceparent": PARENT})
        return lines(cluster[1], LINE, TRACE)

    with faults_for_a_while(cluster, "all", sync_ms=120):
        line = eventually("the trace is logged", traced)[0]
    same([line[field] for field in ("command", "span_id")], ["PUT /v1/cache/{key}", SPAN])
    same([each["name"] for each in entries(cluster[1]) if each["id"] == int(line["slow_log_id"])], ["traced"])
