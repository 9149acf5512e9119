# SPDX-License-Identifier: Apache-2.0
"""Real clients get in over TLS with a valid token only, and a revocation ends what they began."""

import glob
import json
import re
import secrets
import time

import pytest
import redis
from redis.cache import CacheConfig

from harness import HOST, eventually, fields, run, same
from support.principals import cluster_with_outsider, is_shut_out, replicas_and_outsider

GRANTS = ["read,write cache:app:*", "read,write queue:app.*", "read,write lock:default/*"]
NO_TOKEN = "NOAUTH Authentication required."
WRONG_TOKEN = "WRONGPASS invalid username-password pair or user is disabled."


@pytest.fixture(scope="module")
def cluster():
    with cluster_with_outsider() as cluster:
        yield cluster


@pytest.fixture(scope="module")
def outsider(cluster):
    return replicas_and_outsider(cluster)[1]


@pytest.fixture(scope="module")
def replicas(cluster):
    return replicas_and_outsider(cluster)[0]


@pytest.fixture
def own_cluster():
    with cluster_with_outsider() as cluster:
        yield cluster


@pytest.fixture
def token(replicas):
    """This belongs to the principal `app`, and is used at another node than the one that has just made it."""
    replicas[0].resp().must("SET", "app:k", "v")
    yield replicas[0].create_token("app", *GRANTS)
    replicas[0].resp().must("TOKEN.REVOKE", "app")


def tool(node, *words, token=None, **options):
    access = {"SYNCLINE_AUTH_TOKEN": token or node.cluster.token}
    return run(node.binary, "token", *words, "--http", f"{HOST}:{node.http_port}", "--tls-ca", node.cluster.ca,
               env=access, **options)


def whoami(node, token):
    answer = node.http("GET", "/v1/whoami", token=token)
    return answer.json.get("name", answer.status)


def redis_cli(node, *words):
    done = run("redis-cli", "--tls", "--cacert", node.cluster.ca, "-p", node.port, "--no-auth-warning", *words)
    return done.stdout.strip()


def curl(node, path, token):
    body, status = run("curl", "-sS", "--noproxy", "*", "--cacert", node.cluster.ca, "-w", "\n%{http_code}",
                       "--oauth2-bearer", token, f"https://{HOST}:{node.http_port}{path}").stdout.rsplit("\n", 1)
    return int(status), body if status == "200" else json.loads(body)["code"]


def listed(node):
    return {each["name"]: each for each in json.loads(tool(node, "list", "--output", "json").stdout)}


def test_redis_cli_gets_in_with_a_token_and_its_own_name(outsider, token):
    same(redis_cli(outsider, "-a", token, "SET", "app:k", "w"), "OK")
    same(redis_cli(outsider, "-3", "--user", "app", "--pass", token, "GET", "app:k"), "w")
    same(redis_cli(outsider, "GET", "app:k"), NO_TOKEN)
    same(redis_cli(outsider, "AUTH", "admin", token), WRONG_TOKEN)


def test_curl_gets_only_what_its_token_grants(outsider, token):
    same(curl(outsider, "/v1/cache/app:k", token), (200, "v"))
    same(curl(outsider, "/v1/cache/other", token), (403, "forbidden"))


@pytest.mark.parametrize("name", ["app", None])
@pytest.mark.parametrize("protocol", [2, 3])
def test_redis_py_gets_only_what_its_token_grants(outsider, token, protocol, name):
    client = outsider.redis(token=token, username=name, protocol=protocol)
    same(client.get("app:k"), "v")
    with pytest.raises(redis.exceptions.NoPermissionError):
        client.get("other")


def test_redis_py_with_a_token_keeps_its_own_cache_fresh(outsider, replicas, token):
    tracking = outsider.redis(token=token, username="app", protocol=3, cache_config=CacheConfig())
    same((tracking.get("app:k"), tracking.get_cache().size), ("v", 1))
    replicas[0].resp(token=token).must("SET", "app:k", "w")
    eventually("redis-py drops its copy", lambda: tracking.get("app:k") == "w")


def is_refused(node, token):
    """Each bad token should go to a node of its own, because an address that fails often is answered late."""
    same(redis_cli(node, "AUTH", token), WRONG_TOKEN)
    same(curl(node, "/v1/cache/app:k", token), (401, "unauthenticated"))
    for protocol in (2, 3):
        with pytest.raises(redis.AuthenticationError):
            node.redis(token=token, protocol=protocol).ping()


