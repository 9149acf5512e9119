# SPDX-License-Identifier: Apache-2.0
"""Prints what SQS's JSON protocol costs beside the native HTTP routes, from three nodes.

Both use one queue and bodies of 100 bytes. They take turns, and the rounds visit the nodes in turn.
"""

import argparse
import contextlib
import http.client
import json
import re
import resource
import socket
import statistics
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from harness import HOST, Cluster, Node, connect, eventually, run, same
from support.sqs import endpoint, entries, nodes
from support.sqs_wire import Request, by_json, stats

from .cache_figures import Server, heading, rate, ratio, row

QUEUE, BODY = "orders", "x" * 100
CONNECTIONS, ROUNDS, SECONDS, WAKES, POLLS = 64, 6, 3, 600, 5_000


def native(route: str, **fields: Any) -> Request:
    body = json.dumps(fields).encode()
    return Request("POST", f"/v1/queues/{QUEUE}/{route}", body, {"Content-Type": "application/json"})


def sqs(action: str, **members: Any) -> Request:
    return by_json(action, QueueUrl=f"http://{HOST}/000000000000/{QUEUE}", **members)


# Each pair has the native request first.
SENDS = native("messages", body=BODY), sqs("SendMessage", MessageBody=BODY)
WAITS = native("receive", wait_ms=20_000), sqs("ReceiveMessage", WaitTimeSeconds=20)
BATCHES = (native("messages", messages=[{"body": BODY}] * 10),
           sqs("SendMessageBatch", Entries=entries(*[{"MessageBody": BODY}] * 10)))
RECEIVES = native("receive", count=10), sqs("ReceiveMessage", MaxNumberOfMessages=10)
DELETES = native("ack", receipts=[]), sqs("DeleteMessageBatch", Entries=[])
RECEIPTS = ['"%s"', '"receipt":'], ['{"ReceiptHandle":"%s","Id":"%d"}', '"ReceiptHandle":']


def head(node: Node, request: Request) -> str:
    """Ends where the body's length belongs."""
    headers = {"Host": f"{HOST}:{node.http_port}"} | request.headers | {"Content-Length": ""}
    return f"POST {request.path} HTTP/1.1" + "".join(f"\r\n{name}: {value}" for name, value in headers.items())


def whole(node: Node, request: Request) -> str:
    return f"{head(node, request)}{len(request.body)}\r\n\r\n{request.body.decode()}"


@contextlib.contextmanager
def with_queue(*flags: object, signed: bool = False) -> Iterator[Cluster]:
    with nodes(3, *flags, signed=signed) as cluster:
        endpoint(cluster[0]).client().create_queue(QueueName=QUEUE, Attributes={"VisibilityTimeout": "600"})
        yield cluster


def turns(cluster: Cluster, rounds: int) -> Iterator[tuple[Node, int]]:
    for number in range(rounds):
        for side in (1, 0) if number % 2 else (0, 1):
            yield cluster[number % len(cluster)], side


def compare(name: str, total: str, script: Callable[[Node, int], list[str]], signed: bool = False) -> None:
    """The queue's own total counts, so a request that did nothing does not."""
    rates: list[list[float]] = [[], []]
    busiest = 0.0
    with with_queue(signed=signed) as cluster:
        for node, side in turns(cluster, ROUNDS):
            arguments, before = script(node, side), stats(node, QUEUE)[total]
            used = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
            printed = run("wrk", "-t1", f"-c{CONNECTIONS}", f"-d{SECONDS}", "--timeout", 10, "-s",
                          Path(__file__).with_suffix(".lua"), f"http://{HOST}:{node.http_port}", "--",
                          *arguments).stdout
            assert "Non-2xx" not in printed and "Socket errors" not in printed, printed
            requests, seconds = map(float, re.findall(r"(\d+) requests in ([\d.]+)s", printed)[0])
            busiest = max(busiest, (sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - used) / seconds)
            messages = stats(node, QUEUE)[total] - before
            assert messages >= requests, f"{requests} requests moved only {messages} messages"
            rates[side].append(messages / seconds)
            node.resp().must("QUEUE.PURGE", QUEUE)
    row(name, *map(rate, rates), f"{ratio(rates[1], rates[0])}; wrk used up to {busiest:.0%} of a core")


