# SPDX-License-Identifier: Apache-2.0
import contextlib
import subprocess

import redis

from harness import HOST, eventually, free_port, spawn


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
