# SPDX-License-Identifier: Apache-2.0
"""These Locust users load the locks, queues and cache of a cluster through its HTTP API.

    locust -f benchmarks/load_test_scenarios.py --host http://127.0.0.1:7701 --class-picker

README.md in this folder describes the users, the variables and the grants. This file imports no other file of the
repository, so that it can be copied into a container or sent to Locust's workers.
"""

import argparse
import codecs
import contextlib
import functools
import itertools
import json
import os
import random
import ssl
import time
import uuid
from pathlib import Path
from typing import Any

from locust import User, events, tag
from locust.contrib.fasthttp import FastHttpSession
from locust.env import Environment
from locust.exception import RescheduleTask, StopTest

PREFIX = "load."
SESSION_TTL_SECONDS = 30
REQUEST_TIMEOUT_SECONDS = 15
# Keys and messages expire, so that a test leaves no data behind.
DATA_TTL_MS = 600_000
RECEIVE_COUNT = 10
# SQS allows no dot in a name.
SQS_PREFIX = "load-"


def at_least(least: int, text: str) -> int:
    """Parses a whole number that has a lower bound."""
    if not text.isdecimal() or int(text) < least:
        raise argparse.ArgumentTypeError(f"'{text}' is not a whole number of at least {least}")
    return int(text)


@events.init_command_line_parser.add_listener
def add_options(parser: argparse.ArgumentParser) -> None:
    """Adds the options that shape the load. Locust also offers them on its web page."""
    for name, default, least, meaning in [
        ("locks", 20, 1, "The users compete for this many locks."),
        ("queues", 4, 1, "The users share this many queues."),
        ("keys", 1000, 1, "The users share this many keys, of which a few are much more popular than the rest."),
        ("bytes", 100, 0, "Each message and value has this many bytes."),
        ("hold-ms", 10, 0, "A user holds a lock for this long."),
        ("wait-ms", 100, 0, "A user waits this long for a busy lock."),
        ("think-ms", 50, 0, "A user pauses between two tasks for this long on average."),
    ]:
        parser.add_argument(f"--{name}", type=functools.partial(at_least, least), default=default, help=meaning,
                            env_var=f"LOCUST_{name.upper().replace('-', '_')}")


def authorization() -> dict[str, str]:
    """Returns the header with the token that the command line would use, if there is one."""
    text, path = os.environ.get("SYNCLINE_AUTH_TOKEN"), os.environ.get("SYNCLINE_AUTH_TOKEN_FILE")
    if not text and not path:
        return {}
    try:
        if not text:
            data = Path(path).read_bytes()
            text = data.decode("utf-16" if data[:2] in (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE) else "utf-8-sig")
            text = "\n".join(line for line in text.splitlines() if not line.lstrip().startswith("#"))
        return {"Authorization": f"Bearer {text.strip().splitlines()[0].strip()}"}
    except (OSError, UnicodeError, IndexError):
        # The path is not shown, because it may be the token itself, given in the wrong variable.
        raise ValueError("No token can be read from SYNCLINE_AUTH_TOKEN or SYNCLINE_AUTH_TOKEN_FILE.") from None


@functools.cache
def tls_context(**_: object) -> ssl.SSLContext:
    """Trusts SYNCLINE_TLS_CA or else the system's authorities, whichever bundle the HTTP client proposes."""
    try:
        return ssl.create_default_context(cafile=os.environ.get("SYNCLINE_TLS_CA") or None)
    except OSError as error:
        raise ValueError(f"SYNCLINE_TLS_CA does not name a readable PEM file: {error}") from None


def announced_hosts() -> list[str]:
    """Returns the `host:port` of the nodes in the folder SYNCLINE_TARGETS, whose files are those of Prometheus."""
    folder, hosts = os.environ.get("SYNCLINE_TARGETS"), []
    for path in sorted(Path(folder).glob("*.json")) if folder else []:
        # A node removes its file when it ends.
        with contextlib.suppress(FileNotFoundError):
            hosts += [host for group in json.loads(path.read_text()) for host in group["targets"]]
    return hosts


