# SPDX-License-Identifier: Apache-2.0
"""The errors that a request can end with."""


class Error(Exception):
    """The base of all errors but those for bad arguments."""


class Unavailable(Error):
    """No node served the request in time, and nothing was done."""


class OutcomeUnknown(Error):
    """The request was sent, and may or may not have been carried out."""


class AccessError(Error):
    """A token, a grant or a certificate is missing or was refused."""


class NotAcquired(Error):
    """The wait ran out."""


class LockLost(Error):
    """The session has ended or the lock was broken, so others may hold it."""


class LeaseLost(Error):
    """The delivery of a message has ended, so another worker may have it."""


class Duplicate(Error):
    """A message was not stored, because it was taken for an earlier one."""

    @property
    def id(self) -> str:
        """The id of the earlier message."""
        return str(self.args[0])

    def __str__(self) -> str:
        return f"The message was not stored, because it is a duplicate of message {self.id}."


class Refused(Error):
    """The cluster answered with an error."""

    @property
    def code(self) -> str:
        """The first word of the answer, such as `FULL` or `FENCED`."""
        return str(self).partition(" ")[0]


class Deadlock(Refused):
    """The wait would never have ended. The session keeps its other locks."""

    @property
    def cycle(self) -> list[str]:
        """The waits of the cycle, each like `SESSION (LABEL) waits for NAME MODE`."""
        return str(self).partition(": ")[2].split(" → ")[:-1]


UNANSWERED = Unavailable, OutcomeUnknown


def from_answer(text: str) -> Error:
    match text.partition(" ")[0]:
        # After NOAUTH a new connection logs in again, since the token may have been replaced or its grants changed.
        case "UNAVAILABLE" | "BUSY" | "LOADING" | "NOTREADY" | "NOTSERVED" | "RATELIMITED" | "NOAUTH":
            return Unavailable(text)
        case "UNKNOWN" | "PARTLYDONE":
            return OutcomeUnknown(text)
        case "NOPERM":
            return AccessError(text)
        case "DEADLOCK":
            return Deadlock(text)
    return Refused(text)


def has_code(error: object, *codes: str) -> bool:
    return isinstance(error, Refused) and error.code in codes
