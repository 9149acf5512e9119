# SPDX-License-Identifier: Apache-2.0
"""The nodes behind a client's addresses."""

import contextlib
import re
import secrets
import socket
from collections.abc import Sequence
from typing import Any, NamedTuple

from .threads import try_spawn
from .waits import Signal, now

# The seconds between two look-ups of a name, and after which one that has not ended is repeated.
PAUSE = 1
LONGEST_LOOK_UP = 60


class Address(NamedTuple):
    host: str
    port: int


class Node(NamedTuple):
    address: Address
    family: int
    target: tuple[Any, ...]

    def __str__(self) -> str:
        host, port = self.address
        return f"{host}:{port}" + ("" if self.target[0] == host else f" ({self.target[0]})")


class Names:
    """Look-ups run on threads of their own, and the last result stays in use while they hang or fail."""

    def __init__(self, addresses: Sequence[Address], spreads: bool) -> None:
        self._salt = secrets.token_hex(8) if spreads else ""
        self._found: dict[Address, list[Node]] = {}
        for address in addresses:
            is_numeric = re.fullmatch(r"[\d.]+|[^%]*:[^%]*", address.host)
            family = socket.AF_INET6 if ":" in address.host else socket.AF_INET
            self._found[address] = [Node(address, family, tuple(address))] if is_numeric else []
        self._due = {address: 0.0 for address, nodes in self._found.items() if not nodes}
        self._tried = {address: Signal() for address in self._due}

    @property
    def nodes(self) -> list[Node]:
        """The known nodes, in the order in which this client tries them."""
        nodes = list(dict.fromkeys(node for found in self._found.values() for node in found))
        return sorted(nodes, key=lambda node: hash(f"{self._salt}{node!r}")) if self._salt else nodes

    async def first(self, timeout: float) -> Node | None:
        self.refresh()
        end = now() + timeout
        for tried in self._tried.values():
            await tried.wait(end - now())
        return next(iter(self.nodes), None)

    def refresh(self) -> None:
        for address, due in self._due.items():
            if due <= now():
                self._due[address] = now() + PAUSE
                try_spawn(self._look_up(address))

    async def _look_up(self, address: Address) -> None:
        self._due[address] = now() + LONGEST_LOOK_UP
        with contextlib.suppress(OSError):
            found = socket.getaddrinfo(address.host, address.port, type=socket.SOCK_STREAM)
            self._found[address] = [Node(address, family, target) for family, _, _, _, target in found]
        self._due[address] = now() + PAUSE
        self._tried[address].set()