class Service:
    """One user's connection to a node of one service. It moves on to the next node when its own fails."""

    def __init__(self, user: "SynclineUser", name: str) -> None:
        listed = os.environ.get(f"SYNCLINE_{name.upper()}_URLS") or user.host
        self.urls = [url.rstrip("/") for url in listed.replace(",", " ").split()]
        if not self.urls or not all(url.startswith(("http://", "https://")) for url in self.urls):
            raise ValueError(f"'{listed}' is not a list of URLs such as http://127.0.0.1:7701.")
        self.urls += [f"{self.urls[0].partition(':')[0]}://{host}" for host in announced_hosts()]
        self.client, self.position = user.client, user.number

    def call(self, name: str, method: str, path: str, normal: dict[str, str] | None = None, **request: Any) -> Any:
        """Returns the answer, which is counted under `name`. A failure is recorded and ends the task.

        `normal` has the codes of problems that are no failures. They are counted in rows of their own and give None.
        """
        url = self.urls[self.position % len(self.urls)] + (path if path.startswith("/") else f"/v1/{path}")
        with self.client.request(method, url, name=name, catch_response=True, **request) as response:
            status = response.status_code
            is_json = status and "json" in response.headers.get("Content-Type", "")
            if 200 <= status < 300:
                response.success()
                return response.json() if is_json else response.content
            problem = response.json() if is_json else {}
            code = problem.get("code") or problem.get("__type", "").partition("#")[2]
            if code in (normal or {}):
                response.request_meta["name"] = f"{name} ({normal[code]})"
                response.success()
                return None
            # A problem's detail is left out, because Locust makes a row of each different text.
            response.failure(f"HTTP {status} {code}" if status else response.error)
        if not status or status >= 500 or code == "not_served":
            self.position += 1
        raise RescheduleTask


class SynclineUser(User):
    """This has the tasks of all users, which differ only in how often they choose each."""

    abstract = True
    host = os.environ.get("SYNCLINE_URLS") or "http://127.0.0.1:7701"
    numbers = itertools.count()

    def __init__(self, environment: Environment) -> None:
        super().__init__(environment)
        self.options = environment.parsed_options
        self.number = next(self.numbers)
        self.body = b"x" * self.options.bytes
        self.session: str | None = None
        self.renewed_at = 0.0
        try:
            tls_context()
            self.client = FastHttpSession(
                None, environment.events.request, self, insecure=False, ssl_context_factory=tls_context,
                headers=authorization(), max_retries=0, connection_timeout=REQUEST_TIMEOUT_SECONDS,
                # A request that the end of the test interrupts keeps its connection, so `on_stop` needs a second.
                concurrency=2,
                network_timeout=REQUEST_TIMEOUT_SECONDS + self.options.wait_ms / 1000)
            self.locks, self.queues, self.cache = (Service(self, name) for name in ("locks", "queues", "cache"))
        except ValueError as error:
            environment.process_exit_code = 2
            raise StopTest(str(error)) from None

    def wait_time(self) -> float:
        """Returns the seconds until the next task."""
        return random.uniform(0, 2 * self.options.think_ms / 1000)

    def on_stop(self) -> None:
        """Frees the lock that the user may hold when the test ends."""
        self.close_session()

    def keep_session(self) -> None:
        """Opens a session, or renews it when that is due."""
        now = time.monotonic()
        # A user that seldom takes locks lets its session lapse, which is no fault of the cluster.
        if self.session is None or now - self.renewed_at > SESSION_TTL_SECONDS * 2 / 3:
            ttl_ms = SESSION_TTL_SECONDS * 1000 + self.options.wait_ms + self.options.hold_ms
            self.session = f"{PREFIX}{uuid.uuid4().hex}"
            fields = {"id": self.session, "ttl_ms": ttl_ms, "label": type(self).__name__}
            self.session = self.locks.call("session open", "POST", "sessions", json=fields)["session"]
            self.renewed_at = now
        elif now - self.renewed_at > SESSION_TTL_SECONDS / 3:
            self.locks.call("session renew", "POST", f"sessions/{self.session}/renew")
            self.renewed_at = now

    def close_session(self) -> None:
        """Ends the session. If that fails, it expires."""
        session, self.session = self.session, None
        if session:
            with contextlib.suppress(RescheduleTask):
                self.locks.call("session close", "DELETE", f"sessions/{session}", {"no_session": "gone"})

    @tag("locks")
    def use_lock(self) -> None:
        """Acquires a lock, holds it and releases it. One request in four is for the shared mode."""
        path = f"locks/{PREFIX}{random.randrange(self.options.locks)}"
        mode = "shared" if random.random() < 0.25 else "exclusive"
        try:
            self.keep_session()
            fields = {"session": self.session, "mode": mode, "wait_ms": self.options.wait_ms}
            if self.locks.call("lock acquire", "POST", f"{path}/acquire", {"held": "busy"}, json=fields):
                time.sleep(self.options.hold_ms / 1000)
                self.locks.call("lock release", "POST", f"{path}/release", json={"session": self.session})
        except RescheduleTask:
            # The session may hold the lock without knowing it, and would then keep the other users out for good.
            self.close_session()
            raise

    @tag("queues")
    def publish(self) -> None:
        """Publishes one message."""
        fields = {"body": self.body.decode(), "ttl_ms": DATA_TTL_MS}
        self.queues.call("queue publish", "POST", f"{self.some_queue()}/messages", json=fields)

    @tag("queues")
    def consume(self) -> None:
        """Receives a few messages and acknowledges them. A queue exists only after its first publish."""
        path, fields = self.some_queue(), {"count": RECEIVE_COUNT}
        answer = self.queues.call("queue receive", "POST", f"{path}/receive", {"no_queue": "no queue"}, json=fields)
        if answer and answer["messages"]:
            receipts = [message["receipt"] for message in answer["messages"]]
            self.queues.call("queue ack", "POST", f"{path}/ack", json={"receipts": receipts})

    @tag("cache")
    def read(self) -> None:
        """Reads a key, and fills it after a miss as an application would."""
        path = self.some_key()
        if self.cache.call("cache get", "GET", path, {"no_key": "miss"}) is None:
            self.write(path)

    @tag("cache")
    def write(self, path: str | None = None) -> None:
        """Writes a key, which invalidates the copies of the other nodes."""
        self.cache.call("cache set", "PUT", f"{path or self.some_key()}?ttl_ms={DATA_TTL_MS}", data=self.body)

    def some_queue(self) -> str:
        """Returns the path of a queue."""
        return f"queues/{PREFIX}{random.randrange(self.options.queues)}"

    def some_key(self) -> str:
        """Returns the path of a key. The popularity of key n is about 1/n, as in Zipf's law."""
        return f"cache/{PREFIX}{int((self.options.keys + 1) ** random.random())}"


