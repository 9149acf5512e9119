# SPDX-License-Identifier: Apache-2.0
"""Fenced locks, semaphores, elections and work queues of a Syncline cluster. `syncline.asyncio` has them for tasks."""

from ._base import Leader
from ._core.errors import (
    AccessError,
    Deadlock,
    Duplicate,
    Error,
    LeaseLost,
    LockLost,
    NotAcquired,
    OutcomeUnknown,
    Refused,
    Unavailable,
)
from ._core.lease import State
from ._core.messages import Message, Reject
from ._threaded import Client, Grant, Lock, Queue, Session, Worker

__version__ = "0.15.0"

__all__ = [
    "AccessError", "Client", "Deadlock", "Duplicate", "Error", "Grant", "Leader", "LeaseLost", "Lock", "LockLost",
    "Message", "NotAcquired", "OutcomeUnknown", "Queue", "Refused", "Reject", "Session", "State", "Unavailable",
    "Worker",
]
