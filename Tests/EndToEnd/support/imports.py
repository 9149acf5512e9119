# SPDX-License-Identifier: Apache-2.0
"""Runs `syncline cache import`, and interferes with it at an exact point."""

import contextlib
import json
import subprocess

from harness import DEADLINE, HOST, Cluster, run, spawn

from .client_relay import Relay
from .growth import begun


@contextlib.contextmanager
def target(*flags, shards=2):
    with Cluster(1, flags=["--shards", shards, "--cache-sealed", "sealed:", *flags]) as cluster:
        cluster.env["SYNCLINE_CACHE_KEYS_FILE"] = cluster.write("keys", "5a" * 32)
        cluster.start()
        begun(cluster)
        yield cluster[0]


def port_of(client):
    return client.socket.getpeername()[1]


def url(client, login=""):
    return f"redis://{login}{HOST}:{port_of(client)}"


def command(node, *words):
    return [node.binary, "cache", "import", *words, "--endpoint", node.endpoint]


def imported(node, *words, **options):
    done = run(*command(node, *words), **options)
    return done.stdout + done.stderr


def exported(node, *words, **options):
    done = run(node.binary, "cache", "export", *words, "--endpoint", node.endpoint, **options)
    return done.stdout + done.stderr


def report(node, *words, **options):
    return json.loads(run(*command(node, *words), "--output", "json", **options).stdout)


def disturbed(node, address, before, action, command=("cache", "import"), timeout=DEADLINE):
    """Imports through a relay, or runs another such command, and returns the status and the output.

    `action(process, relay)` runs once, before the first request that contains `before` reaches the node.
    """
    actions = [action]

    class Trap:
        def append(self, request):
            if before in request and actions:
                actions.pop()(process, relay)

    with contextlib.closing(Relay(node)) as relay:
        relay.requests = Trap()
        process = spawn(node.binary, *command, address, "--endpoint", relay.endpoint,
                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        printed = process.communicate(timeout=timeout)[0]
    assert not actions, printed
    return process.returncode, printed
