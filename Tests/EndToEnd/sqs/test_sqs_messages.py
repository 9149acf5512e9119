# SPDX-License-Identifier: Apache-2.0
"""What a message carries, between clients of SQS and to and from native ones."""

import base64
import hashlib
import time
import uuid

import pytest

from harness import fields
from support.sqs import entries, text
from support.sqs_wire import stats

BODY = "<a b=\"c\">&amp;]]> \\u0041 +%20\r\n\t ü \ufffd 😀 "
ATTRIBUTES = {"shop.name": text("Büro"), "shop.size": text("12.5", "Number"), "Zone": text("a", "String.zone"),
              "image": {"DataType": "Binary.png", "BinaryValue": b"\0\xff\x80"}}
TRACE = "Root=1-00000001-000000000000000000000002"


def digest(attributes):
    def sized(data):
        return len(data).to_bytes(4, "big") + data

    total = hashlib.md5()
    for name, each in sorted(attributes.items()):
        total.update(sized(name.encode()) + sized(each["DataType"].encode()))
        is_binary = "BinaryValue" in each
        total.update(b"\2" + sized(each["BinaryValue"]) if is_binary else b"\1" + sized(each["StringValue"].encode()))
    return total.hexdigest()


def native(node, queue, sent):
    return fields(node.resp().must("QUEUE.GET", queue.name, sent["MessageId"]))


def test_a_message_arrives_whole_with_its_digests(queue):
    system = {"AWSTraceHeader": text(TRACE)}
    sent = queue.send(BODY, MessageAttributes=ATTRIBUTES, MessageSystemAttributes=system)
    got = queue.take()
    assert (got["Body"], got["MessageAttributes"], got["Attributes"]["AWSTraceHeader"]) == (BODY, ATTRIBUTES, TRACE)
    assert sent["MD5OfMessageBody"] == got["MD5OfBody"] == hashlib.md5(BODY.encode()).hexdigest()
    assert sent["MD5OfMessageAttributes"] == got["MD5OfMessageAttributes"] == digest(ATTRIBUTES)
    assert sent["MD5OfMessageSystemAttributes"] == digest(system)
    assert sent["MessageId"] == str(uuid.UUID(got["MessageId"])) and uuid.UUID(got["MessageId"]).version == 8


def test_the_largest_message_and_the_most_attributes_pass(queue):
    queue.send("x" * (1 << 20))
    assert queue.take()["Body"] == "x" * (1 << 20)
    attributes = {str(number) * 256: text("1", "Number") for number in range(10)}
    queue.send(MessageAttributes=attributes)
    assert queue.take()["MessageAttributes"] == attributes


@pytest.mark.parametrize("asked, names", [
    (["All"], ATTRIBUTES), ([".*"], ATTRIBUTES), (["*"], ATTRIBUTES), (["shop.*"], ["shop.name", "shop.size"]),
    (["Zone", "image", "absent"], ["Zone", "image"]), (["zone", "shop", "AWS.*"], []), ([], []),
])
def test_a_receive_selects_attributes_and_digests_only_those(queue, asked, names):
    queue.send(MessageAttributes=ATTRIBUTES)
    got, wanted = queue.take(MessageAttributeNames=asked), {name: ATTRIBUTES[name] for name in names}
    expected = (wanted, digest(wanted)) if names else (None, None)
    assert (got.get("MessageAttributes"), got.get("MD5OfMessageAttributes")) == expected


@pytest.mark.parametrize("member", ["AttributeNames", "MessageSystemAttributeNames"])
def test_either_member_selects_system_attributes(queue, member):
    queue.send()
    assert "Attributes" not in queue.receive(VisibilityTimeout=0)[0]
    assert queue.receive(**{member: ["ApproximateReceiveCount"]})[0]["Attributes"] == {"ApproximateReceiveCount": "2"}


def test_the_stamps_follow_the_calendar_and_the_first_receive_stays(queue):
    queue.send(DelaySeconds=1)
    first, second = queue.take(VisibilityTimeout=1)["Attributes"], queue.take()["Attributes"]
    sent, received = int(first["SentTimestamp"]), int(first["ApproximateFirstReceiveTimestamp"])
    assert sent / 1000 == pytest.approx(time.time(), abs=300) and received >= sent + 1_000
    assert int(second["ApproximateFirstReceiveTimestamp"]) - int(second["SentTimestamp"]) == received - sent


def test_a_delivery_that_was_given_back_is_not_counted(node, queue):
    queue.send()
    node.resp().must("QUEUE.RETURN", queue.name, queue.take()["ReceiptHandle"])
    assert queue.take()["Attributes"]["ApproximateReceiveCount"] == "1"


def test_a_native_worker_gets_attributes_as_headers(node, queue):
    sent = queue.send(MessageAttributes=ATTRIBUTES, MessageSystemAttributes={"AWSTraceHeader": text(TRACE)})
    got = fields(node.resp().must("QUEUE.RECEIVE", queue.name)[0])
    assert (got["body"], got["id"]) == ("work", native(node, queue, sent)["id"])
    assert {name: value for name, value in fields(got["headers"]).items() if name != "AWS.sender"} == {
        "shop.name": "Büro".encode().decode("latin-1"), "shop.size": "12.5", "AWS.type.shop.size": "Number",
        "Zone": "a", "AWS.type.Zone": "String.zone", "image": "\0\xff\x80", "AWS.type.image": "Binary.png",
        "AWS.trace": TRACE}
    queue.delete_message(ReceiptHandle=got["receipt"])
    assert queue.counts() == [0, 0, 0]


