# SPDX-License-Identifier: Apache-2.0
"""Uploads backups to SeaweedFS on loopback with rclone, breaks one upload, and restores. `make s3-run` runs this."""

import contextlib
import json
import os
import pathlib
import subprocess
import types
from collections.abc import Iterator

from harness import HOST, ROOT, Cluster, eventually, free_port, run, same, spawn
from support.backups import backup, brought_back, documented_upload, last_backup, next_time, restore_command
from support.client_relay import Relay

MIB, BUCKET = 1 << 20, "s3:my-bucket/syncline"
ACCESS_KEY, SECRET_KEY = "made-up-access-key", "made-up-secret-key"
# The second upload is one of several parts, as that of a large file is.
UPLOADS = [documented_upload(), f"{documented_upload()} --s3-upload-cutoff 1M --s3-chunk-size 5M"]
# Only the owner may make buckets. The backups use a key for the objects of one bucket.
IDENTITIES = [
    {"name": "owner", "credentials": [{"accessKey": "owner", "secretKey": SECRET_KEY}], "actions": ["Admin"]},
    {"name": "backups", "credentials": [{"accessKey": ACCESS_KEY, "secretKey": SECRET_KEY}],
     "actions": [f"{action}:my-bucket" for action in ("Read", "Write", "List")]},
]


def confine(port: int) -> None:
    """Keeps the tools from the developer's own accounts, and from every address but the server's."""
    for name in list(os.environ):
        if name.startswith(("AWS_", "RCLONE_")) or name.lower().endswith("_proxy"):
            del os.environ[name]
    os.environ.update(
        PATH=f"{ROOT}/.build-tools/s3/bin:{os.environ['PATH']}", AWS_EC2_METADATA_DISABLED="true",
        AWS_ACCESS_KEY_ID="owner", AWS_SECRET_ACCESS_KEY=SECRET_KEY, AWS_ENDPOINT_URL=f"http://{HOST}:{port}",
        RCLONE_CONFIG=os.devnull, RCLONE_CONFIG_S3_TYPE="s3", RCLONE_CONFIG_S3_PROVIDER="SeaweedFS",
        RCLONE_CONFIG_S3_ENDPOINT=f"http://{HOST}:{port}", RCLONE_CONFIG_S3_ACCESS_KEY_ID=ACCESS_KEY,
        RCLONE_CONFIG_S3_SECRET_ACCESS_KEY=SECRET_KEY, RCLONE_RETRIES="1", RCLONE_LOW_LEVEL_RETRIES="1")


@contextlib.contextmanager
def s3_server(folder: pathlib.Path, port: int) -> Iterator[None]:
    folder.mkdir()
    (folder / "keys.json").write_text(json.dumps({"identities": IDENTITIES}))
    ports = [f"-{name}={free_port()}" for part in ("master", "volume", "filer")
             for name in (f"{part}.port", f"{part}.port.grpc")]
    words = ["weed", "server", f"-dir={folder}", f"-ip={HOST}", f"-ip.bind={HOST}", *ports, "-master.telemetry=false",
             "-master.volumeSizeLimitMB=64", "-s3", f"-s3.ip.bind={HOST}", f"-s3.port={port}",
             f"-s3.port.grpc={free_port()}", "-s3.port.iceberg=0", f"-s3.config={folder}/keys.json"]
    with open(folder / "log", "wb") as log, spawn(*words, cwd=folder, stdout=log, stderr=log) as server:
        try:
            probe, owner = ["rclone", "rcat", "s3:my-bucket/probe"], {"RCLONE_CONFIG_S3_ACCESS_KEY_ID": "owner"}
            eventually("the server stores",
                       lambda: run(*probe, input="x", env=owner, status=None).returncode == 0, within=90)
            yield
        finally:
            server.kill()


def objects() -> list[str]:
    return sorted(each["Name"] for each in json.loads(run("rclone", "lsjson", BUCKET).stdout))


class Cutter:
    """Takes the place of a relay's list of requests, and cuts the relay off in the middle of a backup."""

    def __init__(self, relay: Relay) -> None:
        self.relay = relay
        self.passed = 0

    def append(self, request: bytes) -> None:
        self.passed += len(request)
        if self.passed > 7 * MIB:
            self.relay.break_connections()


def check_broken_upload(cluster: Cluster, folder: pathlib.Path, upload: str, port: int) -> None:
    before = objects(), sorted(folder.glob("*.backup")), last_backup(cluster[0])
    with contextlib.closing(Relay(types.SimpleNamespace(port=port))) as relay:
        relay.requests = Cutter(relay)
        route = {"RCLONE_CONFIG_S3_ENDPOINT": f"http://{relay.endpoint}"}
        assert "does not count" in backup(cluster[0], folder, "--keep", 1, "--upload", upload, env=route, status=1)
        assert relay.requests.passed > 7 * MIB
    same((objects(), sorted(folder.glob("*.backup")), last_backup(cluster[0])), before)


def main() -> None:
    port = free_port()
    confine(port)
    values = {f"key:{number}": os.urandom(MIB // 2).hex() for number in range(12)}
    with Cluster(3) as old, Cluster(1) as new, s3_server(pathlib.Path(old.path("s3")), port):
        old.start()
        for key, value in values.items():
            old[0].resp().must("SET", key, value)
        folder, names = pathlib.Path(old.path("backups")), []
        making = UPLOADS[0].replace("--s3-no-check-bucket", "")
        assert "CreateBucket" in backup(old[0], folder, "--keep", 1, "--upload", making, status=1)
        for upload in UPLOADS:
            check_broken_upload(old, folder, upload, port)
            names.append(os.path.basename(backup(old[0], folder, "--keep", 1, "--upload", upload)["file"]))
            same((objects(), [path.name for path in folder.glob("*.backup")]), (names, names[-1:]))
        assert last_backup(old[0]) > 0
        print("broken uploads have left no object, removed no backup and not moved the metric; whole ones count")

        with spawn("rclone", "cat", f"{BUCKET}/{names[-1]}", stdout=subprocess.PIPE) as download:
            same(spawn(*restore_command(new[0], "-", "--time", next_time()), stdin=download.stdout).wait(), 0)
        new.start()
        old[0].resp().must("FLUSHALL")
        run("rclone", "copyto", f"{BUCKET}/{names[0]}", old.path("fetched"))
        brought_back(old[0], "cache", old.path("fetched"))
        for cluster in old, new:
            assert cluster[0].resp().must("MGET", *values) == list(values.values())
        print("a new cluster and a flushed one have all keys from the bucket")


if __name__ == "__main__":
    main()
