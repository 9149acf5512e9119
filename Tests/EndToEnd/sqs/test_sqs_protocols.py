# SPDX-License-Identifier: Apache-2.0
"""The JSON and the Query protocol on the wire, and how requests and queues are addressed."""

import hashlib
from xml.etree import ElementTree

import pytest

from harness import eventually
from support.sqs import ACCOUNT, CODES, Queue, endpoint, entries, text
from support.sqs_wire import FORM, JSON, NAMESPACE, Request, by_form, by_json, outcome

BODY = "</Body><a b='\"'>&amp;]]> +%20=\r\n\t ü 😀 "


@pytest.fixture
def ask(node):
    """Asks by the Query protocol. What it returns gives the texts at a path in the result."""
    def ask(action, **members):
        answer = by_form(action, **members).to(node)
        root = ElementTree.fromstring(answer.text)
        assert (answer.status, root.tag) == (200, f"{NAMESPACE}{action}Response"), answer.text
        assert root.findtext("{*}ResponseMetadata/{*}RequestId") == answer.headers["x-amzn-RequestId"] is not None
        return lambda path: [each.text for each in root.findall(f"{action}Result/{path}", {"": NAMESPACE[1:-1]})]

    return ask


def numbered(name, *each):
    return {f"{name}.{at}.{key}": value for at, entry in enumerate(each, 1) for key, value in entry.items()}


def test_query_manages_queues(ask, sqs, queue):
    url = Queue(sqs, "formed").url
    tags = [{"Key": f"key {number:02}", "Value": f"+{number}"} for number in range(12)]
    assert ask("CreateQueue", QueueName="formed", Attribute_1_Name="DelaySeconds", Attribute_1_Value=7,
               **numbered("Tag", *tags[:11]))("QueueUrl") == [url]
    assert ask("GetQueueUrl", QueueName="formed")("QueueUrl") == [url]
    assert ask("ListQueues")("QueueUrl") == sqs.list_queues()["QueueUrls"]
    ask("SetQueueAttributes", QueueUrl=url, Attribute_1_Name="RedrivePolicy", Attribute_1_Value=queue.as_target())
    found = ask("GetQueueAttributes", QueueUrl=url, AttributeName_1="DelaySeconds", AttributeName_2="RedrivePolicy")
    assert dict(zip(found("Attribute/Name"), found("Attribute/Value"))) == {
        "DelaySeconds": "7", "RedrivePolicy": queue.as_target()}
    assert ask("ListDeadLetterSourceQueues", QueueUrl=queue.url)("QueueUrl") == [url]
    ask("TagQueue", QueueUrl=url, **numbered("Tag", tags[11]))
    ask("UntagQueue", QueueUrl=url, TagKey_1="key 00", TagKey_2="key 01")
    found = ask("ListQueueTags", QueueUrl=url)
    assert sorted(zip(found("Tag/Key"), found("Tag/Value"))) == [tuple(tag.values()) for tag in tags[2:]]
    queue.send()
    ask("PurgeQueue", QueueUrl=queue.url)
    ask("DeleteQueue", QueueUrl=url)
    assert queue.counts() == [0, 0, 0] and ask("ListQueues", QueueNamePrefix="formed")("QueueUrl") == []


def test_query_carries_any_text_and_bytes(ask, queue):
    sent = ask("SendMessage", QueueUrl=queue.url, MessageBody=BODY, **numbered(
        "MessageAttribute", {"Name": "a", "Value.DataType": "String", "Value.StringValue": BODY},
        {"Name": "b", "Value.DataType": "Binary", "Value.BinaryValue": "+/8="}))
    got = ask("ReceiveMessage", QueueUrl=queue.url, AttributeName_1="ApproximateReceiveCount",
              MessageAttributeName_1="All")
    assert got("Message/Body") == got("Message/MessageAttribute[Name='a']/Value/StringValue") == [BODY]
    assert got("Message/MessageAttribute[Name='b']/Value/BinaryValue") == ["+/8="]
    assert got("Message/Attribute/*") == ["ApproximateReceiveCount", "1"]
    assert sent("MD5OfMessageBody") == got("Message/MD5OfBody") == [hashlib.md5(BODY.encode()).hexdigest()]
    [receipt] = got("Message/ReceiptHandle")
    ask("ChangeMessageVisibility", QueueUrl=queue.url, ReceiptHandle=receipt, VisibilityTimeout=0)
    again = queue.take()
    assert again["MessageAttributes"] == {"a": text(BODY), "b": {"DataType": "Binary", "BinaryValue": b"\xfb\xff"}}
    assert sent("MD5OfMessageAttributes") == got("Message/MD5OfMessageAttributes") == [again["MD5OfMessageAttributes"]]
    ask("DeleteMessage", QueueUrl=queue.url, ReceiptHandle=again["ReceiptHandle"])
    assert queue.counts() == [0, 0, 0]


