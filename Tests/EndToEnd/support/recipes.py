# SPDX-License-Identifier: Apache-2.0
"""The recipes for LOCK.TAKE in docs/LOCKS.md, and the way to run a program with Debian's libraries."""

import contextlib
import subprocess

from harness import DEADLINE, ROOT, eventually, same, spawn
from support.locks import is_free, outlast
from support.pages import BLOCK

COMMANDS = {"rb": ["ruby"], "php": ["php"], "js": ["node"], "go": ["go", "run"]}
DEBIAN = {"NODE_PATH": "/usr/share/nodejs:/usr/lib/nodejs", "GO111MODULE": "off", "GOPATH": "/usr/share/gocode",
          "GOPROXY": "off", "GOTOOLCHAIN": "local", "CGO_ENABLED": 0, "GOCACHE": ROOT / ".build-tools/venv/go-cache"}


def check_recipe(node, language):
    """The recipe gets the node's port and a shorter TTL, and must wait for longer than that."""
    [code] = [block[2] for block in BLOCK.findall((ROOT / "docs/LOCKS.md").read_text()) if block[1] == language]
    assert code.count("7700") == code.count("30000") == 1
    path = node.cluster.write(f"recipe.{language}", code.replace("7700", str(node.port)).replace("30000", "2000"))
    token, holder = node.resp().must("LOCK.TAKE", "invoices", "TTL", 600_000)
    with contextlib.ExitStack() as stack:
        process = stack.enter_context(spawn(*COMMANDS[language], path, env=DEBIAN, stdout=subprocess.PIPE, text=True))
        stack.callback(process.kill)
        try:
            eventually("it waits", lambda: process.poll() is not None
                       or node.http("GET", "/v1/locks/invoices").json["waiter_count"], within=120)
            outlast(node, 2_200)
        finally:
            node.resp().must("SESSION.CLOSE", holder)
        printed = process.communicate(timeout=DEADLINE)[0]
    same(process.returncode, 0)
    assert int(printed.split()[-1]) > token and is_free(node, "invoices")
