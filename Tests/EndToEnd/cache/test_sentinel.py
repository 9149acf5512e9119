# SPDX-License-Identifier: Apache-2.0
"""The nodes stand where Redis' Sentinels stood: their tools, replicas, other addresses, and clients without a token."""

import pytest

from harness import HOST, Cluster, eventually, fields, run, same
from support.certificates import protect, settled
from support.sentinel import named

FLAGS = ["--shards", 2, "--request-timeout-ms", 1_000]
READERS = {
    "ruby": ["-e", """require "redis"
        node = {host: "127.0.0.1", port: ARGV[0].to_i}
        print Redis.new(url: "redis://syncline", sentinels: [node], role: :slave).get("k")"""],
    "php": ["-r", """require 'Predis/Autoloader.php';
        Predis\\Autoloader::register();
        $options = ['replication' => 'sentinel', 'service' => 'syncline'];
        echo (new Predis\\Client(["tcp://127.0.0.1:$argv[1]"], $options))->get('k');"""],
}


@pytest.fixture
def cluster():
    with Cluster(3, flags=FLAGS) as cluster:
        cluster.start()
        settled(cluster)
        yield cluster


def test_an_operator_checks_the_quorum_and_moves_the_name(cluster):
    ask, listener = cluster[0].resp(), cluster[1].resp()
    same(ask("SENTINEL", "MYID"), cluster[0].name)
    assert ask("SENTINEL", "CKQUORUM", "syncline").startswith("OK 3 usable Sentinels.")
    listener.must("PSUBSCRIBE", "*")
    for _ in range(3):
        old = named(cluster)
        assert f"address={HOST}:{old.port},slaves=1,sentinels=3" in ask("INFO", "sentinel")
        eventually("there is a successor", lambda: ask("SENTINEL", "FAILOVER", "syncline") == "OK")
        *kind, text = listener.reply()
        same((kind, text.split()[:3]), (["pmessage", "*", "+switch-master"], ["syncline", HOST, str(old.port)]))
        same(str(named(cluster).port), text.split()[4])
    cluster[1].kill()
    cluster[2].kill()
    eventually("the quorum is lost", lambda: "NOQUORUM" in cluster[0].resp()("SENTINEL", "CKQUORUM", "syncline"))


@pytest.mark.needs("ruby", "php")
def test_a_sentinel_without_a_majority_calls_the_master_down(cluster):
    survivor = next(node for node in cluster if node is not named(cluster))
    assert "status=ok" in survivor.resp()("INFO", "sentinel")
    for node in cluster:
        if node is not survivor:
            node.kill()
    eventually("the master is down", lambda: "status=sdown" in survivor.resp()("INFO", "sentinel"))


def test_clients_that_seek_a_replica_get_a_node(cluster):
    master = named(cluster)
    other = next(node for node in cluster if node is not master)
    master.resp().must("SET", "k", "v")
    for node in master, other:
        same(run("php", *READERS["php"], node.port).stdout, "v")
        assert "role:master" in node.resp()("INFO")
        [replica] = map(fields, node.resp()("SENTINEL", "REPLICAS", "syncline"))
        same((replica["flags"], int(replica["port"])), ("slave", node.port))
    # This is the check of ioredis.
    eventually("a new connection is told no role",
               lambda: master.resp()("sentinel", "slaves", "syncline") and "role:" not in master.resp()("info"))
    for node in other, master:
        same(run("ruby", *READERS["ruby"], node.port).stdout, "v")
    same(master.resp()("ROLE")[0], "master")
    master.resp().must("SENTINEL", "REPLICAS", "syncline")
    master.resp().must("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "syncline")
    same(master.resp()("ROLE")[0], "master")
    assert "role:master" in other.resp()("INFO", "replication")


def test_clients_are_sent_to_the_advertised_addresses():
    with Cluster(3, flags=FLAGS) as cluster:
        for number, node in enumerate(cluster):
            node.flags += ["--advertise-client", f"edge.test:{30700 + number}"]
        cluster.start()
        settled(cluster)
        ask = cluster[0].resp().must
        same(eventually("a node is named", lambda: cluster[0].resp()("SENTINEL", "MASTER", "syncline"))[3], "edge.test")
        others = {(each["ip"], each["port"]) for each in map(fields, ask("SENTINEL", "SENTINELS", "syncline"))}
        same(others, {("edge.test", "30701"), ("edge.test", "30702")})
        ask("SET", "k", "v")


def test_anybody_may_ask_an_open_sentinel_but_not_for_data():
    with Cluster(3, flags=[*FLAGS, "--sentinel-auth", "optional"]) as cluster:
        protect(cluster)
        cluster.start()
        settled(cluster)
        old = named(cluster)
        stranger, listener, admin = cluster[0].resp(token=None), cluster[0].resp(token=None), cluster[0].resp()
        same(stranger("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "syncline")[1], str(old.port))
        same(stranger("PING"), "PONG")
        # redis-py tries this first, and gives up after NOAUTH.
        assert stranger("CLIENT", "MAINT_NOTIFICATIONS", "ON").startswith("ERR")
        for command in "GET k", "SENTINEL FAILOVER syncline", "INFO", "CLIENT LIST", "SUBSCRIBE news", "PSUBSCRIBE n*":
            assert stranger(*command.split()).startswith("NOAUTH"), command
        answers = [stranger("SUBSCRIBE", f"+{number}") for number in range(65)]
        assert answers[63][2] == 64 and answers[64].startswith("LIMIT")
        listener.must("PSUBSCRIBE", "*")
        same(admin("PUBLISH", "+secret", "text"), 0)
        eventually("there is a successor", lambda: admin("SENTINEL", "FAILOVER", "syncline") == "OK")
        same(listener.reply()[2], "+switch-master")