def mix(locks: int, queues: int, cache: int) -> dict[Any, int]:
    """Returns the weights of the tasks for these shares of the services."""
    return {SynclineUser.use_lock: 10 * locks, SynclineUser.publish: 7 * queues, SynclineUser.consume: 3 * queues,
            SynclineUser.read: 9 * cache, SynclineUser.write: cache}


class MixedUser(SynclineUser):
    """Uses locks, queues and the cache equally often."""

    tasks = mix(locks=1, queues=1, cache=1)


class LockHeavyUser(SynclineUser):
    """Takes a lock in eight tasks of ten."""

    tasks = mix(locks=8, queues=1, cache=1)


class QueueHeavyUser(SynclineUser):
    """Publishes or consumes in eight tasks of ten."""

    tasks = mix(locks=1, queues=8, cache=1)


class CacheHeavyUser(SynclineUser):
    """Reads or writes the cache in eight tasks of ten."""

    tasks = mix(locks=1, queues=1, cache=8)


class SQSUser(SynclineUser):
    """Sends, receives and deletes by the JSON protocol of Amazon SQS, with its token in place of a signature."""

    def __init__(self, environment: Environment) -> None:
        super().__init__(environment)
        self.urls: dict[str, str] = {}
        # `--tags` may have taken all its tasks, which Locust would report as an error at every turn.
        self.tasks = self.tasks or [lambda _: time.sleep(1)]

    def ask(self, action: str, **members: Any) -> Any:
        """Returns the answer to an action."""
        headers = {"Content-Type": "application/x-amz-json-1.0", "X-Amz-Target": f"AmazonSQS.{action}"}
        return self.queues.call(f"sqs {action}", "POST", "/", data=json.dumps(members), headers=headers)

    def some_url(self) -> str:
        """Returns the URL of a queue, which is created at its first use."""
        name = f"{SQS_PREFIX}{random.randrange(self.options.queues)}"
        if name not in self.urls:
            attributes = {"MessageRetentionPeriod": str(DATA_TTL_MS // 1000)}
            self.urls[name] = self.ask("CreateQueue", QueueName=name, Attributes=attributes)["QueueUrl"]
        return self.urls[name]

    @tag("queues")
    def send(self) -> None:
        """Sends one message, which SQS does not allow to be empty."""
        self.ask("SendMessage", QueueUrl=self.some_url(), MessageBody=self.body.decode() or "x")

    @tag("queues")
    def receive(self) -> None:
        """Receives a few messages and deletes them."""
        url = self.some_url()
        if messages := self.ask("ReceiveMessage", QueueUrl=url, MaxNumberOfMessages=RECEIVE_COUNT).get("Messages"):
            entries = [{"Id": each["MessageId"], "ReceiptHandle": each["ReceiptHandle"]} for each in messages]
            self.ask("DeleteMessageBatch", QueueUrl=url, Entries=entries)

    tasks = {send: 7, receive: 3}
