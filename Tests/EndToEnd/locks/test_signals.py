# SPDX-License-Identifier: Apache-2.0
"""The commands that run other commands pass signals on to them."""

import signal
import subprocess
import sys

import pytest

from harness import Cluster, program, same, spawn

NAMES = ["SIGQUIT", "SIGUSR1", "SIGUSR2", "SIGALRM", "SIGWINCH"]
CHILD = f"""
import signal
numbers = [signal.Signals[name] for name in {NAMES}]
signal.pthread_sigmask(signal.SIG_BLOCK, numbers)
print("ready", flush=True)
for _ in numbers:
    print(signal.Signals(signal.sigwait(numbers)).name, flush=True)
"""


@pytest.mark.parametrize("words", [["lock", "nightly"], ["queue", "consume", "jobs", "--max", 1]])
def test_signals_reach_the_command_and_do_not_end_syncline(words):
    with Cluster(1) as cluster:
        cluster.start()
        cluster[0].resp().must("QUEUE.PUBLISH", "jobs", "one")
        with spawn(program(), *words, "--", sys.executable, "-c", CHILD, stdout=subprocess.PIPE, text=True,
                   env={"SYNCLINE_ENDPOINTS": cluster[0].endpoint}) as process:
            try:
                same(process.stdout.readline(), "ready\n")
                for name in NAMES:
                    process.send_signal(signal.Signals[name])
                    same(process.stdout.readline(), name + "\n")
                same(process.wait(30), 0)
            finally:
                process.kill()
