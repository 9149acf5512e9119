# SPDX-License-Identifier: Apache-2.0
"""The commands that run other commands pass signals on to them."""

import fcntl
import os
import pty
import signal
import subprocess
import sys
import termios
from pathlib import Path

import pytest

from harness import Cluster, eventually, program, same, spawn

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


@pytest.mark.parametrize("words", [["lock", "nightly"], ["queue", "consume", "jobs", "--max", 1]])
def test_nohup_protects_syncline_and_its_command(words):
    with Cluster(1) as cluster:
        cluster.start()
        cluster[0].resp().must("QUEUE.PUBLISH", "jobs", "one")
        script = "kill -HUP $PPID $$; grep SigIgn /proc/$PPID/status"
        with spawn("nohup", program(), *words, "--", "sh", "-c", script, stdout=subprocess.PIPE, text=True,
                   env={"SYNCLINE_ENDPOINTS": cluster[0].endpoint}) as process:
            same((int(process.stdout.read().split()[1], 16) & 1, process.wait(30)), (1, 0))


@pytest.mark.parametrize("line", ["{}", "{} | cat", "true | {}"])
def test_ctrl_z_stops_the_command_which_dies_if_it_has_lost_the_lock(line):
    def is_stopped(pid):
        return Path(f"/proc/{pid}/stat").read_text().split()[2] == "T"

    with Cluster(1) as cluster:
        cluster.start()
        client, file = cluster[0].resp(), Path(cluster.path("pids"))
        command = f"{program()} lock nightly --ttl 3s -- sh -c 'echo $$ $PPID > {file}; exec sleep 600'"
        keyboard, terminal = pty.openpty()
        with subprocess.Popen(["bash", "--norc", "--noediting", "-i"], stdin=terminal, stdout=terminal, stderr=terminal,
                              start_new_session=True, preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0),
                              env={"PATH": os.environ["PATH"], "HISTFILE": "",
                                   "SYNCLINE_ENDPOINTS": cluster[0].endpoint}) as shell:
            try:
                os.write(keyboard, line.format(command).encode() + b"\n")
                child, parent = eventually("the command runs", lambda: file.exists() and file.read_text().split())
                os.write(keyboard, b"\x1a")
                eventually("the lock is free", lambda: isinstance(client("LOCK.TAKE", "nightly"), list))
                assert is_stopped(child) and is_stopped(parent)
                os.write(keyboard, b"fg\n")
                eventually("both have ended", lambda: not any(Path(f"/proc/{pid}").exists() for pid in (child, parent)))
            finally:
                shell.kill()
                os.close(keyboard)
                os.close(terminal)
