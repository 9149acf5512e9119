# SPDX-License-Identifier: Apache-2.0
"""Nodes that are asked as Amazon SQS, and boto3's clients for them."""

import contextlib
import functools
import json
import os
import secrets
from collections.abc import Iterator
from typing import Any, NamedTuple

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

from harness import DEADLINE, HOST, Cluster, Node, eventually, run, same
from support.certificates import client_env, protect, settled

ACCOUNT, REGION = "000000000000", "us-east-1"
# These keep an SDK from a developer's own account, and from the metadata address of a cloud.
ISOLATION = {"AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": os.devnull, "AWS_DEFAULT_REGION": REGION,
             "AWS_SHARED_CREDENTIALS_FILE": os.devnull, "AWS_REGION": REGION}
# The code of every other error equals its type.
CODES = {
    "QueueDoesNotExist": "AWS.SimpleQueueService.NonExistentQueue", "QueueNameExists": "QueueAlreadyExists",
    "InvalidParameterValueException": "InvalidParameterValue", "MissingRequiredParameterException": "MissingParameter",
    **{kind: f"AWS.SimpleQueueService.{kind}" for kind in [
        "EmptyBatchRequest", "TooManyEntriesInBatchRequest", "BatchRequestTooLong", "BatchEntryIdsNotDistinct",
        "InvalidBatchEntryId", "UnsupportedOperation"]},
}
INVALID, MISSING = "InvalidParameterValueException", "MissingRequiredParameterException"


class Endpoint(NamedTuple):
    """A port on loopback, and what a client needs to use it."""

    port: int
    ca: str | None = None
    key_id: str = "made-up"
    secret: str = "made-up"

    @property
    def url(self) -> str:
        return f"{'https' if self.ca else 'http'}://{HOST}:{self.port}"

    def variables(self) -> dict[str, str]:
        """Returns the variables for an SDK, and drops those of AWS that a child would inherit."""
        for name in [name for name in os.environ if name.startswith("AWS_")]:
            del os.environ[name]
        own = {"AWS_ENDPOINT_URL": self.url, "AWS_ACCESS_KEY_ID": self.key_id, "AWS_SECRET_ACCESS_KEY": self.secret}
        return ISOLATION | own | ({"AWS_CA_BUNDLE": self.ca} if self.ca else {})

    def client(self, region: str = REGION) -> Any:
        """Returns a client that neither checks its input nor tries again, so that it hides nothing."""
        os.environ.update(self.variables())
        config = Config(parameter_validation=False, retries={"total_max_attempts": 1}, read_timeout=DEADLINE)
        return boto3.client("sqs", region, endpoint_url=self.url, aws_access_key_id=self.key_id,
                            aws_secret_access_key=self.secret, verify=self.ca, config=config)


def endpoint(node: Node, token: str | None = None) -> Endpoint:
    """Has the credentials of the token, or else of the cluster's, as the command line prints them."""
    if not node.cluster.token:
        return Endpoint(node.http_port)
    printed = run(node.binary, "token", "sqs", env=client_env([node], token)).stdout
    pair = dict(line.split("=") for line in printed.splitlines())
    return Endpoint(node.http_port, node.cluster.ca, pair["AWS_ACCESS_KEY_ID"], pair["AWS_SECRET_ACCESS_KEY"])


@contextlib.contextmanager
def nodes(count: int, *flags: object, signed: bool = False, tls: bool = False) -> Iterator[Cluster]:
    with Cluster(count, flags=flags) as cluster:
        if tls:
            protect(cluster)
        if signed:
            cluster.use_admin_token()
            cluster.env["SYNCLINE_SQS_KEY_FILE"] = cluster.write("sqs-key", secrets.token_hex(32))
        cluster.start()
        settled(cluster)
        yield cluster


@contextlib.contextmanager
def refused(kind: str, *words: object, status: int = 400) -> Iterator[None]:
    """Expects an error of this type, with its code, whose message has the words, or one of each tuple."""
    try:
        yield
    except ClientError as refusal:
        error, answered = refusal.response["Error"], refusal.response["ResponseMetadata"]["HTTPStatusCode"]
        expected = (status, kind, CODES.get(kind, kind), "Sender" if status < 500 else "Receiver")
        same((answered, error.get("QueryErrorCode"), error["Code"], error.get("Type")), expected)
        for word in words:
            choices = word if isinstance(word, tuple) else (word,)
            assert any(str(each) in error["Message"].replace(",", "") for each in choices), (word, error["Message"])
    else:
        raise AssertionError(f"the request succeeded instead of getting {kind}")


def entries(*each: dict[str, Any]) -> list[dict[str, Any]]:
    return [{"Id": str(number)} | entry for number, entry in enumerate(each)]


def text(value: str, kind: str = "String") -> dict[str, str]:
    return {"DataType": kind, "StringValue": value}


class Queue:
    """It also has each action of boto3, with `QueueUrl` filled in: `queue.purge_queue()`."""

    def __init__(self, client: Any, name: str) -> None:
        self.client, self.name = client, name
        self.url, self.arn = f"{client.meta.endpoint_url}/{ACCOUNT}/{name}", f"arn:aws:sqs:{REGION}:{ACCOUNT}:{name}"

    def __getattr__(self, action: str) -> Any:
        return functools.partial(getattr(self.client, action), QueueUrl=self.url)

    def create(self, **attributes: object) -> "Queue":
        kind = {"FifoQueue": "true"} if self.name.endswith(".fifo") else {}
        self.client.create_queue(QueueName=self.name, Attributes=kind | {k: str(v) for k, v in attributes.items()})
        return self

    def set(self, **attributes: object) -> None:
        self.set_queue_attributes(Attributes={name: str(value) for name, value in attributes.items()})

    def attributes(self) -> dict[str, str]:
        return dict(self.get_queue_attributes(AttributeNames=["All"])["Attributes"])

    def counts(self) -> list[int]:
        """Returns how many messages are ready, in flight and delayed."""
        found = self.attributes()
        return [int(found[f"ApproximateNumberOfMessages{state}"]) for state in ("", "NotVisible", "Delayed")]

    def reaches(self, *counts: int) -> None:
        eventually(f"{self.name} has the counts {counts}", lambda: self.counts() == list(counts))

    def as_target(self, receives: object = 1) -> str:
        """Returns the redrive policy of a queue whose dead letters come here."""
        return json.dumps({"deadLetterTargetArn": self.arn, "maxReceiveCount": receives})

    def send(self, body: str = "work", **more: Any) -> Any:
        return self.send_message(MessageBody=body, **more)

    def receive(self, **more: Any) -> list[Any]:
        return list(self.receive_message(**{"MaxNumberOfMessages": 10} | more).get("Messages", []))

    def take(self, **more: Any) -> Any:
        """Waits for one message, and returns it with all its attributes."""
        usual = {"MessageSystemAttributeNames": ["All"], "MessageAttributeNames": ["All"], "WaitTimeSeconds": 20}
        [message] = self.receive(MaxNumberOfMessages=1, **usual | more)
        return message

    def delete(self, message: Any) -> None:
        self.delete_message(ReceiptHandle=message["ReceiptHandle"])

    def hide(self, message: Any, seconds: int) -> None:
        self.change_message_visibility(ReceiptHandle=message["ReceiptHandle"], VisibilityTimeout=seconds)
