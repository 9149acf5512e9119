# SPDX-License-Identifier: Apache-2.0
"""Checks `POST /v1/cache/commit`, `CACHE.COMMIT` and `syncline cache commit`."""

import json

import pytest

from harness import run, same
from support.transfers import transacting_cluster

BAD_STEPS = [
    ({"op": "sett", "key": "k"}, "not a valid op"),
    ({"op": "set", "key": "k"}, "value is required"),
    ({"op": "set", "value": "v"}, "key is required"),
    ({"op": "if_version", "key": "k"}, "version is required"),
    ({"op": "if_version", "key": "k", "version": "x"}, "not a version"),
    ({"op": "get", "key": "k", "ttl_ms": 5}, "does not take it"),
    ({"op": "remove", "key": "k", "value_base64": "/w=="}, "does not take it"),
    ({"op": "get", "key": "k", "key_base64": "/w=="}, "key is given too"),
    ({"op": "get", "key_base64": "AAAA" * 1366}, "too long"),
    ({"op": "expire", "key": "k", "ttl_ms": 0}, "out of range"),
]
BAD_WORDS = [("SET k", "value is required"), ("GET", "key is required"), ("INCREMENT k BY", "BY is required"),
             ("GET k TTL 5", "not a valid op"), ("EXPIRE k TTL x", "not an integer"), ("GET k " * 4096, "too many")]


def step(op, key, **fields):
    return {"op": op, "key": key, **fields}


def commit(cluster, *steps, **options):
    return cluster[0].http("POST", "/v1/cache/commit", {"steps": steps}, **options)


@pytest.fixture(scope="module")
def cluster():
    with transacting_cluster() as cluster:
        yield cluster


@pytest.fixture
def client(cluster):
    client = cluster[1].resp()
    client.must("DEL", "c:a", "c:n", "c:m")
    return client


def test_a_commit_gives_each_step_its_result_and_version(cluster, client):
    results = commit(cluster, step("set", "c:a", value_base64="/w==", ttl_ms=600_000), step("increment", "c:n", by=5),
                     step("if_absent", "c:a"), step("get", "c:a"), step("remove", "c:none")).json["results"]
    versions = [result.pop("version") for result in results]
    same(results, [{}, {"number": 5}, {"value_base64": "/w=="}, {"number": 0}])
    for key, version in zip(["c:a", "c:n", "c:a"], versions):
        same(cluster[2].http("GET", f"/v1/cache/{key}").headers["ETag"], f'"{version}"')
    assert 0 < client("TTL", "c:a") <= 600


def test_a_failed_condition_names_its_key_and_changes_nothing(cluster, client):
    version = commit(cluster, step("increment", "c:n", by=5)).json["results"][0]["version"]
    steps = [step("if_version", "c:n", version=version), step("increment", "c:n"), step("increment", "c:m")]
    same(commit(cluster, *steps).status, 200)
    failed = commit(cluster, *steps)
    same((failed.status, failed.json["code"], failed.json["key"]), (412, "condition_failed", "c:n"))
    same(client("CACHE.COMMIT", "IFEQUALS", "c:n", 5, "REMOVE", "c:m"), None)
    same(client("MGET", "c:n", "c:m"), ["6", "1"])


@pytest.mark.parametrize("bad, reason", BAD_STEPS, ids=[reason for _, reason in BAD_STEPS])
def test_a_bad_step_refuses_the_whole_commit(cluster, client, bad, reason):
    client.must("SET", "c:m", 1)
    answer = commit(cluster, step("remove", "c:m"), bad)
    assert answer.status == 400 and reason in answer.text, answer.text
    same(client("GET", "c:m"), "1")


@pytest.mark.parametrize("words, reason", BAD_WORDS, ids=[reason for _, reason in BAD_WORDS])
def test_bad_words_refuse_the_whole_command(client, words, reason):
    client.must("SET", "c:m", 1)
    answer = client("CACHE.COMMIT", "REMOVE", "c:m", *words.split())
    assert answer.startswith("ERR") and reason in answer, answer
    same(client("GET", "c:m"), "1")


def test_a_commit_without_steps_is_refused(cluster):
    same(commit(cluster).status, 400)


def test_a_commit_takes_no_condition_in_a_header(cluster, client):
    client.must("SET", "c:m", 1)
    same(commit(cluster, step("remove", "c:m"), headers={"If-Match": "*"}).status, 400)
    same(client("GET", "c:m"), "1")


def test_the_command_line_prints_the_results_and_ends_with_125_if_a_condition_fails(cluster, client):
    client.must("MSET", "c:n", 6, "c:m", 1)
    tool = [cluster.binary, "cache", "commit", "--endpoint", cluster[2].endpoint, "--output", "json", "--"]
    words = "if_equals c:n 6 increment c:n by -6 get c:m".split()
    printed = json.loads(run(*tool, *words).stdout)
    same((printed[0]["number"], printed[1]["value"]), (0, "1"))
    run(*tool, *words, status=125)
