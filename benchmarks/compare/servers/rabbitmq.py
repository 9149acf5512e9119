# SPDX-License-Identifier: Apache-2.0
"""RabbitMQ is measured with a quorum queue, over AMQP 0-9-1."""

import os
import re
import secrets
import struct
from pathlib import Path

from ..loads import BODY, PREFETCH, Load
from .base import HOST, TOOLS, BenchError, Connection, Server, free_ports

METHOD_FRAME, HEADER_FRAME, BODY_FRAME = 1, 2, 3
# A method is named by its class and its number. Its answer usually has the next number.
CONNECTION, BASIC = 10, 60
START, START_OK, TUNE, TUNE_OK, OPEN = ((CONNECTION, number) for number in (10, 11, 30, 31, 40))
CHANNEL_OPEN, QUEUE_DECLARE, QUEUE_DELETE, CONFIRM_SELECT = (20, 10), (50, 10), (50, 40), (85, 10)
QOS, CONSUME, PUBLISH = (BASIC, 10), (BASIC, 20), (BASIC, 40)
RESERVED, NO_FLAGS, DURABLE, EMPTY_TABLE = b"\0\0", b"\0", b"\2", b"\0\0\0\0"
HAS_DELIVERY_MODE, PERSISTENT = 0x1000, 2


def short(text: str) -> bytes:
    """Encodes a short string."""
    return bytes([len(text)]) + text.encode()


def long(data: bytes) -> bytes:
    """Encodes a long string or a table."""
    return struct.pack(">I", len(data)) + data


def frame(kind: int, payload: bytes, channel: int = 1) -> bytes:
    """Encodes a frame."""
    return struct.pack(">BH", kind, channel) + long(payload) + b"\xce"


def method(name: tuple[int, int], *fields: bytes) -> bytes:
    """Encodes a method."""
    return frame(METHOD_FRAME, struct.pack(">HH", *name) + b"".join(fields), channel=0 if name[0] == CONNECTION else 1)


class AMQPConnection(Connection):
    """It logs in as the guest of a fresh node, and opens one channel."""

    def __init__(self, port: int) -> None:
        super().__init__(port)
        self.greeting = self.exchange(b"AMQP\0\0\x09\x01", START)
        login = method(START_OK, EMPTY_TABLE, short("PLAIN"), long(b"\0guest\0guest"), short("en_US"))
        channels, frame_bytes, _ = struct.unpack(">HIH", self.exchange(login, TUNE))
        self.socket.sendall(method(TUNE_OK, struct.pack(">HIH", channels, frame_bytes, 0)))
        self.call(OPEN, short("/"), RESERVED)
        self.call(CHANNEL_OPEN, short(""))

    def exchange(self, request: bytes, expected: tuple[int, int]) -> bytes:
        """Sends bytes, and returns the fields of the method that must follow."""
        self.socket.sendall(request)
        payload = self.read(struct.unpack(">3xI", self.read(7))[0] + 1)[:-1]
        if not payload.startswith(struct.pack(">HH", *expected)):
            raise BenchError(f"RabbitMQ refused a request: {payload!r}")
        return payload[4:]

    def call(self, name: tuple[int, int], *fields: bytes) -> bytes:
        """Returns the fields of a method's answer."""
        return self.exchange(method(name, *fields), (name[0], name[1] + 1))