def test_an_unknown_token_is_refused(cluster):
    is_refused(cluster[0], "syn_" + "x" * 43)


def test_an_expired_token_is_refused(cluster):
    token = cluster[1].create_token("brief", *GRANTS, ttl_ms=1)
    is_refused(cluster[1], token)


def test_a_revoked_token_is_refused(cluster):
    token = cluster[2].create_token("gone", *GRANTS)
    same(whoami(cluster[2], token), "gone")
    cluster[2].resp().must("TOKEN.REVOKE", "gone")
    is_refused(cluster[2], token)


def test_only_the_commands_of_the_login_need_no_token(cluster):
    node = cluster[3]
    commands = {name.upper() for name in node.resp().must("COMMAND", "LIST")}
    assert {"GET", "TOKEN.CREATE"} < commands
    served = set()
    for name in commands:
        client = node.resp(token=None)
        if any(client(*name.split("|"), *["1"] * count) != NO_TOKEN for count in range(5)):
            served.add(name)
    same(served, {"AUTH", "HELLO", "QUIT", "RESET"})


def test_only_routes_that_tell_nothing_of_the_node_need_no_token(cluster):
    node = cluster[3]
    served = set()
    for path, methods in node.http("GET", "/openapi.json", token=None).json["paths"].items():
        for method in map(str.upper, methods):
            answer = node.http(method, re.sub(r"{\w+}", "1", path), token=None)
            if answer.status != 401 or not answer.headers["WWW-Authenticate"].startswith("Bearer"):
                served.add(f"{method} {path}")
    same(served, {"GET /", "GET /routes", "GET /livez", "GET /readyz", "GET /openapi.json"})
    for route in served:
        assert node.name not in node.http(*route.split(), token=None).text, route


def test_a_token_that_expires_ends_its_connection(outsider):
    is_shut_out(outsider.resp(token=outsider.create_token("expiring", *GRANTS, ttl_ms=4_000)))


@pytest.mark.parametrize("place", ["outsider", "replica"])
def test_a_revoked_or_narrowed_token_ends_its_connections_and_waits(outsider, replicas, place):
    node, other = (outsider, replicas[0]) if place == "outsider" else (replicas[1], outsider)
    token, spare = (other.create_token("busy", *GRANTS) for _ in range(2))
    admin, lock = other.resp(), f"held-{node.name}"
    admin.must("SESSION.OPEN", "ID", lock, "TTL", 600_000)
    admin.must("LOCK.ACQUIRE", lock, "SESSION", lock)
    admin.must("QUEUE.DECLARE", "app.jobs")
    admin.must("SET", "app:k", "v")
    kept = node.resp(token=spare)
    sessions = [f"{lock}-resp", f"{lock}-http"]
    for session in sessions:
        kept.must("SESSION.OPEN", "ID", session, "TTL", 600_000)

    clients = waiting, receiving, subscribed, watching, tracking, _idle = [node.resp(token=token) for _ in range(6)]
    for client in clients:
        client.must("HELLO", 3)
    receiving.send("QUEUE.RECEIVE", "app.jobs", "WAIT", 60_000)
    waiting.send("LOCK.ACQUIRE", lock, "SESSION", sessions[0], "WAIT", "FOREVER")
    waiting.send("SET", "app:late", 1)
    subscribed.must("QUEUE.SUBSCRIBE", "app.jobs")
    watching.must("LOCK.WATCH", "quiet")
    tracking.must("CLIENT", "TRACKING", "ON")
    tracking.must("GET", "app:k")
    stream = node.request("GET", "/v1/events", token=token).getresponse()
    same(stream.status, 200)
    polls = [node.request("POST", path, {"wait_ms": 60_000, **body}, token=token) for path, body in
             [("/v1/queues/app.jobs/receive", {}), (f"/v1/locks/{lock}/acquire", {"session": sessions[1]})]]

    def waiters():
        return len(other.http("GET", f"/v1/locks/{lock}").json["waiters"])

    eventually("both sessions wait", lambda: waiters() == 2)
    admin.must("TOKEN.REVOKE", "busy", "ID", listed(other)["busy"]["tokens"][0]["id"])
    for client in clients:
        is_shut_out(client)
    same([poll.getresponse().status for poll in polls], [401, 401])
    stream.read()
    eventually("nobody waits", lambda: waiters() == 0)
    same(kept("GET", "app:late"), None)
    kept.must("QUEUE.PUBLISH", "app.jobs", "unseen")
    message = fields(kept.must("QUEUE.RECEIVE", "app.jobs", "WAIT", 5_000)[0])
    kept.must("QUEUE.ACK", "app.jobs", message["receipt"])

    admin.must("TOKEN.UPDATE", "busy", "GRANT", "read cache:app:*")
    is_shut_out(kept)
    same(node.resp(token=spare)("SET", "app:k", 1).split()[0], "NOPERM")
    admin.must("TOKEN.REVOKE", "busy")


