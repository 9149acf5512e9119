# SPDX-License-Identifier: Apache-2.0
"""The Python package with TLS and tokens, and as users install it."""

import re
import shutil
import ssl
import sys
import traceback

import pytest
from syncline import AccessError, LockLost, State, __version__

from harness import RELEASED, ROOT, Cluster, eventually, run
from support import python_api
from support.certificates import Authority, client_env, protect, settled
from support.client_relay import Relay
from support.locks import token_of
from support.pages import BLOCK

SECRET = "a-secret-that-no-error-may-show"


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, flags=["--shards", 1]) as cluster:
        protect(cluster)
        cluster[2].flags += ["--tls", "optional", "--serve", "queues"]
        cluster.start()
        settled(cluster)
        yield cluster


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_the_variables_of_the_command_line_lead_to_a_node_that_serves(cluster, connect, name, monkeypatch, encoding):
    def saved(file, text):
        return cluster.write(file, f"{text}\n".replace("\n", "\r\n").encode(encoding))

    token = cluster[0].create_token(f"p{name}", f"write lock:default/{name}")
    for key, value in {"ENDPOINTS": ", ".join(node.endpoint for node in reversed(cluster)), "TLS": "Required",
                       "TLS_CA": saved("ca", open(cluster.ca).read()),
                       "AUTH_TOKEN_FILE": saved("t", f"# The shop's token\n{token}")}.items():
        monkeypatch.setenv(f"SYNCLINE_{key}", value)
    with connect().lock(name) as grant:
        assert grant.session.endswith(f"~p{name}")


def test_authorities_add_to_a_context_and_a_holder_needs_no_grant_to_learn_of_a_break(cluster, connect, name):
    token = cluster[0].create_token(f"p{name}", f"write lock:default/{name}")
    client = connect(cluster[0], tls=ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), ca=cluster.ca, token=token)
    with pytest.raises(LockLost, match="broken"), client.lock(name, ttl=3) as grant:
        cluster[0].resp().must("LOCK.BREAK", name, "REASON", "test")
        eventually("the holder is told", lambda: grant.state is State.LOST)
        told = True
    assert told


def test_a_worker_follows_its_function_to_the_next_token_and_ends_without_one(cluster, connect, name):
    ask = cluster[0].resp().must
    tokens = [cluster[0].create_token(f"{each}{name}", "read queue:*") for each in "ab"]
    worker = connect(cluster[0], ca=cluster.ca, token=lambda: tokens[0]).queue(name).work(print)
    for count, each in enumerate("ab", 1):
        ask("QUEUE.PUBLISH", name, "")
        eventually("it works", lambda: cluster[0].http("GET", f"/v1/queues/{name}").json["acked_total"] == count)
        tokens[0] = tokens[1]
        ask("TOKEN.REVOKE", f"{each}{name}")
    with pytest.raises(AccessError):
        worker.join()


def test_the_password_of_a_url_is_the_token_unless_one_is_given(cluster, connect, monkeypatch):
    monkeypatch.setenv("SYNCLINE_AUTH_TOKEN", SECRET)
    encoded = "".join(f"%{byte:02x}" for byte in cluster.token.encode())
    for login, token in (f":{cluster.token}", None), (f"default:{encoded}", None), (f":{SECRET}", cluster.token):
        assert connect(f"rediss://{login}@{cluster[0].endpoint}/0", ca=cluster.ca, token=token).call("PING") == b"PONG"


def test_a_node_that_refuses_access_is_left(cluster, connect):
    client = connect(cluster[1], cluster[2], token=cluster.token)
    with pytest.raises(AccessError, match="TLS"):
        client.call("PING")
    assert client.call("PING") == b"PONG"


def test_a_refusal_is_not_retried_and_shows_no_token(cluster, connect, name):
    weak = cluster[1].create_token(f"p{name}", "read cache:*")
    for token, ca, words in [(SECRET, cluster.ca, "refused the token"), (weak, cluster.ca, "NOPERM"),
                             (SECRET, Authority(cluster).path, "certificate"), (SECRET, None, "requires TLS")]:
        asked = []
        with pytest.raises(AccessError, match=words) as refusal:
            token_of(connect(cluster[1], cluster[0], ca=ca, token=lambda: asked.append(1) or token).lock(name))
        assert asked == [1] and token not in "".join(traceback.format_exception(refusal.value))
    with pytest.raises(AccessError, match="requires a token"):
        connect(cluster[1], ca=cluster.ca).leader(name)


def test_a_token_in_the_wrong_place_or_in_an_answer_is_not_shown(cluster, connect, monkeypatch):
    echo = Relay(cluster[2])
    echo.spoiled[b"HELLO"] = f"-WRONGPASS {SECRET}\r\n".encode()
    monkeypatch.setenv("SYNCLINE_AUTH_TOKEN_FILE", SECRET)
    for attempt in (lambda: connect(f"redis://{SECRET}@{echo.endpoint}"), lambda: connect(echo).call("PING"),
                    lambda: connect(f"redis://:{SECRET}@{echo.endpoint}").call("PING"),
                    lambda: connect(f"redis://:{SECRET}@{echo.endpoint}", f"redis://:other@{echo.endpoint}"),
                    lambda: connect(echo, token=SECRET).call("PING")):
        with pytest.raises((ValueError, AccessError)) as failure:
            attempt()
        assert SECRET not in "".join(traceback.format_exception(failure.value))
    echo.close()


@pytest.mark.needs("git")
@pytest.mark.parametrize("source", ["wheel", "git"])
def test_it_installs_into_an_empty_environment_and_runs_its_readme(cluster, tmp_path, source):
    package, python = tmp_path / "clone/clients/python", tmp_path / "empty/bin/python"
    shutil.copytree(ROOT / "clients/python", package)
    pip = sys.executable, "-m", "pip", "--disable-pip-version-check"
    # The builder comes from the tests' environment, so that no index is asked.
    offline = "--no-index", "--no-build-isolation"
    run(sys.executable, "-m", "venv", "--without-pip", tmp_path / "empty")
    if source == "wheel":
        run(*pip, "wheel", *offline, package, cwd=tmp_path)
        [wanted] = tmp_path.glob("*.whl")
    else:
        for words in "init", "add .", "-c user.name=test -c user.email=test commit --no-gpg-sign -m test":
            run("git", *words.split(), cwd=tmp_path / "clone")
        wanted = f"git+file://{tmp_path}/clone#subdirectory=clients/python"
    run(*pip, "install", *offline, "--ignore-installed", "--prefix", tmp_path / "empty", wanted)
    assert list(tmp_path.glob("empty/lib/*/site-packages/syncline/py.typed"))
    [licence] = tmp_path.glob(f"empty/lib/*/site-packages/syncline-{__version__}.dist-info/licenses/LICENSE")
    assert licence.read_text() == (ROOT / "LICENSE").read_text()
    examples = [block for block in BLOCK.findall((package / "README.md").read_text()) if block[1] == "python"]
    assert len(examples) == 4 and not any(re.search(r":77\d\d", code) for _, _, code, _ in examples)
    for _, _, code, output in examples:
        done = run(python, "-IWerror", "-c", code, env=client_env(cluster), cwd=tmp_path)
        assert (done.stdout, done.stderr) == (output, "")


def test_the_released_api_stays():
    assert set((RELEASED / "python-api.txt").read_text().splitlines()) - set(python_api.facts()) == set()
