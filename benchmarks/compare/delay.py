# SPDX-License-Identifier: Apache-2.0
"""This slows the links between nodes and their syncs, as between zones.

Both delays are made below the servers, so that they are the same for all: Go, for one, bypasses a preloaded library.
"""

import ctypes
import fcntl
import os
import shutil
import struct
import subprocess
import threading
from pathlib import Path

from .servers.base import HOST, BenchError, compile_c

CLONE_NEWUSER, CLONE_NEWNET = 0x10000000, 0x40000000
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000
TUNNEL = "delay"
# What one node sends to another takes the tunnel. Clients have another address, and so take the usual way.
ROUTES = f"""
link set lo up
link set {TUNNEL} mtu 65000 txqueuelen 10000 up
route add default dev {TUNNEL} table 1
rule add priority 1 from {HOST} to {HOST} iif lo table 1
rule add priority 2 table local
rule delete priority 0
"""


def must(result: int, need: str) -> int:
    """Returns the result of a system call that has succeeded."""
    if result < 0:
        raise BenchError(f"{need}: {os.strerror(ctypes.get_errno())}.")
    return result


def enter_own_network() -> int:
    """Moves this process into a new network, which has only loopback and a tunnel, and returns the tunnel."""
    if not (ip := shutil.which("ip") or shutil.which("ip", path="/usr/sbin:/sbin")):
        raise BenchError("--link-ms needs the program ip, from the package iproute2.")
    user, group = os.geteuid(), os.getegid()
    must(ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET | (CLONE_NEWUSER if user else 0)),
         "--link-ms needs root or the right to make a user namespace")
    if user:
        for name, text in ("setgroups", "deny"), ("uid_map", f"0 {user} 1"), ("gid_map", f"0 {group} 1"):
            Path("/proc/self", name).write_text(text)
    tunnel = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(tunnel, TUNSETIFF, struct.pack("16sH22x", TUNNEL.encode(), IFF_TUN | IFF_NO_PI))
    for name in "accept_local", "route_localnet":
        Path("/proc/sys/net/ipv4/conf", TUNNEL, name).write_text("1")
    subprocess.run([ip, "-batch", "-"], input=ROUTES, text=True, check=True)
    return tunnel


def delay(folder: Path, link_ms: float, sync_ms: float) -> None:
    """Delays this process and all that it starts from now on. It must not have a second thread yet."""
    compile_c(Path(__file__).with_name("delays"), folder / "delays.so", "-shared", "-fPIC")
    library = ctypes.CDLL(str(folder / "delays.so"), use_errno=True)
    tunnel = enter_own_network() if link_ms else -1
    listener = must(library.intercept_syncs(), "--sync-ms needs Linux 5.19 with seccomp") if sync_ms else -1
    link_ns, sync_ns = (ctypes.c_long(round(each * 1e6)) for each in (link_ms, sync_ms))
    threading.Thread(target=library.serve, args=(tunnel, link_ns, listener, sync_ns), daemon=True).start()
