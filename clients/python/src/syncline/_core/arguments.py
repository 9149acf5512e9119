# SPDX-License-Identifier: Apache-2.0
"""The checks of arguments, with the server's bounds. No message repeats a value, which might be a secret."""

import math
from datetime import timedelta
from typing import Literal, get_args

Span = float | timedelta
Mode = Literal["exclusive", "update", "shared"]
MODES = get_args(Mode)


def data(name: str, value: object, most: float = math.inf, least: int = 0) -> bytes:
    if not isinstance(value, (str, bytes, bytearray, memoryview)):
        raise TypeError(f"{name} must be text or bytes.")
    encoded = value.encode() if isinstance(value, str) else bytes(value)
    if not least <= len(encoded) <= most:
        raise ValueError(f"{name} must have {least} to {most} bytes.")
    return encoded


def text(name: str, value: object, most: int = 512, least: int = 1, without: str = "") -> str:
    if not isinstance(value, str):
        raise TypeError(f"{name} must be text.")
    if without and without in value:
        raise ValueError(f"{name} must not contain '{without}'.")
    data(name, value, most, least)
    return value


def namespace(value: object) -> str:
    return text("namespace", value, 128, without="/")


def integer(name: str, value: object, least: int, most: int) -> int:
    if not isinstance(value, int) or isinstance(value, bool):
        raise TypeError(f"{name} must be an integer.")
    if not least <= value <= most:
        raise ValueError(f"{name} must be from {least} to {most}.")
    return value


def seconds(name: str, value: object, least: float, most: float) -> float:
    if isinstance(value, timedelta):
        value = value.total_seconds()
    if not isinstance(value, (int, float)) or isinstance(value, bool):
        raise TypeError(f"{name} must be a number of seconds or a timedelta.")
    if not least <= value <= most:
        raise ValueError(f"{name} must be from {least} to {most} seconds.")
    return value


def wait(value: object, name: str = "wait", least: float = 0) -> float:
    return math.inf if value is None else seconds(name, value, least, 604_800)


def mode(value: str) -> str:
    if value not in MODES:
        raise ValueError("mode must be 'exclusive', 'update' or 'shared'.")
    return value


def milliseconds(span: float) -> int:
    """Keeps a tiny span from becoming 0, which has a meaning of its own."""
    return max(round(span * 1_000), 1) if span > 0 else 0
