# SPDX-License-Identifier: Apache-2.0
"""The nodes stand where Redis' Sentinels stood: their tools, replicas, other addresses, and clients without a token."""

import pytest
import redis

from harness import HOST, Cluster, eventually, fields, free_port, run, same
from support.certificates import protect, settled
from support.sentinel import named

FLAGS = ["--shards", 2, "--request-timeout-ms", 1_000]
READERS = {
    "ruby": ["-e", """require "redis"
        node = {host: "127.0.0.1", port: ARGV[0].to_i, password: ARGV[2]}
        access = {password: ARGV[2], ssl: true, ssl_params: {ca_file: ARGV[1]}}
        print Redis.new(url: "redis://syncline", sentinels: [node], role: :slave, **access).get("k")"""],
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
        for node in cluster:
            info = node.resp()("INFO", "SENTINEL")
            # Ray follows this section from server to server, until one has none.
            assert info == "" if node is old else f"address={HOST}:{old.port},slaves=1,sentinels=3" in info
        eventually("there is a successor", lambda: ask("SENTINEL", "FAILOVER", "syncline") == "OK")
        *kind, text = listener.reply()
        same((kind, text.split()[:3]), (["pmessage", "*", "+switch-master"], ["syncline", HOST, str(old.port)]))
        same(str(named(cluster).port), text.split()[4])
    cluster[1].kill()
    cluster[2].kill()
    eventually("the quorum is lost", lambda: "NOQUORUM" in cluster[0].resp()("SENTINEL", "CKQUORUM", "syncline"))


def test_a_sentinel_without_a_majority_calls_the_master_down(cluster):
    survivor = next(node for node in cluster if node is not named(cluster))
    assert "status=ok" in survivor.resp()("INFO", "sentinel")
    for node in cluster:
        if node is not survivor:
            node.kill()
    eventually("the master is down", lambda: "status=sdown" in survivor.resp()("INFO", "sentinel"))


@pytest.mark.needs("php")
def test_clients_that_seek_a_replica_get_a_node_and_change_no_role(cluster):
    master = named(cluster)
    master.resp().must("SET", "k", "v")
    for node in cluster:
        same(run("php", *READERS["php"], node.port).stdout, "v")
        same(redis.Sentinel([(HOST, node.port)]).slave_for("syncline").get("k"), b"v")
        [replica] = map(fields, node.resp()("SENTINEL", "REPLICAS", "syncline"))
        same((replica["flags"], int(replica["port"])), ("slave", node.port))
        assert node.resp()("ROLE")[0] == "master" and "role:master" in node.resp()("INFO")


@pytest.mark.needs("ruby")
def test_a_node_is_a_replica_at_its_port_for_that_with_the_same_protection():
    with Cluster(3, flags=FLAGS) as cluster:
        ports = {node: free_port() for node in cluster}
        for node in cluster:
            node.flags += ["--replica-port", ports[node]]
        protect(cluster)
        cluster.start()
        settled(cluster)
        master = named(cluster)
        master.resp().must("SET", "k", "v")
        for node, port in ports.items():
            same(run("ruby", *READERS["ruby"], node.port, cluster.ca, cluster.token).stdout, "v")
            same(node.resp()("ROLE")[0], "master")
            access = {"host": HOST, "port": port, "ssl": True, "ssl_ca_certs": cluster.ca, "protocol": 2}
            replica = redis.Redis(**access, password=cluster.token)
            # This is the check of ioredis.
            same([replica.info()[name] for name in ("role", "master_port")], ["slave", master.port])
            assert replica.info("sentinel") == {} and replica.set("written", 1)
            with pytest.raises(redis.AuthenticationError):
                redis.Redis(**access, retry=None).get("k")


def test_clients_are_sent_to_the_advertised_addresses():
    with Cluster(3, flags=FLAGS) as cluster:
        for number, node in enumerate(cluster):
            node.flags += ["--advertise-client", f"edge.test:{30700 + number}", "--replica-port", free_port()]
        cluster[0].flags += ["--advertise-replica", "edge.test:30800"]
        cluster.start()
        settled(cluster)
        ask = cluster[0].resp().must
        same(eventually("a node is named", lambda: cluster[0].resp()("SENTINEL", "MASTER", "syncline"))[3], "edge.test")
        others = {(each["ip"], each["port"]) for each in map(fields, ask("SENTINEL", "SENTINELS", "syncline"))}
        same(others, {("edge.test", "30701"), ("edge.test", "30702")})
        same(fields(ask("SENTINEL", "REPLICAS", "syncline")[0])["name"], "edge.test:30800")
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
