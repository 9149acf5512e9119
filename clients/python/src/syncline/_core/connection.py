# SPDX-License-Identifier: Apache-2.0
"""One connection in the Redis protocol, version 3."""

import re
from collections.abc import Sequence
from typing import Any

from .._io.names import Node
from .._io.streams import Broken, Stream
from .._io.waits import T, now
from .errors import from_answer

Command = Sequence[str | bytes | int]
MAX_ANSWER_BYTES, MAX_LINE_BYTES, MAX_DEPTH = 128 << 20, 1 << 20, 16
# About the memory that an element takes beside its bytes.
ELEMENT_BYTES = 64
INTEGER = re.compile(rb"-?\d{1,20}")
DECIMAL = re.compile(rb"-?(\d+(\.\d+)?([eE][-+]?\d+)?|inf|nan)")
MALFORMED = "its answer was malformed or too large"


def expect(kind: type[T], answer: object) -> T:
    if not isinstance(answer, kind):
        raise Broken(MALFORMED)
    return answer


def number(answer: object) -> int:
    return expect(int, answer)


def string(answer: object) -> str:
    return expect(bytes, answer).decode(errors="replace")


def field(answer: object, name: str) -> object:
    return expect(dict, answer).get(name)


def record(answer: object) -> dict[str, Any]:
    """Returns a map whose strings are text."""
    def plain(value: object) -> object:
        return string(value) if isinstance(value, bytes) else record(value) if isinstance(value, dict) else value

    return {name: plain(value) for name, value in expect(dict, answer).items()}


class Connection:
    """A malformed or oversized answer raises `Broken`, and an error reply is returned."""

    def __init__(self, node: Node, stream: Stream) -> None:
        self.node = node
        self.last_used = now()
        self.close = stream.close
        self._stream = stream
        self._input = bytearray()
        self._deadline, self._room = 0.0, 0

    async def send(self, commands: Sequence[Command], timeout: float) -> None:
        self.last_used = now()
        parts = []
        for command in commands:
            parts.append(b"*%d\r\n" % len(command))
            for word in command:
                if not isinstance(word, bytes):
                    word = word.encode() if isinstance(word, str) else b"%d" % word
                parts.append(b"$%d\r\n%b\r\n" % (len(word), word))
        await self._stream.send(b"".join(parts), timeout)

    async def has_input(self, timeout: float) -> bool:
        """The end of the connection counts too."""
        try:
            return bool(self._input) or await self._receive(timeout)
        except Broken:
            return True

    async def read(self, timeout: float) -> Any:
        self._deadline, self._room = now() + timeout, MAX_ANSWER_BYTES
        return await self._element(0)

    async def _receive(self, timeout: float) -> bool:
        data = await self._stream.receive(timeout)
        if data == b"":
            raise Broken("the connection was closed")
        self._input += data or b""
        return data is not None

    async def _fill(self) -> None:
        if not await self._receive(max(self._deadline - now(), 0)):
            raise Broken("timed out")

    async def _take(self, count: int) -> bytes:
        self._room -= count + ELEMENT_BYTES
        if self._room < 0:
            raise Broken(MALFORMED)
        while len(self._input) < count + 2:
            await self._fill()
        if not self._input.startswith(b"\r\n", count):
            raise Broken(MALFORMED)
        taken = bytes(self._input[:count])
        del self._input[:count + 2]
        return taken

    async def _element(self, depth: int) -> Any:
        while (end := self._input.find(b"\r\n")) < 0:
            if len(self._input) > MAX_LINE_BYTES:
                raise Broken(MALFORMED)
            await self._fill()
        line = await self._take(end)
        kind, rest = line[:1], line[1:]
        match kind:
            case b":" if INTEGER.fullmatch(rest):
                return int(rest)
            case b"_":
                return None
            case b"+":
                return rest
            case b"-":
                return from_answer(string(rest))
            case b"," if DECIMAL.fullmatch(rest):
                return float(rest)
            case b"#":
                return rest == b"t"
        if not INTEGER.fullmatch(rest) or not 0 <= (count := int(rest)) <= self._room or depth > MAX_DEPTH:
            raise Broken(MALFORMED)
        match kind:
            case b"$":
                return await self._take(count)
            case b"=":
                return (await self._take(count))[len("txt:"):]
            case b"*" | b"~":
                return [await self._element(depth + 1) for _ in range(count)]
            case b"%":
                return {string(await self._element(depth + 1)): await self._element(depth + 1) for _ in range(count)}
        raise Broken(MALFORMED)
