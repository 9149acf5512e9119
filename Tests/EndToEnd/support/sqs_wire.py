# SPDX-License-Identifier: Apache-2.0
"""The requests of SQS as they are on the wire, for what boto3 would not send or would hide."""

import json
from typing import Any, NamedTuple
from urllib.parse import urlencode
from xml.etree import ElementTree

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from harness import Answer, Node
from support.sqs import REGION, Endpoint

JSON, FORM = "application/x-amz-json-1.0", "application/x-www-form-urlencoded"
NAMESPACE = "{http://queue.amazonaws.com/doc/2012-11-05/}"


class Request(NamedTuple):
    method: str
    path: str
    body: bytes | None
    headers: dict[str, str]

    def having(self, headers: dict[str, str]) -> "Request":
        return self._replace(headers=self.headers | headers)

    def signed(self, at: Endpoint, service: str = "sqs", region: str = REGION) -> "Request":
        request = AWSRequest(self.method, at.url + self.path, self.headers, self.body)
        SigV4Auth(Credentials(at.key_id, at.secret), service, region).add_auth(request)
        return self.having(dict(request.headers))

    def to(self, node: Node, token: str | None = None) -> Answer:
        return node.http(*self, token=token)


def by_json(action: str, path: str = "/", **members: Any) -> Request:
    headers = {"Content-Type": JSON, "X-Amz-Target": f"AmazonSQS.{action}"}
    return Request("POST", path, json.dumps(members).encode(), headers)


def by_form(action: str, path: str = "/", **members: Any) -> Request:
    """An underscore in a member's name stands for a dot."""
    form = {"Action": action, "Version": "2012-11-05"} | {k.replace("_", "."): v for k, v in members.items()}
    return Request("POST", path, urlencode(form).encode(), {"Content-Type": FORM})


def outcome(answer: Answer) -> tuple[int, str | None]:
    """Returns the status and the error's code, in either protocol."""
    if answer.text.startswith("<"):
        return answer.status, ElementTree.fromstring(answer.text).findtext("{*}Error/{*}Code")
    return answer.status, answer.headers.get("x-amzn-query-error", "").partition(";")[0] or None


def stats(node: Node, name: str) -> Any:
    """Returns what the native API says of a queue."""
    return node.http("GET", f"/v1/queues/{name}").json
