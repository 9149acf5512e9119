# SPDX-License-Identifier: Apache-2.0
"""Runs the examples of a page against real nodes and compares what they print with what the page shows.

    .build-tools/venv/bin/python -m pytest Tests/EndToEnd/compatibility/test_page_examples.py -k README

The blocks of a page run in order, in one shell and an empty folder. A block's language says what happens to it:

    console   Each "$ command" must succeed and print the lines below it. A backslash continues a command.
    sh        Every command must succeed and print nothing.
    python    The program must succeed and print the `output` block that follows.
    text      It is a diagram and is ignored.

In expected output, "…" stands for any text within a line, and a line that is only "…" for any number of lines. The
amount of white space does not matter. Any other block needs one of these comments on the line above it:

    <!-- not run: REASON -->
    <!-- compiled from PATH -->     The block must equal that file without its licence line.

Where a reader would wait and look, a comment on a line of its own makes the test wait. It repeats the command until
that succeeds, and the command may use the functions of CONDITIONS:

    <!-- wait until: COMMAND -->

Three nodes run as with `syncline dev --nodes 3`, unless the page says <!-- starts its own nodes -->. The only change
made to the examples is that ports 7700 to 7732 become free ones, so that a developer's own cluster is never touched.
"""

import contextlib
import os
import pathlib
import pty
import random
import re
import select
import shlex
import signal
import site
import socket
import subprocess
import sys
import tempfile
import time

from harness import HOST, ROOT, Cluster, program
from harness.ports import BLOCKS, claim

PAGE_SECONDS = 180
BLOCK = re.compile(r"^(?:<!-- ([^\n]*) -->\n)?```(\w*)\n(.*?)^```\n(?:\n```output\n(.*?)^```\n)?", re.M | re.S)
COMMAND = re.compile(r"^\$ ((?:.*\\\n)*.*\n)((?:(?!\$ ).*\n)*)", re.M)
WAIT = re.compile(r"^<!-- wait until: (.+) -->$", re.M)
# `ready 0 2` holds when node-0 and node-2 are ready, and `balanced 4` when four members share all replicas.
CONDITIONS = """
ready() { local n; for n; do syncline health --ready --endpoint 127.0.0.1:77${n}0 || return; done; }
balanced() {
    syncline cluster status --json | jq -e --argjson members "$1" '.moves == [] and .missing_copies == 0
        and (.nodes | length == $members and all(.membership == "active" and .copies > 9))'
}
"""
# This matches the first two digits of a port, also where a shell variable supplies the third.
PORT = re.compile(r"\b77(?=(?:[0-3]|\$\{\w+\})[0-2]\b)")
# A slow machine gets more time for each request and has less to write at each start.
SETTINGS = {"SYNCLINE_REQUEST_TIMEOUT_MS": "30000", "SYNCLINE_WAL_SEGMENT_BYTES": "4MiB"}


class Failure(Exception):
    """Its arguments are the line of the page and what is wrong there."""


def examples(page):
    """Yields the line number, shell command and expected output of each example."""
    prose = BLOCK.sub(lambda block: "\n" * block[0].count("\n"), page)
    if stray := re.search(r"```|~~~|(?<=\n\n) {4}", prose):
        raise Failure(prose.count("\n", 0, stray.start()) + 1, "This code is not in a plain fenced block.")
    for block in BLOCK.finditer(page):
        note, language, code, output = block.groups("")
        line = page.count("\n", 0, block.start(3)) + 1
        if note.startswith("not run: ") or language == "text":
            continue
        if note.startswith("compiled from "):
            path = note.split()[-1]
            if (ROOT / path).read_text("utf-8").partition("\n")[2] != code:
                raise Failure(line, f"This block differs from {path}.")
        elif language == "console" and code.startswith("$ "):
            for command in COMMAND.finditer(code):
                yield line + code.count("\n", 0, command.start()), command[1], command[2]
        elif language == "sh":
            yield line, f"trap 'echo \"failed: $BASH_COMMAND\"' ERR\n{code}trap - ERR\n", output
        elif language == "python":
            yield line, shlex.join([sys.executable, "-c", code]) + "\n", output
        else:
            raise Failure(line, "This block can neither be run nor is it marked as not run.")


def waits(page):
    """Yields each wait in the form of an example."""
    for wait in WAIT.finditer(page):
        yield page.count("\n", 0, wait.start()) + 1, f"until {{ {wait[1]}; }} &>/dev/null; do sleep 0.2; done\n", ""


def matches(expected, printed):
    def lines(text):
        return [" ".join(line.split()) + "\n" for line in text.splitlines() if line.strip()]

    pattern = ["(?:.*\n)*" if line == "…\n" else ".*".join(map(re.escape, line.split("…"))) for line in lines(expected)]
    return re.fullmatch("".join(pattern), "".join(lines(printed))) is not None


