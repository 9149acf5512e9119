# SPDX-License-Identifier: Apache-2.0
"""Traefik watches the last of three ports, and follows the routes that are written at the other two.

It reads its keys again only after a keyspace event, so a change takes effect only if its event has come.
"""

import http.server
import sys
import threading
import urllib.error
import urllib.request

from harness import HOST, ROOT, Client, eventually, free_port, spawn

TRAEFIK = ROOT / ".build-tools/traefik/bin/traefik"
ROUTER, SERVICE = "traefik/http/routers/shop", "traefik/http/services/shop"


class Shop(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(204)
        self.end_headers()


def answers(port: int, statuses: dict[str, int]) -> None:
    def status(path: str) -> int:
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                    f"http://{HOST}:{port}{path}", timeout=5) as answer:
                return int(answer.status)
        except urllib.error.HTTPError as error:
            return error.code

    eventually(f"Traefik answers {statuses}", lambda: {path: status(path) for path in statuses} == statuses)


def main() -> None:
    assert TRAEFIK.exists(), "Traefik is missing. scripts/setup.sh installs it with micromamba."
    one, two, watched = (Client(int(port)) for port in sys.argv[1:])
    shop, port = http.server.ThreadingHTTPServer((HOST, 0), Shop), free_port()
    threading.Thread(target=shop.serve_forever, daemon=True).start()
    one.must("MSET", f"{SERVICE}/loadbalancer/servers/0/url", f"http://{HOST}:{shop.server_port}",
             f"{ROUTER}/service", "shop", f"{ROUTER}/rule", "Path(`/first`)")
    with spawn(TRAEFIK, "--global.checkNewVersion=false", "--global.sendAnonymousUsage=false",
               f"--entryPoints.web.address={HOST}:{port}", f"--providers.redis.endpoints={HOST}:{sys.argv[3]}",
               "--providers.providersThrottleDuration=100ms") as traefik:
        try:
            answers(port, {"/first": 204, "/second": 404})
            eventually("Traefik has subscribed", lambda: watched.must("PUBSUB", "NUMPAT"))
            for client, old, new in (one, "/first", "/second"), (two, "/second", "/third"):
                client.must("SET", f"{ROUTER}/rule", f"Path(`{new}`)")
                answers(port, {old: 404, new: 204})
            two.must("DEL", f"{ROUTER}/rule", f"{ROUTER}/service")
            answers(port, {"/third": 404})
            one.must("MSET", f"{ROUTER}/service", "shop", f"{ROUTER}/rule", "Path(`/brief`)")
            answers(port, {"/brief": 204})
            one.must("PEXPIRE", f"{ROUTER}/rule", 1_000)
            answers(port, {"/brief": 404})
        finally:
            traefik.kill()


main()
