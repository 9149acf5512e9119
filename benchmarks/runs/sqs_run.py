# SPDX-License-Identifier: Apache-2.0
"""Real clients of SQS run on moto, which shows that their checks are fair, and then on three nodes behind HAProxy."""

import argparse
import contextlib
import functools
import shutil
import subprocess
import sys
import tempfile
import traceback
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

from harness import HOST, ROOT, connect, eventually, free_port, same, spawn
from support.proxies import front_of, running
from support.sqs import ACCOUNT, INVALID, Endpoint, Queue, endpoint, nodes, refused
from support.sqs_celery import finish_tasks, kill_leader

FOLDER, TOFU = Path(__file__).resolve().parent / "sqs_clients", ROOT / ".build-tools/tofu"
# The first run of a Go program compiles its SDK.
CLIENT_SECONDS = 300
BODY = "<a b='\"'>&amp;]]> +%20=\n\tüß 😀."


class Server(NamedTuple):
    at: Endpoint
    is_moto: bool
    fault: Callable[[], None]


@contextlib.contextmanager
def moto() -> Iterator[Server]:
    at = Endpoint(free_port())
    words = [sys.executable, "-m", "moto.server", "--host", HOST, "--port", at.port]
    with spawn(*words, env=at.variables() | {"MOTO_ACCOUNT_ID": ACCOUNT}, stdout=subprocess.DEVNULL,
               stderr=subprocess.DEVNULL) as process:
        try:
            eventually("moto listens", lambda: connect(at.port)).close()
            yield Server(at, True, lambda: None)
        finally:
            process.kill()


@contextlib.contextmanager
def syncline(is_protected: bool) -> Iterator[Server]:
    port = free_port()
    # Perl's client leaves the port out of `Host`.
    url = f"{'https' if is_protected else 'http'}://{HOST}:{port}"
    with nodes(3, "--sqs-url", url, "--encrypted-volume", "true", signed=is_protected, tls=is_protected) as cluster:
        front = front_of(cluster)
        front.http_port = port
        settings = ["listen sqs", f"bind {HOST}:{port}", "option redispatch 1",
                    *[f"timeout {side} 60s" for side in ("connect", "client", "server")],
                    *[f"server {node.name} {HOST}:{node.http_port}" for node in cluster]]
        with running("haproxy", "\n ".join(settings), front):
            yield Server(endpoint(cluster[0])._replace(port=port), False, lambda: kill_leader(cluster))


def execute(server: Server, folder: Path, *words: object, **variables: object) -> None:
    usual = server.at.variables() | {"PYTHONPATH": ROOT / "Tests/EndToEnd"}
    with spawn(*words, env=usual | variables, cwd=folder, stdin=subprocess.DEVNULL,
               stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace") as process:
        try:
            printed = process.communicate(timeout=CLIENT_SECONDS)[0]
        finally:
            process.kill()
    assert process.returncode == 0, f"{words} ended with {process.returncode}:\n{printed}"


def every_action(way: str, server: Server, folder: Path) -> None:
    execute(server, folder, sys.executable, FOLDER / "every_action.py", way, "moto" if server.is_moto else "syncline")


def round_trip(words: list[object], server: Server, folder: Path) -> None:
    """The program makes a queue, and sends, receives and deletes the body."""
    execute(server, folder, *words, folder.name, BODY, LC_ALL="C.UTF-8", GO111MODULE="off", GOPATH="/usr/share/gocode",
            GOPROXY="off", GOTOOLCHAIN="local", CGO_ENABLED=0, GOCACHE=ROOT / ".build-tools/sqs/go-cache")
    same(Queue(server.at.client(), folder.name).counts(), [0, 0, 0])


def tofu(server: Server, folder: Path) -> None:
    shutil.copy(FOLDER / "queues.tf", folder)
    # With a mirror as the only method, no registry is asked.
    (folder / "rc").write_text(f'provider_installation {{\n filesystem_mirror {{\n path = "{TOFU}/plugins"\n }}\n}}\n')
    # moto puts blanks into the redrive policy, so its plan always has a change.
    for step in ["init"], ["apply", "-auto-approve"], ["plan"] if server.is_moto else ["plan", "-detailed-exitcode"]:
        execute(server, folder, TOFU / "bin/tofu", *step, "-no-color", TF_CLI_CONFIG_FILE=folder / "rc",
                CHECKPOINT_DISABLE=1, TF_VAR_endpoint=server.at.url, TF_VAR_allow_policies=int(not server.is_moto))
    same(Queue(server.at.client(), "tofu-orders").list_queue_tags()["Tags"], {"account": ACCOUNT})
    with contextlib.nullcontext() if server.is_moto else refused(INVALID, "RedriveAllowPolicy"):
        Queue(server.at.client(), "stranger").create(RedrivePolicy=Queue(server.at.client(), "tofu-dead").as_target())


# Celery comes last, because it leaves a node dead.
CLIENTS: dict[str, Callable[[Server, Path], None]] = {
    "boto3": functools.partial(every_action, "boto3"),
    "cli": functools.partial(every_action, "cli"),
    "dramatiq": lambda server, folder: execute(server, folder, sys.executable, FOLDER / "dramatiq_jobs.py"),
    "tofu": tofu,
    "symfony": functools.partial(round_trip, ["php", FOLDER / "symfony.php"]),
    "go": functools.partial(round_trip, ["go", "run", FOLDER / "sdk_v1.go"]),
    "go-v2": functools.partial(round_trip, ["go", "run", FOLDER / "sdk_v2.go"]),
    "ruby": functools.partial(round_trip, ["ruby", FOLDER / "sdk.rb"]),
    "perl": functools.partial(round_trip, ["perl", "-CA", FOLDER / "simple.pl"]),
    "celery": lambda server, folder: finish_tasks(server.at, folder, server.fault),
}
SERVERS = {"moto": moto(), "plain": syncline(is_protected=False), "protected": syncline(is_protected=True)}


def verdict(name: str, server: Server) -> str:
    if name == "perl" and server.is_moto:
        return "left out, because moto does not understand it"
    try:
        with tempfile.TemporaryDirectory(prefix=f"{name}-") as folder:
            CLIENTS[name](server, Path(folder))
    except Exception:
        traceback.print_exc()
        return "FAILED"
    return "passed"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("clients", nargs="*", help=f"Any of {', '.join(CLIENTS)}. The default is all.")
    parser.add_argument("--on", nargs="+", choices=SERVERS, default=SERVERS, help="`protected` has TLS and signatures.")
    options, verdicts = parser.parse_args(), []
    if unknown := set(options.clients) - set(CLIENTS):
        parser.error(f"there is no client {min(unknown)}; choose from {', '.join(CLIENTS)}")
    for kind in (kind for kind in SERVERS if kind in options.on):
        with SERVERS[kind] as server:
            # Some clients go wherever a queue's URL points.
            probe = Queue(server.at.client(), "probe")
            same(probe.client.create_queue(QueueName=probe.name)["QueueUrl"], probe.url)
            for name in (name for name in CLIENTS if name in (options.clients or CLIENTS)):
                verdicts.append(verdict(name, server))
                print(f"{kind:10} {name:9} {verdicts[-1]}", flush=True)
    sys.exit("FAILED" in verdicts)


if __name__ == "__main__":
    main()
