# SPDX-License-Identifier: Apache-2.0
"""The programs under test, and what the tests need of the machine."""

import filecmp
import functools
import os
import shutil
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
RELEASED = ROOT / "Tests/EndToEnd/Released"
# scripts/setup.sh puts programs into these folders if the machine lacks them.
TOOL_FOLDERS = ["/usr/sbin", "/sbin",
                str(ROOT / ".build-tools/helm/bin"), str(ROOT / ".build-tools/prometheus/usr/bin")]


def program():
    """The program under test, which is the one that users get unless SYNCLINE_BINARY names another."""
    return os.path.abspath(os.environ.get("SYNCLINE_BINARY") or ROOT / ".build/release/syncline")


def old_program():
    """The program of the last release, or None. It is never the one under test, which would prove nothing."""
    named = os.environ.get("SYNCLINE_OLD_BINARY")
    path = os.path.abspath(named or ROOT / ".build-old/syncline")
    if not named and not os.path.exists(path):
        return None
    assert not filecmp.cmp(path, program(), shallow=False), f"{path} is the program under test, not an older one."
    return path


def find(tool):
    return shutil.which(tool, path=os.pathsep.join([os.environ["PATH"], *TOOL_FOLDERS]))


def c_compiler():
    return find("clang") or find("cc")


def _succeeds(*words):
    return bool(find(words[0])) and subprocess.run([find(words[0]), *words[1:]], capture_output=True).returncode == 0


@functools.cache
def lacks(need):
    """Says why the machine cannot meet a need, or returns None. A need is one of the words below, or a program."""
    if need == "c-compiler":
        return None if c_compiler() else "A C compiler is not installed."
    if need == "mounts":
        works = _succeeds("unshare", "--mount", "mount", "-t", "tmpfs", "probe", "/mnt")
        return None if works else "Mounting needs root, unshare and mount."
    if need == "namespaces":
        works = find("ip") and _succeeds("unshare", "--mount", "--net", find("ip"), "link", "add", "type", "veth")
        return None if works else "Network namespaces need root, unshare and ip."
    return None if find(need) else f"{need} is not installed."
