# SPDX-License-Identifier: Apache-2.0
"""Signature Version 4 proves a token, with its expiry, revocation, rates and audit trail."""

import contextlib
import datetime
import hashlib
import hmac
import secrets
import select
from pathlib import Path

import botocore.auth
import pytest

from harness import eventually, run
from support.certificates import client_env, logged, metric
from support.sqs import Endpoint, Queue, endpoint, nodes, refused
from support.sqs_wire import Request, by_form, by_json, outcome, stats

FAILURES = 'gateway_access_events_total{event="failed_login"}'
LIST = by_json("ListQueues")
PASSED, UNKNOWN, WRONG = (200, None), (403, "InvalidClientTokenId"), (403, "SignatureDoesNotMatch")


@pytest.fixture(scope="module")
def cluster():
    """A node delays its answers after ten failures, so the tests spread theirs over the nodes."""
    with nodes(3, "--shards", 2, "--reload-ms", 50, signed=True, tls=True) as cluster:
        yield cluster


def key_of(cluster):
    return Path(cluster.path("sqs-key")).read_text()


def derived(node, token, key=None):
    digest = hashlib.sha256(token.encode()).digest()
    secret = hmac.digest(bytes.fromhex(key or key_of(node.cluster)), digest, "sha256").hex()[:40]
    return Endpoint(node.http_port, node.cluster.ca, f"SYNC{digest.hex()[:16].upper()}", secret)


def all_but_host(signer, request, usual=botocore.auth.SigV4Auth.headers_to_sign):
    headers = usual(signer, request)
    del headers["host"]
    return headers


def test_credentials_are_derived_work_at_every_node_and_are_not_stored(cluster, queue):
    token = cluster[0].create_token("shop", "read,write queue:*")
    for node in cluster:
        own = Queue(derived(node, token).client(), queue.name)
        assert own.client.get_queue_url(QueueName=own.name)["QueueUrl"] == own.url
        own.send()
        assert queue.take()["Attributes"]["SenderId"] == "shop"
    assert endpoint(node, token) == derived(node, token)
    files = eventually("no file is renamed while all are read", lambda: [
        path.read_bytes() for path in [Path(node.log_path), *Path(node.data).rglob("*")] if not path.is_dir()])
    for stored in files:
        assert derived(node, token).secret.encode() not in stored and key_of(cluster).encode() not in stored


def test_any_region_service_and_protocol_is_signed_and_a_bearer_token_will_do(node, queue):
    at, path = endpoint(node), f"/000000000000/{queue.name}"
    requests = [by("SendMessage", path, MessageBody="a b/ü~") for by in (by_json, by_form)]
    for request in [*requests, Request("GET", f"{path}?MessageBody=a%20b%2F%C3%BC~&Action=SendMessage", None, {})]:
        assert outcome(request.to(node)) == (403, "MissingAuthenticationToken")
        assert outcome(request.having({"X-Note": "a   b"}).signed(at, "s3", "eu-west-1").to(node)) == PASSED
        assert outcome(request.to(node, node.cluster.token)) == PASSED
    assert [each["Body"] for each in queue.receive()] == ["a b/ü~"] * 6


def test_a_signature_covers_the_secret_the_body_the_action_the_path_and_the_host(cluster, queue, monkeypatch):
    node = cluster[1]
    at, plain = endpoint(node), by_json("SendMessage", QueueUrl=queue.name, MessageBody="pay 1")
    good = plain.having({"X-Amz-Content-SHA256": hashlib.sha256(plain.body).hexdigest()}).signed(at)
    bad = [plain.signed(at._replace(secret="0" * 40)), good._replace(body=good.body.replace(b"pay 1", b"pay 9")),
           good.having({"X-Amz-Target": "AmazonSQS.DeleteQueue"}), good._replace(path="/000000000000/other"),
           good.having({"Host": "localhost"}), plain.having({"X-Amz-Content-SHA256": "UNSIGNED-PAYLOAD"}).signed(at)]
    monkeypatch.setattr(botocore.auth.SigV4Auth, "headers_to_sign", all_but_host)
    bad.append(plain.signed(at))
    monkeypatch.undo()
    before = metric(node, FAILURES)
    assert [outcome(request.to(node)) for request in bad] == [WRONG] * len(bad)
    assert metric(node, FAILURES) == before + len(bad)
    assert outcome(good.to(node)) == PASSED and queue.counts() == [1, 0, 0]


@pytest.mark.parametrize("minutes, expected", [(-16, WRONG), (-14, PASSED), (14, PASSED), (16, WRONG)])
def test_the_date_may_be_off_by_a_quarter_of_an_hour(node, monkeypatch, minutes, expected):
    moment = botocore.auth.get_current_datetime() + datetime.timedelta(minutes=minutes)
    monkeypatch.setattr(botocore.auth, "get_current_datetime", lambda: moment)
    assert outcome(LIST.signed(derived(node, node.cluster.token)).to(node)) == expected


def test_an_unknown_or_expired_id_is_refused_before_the_body_comes(cluster):
    node = cluster[2]
    expired = node.create_token("brief", "all", ttl_ms=1)
    for at in Endpoint(node.http_port, cluster.ca), derived(node, "never made"), derived(node, expired):
        assert outcome(LIST.signed(at)._replace(body=None).having({"Content-Length": "2"}).to(node)) == UNKNOWN


