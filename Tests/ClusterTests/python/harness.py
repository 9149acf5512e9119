# SPDX-License-Identifier: Apache-2.0
"""Scripts that test real nodes share this cluster, its clients and a load. It needs redis-py.

A script is run as `python -B SCRIPT PROGRAM`, or from a Swift test with `try runScript("SCRIPT")`:

    with Cluster(3, flags=["--reload-ms", 50]) as cluster:
        cluster.use_admin_token()
        cluster.start()
        with Load(cluster):
            cluster[0].restart()
        same(cluster[1].http("GET", "/status", token=None).status, 401)

Every client uses the cluster's `ca` and `token` unless it is given its own; None means no TLS or no token.
After a failure, the nodes' whole logs are copied to the folder that the variable KEEP_LOGS names.
"""

import collections
import contextlib
import http.client
import itertools
import json
import os
import random
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from nodes import Client

HOST = "127.0.0.1"
DEADLINE = 30
_ports = iter(random.sample(range(10_000, 29_000), 2_000))


def free_port():
    """The port lies below those of outgoing connections, so none of them takes it while its node restarts."""
    for port in _ports:
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind((HOST, port))
            return port
    raise AssertionError("no port is free")


def same(actual, expected):
    assert actual == expected, f"expected {expected!r}, but got {actual!r}"


def eventually(what, condition, within=DEADLINE):
    """Returns the first true result of `condition()`. A failed connection or command counts as false."""
    deadline = time.monotonic() + within
    while True:
        try:
            if last := condition():
                return last
        except (OSError, redis.RedisError, http.client.HTTPException) as error:
            last = error
        assert time.monotonic() < deadline, f"this did not hold within {within} s: {what} (last result: {last!r})"
        time.sleep(0.02)


def replace(path, content):
    """Writes text or bytes so that a reader sees the old file or the whole new one, and returns the path."""
    with open(f"{path}.new", "wb") as file:
        file.write(content if isinstance(content, bytes) else content.encode())
    os.replace(f"{path}.new", path)
    return path


def environment(own):
    """A node refuses variables that it does not know, so those of the test run are left out."""
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("SYNCLINE")}
    return inherited | {name: str(value) for name, value in own.items() if value is not None}


def spawn(*words, env={}, **options):
    """Starts a process that is killed when the calling thread ends, even if the script itself is killed."""
    return subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *map(str, words)], env=environment(env), **options)


def run(*words, env={}, input="", status=0, **options):
    """Runs a command, which must end with `status` unless that is None. The result has `stdout` and `stderr`."""
    done = subprocess.run(list(map(str, words)), env=environment(env), input=input, capture_output=True,
                          errors="replace", timeout=DEADLINE, **options)
    assert status in (None, done.returncode), f"{words} ended with {done.returncode}:\n{done.stdout}{done.stderr}"
    return done


class Answer(collections.namedtuple("Answer", "status headers text")):
    @property
    def json(self):
        return json.loads(self.text)


class Node:
    """Its `binary`, `flags` and `env` may change between starts. The last two add to those of the cluster."""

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
        with open(self.log_path, "ab") as log:
            self.process = spawn(*self.command(), env=self.cluster.env | self.env, stdout=log, stderr=log)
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


def connect(port, ca=None):
    plain = socket.create_connection((HOST, port), DEADLINE)
    plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return ssl.create_default_context(cafile=ca).wrap_socket(plain, server_hostname=HOST) if ca else plain


class Cluster(list):
    """This is a list of nodes, which `start` starts. Its end kills them, and a failure shows their logs."""

    def __init__(self, count=3, binary=None, flags=(), env={}, ca=None, token=None, seeded=False):
        self.binary = os.path.abspath(binary or sys.argv[1])
        self.flags, self.env, self.ca, self.token = list(flags), dict(env), ca, token
        self.folder = tempfile.mkdtemp(prefix="syncline-")
        self._names = (f"node-{number}" for number in itertools.count())
        super().__init__(Node(self, next(self._names), seeded) for _ in range(count))
        for node in self if seeded else []:
            node.flags += ["--bootstrap-expect", count]

    def add(self):
        """Returns a further node, which finds the others by `seeds` when it is started."""
        self.append(Node(self, next(self._names), seeded=True))
        return self[-1]

    def path(self, name):
        return os.path.join(self.folder, name)

    def write(self, name, content):
        return replace(self.path(name), content)

    def use_admin_token(self):
        self.token = os.urandom(32).hex()
        self.env["SYNCLINE_ADMIN_TOKEN_FILE"] = self.write("admin-token", self.token)

    def start(self):
        for node in self:
            node.start(wait=False)
        for node in self:
            node.wait_ready()

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        died = [node.name for node in self if node.in_service and node.process.poll() is not None]
        for node in self:
            if failure or died:
                print(f"── {node.name}", *node.log().splitlines()[-25:], sep="\n", file=sys.stderr)
        for node in self:
            if node.process:
                node.kill()
        if (failure or died) and (kept := os.environ.get("KEEP_LOGS")):
            shutil.copytree(self.folder, kept, dirs_exist_ok=True,
                            ignore=lambda _, names: [name for name in names if not name.endswith(".log")])
        shutil.rmtree(self.folder)
        assert not died, f"these nodes ended by themselves: {died}"


class Load:
    """Writes and reads keys and keeps a lock, at each node in turn. Its end fails if a command did.

    It connects anew for each round, so it follows changes of the cluster's `ca` and `token`, or of its own `access`.
    """

    def __init__(self, cluster, prefix="load:", **access):
        self.cluster, self.prefix, self.access = cluster, prefix, access
        self.failures, self.rounds = [], 0
        self._ended, self._thread = threading.Event(), threading.Thread(target=self._work, daemon=True)

    def __enter__(self):
        client = self._client()
        self.session = f"load-{random.getrandbits(32)}"
        client.must("SESSION.OPEN", "ID", self.session, "TTL", 10_000)
        self.fence = client.must("LOCK.ACQUIRE", self.session, "SESSION", self.session)
        self._thread.start()
        return self

    def advance(self):
        """Waits until every node in service has had a whole round, so that no old token is still in use."""
        goal = self.rounds + len(self.cluster) + 1
        eventually("the load goes on", lambda: self.rounds >= goal)

    def __exit__(self, failure, *_):
        if not failure:
            self.advance()
        self._ended.set()
        self._thread.join()
        assert not self.failures, f"{len(self.failures)} of {self.rounds} rounds failed: {self.failures[:5]}"
        if not failure:
            self._client().must("SESSION.CLOSE", self.session)

    def _client(self):
        return next(node for node in self.cluster if node.in_service).resp(**self.access)

    def _work(self):
        while not self._ended.wait(0.02):
            for node in (node for node in self.cluster if node.in_service):
                with node.busy:
                    if node.in_service:
                        self._round(node)

    def _round(self, node):
        key, value = f"{self.prefix}{self.rounds % 16}", f"value {self.rounds}"
        try:
            client = node.resp(**self.access)
            client.must("SET", key, value)
            same(client("GET", key), value)
            client.must("SESSION.RENEW", self.session)
            same(client("LOCK.CHECK", self.session, "TOKEN", self.fence), 1)
        except Exception as error:
            self.failures.append(f"{node.name}: {error!r}")
        self.rounds += 1
