# SPDX-License-Identifier: Apache-2.0
"""Real nginx and HAProxy in front of nodes."""

import contextlib
import copy
import socket
import tempfile
from collections.abc import Iterator
from pathlib import Path

from harness import HOST, ROOT, Cluster, Node, eventually, find, free_port, spawn


def example(language: str, page: str) -> str:
    return (ROOT / "docs" / page).read_text().split(f"```{language}\n")[1].partition("```")[0]


def documented(language: str, cluster: Cluster, front: Node) -> str:
    """Returns the configuration that OPERATING shows, with the addresses of this test."""
    text = example(language, "OPERATING.md")
    for number, node in enumerate(cluster, 1):
        text = text.replace(f"10.0.0.{number}:7700", node.endpoint)
        text = text.replace(f"10.0.0.{number}:7701", f"{HOST}:{node.http_port}")
        text = text.replace(f"{node.endpoint} check port 7701", f"{node.endpoint} check port {node.http_port}")
    return text.replace("*:8080", f"{HOST}:{front.http_port}").replace("*:6379", front.endpoint)


def front_of(cluster: Cluster) -> Node:
    """Returns something that is asked like a node, at ports on which a proxy is to listen."""
    front = copy.copy(cluster[0])
    front.port, front.http_port = free_port(), free_port()
    front.endpoint = f"{HOST}:{front.port}"
    return front


@contextlib.contextmanager
def running(tool: str, settings: str, front: Node) -> Iterator[None]:
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "settings")
        if tool == "nginx":
            kinds = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
            paths = "".join(f"{kind}_temp_path {folder}/{kind};" for kind in kinds)
            module = "load_module /usr/lib/nginx/modules/ngx_stream_module.so;" if "stream {" in settings else ""
            path.write_text(f"{module} daemon off; master_process off; pid {folder}/pid; error_log stderr; events {{}}"
                            + settings.replace("http {", f"http {{ access_log off; {paths}"))
            process = spawn(find(tool), "-e", "stderr", "-c", path)
        else:
            path.write_text(f"global\n maxconn 200\n{settings}\n")
            process = spawn(find(tool), "-db", "-f", path)

        def listens() -> bool:
            assert process.poll() is None, f"{tool} has ended"
            with socket.socket() as probe:
                return probe.connect_ex((HOST, front.http_port)) == 0

        try:
            eventually(f"{tool} listens", listens)
            yield
        finally:
            process.kill()
            process.wait()