@contextlib.contextmanager
def port_prefix():
    """Gives the digits that replace "77". They stand for a block of ports that no other test uses meanwhile."""
    def is_free(first):
        with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
            for port in range(first, first + 33):
                stack.enter_context(socket.socket()).bind((HOST, port))
            return True

    for first in random.sample(BLOCKS, len(BLOCKS)):
        if holder := claim(f"ports-{first}"):
            with holder:
                if is_free(first):
                    yield str(first // 100)
                    return
    raise AssertionError("no block of ports is free")


@contextlib.contextmanager
def usual_nodes(prefix):
    with Cluster(3, env=SETTINGS) as cluster:
        for number, node in enumerate(cluster):
            node.port, node.http_port, node.peer_port = (int(f"{prefix}{number}{kind}") for kind in range(3))
            node.endpoint = f"{HOST}:{node.port}"
        cluster.start()
        yield


class Shell:
    """A bash that prints to a terminal, because redis-cli formats its replies differently for a pipe."""

    def __init__(self, folder, endpoint):
        (folder / "bin").mkdir()
        (folder / "bin/syncline").symlink_to(program())
        for tool in "aws", "celery":
            (folder / "bin" / tool).symlink_to(pathlib.Path(sys.executable).with_name(tool))
        environment = {
            "PATH": f"{folder}/bin:{os.environ['PATH']}", "HOME": str(folder), "TERM": "dumb",
            "SYNCLINE_ENDPOINTS": endpoint, "SWIFT_BACKTRACE": "enable=no",
            "PYTHONPATH": os.pathsep.join([*site.getsitepackages(), str(ROOT / "clients/python/src")]), **SETTINGS,
        }
        self.terminal, screen = pty.openpty()
        self.process = subprocess.Popen(
            ["bash", "-o", "pipefail"], stdin=subprocess.PIPE, stdout=screen, stderr=screen, bufsize=0,
            cwd=folder, env=environment, start_new_session=True)
        os.close(screen)
        self.deadline = time.monotonic() + PAGE_SECONDS
        # A page's own nodes are in the shell's process group, and must end even if the test is killed.
        self.run("trap 'kill -KILL -- -$$' EXIT\n")

    def run(self, command):
        """Returns how the command ended and what it printed, without colours."""
        self.process.stdin.write(f"eval {shlex.quote(command)} </dev/null; printf '\\0%d\\0' $?\n".encode())
        printed, ending = b"", None
        while not ending:
            if status := re.search(rb"\0(\d+)\0", printed):
                printed, ending = printed.replace(status[0], b""), f"exited with {int(status[1])}"
            elif time.monotonic() > self.deadline or self.process.poll() is not None:
                ending = "did not finish"
            elif select.select([self.terminal], [], [], 1)[0]:
                with contextlib.suppress(OSError):
                    printed += os.read(self.terminal, 65536)
        return ending, re.sub(r"\r\x1b\[K[^\r\n]*(?=\r\x1b)|\x1b\[[\d;]*[mK]|\r", "", printed.decode(errors="replace"))

    def close(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()
        os.close(self.terminal)


def run_examples(page, folder):
    steps = list(examples(page))
    if not steps:
        raise Failure(1, "The page has no examples.")
    with contextlib.ExitStack() as stack:
        prefix = stack.enter_context(port_prefix())
        if "<!-- starts its own nodes -->" not in page:
            stack.enter_context(usual_nodes(prefix))
        shell = stack.enter_context(contextlib.closing(Shell(folder, f"{HOST}:{prefix}00")))
        shell.run(PORT.sub(prefix, CONDITIONS))
        for line, command, expected in sorted([*steps, *waits(page)]):
            ending, printed = shell.run(PORT.sub(prefix, command))
            if ending != "exited with 0" or not matches(PORT.sub(prefix, expected), printed):
                raise Failure(line, f"{command}It {ending} and printed:\n{printed}\nThe page shows:\n{expected}")


def check(path):
    """Fails with a message that begins with the page and the line."""
    with tempfile.TemporaryDirectory(prefix="syncline-page-", ignore_cleanup_errors=True) as name:
        folder = pathlib.Path(name)
        try:
            run_examples(path.read_text("utf-8"), folder)
        except Failure as failure:
            logs = [f"── {log.name}\n{log.read_text('utf-8', 'replace')[-1000:]}" for log in folder.glob("*.log")]
            raise AssertionError("\n".join(["{}:{}: {}".format(path, *failure.args), *sorted(logs)])) from None