def test_the_command_line_makes_updates_lists_and_revokes_tokens(cluster):
    node = cluster[3]
    made = tool(node, "create", "cli", "--grant", "all", "--ttl", "90d", "--rate-ops", 5_000).stdout
    assert re.fullmatch(r"syn_[\w-]{43}\n", made), made
    first, second = made.strip(), secrets.token_hex(16)
    path = cluster.write("secret", f"{second}\r\n".encode("utf-16"))
    same(tool(node, "create", "cli", "--secret-file", path).stdout, "")
    same(tool(node, "whoami", token=second).stdout.split(), ["PRINCIPAL", "GRANTS", "cli", "all"])
    same(tool(node, "update", "cli", "--rate-bytes", 10**9, "--max-connections", 9).stdout,
         "cli was updated on every node\n")
    old, new = listed(node)["cli"]["tokens"]
    same(round((old["expires_at"] / 1000 - time.time()) / 86_400), 90)
    assert f"cli {new['id']} - 5000 1000000000 9 all" in " ".join(tool(node, "list").stdout.split())

    done = tool(node, "create", "cli", status=1)
    assert "already has 2 tokens" in done.stderr and not done.stdout, done
    done = tool(node, "revoke", "cli", token=node.create_token("weak", *GRANTS), status=77)
    assert "needs the grant 'all'" in done.stderr, done
    done = tool(node, "revoke", "cli", "--id", old["id"], token=first)
    same((done.stdout, done.stderr), (f"token {old['id']} of cli was revoked on every node\n", ""))
    same({(whoami(each, first), whoami(each, second)) for each in cluster}, {(401, "cli")})


@pytest.mark.parametrize("status, reason, words", [
    (1, "reserved", ["create", "admin", "--grant", "all"]), (1, "1 to 64 grants", ["create", "bare"]),
    (1, "no principal", ["revoke", "unknown"]), (1, "readable file", ["create", "x", "--secret-file", "missing"]),
    (64, "star", ["create", "x", "--grant", "read cache:*x"]), (64, "1 to 32", ["revoke", "app?x"]),
    (64, "eight", ["revoke", "app", "--id", ""]), (64, "what is to change", ["update", "app"]),
])
def test_the_command_line_says_why_it_refuses(cluster, token, tmp_path, status, reason, words):
    done = tool(cluster[3], *words, status=status, cwd=tmp_path)
    assert reason in done.stderr and not done.stdout, done
    same(whoami(cluster[3], token), "app")


def test_tokens_and_revocations_outlast_kills_snapshots_and_an_absent_replica(own_cluster):
    cluster, (replicas, outsider) = own_cluster, replicas_and_outsider(own_cluster)
    kept, revoked = (outsider.create_token(name, *GRANTS) for name in ("kept", "revoked"))
    absent, others = replicas[0], replicas[1:]
    for node in cluster:
        node.kill()
    outsider.start(wait=False)
    eventually("the admin token works without a table", lambda: whoami(outsider, cluster.token) == "admin")
    same(outsider.resp(token=None)("AUTH", kept).split()[0], "LOADING")

    # The next leader has never met the absent replica.
    for node in others:
        node.start(wait=False)
    for node in [*others, outsider]:
        node.wait_ready()
    done = tool(outsider, "revoke", "revoked", "--output", "json")
    same([each["node"] for each in json.loads(done.stdout)["unconfirmed"]], [absent.name])
    assert f"{absent.name} has not confirmed the change: it cannot be reached" in done.stderr, done

    def is_in_snapshots():
        outsider.create_token(secrets.token_hex(4), *[f"read cache:{number:0500}" for number in range(64)])
        return all(glob.glob(f"{node.data}/**/*.snap", recursive=True) for node in others)

    eventually("the replicas take snapshots", is_in_snapshots)
    for node in others:
        node.kill()
    same(whoami(outsider, kept), "kept")
    same(whoami(outsider, revoked), 401)
    for node in replicas:
        node.start(wait=False)
    for node in replicas:
        node.wait_ready()
        eventually("the token works again", lambda: whoami(node, kept) == "kept")
        same(whoami(node, revoked), 401)
