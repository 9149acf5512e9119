# SPDX-License-Identifier: Apache-2.0
"""Nodes that start as in a StatefulSet find each other, also when all have new addresses."""

import json
import socket
import urllib.request

import pytest

from harness import DEADLINE, Client, Cluster, eventually, same
from support.seeds import SMALL, Seeded


class Pod(Seeded):
    """Its name is its host's, and its names come from a file that the test writes while it runs."""

    def command(self):
        prepare = """mount --bind "$1" /etc/hosts; mount --bind "$2" /etc/nsswitch.conf
                     hostname "$3"; shift 3; exec "$@\""""
        return ["unshare", "--mount", "--uts", "sh", "-ec", prepare, "-", self.cluster.path("hosts"),
                self.cluster.path("nsswitch"), self.name, self.binary, "node", "--data-dir", self.data,
                "--host", self.host, "--seeds", "headless", *SMALL, *self.cluster.flags]

    def get(self, path):
        opener = urllib.request.OpenerDirector()
        opener.add_handler(urllib.request.HTTPHandler())
        return opener.open(f"http://{self.host}:{self.http_port}{path}", timeout=DEADLINE).read().decode()

    def call(self, *words):
        return Client(connection=socket.create_connection((self.host, self.port), DEADLINE))(*words)


@pytest.fixture
def cluster():
    with Cluster(0) as cluster:
        yield cluster


@pytest.mark.needs("mounts", "hostname")
def test_pods_find_each_other_by_a_name_that_resolves_late_and_again_at_new_addresses(cluster):
    pods = [Pod(cluster, f"syncline-{number}") for number in range(3)]
    ports = pods[0].port, pods[0].http_port, pods[0].peer_port
    cluster.flags = ["--client-port", ports[0], "--http-port", ports[1], "--peer-port", ports[2], "--shards", 4,
                     "--bootstrap-expect", 2]
    cluster.env["RESOLV_MULTI"] = "on"
    cluster.write("nsswitch", "hosts: files\n")

    def publish(pods):
        # The file is written in place, because the pods have it mounted.
        with open(cluster.path("hosts"), "w") as hosts:
            hosts.write("".join(f"{pod.host} headless\n" for pod in pods))

    def schedule(network):
        publish([])
        for number, pod in enumerate(pods):
            pod.host, pod.port, pod.http_port = f"127.0.{network}.{number + 1}", *ports[:2]
            pod.start(wait=False)
        for pod in pods:
            eventually(f"{pod.name} lives", lambda: pod.get("/livez") == "ok\n")

    def settle():
        publish(pods)
        addresses = {pod.name: f"{pod.host}:{ports[2]}" for pod in pods}
        for pod in pods:
            eventually(f"{pod.name} is ready", lambda: pod.get("/readyz") == "ok\n")
            eventually(f"{pod.name} knows every address", lambda: addresses == {
                node["name"]: node["address"] for node in json.loads(pod.get("/v1/cluster"))["nodes"]})
        same(len({pod.cluster_id() for pod in pods}), 1)

    # Pods start all at once, and their service's name resolves late and to all of them.
    schedule(17)
    for pod in pods:
        eventually(f"{pod.name} waits for the name", lambda: "the name does not resolve" in pod.log())
    settle()
    same(pods[0].call("SET", "kept", "1"), "OK")

    # All pods come back at once with new addresses.
    for pod in pods:
        pod.kill()
    schedule(18)
    settle()
    same(pods[2].call("GET", "kept"), "1")