def test_query_has_batches_in_the_order_of_their_numbers(ask, queue):
    def batch(action, code, *each):
        members = dict(sorted(numbered(f"{action}RequestEntry", *entries(*each)).items()))
        result = ask(action, QueueUrl=queue.url, **members)
        assert result(f"{action}ResultEntry/Id") == list("123456789")
        assert [result(f"BatchResultErrorEntry/{name}") for name in ("Id", "Code", "SenderFault")] == [
            ["0"], [code], ["true"]]

    batch("SendMessageBatch", "InvalidMessageContents", *[{"MessageBody": body} for body in "\0abcdefghi"])
    got = ask("ReceiveMessage", QueueUrl=queue.url, MaxNumberOfMessages=10)
    assert got("Message/Body") == list("abcdefghi")
    receipts = [{"ReceiptHandle": each} for each in ["nonsense", *got("Message/ReceiptHandle")]]
    batch("ChangeMessageVisibilityBatch", "ReceiptHandleIsInvalid", *[r | {"VisibilityTimeout": 0} for r in receipts])
    assert queue.counts() == [9, 0, 0]
    batch("DeleteMessageBatch", "ReceiptHandleIsInvalid", *receipts)
    assert queue.counts() == [0, 0, 0]


def test_query_has_move_tasks(ask, new, queue):
    source = new(RedrivePolicy=queue.as_target())
    for _ in range(3):
        source.send_message_batch(Entries=entries(*[{"MessageBody": "x"}] * 10))
        source.receive(VisibilityTimeout=0)
    source.receive()
    queue.reaches(30, 0, 0)
    [handle] = ask("StartMessageMoveTask", SourceArn=queue.arn, MaxNumberOfMessagesPerSecond=1)("TaskHandle")
    assert int(ask("CancelMessageMoveTask", TaskHandle=handle)("ApproximateNumberOfMessagesMoved")[0]) < 30
    status = "ListMessageMoveTasksResultEntry/Status"
    eventually("it is cancelled", lambda: ask("ListMessageMoveTasks", SourceArn=queue.arn)(status) == ["CANCELLED"])


def test_each_protocol_has_its_form_of_an_error(node):
    first, second = (by("GetQueueUrl", QueueName="absent").to(node) for by in (by_json, by_form))
    assert first.json["__type"] == "com.amazonaws.sqs#QueueDoesNotExist" and first.headers["Content-Type"] == JSON
    assert first.headers["x-amzn-query-error"] == CODES["QueueDoesNotExist"] + ";Sender"
    root = ElementTree.fromstring(second.text)
    assert root.tag.endswith("ErrorResponse") and first.status == second.status == 400
    assert [root.findtext(f"{{*}}Error/{{*}}{name}") for name in ("Type", "Code", "Message")] == [
        "Sender", CODES["QueueDoesNotExist"], first.json["message"]]
    assert len({None, first.headers["x-amzn-RequestId"], second.headers["x-amzn-RequestId"]}) == 3
    echoed = by_form("CreateQueue", QueueName="a", Attribute_1_Name="<b>&\0\uffff", Attribute_1_Value="x").to(node)
    assert outcome(echoed) == (400, "InvalidAttributeName")


