# SPDX-License-Identifier: Apache-2.0
"""Fenced locks, semaphores, elections and work queues of a Syncline cluster. `syncline.asyncio` has them for tasks."""

from ._core.errors import AccessError, Deadlock, Error, LockLost, NotAcquired, OutcomeUnknown, Refused, Unavailable
from ._core.lease import State
from ._core.locks import Leader
from ._core.messages import Message, Reject
from ._threaded import Client, Grant, Queue, Session, Worker

__all__ = [
    "AccessError", "Client", "Deadlock", "Error", "Grant", "Leader", "LockLost", "Message", "NotAcquired",
    "OutcomeUnknown", "Queue", "Refused", "Reject", "Session", "State", "Unavailable", "Worker",
]
