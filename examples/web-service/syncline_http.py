# SPDX-License-Identifier: Apache-2.0
"""This small client of Syncline's HTTP API moves to the next node when one fails."""

import contextlib
import os
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import quote

import requests

LOCAL_URLS = "http://127.0.0.1:7701,http://127.0.0.1:7711,http://127.0.0.1:7721"
# The second limit must exceed the longest `wait_ms` of a request.
CONNECT_AND_READ_SECONDS = (2, 30)


class Problem(Exception):
    """The cluster refused a request or cannot be reached. Programs branch on `code`."""

    def __init__(self, code: str, detail: str) -> None:
        super().__init__(f"{code}: {detail}")
        self.code = code


class Syncline:
    """Threads may share one client, and with it its open connections."""

    def __init__(self) -> None:
        self.urls = os.environ.get("SYNCLINE_URLS", LOCAL_URLS).split(",")
        self.current = self.urls[0]
        self.authority = os.environ.get("SYNCLINE_TLS_CA") or True
        self.http = requests.Session()
        if path := os.environ.get("SYNCLINE_AUTH_TOKEN_FILE"):
            self.http.headers["Authorization"] = "Bearer " + Path(path).read_text("utf-8-sig").partition("\n")[0]

    def call(self, method: str, *path: str, **request: Any) -> Any:
        """Returns the JSON of the answer. The request may be sent twice, so a repeat of it must be harmless."""
        route = "/".join(quote(part, safe="") for part in path)
        start = self.urls.index(self.current)
        for url in self.urls[start:] + self.urls[:start]:
            try:
                response = self.http.request(method, f"{url}/v1/{route}", verify=self.authority,
                                             timeout=CONNECT_AND_READ_SECONDS, **request)
                answer = response.json()
            except requests.RequestException as error:
                problem = Problem("unreachable", str(error))
                continue
            self.current = url
            if response.ok:
                return answer
            problem = Problem(answer["code"], answer["detail"])
            if response.status_code < 500 and problem.code != "not_served":
                break
        raise problem

    def get(self, key: str) -> Any:
        """Returns the JSON that the cache has under a key, or None."""
        try:
            return self.call("GET", "cache", key)
        except Problem as problem:
            if problem.code == "no_key":
                return None
            raise

    @contextlib.contextmanager
    def lock(self, name: str, wait_ms: int, hold_ms: int) -> Iterator[dict[str, Any]]:
        """Holds a lock and yields the guard for fenced writes. Work beyond `hold_ms` would need renewals."""
        # With an id of our own and a sequence number, a repeated request returns the result of the first.
        session = self.call("POST", "sessions", json={"id": uuid.uuid4().hex, "ttl_ms": wait_ms + hold_ms})["session"]
        try:
            fields = {"session": session, "wait_ms": wait_ms, "sequence": 1}
            yield {"name": name, "token": self.call("POST", "locks", name, "acquire", json=fields)["token"]}
        finally:
            # Closing the session releases the lock. If that fails, the session expires.
            with contextlib.suppress(Problem):
                self.call("DELETE", "sessions", session)
