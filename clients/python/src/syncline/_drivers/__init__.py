# SPDX-License-Identifier: Apache-2.0
"""What both drivers take from the process."""

import os
import secrets
import ssl
import sys
import time

from .._core.driver import Address
from .._core.errors import AccessError
from .._settings import Settings


class BaseDriver:
    def __init__(self, settings: Settings) -> None:
        self._settings, self._pid = settings, os.getpid()

    @property
    def is_inherited(self) -> bool:
        return os.getpid() != self._pid

    def now(self) -> float:
        # These two count the time in which the machine sleeps, as the cluster does.
        if sys.platform == "linux":
            return time.clock_gettime(time.CLOCK_BOOTTIME)
        elif sys.platform == "darwin":
            return time.clock_gettime(time.CLOCK_MONOTONIC)
        else:
            return time.monotonic()

    def new_id(self) -> str:
        return secrets.token_hex(12)

    def token(self) -> str | None:
        return self._settings.token()


def refused(address: Address, error: ssl.SSLCertVerificationError) -> AccessError:
    return AccessError(f"The certificate of {address} was refused ({error.verify_message}).")
