# SPDX-License-Identifier: Apache-2.0
"""Child processes, and the files that they read."""

import os
import subprocess

from .waiting import DEADLINE


def replace(path, content):
    """Writes text or bytes so that a reader sees the old file or the whole new one, and returns the path."""
    with open(f"{path}.new", "wb") as file:
        file.write(content if isinstance(content, bytes) else content.encode())
    os.replace(f"{path}.new", path)
    return path


def environment(own):
    """A node refuses variables that it does not know, so those of the test run are left out."""
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("SYNCLINE")}
    return inherited | {name: str(value) for name, value in own.items() if value is not None}


def spawn(*words, env={}, **options):
    """Starts a process that is killed when the calling thread ends, even if the test itself is killed."""
    return subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *map(str, words)], env=environment(env), **options)


def run(*words, env={}, input="", status=0, timeout=DEADLINE, **options):
    """Runs a command, which must end with `status` unless that is None. The result has `stdout` and `stderr`."""
    done = subprocess.run(list(map(str, words)), env=environment(env), input=input, capture_output=True,
                          errors="replace", timeout=timeout, **options)
    assert status in (None, done.returncode), f"{words} ended with {done.returncode}:\n{done.stdout}{done.stderr}"
    return done
