# SPDX-License-Identifier: Apache-2.0
"""The scripts share a bare client, and nodes of any version of the program. This needs Python 3 alone."""

import contextlib
import os
import signal
import socket
import subprocess
import time


class Refusal(str):
    """An error reply, as text: noted states hold it, and compare it."""


class Client:
    """Speaks RESP2, and reads the maps of RESP3 as flat lists. Text comes back as Latin-1, so that any bytes do."""

    def __init__(self, port=None, timeout=10, connection=None):
        self.socket = connection or socket.create_connection(("127.0.0.1", port), timeout)
        self.input = self.socket.makefile("rb")

    def __call__(self, *words):
        self.send(*words)
        return self.reply()

    def send(self, *words):
        words = [word if isinstance(word, bytes) else str(word).encode() for word in words]
        frames = [b"$%d\r\n%s\r\n" % (len(word), word) for word in words]
        self.socket.sendall(b"*%d\r\n" % len(words) + b"".join(frames))

    def must(self, *words):
        answer = self(*words)
        if isinstance(answer, Refusal):
            raise AssertionError(f"{words[0]} was refused: {answer}")
        return answer

    def reply(self):
        line = self.input.readline()
        if not line:
            raise ConnectionError("the node closed the connection")
        kind, rest = line[:1], line[1:-2]
        if kind == b"+":
            return rest.decode()
        if kind == b"-":
            return Refusal(rest.decode())
        if kind == b"_":
            return None
        count = int(rest)
        if kind == b":":
            return count
        if count < 0:
            return None
        if kind == b"$":
            return self.input.read(count + 2)[:-2].decode("latin-1")
        return [self.reply() for _ in range(2 * count if kind == b"%" else count)]


def fields(flat):
    """A flat list of names and values as a dictionary."""
    return dict(zip(flat[::2], flat[1::2]))


def free_ports(count):
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.socket()) for _ in range(count)]
        for each in sockets:
            each.bind(("127.0.0.1", 0))
        return [each.getsockname()[1] for each in sockets]


@contextlib.contextmanager
def running(binary, folder, names, settings):
    """Nodes that serve, with data and logs under the folder; killed at the end. Yields their client and HTTP ports."""
    ports = free_ports(2 * len(names))
    clients, web = ports[:len(names)], ports[len(names):]
    environment = {name: value for name, value in os.environ.items() if not name.startswith("SYNCLINE")}
    processes = []
    try:
        for name, client, http in zip(names, clients, web):
            with open(f"{folder}/{name}.out", "ab") as log:
                processes.append(subprocess.Popen(
                    [binary, "node", "--node-id", name, "--client-port", str(client), "--http-port", str(http),
                     "--data-dir", f"{folder}/{name}", *settings],
                    stdout=log, stderr=log, env=environment))
        wait_until_served(clients[0], processes, [f"{folder}/{name}.out" for name in names])
        yield clients, web
    finally:
        for process in processes:
            process.send_signal(signal.SIGKILL)
            process.wait()


def wait_until_served(port, processes, logs):
    deadline = time.monotonic() + 60
    answer = "no connection"
    while answer != "OK":
        if time.monotonic() > deadline or any(process.poll() is not None for process in processes):
            tails = [f"── {log}\n{open(log, errors='replace').read()[-1000:]}" for log in logs]
            raise SystemExit("\n".join([f"the nodes do not serve: {answer}", *tails]))
        time.sleep(0.1)
        with contextlib.suppress(OSError):
            answer = Client(port)("SET", "probe", "1")
