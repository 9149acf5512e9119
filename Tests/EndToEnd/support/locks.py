# SPDX-License-Identifier: Apache-2.0
"""What a node says of locks and sessions."""

from harness import eventually


def waiters(node, name, count):
    eventually(f"{count} wait for {name}",
               lambda: node.http("GET", f"/v1/locks/{name}").json.get("waiter_count", 0) == count)


def is_free(node, name):
    return node.http("GET", f"/v1/locks/{name}").status == 404


def sessions(node, namespace):
    return node.resp().must("SESSION.LIST", "NAMESPACE", namespace)[3]


def outlast(node, ttl_ms):
    """Returns when a session of this TTL that nobody renews has expired."""
    ask = node.resp().must
    session = ask("SESSION.OPEN", "TTL", ttl_ms)
    eventually("the session expires", lambda: node.http("GET", f"/v1/sessions/{session}").status == 404)


def token_of(block):
    with block as grant:
        return grant.token