def sends() -> None:
    def proven(node: Node, side: int) -> list[str]:
        bearer = {"Authorization": f"Bearer {node.cluster.token}"}
        return [whole(node, SENDS[1].signed(endpoint(node)) if side else SENDS[0].having(bearer))]

    compare(f"Sends by {CONNECTIONS} connections", "published_total", lambda node, side: [whole(node, SENDS[side])])
    compare("The same with a token or a signature", "published_total", proven, signed=True)


def batches() -> None:
    def script(node: Node, side: int) -> list[str]:
        return [whole(node, BATCHES[side]), whole(node, RECEIVES[side]), head(node, DELETES[side]),
                DELETES[side].body.decode().replace("[]", "[%s]"), *RECEIPTS[side]]

    compare("Messages sent, received and deleted in tens", "acked_total", script)


def answer(connection: socket.socket) -> str:
    with http.client.HTTPResponse(connection) as response:
        response.begin()
        text = response.read().decode()
        assert response.status < 300, text
        return text


def wakes() -> None:
    samples: list[list[float]] = [[], []]
    with with_queue() as cluster:
        connections = {node: (connect(node.http_port), connect(node.http_port)) for node in cluster}
        for node, side in turns(cluster, WAKES):
            (producer, worker), send = connections[node], whole(node, SENDS[side]).encode()
            worker.sendall(whole(node, WAITS[side]).encode())
            eventually("the receive waits", lambda: stats(node, QUEUE)["waiters"] == 1)
            began = time.perf_counter()
            producer.sendall(send)
            assert BODY in answer(worker)
            samples[side].append(1_000 * (time.perf_counter() - began))
            answer(producer)
    base, own = map(statistics.median, samples)
    row("From a send to a waiting receive, p50", f"{base:.2f} ms", f"{own:.2f} ms", f"{own - base:+.2f} ms")


def memory_of_a_poll(side: int) -> float:
    """Returns the growth in KiB of all three nodes together, since the queue's leader keeps a part."""
    with with_queue("--max-http-connections", 2 * POLLS + 100, "--max-clients", 100) as cluster, \
            contextlib.ExitStack() as stack:
        node = cluster[0]
        server = Server([], [each.process.pid for each in cluster], node.resp())
        before = sum(server.resident())
        workers: list[socket.socket] = []
        while len(workers) < POLLS:
            # A burst of all at once would overflow the port's backlog, and the waits last only 20 s.
            for _ in range(100):
                workers.append(stack.enter_context(connect(node.http_port)))
                workers[-1].sendall(whole(node, WAITS[side]).encode())
            eventually("they wait", lambda: stats(node, QUEUE)["waiters"] == len(workers))
        grown = sum(server.resident()) - before
        for _ in range(POLLS // 100):
            server.control.must("QUEUE.PUBLISHMANY", QUEUE, *[BODY] * 100)
        same(sum(BODY in answer(worker) for worker in workers), POLLS)
    return grown / POLLS / 1_024


def polls() -> None:
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    row(f"Each of {POLLS:,} long polls at one node", *[f"{memory_of_a_poll(side):.1f} KiB" for side in (0, 1)],
        "All were served.")


def main() -> None:
    parts = {part.__name__: part for part in (sends, batches, wakes, polls)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", help=f"Any of {', '.join(parts)}. The default is all.")
    names = parser.parse_args().parts
    if unknown := set(names) - set(parts):
        parser.error(f"there is no part {min(unknown)}; choose from {', '.join(parts)}")
    heading("Figure", "Native routes", "SQS", "Compared")
    for name in names or parts:
        parts[name]()


if __name__ == "__main__":
    main()
