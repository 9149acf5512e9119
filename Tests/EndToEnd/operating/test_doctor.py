# SPDX-License-Identifier: Apache-2.0
"""Each check of `syncline doctor` passes on a healthy cluster and finds the fault that is made for it."""

import json
import re

import pytest

from harness import HOST, Cluster, eventually, free_port, run, same
from support.certificates import Authority, client_env, flags, linked
from support.machine_faults import faults
from support.seeds import answering
from support.upgrade import start_beside_old

pytestmark = pytest.mark.needs("c-compiler")
CHECKS = "nodes ports links quorum requests members services clocks sync space threads certificates versions".split()


class Patient(Cluster):
    """Three protected nodes, each of which has faults of its own."""

    def __init__(self):
        super().__init__(3, flags=["--shards", 2])
        self.authority = Authority(self)
        self.ca, self.reader = self.authority.path, None
        self.use_admin_token()
        for node in self:
            node.env, node.flags = faults(self, node.name), flags(self.authority.issue(node.name), self.ca)
        self[0].flags += ["--serve", "locks,cache"]

    def admit(self, start=None):
        (start or self.start)()
        linked(self)
        self.reader = self[0].create_token("doctor", "read node:*")

    def restart_third(self, *more_flags, **figures):
        """It comes back with these faults, and with a certificate that lasts three days."""
        node = self[2]
        node.stop()
        node.flags = [*flags(self.authority.issue(node.name, "--days", 3), self.ca), *more_flags]
        faults(self, node.name, **figures)
        node.start()

    def sync_often(self):
        """A stall of the test machine counts as a slow sync, unless enough others outweigh it."""
        client = self[0].resp()
        for number in range(200):
            client.must("SET", "k", number)

    def doctor(self, *words, env=None, status=None):
        return run(self.binary, "doctor", *words, env=client_env(self, self.reader) | (env or {}), status=status)

    def finds(self, status, *patterns, words=(), env=None):
        """Waits for a report with this exit status and these findings, because elections may come between."""
        def report():
            if status == 0:
                self.sync_often()
            done = self.doctor("--json", *words, env=env)
            found = json.loads(done.stdout)
            assert all(each["remedy"] for each in found["findings"] if each["status"] in ("warning", "failure"))
            lines = [f"{each['status']} {each['check']}: {each['message']} {each.get('remedy')}"
                     for each in found["findings"]]
            lacking = [pattern for pattern in patterns if not any(re.match(pattern, line) for line in lines)]
            if lacking or done.returncode != status:
                print(f"The status was {done.returncode}, and this lacks {lacking}:", *lines, sep="\n  ")
                return None
            return found

        return eventually(f"the doctor finds {patterns}", report)


@pytest.fixture
def cluster():
    with Patient() as cluster:
        cluster.admit()
        yield cluster


def margins(report):
    return [shard["margin"] for shard in report["shards"]]


def test_every_check_passes_on_a_healthy_cluster(cluster):
    same(margins(cluster.finds(0, *(f"ok {check}:" for check in CHECKS), words=["--strict"])), [1, 1])


def test_a_missing_grant_or_authority_is_named(cluster):
    narrow = cluster[0].create_token("app", "read cache:*")
    assert "read node:*" in cluster.doctor(env={"SYNCLINE_AUTH_TOKEN": narrow}, status=77).stdout
    assert "--tls-ca" in cluster.doctor(env={"SYNCLINE_TLS_CA": None}, status=123).stdout


def test_small_faults_are_warnings_that_fail_only_a_strict_check(cluster):
    cluster.restart_third(clock_seconds=10, sync_ms=40, free_mib=1024)
    report = cluster.finds(
        0, r"warning clocks: .*node-2 is (9|10)\.\d+ s ahead", "warning clocks: .*this machine .* behind",
        "warning sync: .*node-2", "warning space: .*node-2 has only 1.0 GiB of 10.0 GiB",
        "warning certificates: .*node-2 expires in 3 days", env=faults(cluster, "doctor", clock_seconds=-5))
    same([each["nodes"] for each in report["findings"] if each["check"] == "clocks"], [["node-2"], []])
    assert "→ Enlarge the disk" in cluster.doctor("--strict", status=1).stdout


def test_a_node_of_the_last_release_is_a_warning(old_program):
    with Patient() as cluster:
        cluster.admit(lambda: start_beside_old(cluster, old_program, cluster[2]))
        new, _, old = (node.http("GET", "/version").json["version"] for node in cluster)
        assert old != new, "the program still has the version of the last release"
        cluster.finds(0, f"warning versions: .*{old} on node-2; {new} on node-0 and node-1")


