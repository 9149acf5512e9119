# SPDX-License-Identifier: Apache-2.0
"""Nodes that each serve one service refuse the others, and the command line finds the right one."""

import contextlib
import json
import re

import pytest

from harness import Cluster, eventually, run, same
from support.certificates import client_env, linked, protect

SERVICES = ["locks", "queues", "cache"]
GROUPS = {"locks": ["@session", "@lock", "@semaphore", "@election"], "queues": ["@queue"], "cache": ["@cache"]}
TAGS = {"locks": ["sessions", "locks", "semaphores", "elections"], "queues": ["queues", "messages", "consumers"],
        "cache": ["cache"]}
# A wrong subcommand is refused at any node, as a wrong number of arguments is.
SUBCOMMANDS = {"memory": ["usage", "x"], "object": ["encoding", "x"], "pubsub": ["numpat"], "script": ["kill"],
               "xgroup": ["destroy", "x", "x"], "xinfo": ["stream", "x"]}
EVERYWHERE = {"listLocks", "breakLock", "listQueues", "purgeQueue", "redriveQueue", "peek", "cancelMessage", "getLine",
              "listKeys"}


@contextlib.contextmanager
def one_node_for_each_service():
    with Cluster(3, flags=["--shards", 2]) as cluster:
        protect(cluster)
        for node, service in zip(cluster, SERVICES, strict=True):
            node.env["SYNCLINE_SERVE"] = service
        cluster.start()
        linked(cluster)
        yield cluster


@pytest.fixture(scope="module")
def cluster():
    with one_node_for_each_service() as cluster:
        yield cluster


@pytest.fixture
def own_cluster():
    with one_node_for_each_service() as cluster:
        yield cluster


def tool(nodes, *words, **options):
    return run(nodes[0].binary, *words, env=client_env(nodes), **options)


@pytest.mark.parametrize("value, complaint", [("lock", "did you mean 'locks'"), (",", "it is empty")])
def test_a_wrong_list_of_services_is_refused(value, complaint):
    with Cluster(1) as cluster:
        assert complaint in run(*cluster[0].command(), "--serve", value, status=64).stderr


@pytest.mark.parametrize("service", SERVICES)
def test_every_request_of_another_service_is_refused_with_the_node_to_ask(cluster, service):
    node, owner = cluster[SERVICES.index(service) - 1], cluster[SERVICES.index(service)]
    client = node.resp()
    commands = [row for row in client("COMMAND") if row[6][0] in GROUPS[service]]
    assert len(commands) > 15, commands
    for name, arity, *_ in commands:
        answer = client(name, *SUBCOMMANDS.get(name, ["x"] * (abs(arity) - 1)))
        assert re.fullmatch(rf"NOTSERVED .*{service}; ask {owner.name} \({owner.endpoint}\)", answer), (name, answer)
    routes = [(method, path, route) for path, methods in node.http("GET", "/openapi.json").json["paths"].items()
              for method, route in methods.items() if route["tags"][0] in TAGS[service]]
    assert len(routes) > 10, routes
    for method, path, route in routes:
        answer = node.http(method.upper(), re.sub("{.*?}", "x", path))
        same((path, answer.status == 421), (path, route["operationId"] not in EVERYWHERE))
        if answer.status == 421:
            same((answer.json["code"], answer.json["outcome"]), ("not_served", "not_done"))
            same([each["http_address"] for each in answer.json["nodes"]], [f"127.0.0.1:{owner.http_port}"])


def test_tracking_belongs_to_the_cache(cluster):
    assert cluster[0].resp()("CLIENT", "TRACKING", "ON").startswith("NOTSERVED")


def test_the_status_shows_who_serves_what(cluster):
    same([node["serve"] for node in cluster[1].http("GET", "/v1/cluster").json["nodes"]], [[s] for s in SERVICES])
    same([line.split()[-4] for line in tool(cluster, "cluster", "status").stdout.splitlines()[-3:]], SERVICES)


def test_strangers_learn_no_address(cluster):
    node = cluster[0]
    for command in [("GET", "k"), ("HELLO", 2)]:
        assert node.resp(token=None)(*command).startswith("NOAUTH")
    same(node.http("GET", "/v1/cache/k", token=None).status, 401)


def test_commands_find_their_node(cluster):
    tool(cluster, "cache", "set", "k", "v")
    same(tool(cluster, "cache", "get", "k").stdout.strip(), "v")
    same([row["endpoint"] for row in json.loads(tool(cluster, "cache", "stats", "--output", "json").stdout)],
         [cluster[2].endpoint])
    tool(cluster, "lock", "a", "--wait", "10s", "--", cluster.binary, "queue", "publish", "q", "hello")
    assert "hello" in tool(cluster, "queue", "receive", "q", "--wait", "10s").stdout
    bench = tool(cluster, "bench", "locks", "--seconds", 1, "--warmup", 0, "--clients", 3, "--output", "json")
    same(json.loads(bench.stdout)["errors"], 0)
    assert cluster[2].endpoint in tool(cluster[:2], "cache", "get", "k", status=1).stderr


def test_refusals_follow_a_node_that_stops_and_changes_its_services(own_cluster):
    cluster = own_cluster
    cluster[2].stop()
    eventually("the refusal tells of the loss", lambda: "not connected" in cluster[0].resp()("GET", "k"))
    assert f"no node answers at {cluster[2].endpoint}" in tool(cluster, "cache", "get", "k", status=123).stderr
    cluster[2].env["SYNCLINE_SERVE"] = "Queues, locks"
    cluster[2].start()
    linked(cluster)
    assert "has met no node that does" in cluster[0].resp()("GET", "k")
    assert " or node-2 " in cluster[0].resp()("QUEUE.PUBLISH", "q", "x")


def test_a_node_without_the_setting_serves_all():
    with Cluster(2, flags=["--shards", 1]) as cluster:
        cluster[0].flags = ["--serve", "locks"]
        cluster.start()
        linked(cluster)
        assert cluster[1].endpoint in cluster[0].resp()("GET", "k")
        cluster[1].resp().must("SET", "k", "v")
