# SPDX-License-Identifier: Apache-2.0
"""Counts at the node that Sentinel names, kills its container, and counts on. Each argument is PORT=CONTAINER."""

import socket
import subprocess
import sys
import time

Address = tuple[str, int]
CONTAINERS = {int(port): name for port, name in (argument.split("=") for argument in sys.argv[1:])}


def ask(address: Address, command: str, lines: int) -> list[str]:
    with socket.create_connection(address, timeout=6) as connection, connection.makefile() as replies:
        connection.sendall(command.encode() + b"\r\n")
        return [replies.readline().strip() for _ in range(lines)]


def count() -> tuple[Address, int]:
    """Returns the named node and the counter, once some Sentinel leads to a node that works."""
    for port in list(CONTAINERS) * 40:
        try:
            answer = ask(("127.0.0.1", port), "SENTINEL GET-MASTER-ADDR-BY-NAME syncline", 5)
            named = answer[2], int(answer[4])
            assert named[0] == "127.0.0.1" and named[1] in CONTAINERS, f"Sentinel names {named}."
            return named, int(ask(named, "INCR followed", 1)[0].removeprefix(":"))
        except (OSError, ValueError):
            time.sleep(0.25)
    sys.exit("No Sentinel named a node that works.")


first, before = count()
subprocess.run(["docker", "kill", CONTAINERS[first[1]]], check=True, stdout=subprocess.DEVNULL)
second, after = count()
subprocess.run(["docker", "start", CONTAINERS[first[1]]], check=True, stdout=subprocess.DEVNULL)
print(f"It counted {before} at port {first[1]}, and {after} at port {second[1]}.")
assert second != first and after > before