def test_nodes_that_answer_as_an_earlier_release_are_not_taken_for_a_lost_majority():
    def answer(_):
        return b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\n{}"

    with Cluster(3, flags=["--shards", 2]) as cluster:
        cluster.start()
        for node in cluster[1:]:
            node.kill()
        eventually("the links are gone", lambda: cluster[0].http("GET", "/health").json["nodes_connected"] == 1)
        with answering(cluster[1].http_port, answer), answering(cluster[2].http_port, answer):
            said = run(cluster.binary, "doctor", "--http", f"{HOST}:{cluster[0].http_port}", status=1).stdout
        assert "a release before 0.14.0" in said and "--without-quorum" not in said, said


def test_large_faults_are_failures(cluster):
    cluster.restart_third("--max-clients", 1, clock_seconds=600, sync_ms=110, free_mib=200)
    _client = eventually("the only place is taken", cluster[2].resp)
    cluster.finds(1, "failure clocks: .*node-2", "failure sync: .*node-2", "failure space: .*node-2",
                  "failure ports: .*node-2 .*max number of clients")


def test_an_expired_certificate_is_told_apart_from_a_lost_node(cluster):
    cluster.restart_third(sync_ms=110)
    # For a doctor in the future the short certificate has expired, while the peers still accept it.
    report = cluster.finds(1, "failure certificates: TLS fails with node-2", "warning nodes: node-2 is linked",
                           "ok quorum", env=faults(cluster, "doctor", clock_seconds=4 * 86_400))
    same(margins(report), [1, 1])


def test_a_node_with_a_stuck_disk_is_behind(cluster):
    # A node whose disk is slow already syncs on another thread, and so keeps answering.
    cluster.restart_third(sync_ms=110)
    cluster.finds(1, "failure sync: .*node-2", "ok quorum")
    faults(cluster, "node-2", sync_ms=600_000)
    eventually("a write is confirmed by the others", lambda: cluster[0].resp()("SET", "k", "late") == "OK")
    cluster.finds(1, "warning quorum: .*node-2 is behind")


def test_a_broken_link_between_running_nodes_is_found(cluster):
    first, second, third = cluster
    third.stop()
    second.announced_port = free_port()
    third.start(wait=False)
    # Both ends soon give up leading, so the lasting state has a leader that reaches every replica.
    eventually("node-0 leads every shard",
               lambda: [shard["role"] for shard in first.http("GET", "/status").json["shards"]] == ["leader"] * 2)
    env = {"SYNCLINE_AUTH_TOKEN": cluster.token}
    report = cluster.finds(1, "failure links: node-1 and node-2 both run", "ok nodes",
                           "warning quorum: All 2 .*to spare, because node-1 is cut off from node-2. Repair", env=env)
    same(margins(report), [0, 0])
    first.kill()
    report = cluster.finds(1, "failure quorum: All 2 .*no majority, because node-0 is down and node-1 is cut off from",
                           words=[f"--http={HOST}:{node.http_port}" for node in (second, third)], env=env)
    same(margins(report), [-1, -1])


def test_a_running_node_without_any_link_is_cut_off(cluster):
    first, second, third = cluster
    third.stop()
    first.announced_port, second.announced_port = free_port(), free_port()
    third.start(wait=False)
    report = cluster.finds(1, "warning quorum: All 2 .*to spare, because node-2 is cut off. Bring back node-2",
                           "ok nodes", env={"SYNCLINE_AUTH_TOKEN": cluster.token})
    same([(shard["missing"], shard["margin"]) for shard in report["shards"]], [({"node-2": "cut off"}, 0)] * 2)


def test_the_margin_falls_with_each_lost_node(cluster):
    first, second, third = cluster
    third.pause()
    report = cluster.finds(
        1, "failure nodes: node-2 .*frozen", "warning quorum: All 2 .*no replica to spare.*node-2 is down",
        "warning services: Only node-1 serves 'queues'", words=["--timeout", "1s"])
    same(margins(report), [0, 0])
    third.kill()
    second.kill()
    report = cluster.finds(1, "failure nodes: node-1 .*Start the node", "failure quorum: All 2 shards have no majority",
                           "failure services: No running node serves 'queues'", "ok space")
    same(margins(report), [-1, -1])
    assert "--without-quorum" in str(report) and "syncline cluster" not in str(report), report
    first.kill()
    cluster.finds(123, f"failure nodes: .*{first.http_port}")
