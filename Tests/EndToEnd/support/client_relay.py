# SPDX-License-Identifier: Apache-2.0
"""A relay in front of a node's client port, which loses or replaces answers."""

import contextlib
import socket
import threading

from harness import HOST, connect, free_port


class Relay:
    def __init__(self, node):
        self.node, self.listener = node, socket.create_server((HOST, port := free_port()))
        self.endpoint = f"{HOST}:{port}"
        self.is_cut, self.requests, self.sockets = False, [], []
        # For a command's name, what its next answer is replaced with. None closes the connection.
        self.spoiled = {}
        threading.Thread(target=self._accept, daemon=True).start()

    def count(self, command):
        return sum(command in request for request in self.requests)

    def break_connections(self, *sockets):
        for each in sockets or self.sockets.copy():
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)

    def close(self):
        self.break_connections(self.listener, *self.sockets)

    def _accept(self):
        with contextlib.suppress(OSError), self.listener:
            while True:
                near, far, replacements = self.listener.accept()[0], connect(self.node.port), []
                far.settimeout(None)
                self.sockets += near, far
                for way in (near, far, True), (far, near, False):
                    threading.Thread(target=self._copy, args=(*way, replacements), daemon=True).start()

    def _copy(self, source, target, is_request, replacements):
        with contextlib.suppress(OSError), source:
            while data := source.recv(1 << 20):
                if is_request:
                    replacements += [self.spoiled.pop(name) for name in list(self.spoiled) if name in data]
                    self.requests.append(data)
                elif replacements and (data := replacements.pop()) is None:
                    break
                if not self.is_cut:
                    target.sendall(data)
        self.break_connections(target)
