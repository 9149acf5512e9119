# SPDX-License-Identifier: Apache-2.0
"""The tests of a full disk share a small file system. They need root."""

import contextlib
import subprocess
import tempfile

from harness import spawn

HOLD = 'mount -t tmpfs -o size="$1" small "$0" && echo mounted && exec cat'


@contextlib.contextmanager
def small_disk(size=128 << 20):
    """Yields a folder on a file system of so many bytes.

    It is mounted only in the namespace of a process that dies with the test, so not even a killed test leaves it
    behind. Everybody else reaches it through that process's root.
    """
    with tempfile.TemporaryDirectory() as folder:
        with spawn("unshare", "--mount", "sh", "-c", HOLD, folder, size,
                   stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
            assert holder.stdout.readline() == b"mounted\n", "the small file system could not be mounted"
            yield f"/proc/{holder.pid}/root{folder}"


def fill(path):
    with open(path, "wb", buffering=0) as file, contextlib.suppress(OSError):
        while True:
            file.write(bytes(1 << 20))