class RabbitMQ(Server):
    """RabbitMQ is a peer for queues."""

    name = "RabbitMQ"
    command = "rabbitmq-server"
    # These avoid the wrappers that packages put on the path, which change to the installation's user and folders.
    folders = [TOOLS / "rabbitmq/lib/rabbitmq/sbin", Path("/usr/lib/rabbitmq/bin")]
    protocol = "amqp"
    kinds = {"publish", "deliver"}
    setup = ("Three nodes hold a quorum queue, and a majority syncs each message before its publisher confirm. "
             "Acks of consumers are not answered. Erlang's busy waiting is off, because the nodes share their cores.")

    def start(self) -> None:
        """Starts three nodes, with a port mapper of their own."""
        mapper_port, *peer_ports = free_ports(1 + self.nodes)
        names = [f"node-{index}@localhost" for index in range(self.nodes)]
        settings = ["cluster_formation.peer_discovery_backend = classic_config", "log.console.level = warning"]
        (self.folder / ".erlang.cookie").touch(0o600)
        (self.folder / ".erlang.cookie").write_text(secrets.token_hex())
        paths = {"CONFIG_FILE": "rabbitmq.conf", "CONFIG_FILES": "conf.d", "ADVANCED_CONFIG_FILE": "advanced.config",
                 "CONF_ENV_FILE": "env.conf", "ENABLED_PLUGINS_FILE": "plugins", "MNESIA_BASE": "data", "LOG_BASE": ""}
        self.environment |= {f"RABBITMQ_{name}": str(self.folder / path) for name, path in paths.items()}
        self.environment |= {
            "ERL_EPMD_PORT": str(mapper_port), "ERL_EPMD_ADDRESS": HOST, "RABBITMQ_LOGS": "-",
            "ERL_FLAGS": "+sbwt none +sbwtdcpu none +sbwtdio none -kernel inet_dist_use_interface {127,0,0,1}"}
        if Path(self.program).is_relative_to(TOOLS):
            self.environment["PATH"] = os.pathsep.join([str(TOOLS / "rabbitmq/bin"), *os.get_exec_path()])
        self.spawn("epmd")
        self.retry(lambda: Connection(mapper_port))
        # Nodes that start at the same time may each form a cluster of their own.
        for name, port, peer_port in zip(names, self.ports, peer_ports):
            # A node would wait minutes for those of its list that do not run yet.
            settings.append(f"cluster_formation.classic_config.nodes.{port} = {name}")
            (self.folder / "rabbitmq.conf").write_text("\n".join(settings) + "\n")
            self.spawn(self.program, RABBITMQ_NODENAME=name, RABBITMQ_NODE_IP_ADDRESS=HOST, RABBITMQ_NODE_PORT=port,
                       RABBITMQ_DIST_PORT=peer_port)
            greeting = self.retry(lambda: AMQPConnection(port)).greeting
        self.run(Path(self.program).with_name("rabbitmqctl"), "--node", names[0], "await_online_nodes", self.nodes)
        self.version = re.search(rb"\x07versionS....([\d.]+)", greeting, re.DOTALL)[1].decode()

    def prepare(self, load: Load, name: str) -> list[AMQPConnection]:
        """Declares the queue, and turns on confirms for the producers."""
        connections = [AMQPConnection(port) for port in self.spread(load)]
        arguments = long(short("x-queue-type") + b"S" + long(b"quorum"))
        # A node that has not heard of the queue would confirm messages and drop them.
        for connection in connections[:self.nodes]:
            connection.call(QUEUE_DECLARE, RESERVED, short(name), DURABLE, arguments)
        header = struct.pack(">HHQHB", BASIC, 0, len(BODY), HAS_DELIVERY_MODE, PERSISTENT)
        for producer in connections[:load.clients]:
            producer.call(CONFIRM_SELECT, NO_FLAGS)
            producer.requests = [method(PUBLISH, RESERVED, short(""), short(name), NO_FLAGS)
                                 + frame(HEADER_FRAME, header) + frame(BODY_FRAME, BODY)]
        for consumer in connections[load.clients:]:
            consumer.call(QOS, struct.pack(">IH", 0, PREFETCH), NO_FLAGS)
            consumer.call(CONSUME, RESERVED, short(name), short("worker"), NO_FLAGS, EMPTY_TABLE)
        return connections

    def remove_queue(self, name: str) -> int:
        """Deletes the queue."""
        return int.from_bytes(AMQPConnection(self.ports[0]).call(QUEUE_DELETE, RESERVED, short(name), NO_FLAGS), "big")
