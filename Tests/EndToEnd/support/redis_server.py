# SPDX-License-Identifier: Apache-2.0
import contextlib
import subprocess
import unittest

import redis

from harness import HOST, ROOT, eventually, free_port, lacks, spawn

# The server whose answers count as right. The machine's own Redis may have mistakes that were mended since.
CONTROL = str(ROOT / ".build-tools/redis-8/bin/redis-server")


@contextlib.contextmanager
def redis_server(folder, password=None, settings="", program="redis-server"):
    """Runs a Redis whose password is in no argument, and yields its port and a client."""
    port = free_port()
    with spawn(program, "-", cwd=folder, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True) as process:
        try:
            process.stdin.write(f'bind {HOST}\nport {port}\nsave ""\nrequirepass "{password or ""}"\n{settings}\n')
            process.stdin.close()
            client = redis.Redis(HOST, port, password=password)
            eventually("Redis answers", client.ping)
            yield port, client
        finally:
            process.kill()


def control_server(folder, settings=""):
    """Runs a current Redis, as `redis_server` does."""
    if reason := lacks(CONTROL):
        # pytest takes this for a skip. The runs of libraries use this file too, and have no pytest.
        raise unittest.SkipTest(reason)
    return redis_server(folder, settings=settings, program=CONTROL)
