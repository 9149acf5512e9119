# SPDX-License-Identifier: Apache-2.0
"""Uses each action of Amazon's service model: every_action.py boto3|cli moto|syncline"""

import json
import os
import re
import sys
from typing import Any

import boto3
from botocore import xform_name
from botocore.exceptions import ClientError

from harness import eventually, run, same
from support.sqs import CODES, entries

WAY, SERVER = sys.argv[1:]
URL = os.environ["AWS_ENDPOINT_URL"]
client = boto3.client("sqs", endpoint_url=URL)
unused = set(client.meta.service_model.operation_names)


def call(action: str, error: str | None = None, /, **members: Any) -> Any:
    unused.discard(action)
    if WAY == "cli":
        done = run(sys.executable, "-m", "awscli", "--endpoint-url", URL, "sqs", xform_name(action, "-"),
                   "--cli-input-json", json.dumps(members), status=255 if error else 0)
        if error:
            assert re.findall(r"occurred \((.*?)\)", done.stderr)[0] in (error, CODES.get(error)), done.stderr
        return json.loads(done.stdout or "{}")
    try:
        answer = getattr(client, xform_name(action))(**members)
    except ClientError as refusal:
        return same(type(refusal).__name__, error)
    same(None, error)
    return answer


def attribute(url: str, name: str) -> Any:
    return call("GetQueueAttributes", QueueUrl=url, AttributeNames=[name])["Attributes"][name]


def receive(url: str, **more: Any) -> list[dict[str, Any]]:
    messages = call("ReceiveMessage", QueueUrl=url, MaxNumberOfMessages=10, **more).get("Messages", [])
    return [{"ReceiptHandle": each["ReceiptHandle"]} for each in messages]


def manage(url: str, dead: str) -> None:
    same(call("GetQueueUrl", QueueName=WAY)["QueueUrl"], url)
    same(call("ListQueues", QueueNamePrefix=WAY)["QueueUrls"], [url, dead])
    call("CreateQueue", "QueueNameExists", QueueName=WAY, Attributes={"DelaySeconds": "5"})
    call("GetQueueAttributes", "InvalidAttributeName", QueueUrl=url, AttributeNames=["Colour"])
    policy = json.dumps({"deadLetterTargetArn": attribute(dead, "QueueArn"), "maxReceiveCount": 2})
    call("SetQueueAttributes", QueueUrl=url, Attributes={"RedrivePolicy": policy})
    same(call("ListDeadLetterSourceQueues", QueueUrl=dead)["queueUrls"], [url])
    call("TagQueue", QueueUrl=url, Tags={"a": "1", "b": "2"})
    call("UntagQueue", QueueUrl=url, TagKeys=["a"])
    same(call("ListQueueTags", QueueUrl=url)["Tags"], {"b": "2"})
    error = None if SERVER == "moto" else "UnsupportedOperation"
    call("AddPermission", error, QueueUrl=url, Label="a", AWSAccountIds=["111111111111"], Actions=["SendMessage"])
    call("RemovePermission", error, QueueUrl=url, Label="a")


def work(url: str) -> None:
    call("SendMessage", QueueUrl=url, MessageBody="one")
    call("SendMessageBatch", QueueUrl=url, Entries=entries({"MessageBody": "two"}))
    call("SendMessageBatch", "BatchEntryIdsNotDistinct", QueueUrl=url, Entries=[{"Id": "a", "MessageBody": "x"}] * 2)
    first, second = (each | {"VisibilityTimeout": 0} for each in receive(url))
    call("ChangeMessageVisibility", QueueUrl=url, **first)
    call("ChangeMessageVisibilityBatch", QueueUrl=url, Entries=entries(second))
    first, second = receive(url)
    call("DeleteMessage", "ReceiptHandleIsInvalid", QueueUrl=url, ReceiptHandle="nonsense")
    call("DeleteMessage", QueueUrl=url, **first)
    call("DeleteMessageBatch", QueueUrl=url, Entries=entries(second))
    same(attribute(url, "ApproximateNumberOfMessagesNotVisible"), "0")
    call("SendMessage", QueueUrl=url, MessageBody="three")
    call("PurgeQueue", QueueUrl=url)
    same(receive(url), [])


def move(url: str, dead: str) -> None:
    for _ in range(2):
        call("SendMessageBatch", QueueUrl=url, Entries=entries(*[{"MessageBody": "x"}] * 10))
        same([len(receive(url, VisibilityTimeout=0)) for _ in range(2)], [10, 10])
    same(receive(url), [])
    eventually("all are dead", lambda: attribute(dead, "ApproximateNumberOfMessages") == "20")
    arn = attribute(dead, "QueueArn")
    handle = call("StartMessageMoveTask", SourceArn=arn, MaxNumberOfMessagesPerSecond=1)["TaskHandle"]
    assert receive(url, WaitTimeSeconds=20)
    call("CancelMessageMoveTask", TaskHandle=handle)
    eventually("it ends", lambda: call("ListMessageMoveTasks", SourceArn=arn)["Results"][0]["Status"] == "CANCELLED")


def main() -> None:
    url, dead = (call("CreateQueue", QueueName=name)["QueueUrl"] for name in (WAY, f"{WAY}-dead"))
    manage(url, dead)
    work(url)
    if SERVER != "moto":
        move(url, dead)
    call("DeleteQueue", QueueUrl=url)
    call("GetQueueUrl", "QueueDoesNotExist", QueueName=WAY)
    # moto has no move tasks.
    same([action for action in unused if SERVER != "moto" or "MoveTask" not in action], [])


main()
