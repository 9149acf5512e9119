# SPDX-License-Identifier: Apache-2.0
"""Prints the versions of all that a release is built from. Run it in the top folder, after a build."""

import json
import re
import subprocess
from pathlib import Path

from flit_core.config import read_flit_config  # type: ignore[import-untyped]

BORINGSSL_COPIES = "swift-nio-ssl", "swift-crypto"


def first_line(*command: str) -> str:
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout.splitlines()[0]


def boringssl_revision(package: str) -> str:
    found = re.search(r"BoringSSL Commit: (\w+)", Path(f".build/checkouts/{package}/Package.swift").read_text())
    if not found:
        raise SystemExit(f"The manifest of {package} no longer names its revision of BoringSSL.")
    return found[1]


def main() -> None:
    print(f"Commit\n  {first_line('git', 'rev-parse', 'HEAD')}")
    print(f"\nToolchain, whose runtime is part of the program\n  {first_line('swift', '--version')}")
    print("\nSwift packages")
    for pin in json.loads(Path("Package.resolved").read_text())["pins"]:
        print(" ", pin["identity"], pin["state"]["version"], pin["state"]["revision"], pin["location"])
    print("\nCopies of BoringSSL")
    for package in BORINGSSL_COPIES:
        print(" ", package, boringssl_revision(package))
    client = read_flit_config(Path("clients/python/pyproject.toml")).metadata
    print(f"\nRequirements of the Python client\n  Python {client['requires_python']}")
    print(" ", ", ".join(client.get("requires_dist", [])) or "No other package")


if __name__ == "__main__":
    main()