def test_json_ignores_unknown_members_and_leaves_out_most_empty_lists(node, queue):
    def ask(action, **members):
        return by_json(action, QueueUrl=queue.url, Later={"a": [1.5, None]}, **members).to(node).json

    assert ask("ReceiveMessage") == ask("ListQueueTags") == ask("ListQueues", QueueNamePrefix="absent") == {}
    assert ask("ListDeadLetterSourceQueues") == {"queueUrls": []}
    assert ask("SendMessageBatch", Entries=entries({"MessageBody": "x"}))["Failed"] == []
    assert ask("SendMessageBatch", Entries=entries({"MessageBody": "\0"}))["Successful"] == []


def test_broken_requests_store_nothing(node, queue):
    json, form = (by("SendMessage", QueueUrl=queue.name, MessageBody="BODY") for by in (by_json, by_form))
    bodies = [json.body[:end] for end in range(1, len(json.body))] + [json.body + b"x", b"[]", b'{"a":' * 100_000]
    broken = [json._replace(body=body) for body in [*bodies, json.body.replace(b"BODY", b"\xff")]]
    for request in broken + [form._replace(body=form.body + end) for end in (b"%", b"%4", b"%zz", b"%FF", b"\xc3")]:
        assert outcome(request.to(node)) == (400, "MalformedQueryString"), request.body[:100]
    for by in by_json, by_form:
        assert outcome(by("Shout").to(node)) == (400, "InvalidAction")
        assert outcome(by("SendMessage", MessageBody="x").to(node)) == (400, "MissingParameter")
        wrong_type = by("SendMessage", QueueUrl=queue.url, MessageBody="x", DelaySeconds="soon")
        assert outcome(wrong_type.to(node)) == (400, "InvalidParameterValue")
    huge = json._replace(body=None).having({"Content-Length": str(1 << 30)})
    assert outcome(huge.to(node))[1] == "InvalidParameterValue" and queue.counts() == [0, 0, 0]


def test_a_queue_is_named_by_the_last_part_of_its_url_or_else_by_the_path(node, queue):
    path = f"/123456789012/{queue.name}"
    ways = [{"QueueUrl": queue.name}, {"QueueUrl": f"https://other.invalid{path}"}, {"path": path},
            {"path": f"/{ACCOUNT}/absent", "QueueUrl": queue.url}]
    requests = [by("SendMessage", MessageBody="x", **way) for by in (by_json, by_form) for way in ways]
    requests.append(Request("GET", f"{path}?Action=SendMessage&MessageBody=x", None, {}))
    assert [request.to(node).status for request in requests] == [200] * 9 and queue.counts() == [9, 0, 0]


def test_the_content_type_selects_the_protocol_and_other_requests_reach_their_routes(node):
    headers = {"X-Amz-Target": "AmazonSQS.ListQueues", "Content-Type": f"{FORM}; charset=utf-8"}
    assert "<ListQueuesResponse" in by_form("ListQueues").having(headers).to(node).text
    assert node.http("GET", "/", headers={"Accept": "text/html"}).headers["x-amzn-RequestId"] is None
    assert by_json("ListQueues", "/12345678901/short").to(node).status == 404
    assert node.http("PUT", "/v1/cache/key", b"Action=ListQueues", headers).status == 200
    assert node.redis().get("key") == "Action=ListQueues"


def test_urls_follow_the_request_and_arns_its_region(node, new, queue):
    request = by_json("GetQueueUrl", QueueName=queue.name).having({"Host": "localhost:81"})
    for scheme, headers in ("http", {}), ("https", {"X-Forwarded-Proto": "https"}):
        assert request.having(headers).to(node).json == {"QueueUrl": f"{scheme}://localhost:81/{ACCOUNT}/{queue.name}"}
    unsigned = by_json("GetQueueAttributes", QueueUrl=queue.url, AttributeNames=["QueueArn"])
    assert unsigned.to(node).json["Attributes"] == {"QueueArn": queue.arn}
    abroad = Queue(endpoint(node).client("eu-west-1"), queue.name)
    assert abroad.attributes()["QueueArn"] == f"arn:aws:sqs:eu-west-1:{ACCOUNT}:{queue.name}"
    foreign = f"arn:aws:sqs:eu-west-1:123456789012:{queue.name}"
    for arn, shown in (queue.name, queue.arn), (foreign, foreign):
        assert shown in new(RedrivePolicy=queue.as_target().replace(queue.arn, arn)).attributes()["RedrivePolicy"]
