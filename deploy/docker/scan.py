#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Scans containers and their images for a root user, a writable root and secrets, and exits with 1 if it finds any.

    ./scan.py $(docker compose ps --all --quiet)
"""

import argparse
import json
import re
import subprocess
import sys
import tarfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

# Shorter lines, such as the last one of a key, could occur by chance.
MIN_SECRET_BYTES = 16
ANY_SECRET = re.compile(rb"PRIVATE KEY-----\s+[A-Za-z0-9+/]{40}|syn_[\w-]{43}")

Secrets = dict[bytes, str]


def docker(*arguments: str) -> bytes:
    """Returns both output streams of a Docker command, which must succeed."""
    result = subprocess.run(["docker", *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    if result.returncode:
        sys.exit(f"scan.py: docker {arguments[0]} failed: {result.stdout.decode(errors='replace').strip()}")
    return result.stdout


def read_secrets(folder: Path) -> Secrets:
    """Maps each line of the folder's keys, tokens and passwords to the name of its file."""
    return {
        line.strip(): path.name
        for path in folder.rglob("*") if path.suffix in (".key", ".keys", ".token", ".password")
        for line in path.read_bytes().splitlines()
        if len(line) >= MIN_SECRET_BYTES and not line.startswith((b"-----", b"#", b"plain "))
    }


def leaks(data: bytes, place: str, secrets: Secrets) -> list[str]:
    """Names the secrets that occur in the data, without showing them."""
    return sorted({f"The secret {name} is in {place}." for value, name in secrets.items() if value in data})


def is_root(user: str) -> bool:
    """Tells whether Docker's `user[:group]` means root."""
    return user.split(":")[0] in ("", "0", "root")


def scan_container(container: dict[str, Any], secrets: Secrets) -> Iterator[str]:
    """Yields what is wrong with a container's configuration, processes and log."""
    host, users = container["HostConfig"], [container["Config"]["User"]]
    if container["State"]["Running"]:
        processes = docker("top", container["Id"], "-o", "uid,pid,args")
        # The engine's own helper is root for a moment when it starts a health check.
        users += [row.split()[0].decode() for row in processes.splitlines()[1:] if b"runc" not in row]
        yield from leaks(processes, "a command line", secrets)
    if any(map(is_root, users)):
        yield "It runs as root."
    if not host["ReadonlyRootfs"]:
        yield "Its root file system is writable."
    if host["Privileged"] or host["CapAdd"] or "ALL" not in (host["CapDrop"] or []):
        yield "It keeps capabilities."
    yield from leaks(json.dumps(container).encode(), "its configuration", secrets)
    if host["LogConfig"]["Type"] != "none":
        yield from leaks(docker("logs", container["Id"]), "its log", secrets)


def image_files(image: str) -> Iterator[tuple[str, bytes]]:
    """Yields the metadata and the files of every layer, including those that a later layer deletes."""
    with subprocess.Popen(["docker", "save", image], stdout=subprocess.PIPE) as save:
        with tarfile.open(fileobj=save.stdout, mode="r|") as archive:
            for member in filter(tarfile.TarInfo.isfile, archive):
                blob = archive.extractfile(member)
                if blob.peek(1)[:1] in (b"{", b"[") or member.name.endswith("/VERSION"):
                    yield "its metadata", blob.read()
                    continue
                with tarfile.open(fileobj=blob, mode="r|*") as layer:
                    for file in filter(tarfile.TarInfo.isfile, layer):
                        yield f"the file {file.name}", layer.extractfile(file).read()
        save.stdout.read()
    if save.returncode:
        sys.exit(f"scan.py: The image {image} could not be read.")


def scan_image(image: str, secrets: Secrets) -> Iterator[str]:
    """Yields what is wrong with an image. Those of other makers may default to root and have sample keys."""
    config = json.loads(docker("image", "inspect", image))[0]["Config"]
    is_ours = (config.get("Labels") or {}).get("org.opencontainers.image.title") == "Syncline"
    if is_ours and is_root(config.get("User", "")):
        yield "Its user is root."
    for place, data in image_files(image):
        yield from leaks(data, place, secrets)
        # Debian's GnuTLS library has keys for its self-tests.
        if is_ours and not data.startswith(b"\x7fELF") and ANY_SECRET.search(data):
            yield f"A private key or a token is in {place}."


def main() -> int:
    """Prints the findings for each container and image."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("containers", nargs="+", help="These are the names or ids of the containers.")
    parser.add_argument("--secrets", type=Path, default=Path(__file__).with_name("secrets"),
                        help="The scan looks for the secrets in this folder.")
    options = parser.parse_args()
    secrets = read_secrets(options.secrets)
    if not secrets:
        parser.error(f"{options.secrets} has no secrets to look for. Name their folder with --secrets.")
    scans = {}
    for container in json.loads(docker("container", "inspect", *options.containers)):
        image = container["Image"]
        scans[container["Id"]] = f"container {container['Name'][1:]}", scan_container(container, secrets)
        scans[image] = f"image {container['Config']['Image']}", scan_image(image, secrets)
    failed = False
    for name, scan in scans.values():
        findings = list(scan)
        failed |= bool(findings)
        print(f"{name}: {' '.join(findings) or 'Nothing was found.'}", flush=True)
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
