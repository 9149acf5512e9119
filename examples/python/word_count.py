# SPDX-License-Identifier: Apache-2.0
"""Counts the words of files through a work queue, with retries and dead letters, using plain redis-py."""

import argparse
import os
import sys
from pathlib import Path

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

QUEUE = "example.files"


def connect() -> redis.Redis:
    """Returns a connection to the first node that answers. Any node serves any request."""
    authority, token_file = os.environ.get("SYNCLINE_TLS_CA"), os.environ.get("SYNCLINE_AUTH_TOKEN_FILE")
    token = Path(token_file).read_text("utf-8-sig").partition("\n")[0] if token_file else None
    failures = []
    for endpoint in os.environ.get("SYNCLINE_ENDPOINTS", "127.0.0.1:7700,127.0.0.1:7710,127.0.0.1:7720").split(","):
        host, _, port = endpoint.rpartition(":")
        # With RESP3, a message arrives as a dictionary. A retry by the library could publish a message twice.
        client = redis.Redis(host, int(port), protocol=3, retry=Retry(NoBackoff(), 0), socket_timeout=10,
                             decode_responses=True, password=token, ssl=bool(authority), ssl_ca_certs=authority)
        try:
            client.ping()
            return client
        except (redis.ConnectionError, redis.TimeoutError) as error:
            failures.append(f"{endpoint}: {error}")
    raise redis.ConnectionError("\n".join(["No node can be used.", *failures]))


def handle(client: redis.Redis, message: dict) -> None:
    """Does the work of one message, and settles the message in the way that fits the result."""
    path, receipt = Path(message["body"]), message["receipt"]
    try:
        words = len(path.read_text("utf-8").split())
    except UnicodeError:
        # Another attempt would not help, so the message becomes a dead letter at once.
        client.execute_command("QUEUE.REJECT", QUEUE, receipt, "REASON", "The file is not UTF-8.")
        print(f"{path.name} is not UTF-8.")
    except OSError as error:
        # This may pass, so the message comes back after a growing delay, until its attempts are used up.
        delay_ms = 50 * 2 ** message["attempts"]
        client.execute_command("QUEUE.NACK", QUEUE, receipt, "DELAY", delay_ms, "REASON", error.strerror)
        print(f"{path.name} could not be read in attempt {message['attempts']}.")
    else:
        # If the worker dies before the ack, the work is done again. That is harmless with SET, unlike with INCRBY.
        client.set(f"example.words.{path}", words, ex=3600)
        client.execute_command("QUEUE.ACK", QUEUE, receipt)
        print(f"{path.name} has {words} words.")


def main() -> None:
    """Publishes the files, and works until the queue is empty. Several copies share the work."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("files", nargs="*", type=Path, help="Add these files to the queue first.")
    files = parser.parse_args().files
    with connect() as client:
        client.execute_command("QUEUE.DECLARE", QUEUE, "MAXATTEMPTS", 3)
        for path in files:
            client.execute_command("QUEUE.PUBLISH", QUEUE, str(path.absolute()))
        while True:
            # The node answers as soon as a message is ready.
            if messages := client.execute_command("QUEUE.RECEIVE", QUEUE, "WAIT", 500):
                handle(client, messages[0])
                continue
            depth = client.execute_command("QUEUE.STATS", QUEUE)
            if depth["ready"] + depth["delayed"] + depth["in_flight"] == 0:
                return


if __name__ == "__main__":
    try:
        main()
    except (redis.RedisError, OSError) as failure:
        sys.exit(f"word_count: {failure}")
