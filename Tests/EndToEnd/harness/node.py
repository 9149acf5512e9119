# SPDX-License-Identifier: Apache-2.0
"""One `syncline node` process, and the ways to ask it."""

import collections
import contextlib
import http.client
import json
import os
import signal
import subprocess
import threading

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from .client import Client, connect
from .ports import HOST, free_port
from .processes import spawn
from .waiting import DEADLINE, eventually, same


class Answer(collections.namedtuple("Answer", "status headers text")):
    @property
    def json(self):
        return json.loads(self.text)


class Node:
    """Its `binary`, `flags` and `env` may change between starts. The last two add to those of the cluster."""

    # The settings of every node, unless its cluster or the node itself has others.
    default_env = {}

    def __init__(self, cluster, name, seeded):
        self.cluster, self.name, self.seeded = cluster, name, seeded
        self.binary, self.flags, self.env = cluster.binary, [], {}
        self.port, self.http_port, self.peer_port = free_port(), free_port(), free_port()
        # Peers dial this port instead if a relay stands in front of the node.
        self.announced_port = None
        self.endpoint = f"{HOST}:{self.port}"
        self.data, self.log_path = cluster.path(name), cluster.write(f"{name}.log", "")
        self.process = None
        # The load holds this during a command, and leaves a node alone that is not in service.
        self.busy, self.in_service = threading.Lock(), False

    def command(self):
        addresses = {node: f"{HOST}:{node.announced_port or node.peer_port}" for node in self.cluster}
        peers = ",".join(f"{node.name}={address}" for node, address in addresses.items() if not node.seeded)
        others = ["--seeds", ",".join(addresses.values())] if self.seeded else ["--peers", peers]
        return [self.binary, "node", "--node-id", self.name, "--client-port", self.port, "--http-port", self.http_port,
                "--peer-port", self.peer_port, "--data-dir", self.data, *others, *self.cluster.flags, *self.flags]

    def start(self, wait=True):
        env = self.default_env | self.cluster.env | self.env
        with open(self.log_path, "ab") as log:
            self.process = spawn(*self.command(), env=env, stdout=log, stderr=log)
        if wait:
            self.wait_ready()

    def wait_ready(self, **access):
        def ready():
            assert self.process.poll() is None, f"{self.name} ended with {self.process.returncode}"
            return self.http("GET", "/readyz", token=None, **access).status == 200

        eventually(f"{self.name} is ready", ready)
        self.in_service = True

    def stop(self):
        same(self._end(subprocess.Popen.terminate), 0)

    def kill(self):
        self._end(subprocess.Popen.kill)

    def pause(self):
        """Returns when all threads have stopped. Until then the node may still answer."""
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def restart(self):
        self.stop()
        self.start()

    def _end(self, send_signal):
        self.in_service = False
        with self.busy:
            send_signal(self.process)
        return self.process.wait(DEADLINE)

    def log(self):
        with open(self.log_path, errors="replace") as file:
            return file.read()

    def _access(self, ca=..., token=...):
        return self.cluster.ca if ca is ... else ca, self.cluster.token if token is ... else token

    def request(self, method, path, body=None, headers={}, **access):
        """Sends a request and returns its connection, for waits and streams. A dictionary is sent as JSON."""
        ca, token = self._access(**access)
        connection = http.client.HTTPConnection(HOST, self.http_port)
        connection.sock = connect(self.http_port, ca)
        own = {"Authorization": f"Bearer {token}"} if token else {}
        if isinstance(body, dict):
            body, own["Content-Type"] = json.dumps(body), "application/json"
        connection.request(method, path, body, own | headers)
        return connection

    def http(self, *request, **options):
        with contextlib.closing(self.request(*request, **options)) as connection:
            response = connection.getresponse()
            return Answer(response.status, response.headers, response.read().decode(errors="replace"))

    def create_token(self, name, *grants, **fields):
        answer = self.http("POST", "/v1/tokens", {"name": name, "grants": grants, **fields})
        assert answer.status == 201, answer.text
        return answer.json["token"]

    def redis(self, ca=..., token=..., **options):
        """Returns a client of redis-py that never tries again, so that it hides no failure."""
        ca, token = self._access(ca, token)
        usual = {"protocol": 2, "decode_responses": True, "socket_timeout": DEADLINE, "retry": Retry(NoBackoff(), 0)}
        return redis.Redis(HOST, self.port, password=token, ssl=bool(ca), ssl_ca_certs=ca, **usual | options)

    def resp(self, **access):
        """Returns one bare connection, which gives errors as their exact text: `node.resp()("GET", "k")`."""
        ca, token = self._access(**access)
        client = Client(connection=connect(self.port, ca))
        if token:
            client.must("AUTH", token)
        return client