def test_a_signature_opens_no_native_route_and_not_its_connection(node):
    at = endpoint(node)
    assert Request("GET", "/v1/queues", None, {}).signed(at).to(node).status == 401
    with contextlib.closing(node.request(*LIST.signed(at), token=None)) as connection:
        first = connection.getresponse()
        first.read()
        connection.request(*LIST)
        assert (first.status, connection.getresponse().status) == (200, 403)


def test_a_revocation_ends_a_long_poll(cluster, queue):
    node = cluster[2]
    at = derived(node, node.create_token("leaving", "read queue:*"))
    poll = by_json("ReceiveMessage", QueueUrl=queue.name, WaitTimeSeconds=20).signed(at)
    with contextlib.closing(node.request(*poll, token=None)) as connection:
        eventually("the receive waits", lambda: stats(node, queue.name)["waiters"] == 1)
        run(node.binary, "token", "revoke", "leaving", env=client_env(cluster))
        answer = connection.getresponse()
        assert (answer.status, answer.headers["x-amzn-query-error"]) == (403, "InvalidClientTokenId;Sender")
    assert outcome(poll.to(node)) == UNKNOWN


def test_a_principal_in_debt_is_throttled_alone_and_still_deletes(node, queue):
    token = node.create_token("greedy", "read,write queue:*", rate_bytes=1_000)
    own = Queue(derived(node, token).client(), queue.name)
    own.send("x" * 30_000)
    with refused("RequestThrottled", status=503):
        own.send()
    own.delete(queue.take())
    assert queue.counts() == [0, 0, 0]


def test_acts_and_refusals_are_audited_under_the_principal(node, queue):
    client = derived(node, node.create_token("keeper", "admin queue:audited")).client()
    Queue(client, "audited").create().purge_queue()
    with refused("AccessDenied", status=403):
        Queue(client, queue.name).purge_queue()
    done, denied = (logged(node, "syncline.audit", '"keeper"', "urge", name) for name in ("audited", queue.name))
    assert done["principal"] == denied["principal"] == "keeper" and done["outcome"] != denied["outcome"]


def test_the_first_key_issues_and_both_verify(cluster):
    def issued(key):
        for each in cluster:
            eventually("the key issues", lambda: endpoint(each) == derived(each, cluster.token, key))
        return [outcome(LIST.signed(derived(each, cluster.token, signing)).to(each)) for signing in (old, new)]

    old, new = key_of(cluster), secrets.token_hex(32)
    cluster.write("sqs-key", f"{new}\n{old}\n")
    assert issued(new) == [PASSED, PASSED]
    cluster.write("sqs-key", old)
    assert issued(old) == [PASSED, WRONG]


def test_optional_tokens_check_only_ids_of_their_own_form_and_need_the_key_file():
    with nodes(1, "--shards", 1, "--auth", "optional", signed=True) as cluster:
        [node] = cluster
        at = endpoint(node, node.create_token("reader", "read queue:*"))
        Queue(Endpoint(node.http_port).client(), "open").create()
        with refused("AccessDenied", status=403):
            Queue(at.client(), "open").send()
        requests = [LIST, LIST.signed(at._replace(secret="wrong")), LIST.signed(derived(node, "never made"))]
        assert [outcome(request.to(node)) for request in requests] == [PASSED, WRONG, UNKNOWN]
        del cluster.env["SYNCLINE_SQS_KEY_FILE"]
        node.restart()
        eventually("the id is refused", lambda: outcome(LIST.signed(at).to(node)) == UNKNOWN)
        failed = run(node.binary, "token", "sqs", env=client_env(cluster), status=None)
        assert failed.returncode and "SYNCLINE_SQS_KEY_FILE" in failed.stderr
        del cluster.env["SYNCLINE_ADMIN_TOKEN_FILE"]
        cluster.flags[-1] = "off"
        node.restart()
        assert [outcome(request.to(node)) for request in requests] == [PASSED] * 3


def test_many_wrong_signatures_are_answered_late():
    with nodes(1, "--shards", 1, signed=True) as [node]:
        wrong = LIST.signed(endpoint(node)._replace(secret="wrong"))
        sockets = [node.request(*wrong, token=None).sock for _ in range(20)]
        eventually("all have failed", lambda: metric(node, FAILURES) == 20)
        eventually("only the first are answered", lambda: 10 <= len(select.select(sockets, [], [], 0)[0]) < 20)


def test_a_connection_is_a_stranger_until_its_signature_is_proved():
    with nodes(1, "--shards", 1, signed=True) as [node]:
        signed = LIST.signed(endpoint(node))
        seated = [node.request("GET", "/livez", token=None) for _ in range(256)]
        assert all(connection.getresponse().status == 200 for connection in seated)
        proved = node.request(*signed, token=None)
        proved.getresponse().read()
        unproved = node.request(*signed._replace(body=None).having({"Content-Length": "2"}), token=None)
        assert unproved.sock.recv(1) == b""
        proved.request(*signed)
        assert proved.getresponse().status == 200