def test_native_headers_become_attributes_where_sqs_allows_them(node, queue):
    node.resp().must("QUEUE.PUBLISH", queue.name, BODY, "HEADER", "plain", "ü", "HEADER", "raw", b"\xff",
                     "HEADER", "has blank", "x", "HEADER", "Amazon.own", "x")
    got, wanted = queue.take(), {"plain": text("ü"), "raw": {"DataType": "Binary", "BinaryValue": b"\xff"}}
    assert (got["Body"], got["MessageAttributes"], got["MD5OfMessageAttributes"]) == (BODY, wanted, digest(wanted))


@pytest.mark.parametrize("body", [b"\xff\xfe", b"a\0b", "\uffff".encode()])
def test_a_native_body_that_sqs_cannot_carry_comes_in_base_64(node, queue, body):
    node.resp().must("QUEUE.PUBLISH", queue.name, body)
    got, encoded = queue.take(), base64.b64encode(body)
    assert (got["Body"], got["MD5OfBody"]) == (encoded.decode(), hashlib.md5(encoded).hexdigest())
    assert got["MessageAttributes"] == {"Syncline.Encoding": text("base64")}


def test_groups_of_a_standard_queue_are_tenants_without_a_limit_or_an_order(node, queue):
    first, second = (native(node, queue, queue.send(MessageGroupId="shop")) for _ in range(2))
    assert first["tenant"] == second["tenant"] != "" and fields(first["headers"])["AWS.group"] == "shop"
    assert [queue.take()["Attributes"]["MessageGroupId"] for _ in range(2)] == ["shop", "shop"]
    for batch in range(30):
        groups = [{"MessageBody": "x", "MessageGroupId": f"{batch}-{number}"} for number in range(10)]
        queue.send_message_batch(Entries=entries(*groups))
    assert queue.counts() == [300, 2, 0] and 100 < stats(node, queue.name)["tenants"] <= 256


def test_a_fifo_queue_delivers_each_group_in_order(node, fifo):
    sent = [fifo.send(body, MessageGroupId=body[0], DelaySeconds=0) for body in ("a1", "a2", "b1")]
    numbers = [int(each["SequenceNumber"]) for each in sent]
    assert numbers == sorted(set(numbers)) and native(node, fifo, sent[0])["key"] == "a"
    first, other = fifo.take(), fifo.take()
    assert (first["Body"], other["Body"], fifo.receive()) == ("a1", "b1", [])
    assert first["Attributes"].items() >= {"MessageGroupId": "a", "SequenceNumber": sent[0]["SequenceNumber"],
                                           "MessageDeduplicationId": hashlib.sha256(b"a1").hexdigest()}.items()
    fifo.delete(first)
    assert fifo.take()["Body"] == "a2"


def test_a_duplicate_is_known_by_its_id_or_its_body_until_a_purge_removes_its_message(fifo):
    def send(body, **more):
        return fifo.send(body, MessageGroupId="a", **more)["MessageId"]

    first = send("one")
    assert first == send("one") == send("two", MessageDeduplicationId=hashlib.sha256(b"one").hexdigest())
    assert first != send("one", MessageDeduplicationId="own") and fifo.counts() == [2, 0, 0]
    fifo.delete(fifo.take())
    fifo.purge_queue()
    assert first == send("one") and fifo.counts() == [0, 0, 0]
    send("one", MessageDeduplicationId="own")
    assert fifo.counts() == [1, 0, 0]


@pytest.mark.parametrize("scope, stored, native_id", [("queue", 1, "same"), ("messageGroup", 2, "a same")])
def test_the_scope_says_whether_groups_share_their_ids(node, new, scope, stored, native_id):
    queue = new(".fifo", DeduplicationScope=scope)
    for group in "aab":
        queue.send(MessageGroupId=group, MessageDeduplicationId="same")
    node.resp().must("QUEUE.PUBLISH", queue.name, "work", "ID", native_id)
    assert queue.counts() == [stored, 0, 0] and queue.take()["Attributes"]["MessageDeduplicationId"] == "same"


def test_a_queue_with_lanes_keeps_its_ids_and_its_order(node, fifo):
    fifo.delete_queue()
    node.resp().must("QUEUE.DECLARE", fifo.name, "LANES", 4)
    fifo.set(ContentBasedDeduplication="true")
    assert fifo.attributes()["DeduplicationScope"] == "messageGroup"
    rounds = []
    for turn in range(2):
        batch = entries(*[{"MessageBody": f"{turn}-{group}", "MessageGroupId": str(group)} for group in range(10)])
        sent = fifo.send_message_batch(Entries=batch)["Successful"]
        rounds.append({each["MessageId"]: f"{turn}-{each['Id']}" for each in sent})
    assert fifo.counts() == [20, 0, 0]
    assert len({tuple(native(node, fifo, each)["id"].split("-")[2:]) for each in sent}) > 1
    for bodies in rounds:
        got = [fifo.take() for _ in range(10)]
        assert {each["MessageId"]: each["Body"] for each in got} == bodies
        fifo.delete_message_batch(Entries=entries(*[{"ReceiptHandle": each["ReceiptHandle"]} for each in got]))
    assert fifo.counts() == [0, 0, 0]
