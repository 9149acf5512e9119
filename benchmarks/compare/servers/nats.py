# SPDX-License-Identifier: Apache-2.0
"""NATS is measured with JetStream, which is its durable part."""

import json
import re
import subprocess
import uuid
from typing import Any

from ..loads import BODY, PREFETCH, Load
from .base import HOST, BenchError, Connection, Server, free_ports

# JetStream does not answer while it elects a leader, so a request is given up early and sent again.
API_SECONDS = 3


class NATSConnection(Connection):
    """It subscribes to an inbox of its own, or to a subject that it shares with other consumers."""

    def __init__(self, port: int, subject: str = "") -> None:
        super().__init__(port)
        self.inbox = f"_INBOX.{uuid.uuid4().hex[:12]}"
        subscription = f"{subject} workers" if subject else self.inbox
        options = json.dumps({"verbose": False, "headers": True, "no_responders": True})
        self.socket.sendall(f"CONNECT {options}\r\nSUB {subscription} 1\r\nPING\r\n".encode())
        self.read_until(b"PONG")

    def read_until(self, word: bytes) -> bytes:
        """Returns the next line that begins with the word."""
        while not (line := self.read_line()).startswith(word):
            if line == b"PING":
                self.socket.sendall(b"PONG\r\n")
            elif not line.startswith(b"INFO"):
                raise BenchError(f"NATS refused a request: {line.decode()}")
        return line

    def request(self, subject: str, body: bytes) -> bytes:
        """Encodes a message that asks for an answer."""
        return f"PUB {subject} {self.inbox} {len(body)}\r\n".encode() + body + b"\r\n"


class NATS(Server):
    """NATS is a peer for queues."""

    name = "NATS"
    command = "nats-server"
    needed = "NATS 2.10 or later"
    protocol = "nats"
    kinds = {"publish", "deliver"}
    setup = ("Three nodes hold a JetStream work queue in files, with three replicas. "
             "The consumers share one durable push consumer, and their acks are not answered. "
             "The setting sync_interval is always, which is safer and slower than the default.")

    @classmethod
    def find(cls) -> str | None:
        """Passes over a version that cannot sync before it answers."""
        if not (program := super().find()):
            return None
        version = subprocess.run([program, "--version"], capture_output=True, text=True).stdout
        return None if re.search(r"v(1\.\d+|2\.\d)\.", version) else program

    def start(self) -> None:
        """Starts three nodes."""
        self.read_version()
        peers = [f"{HOST}:{port}" for port in free_ports(self.nodes)]
        for index, port in enumerate(self.ports):
            node = self.folder / f"node-{index}"
            settings = {
                "server_name": node.name, "listen": f"{HOST}:{port}",
                "jetstream": {"store_dir": node.name, "sync_interval": "always"},
                "cluster": {"name": "bench", "listen": peers[index], "routes": [f"nats://{peer}" for peer in peers]}}
            node.with_suffix(".conf").write_text(json.dumps(settings, indent=2))
            self.spawn(self.program, "--config", node.with_suffix(".conf"))
        self.api("STREAM.NAMES")

    def api(self, subject: str, node: int = 0, **fields: object) -> Any:
        """Returns the answer of JetStream's API."""
        def ask() -> Any:
            connection = NATSConnection(self.ports[node])
            connection.socket.settimeout(API_SECONDS)
            body = json.dumps(fields).encode() if fields else b""
            connection.socket.sendall(connection.request(f"$JS.API.{subject}", body))
            answer = json.loads(connection.read(int(connection.read_until(b"MSG").split()[-1])))
            # An earlier attempt may have deleted the stream.
            if "error" in answer and not ("DELETE" in subject and answer["error"]["code"] == 404):
                raise BenchError(f"NATS refused {subject}: {answer['error']}")
            return answer

        return self.retry(ask)

    def prepare(self, load: Load, name: str) -> list[NATSConnection]:
        """Makes the stream and its consumer."""
        self.api(f"STREAM.CREATE.{name}", name=name, retention="workqueue", storage="file", num_replicas=self.nodes)
        ports = self.spread(load)
        producers = [NATSConnection(port) for port in ports[:load.clients]]
        consumers = [NATSConnection(port, f"deliver.{name}") for port in ports[load.clients:]]
        for producer in producers:
            producer.requests = [producer.request(name, BODY)]
        if consumers:
            self.api(f"CONSUMER.DURABLE.CREATE.{name}.workers", stream_name=name, config={
                "durable_name": "workers", "deliver_subject": f"deliver.{name}", "deliver_group": "workers",
                "ack_policy": "explicit", "max_ack_pending": PREFETCH * load.consumers})
        # A node that has not heard of the stream's leader would refuse the first publishes.
        for node in range(self.nodes):
            self.api(f"STREAM.INFO.{name}", node)
        return producers + consumers

    def remove_queue(self, name: str) -> int:
        """Deletes the stream."""
        length = self.api(f"STREAM.INFO.{name}")["state"]["messages"]
        self.api(f"STREAM.DELETE.{name}")
        return length
