# SPDX-License-Identifier: Apache-2.0
"""A secret in the wrong place is refused and never repeated, and Redis' password follows its file."""

import base64
import hashlib

import pytest

from harness import HOST, Cluster, eventually, free_port, program, run, same
from support.redis_server import redis_server

SHORT = "hunter2"
DIGEST = hashlib.sha256(b"marker").digest()
LONG = {"hex": DIGEST.hex(), "base64": base64.b64encode(b"\xff" + DIGEST[1:]).decode(),
        "token": "syn_" + "aB-" * 14 + "c"}


@pytest.fixture
def check(tmp_path):
    def check(secret, *flags, env={}, file=None, status=64):
        if file:
            (tmp_path / "node.conf").write_text(file)
            flags = [*flags, "--config", tmp_path / "node.conf"]
        done = run(program(), "config", "print", *flags, env=env, status=status)
        assert secret[:12] not in done.stdout + done.stderr, done
        return done.stderr

    return check


@pytest.fixture
def node():
    with Cluster(1, flags=["--shards", 1, "--memory", "redis", "--cache-durability", "through",
                           "--reload-ms", 50]) as cluster:
        yield cluster[0]


@pytest.mark.parametrize("key", ["admin-token", "cache-keys"])
def test_a_secret_that_is_not_in_a_file_is_refused_with_the_right_way(check, key):
    variable, secret = "SYNCLINE_" + key.upper().replace("-", "_"), LONG["hex"]
    for said in [check(secret, f"--{key}", secret), check(secret, f"--{key}={secret}"),
                 check(secret, f"--{key}-file", secret), check(secret, f"--{key[:-1]}", secret),
                 check(secret, env={variable: secret}), check(secret, file=f"{key} = {secret}"),
                 check(secret, file=f'{{"{key}": "{secret}"}}')]:
        assert f"{variable}_FILE=PATH" in said, said


@pytest.mark.parametrize("secret", LONG.values(), ids=LONG)
def test_a_secret_in_place_of_a_path_or_a_choice_is_not_repeated(check, secret):
    check(secret, env={"SYNCLINE_ADMIN_TOKEN_FILE": secret})
    check(secret, file=f"cache.keys.file = {secret}")
    check(secret, "--auth", secret)
    assert "PEM" in check(secret, env={"SYNCLINE_TLS_KEY": f"-----BEGIN KEY-----\n{secret}"})


@pytest.mark.parametrize("secret", LONG.values(), ids=LONG)
def test_a_secret_among_the_arguments_of_a_command_is_not_repeated(node, secret):
    env = {"SYNCLINE_ENDPOINTS": node.endpoint, "SYNCLINE_HTTP": f"{HOST}:{node.http_port}"}
    lines = ["locks list {}", "locks list --auth-token={}", "locks list --endpoint redis://:{}@" + node.endpoint,
             "locks list --auth-token-file {}", "token create x --grant all --secret-file {}"]
    for words in ["--admin-token", secret, *node.command()[1:]], *(line.format(secret).split() for line in lines):
        said = run(node.binary, *words, env=env, status=None).stderr
        assert said and secret not in said, said


@pytest.mark.parametrize("login", [f":{SHORT}", f"ada:{SHORT}", f"ada:@{SHORT}"])
def test_the_password_of_a_url_in_the_wrong_place_is_not_repeated(check, login):
    url = f"redis://{login}@{HOST}:1"
    said = run(program(), "cache", "export", f"redis://{HOST}:1", url, status=64).stderr
    assert f":(hidden)@{HOST}:1" in said and SHORT not in said, said
    check(SHORT, "--memory", url)
    assert "user:password@host" in run(program(), "cache", "export", "nonsense", status=64).stderr


@pytest.mark.parametrize("secret", [SHORT, *LONG.values()], ids=["short", *LONG])
def test_a_mistyped_password_of_redis_is_not_repeated(check, secret):
    for flags in ["-redis-password {}", "redis-password={}", "--redis-password= {}", "--redis-password{}",
                  "--redis-pasword:{}", "--redis-pasword {}", "--memory redis --redis-url redis://user:{}"]:
        check(secret, *flags.format(secret).split())
    for file in ["redis.password %s", "redis.pasword: %s", "redis.pasword = %s", "%s", '{"redis.password": %s}',
                 '{"redis.password": "%s\\x"}', '{"%s"}']:
        check(secret, file=file % secret)


def test_a_password_among_the_arguments_causes_a_warning(check):
    plain = ["--memory", "redis", "--redis-url", "redis://h"]
    assert "SYNCLINE_REDIS_PASSWORD_FILE" in check(SHORT, *plain, "--redis-password", SHORT, status=0)
    assert "SYNCLINE_REDIS_URL_FILE" in check(SHORT, *plain[:3], f"redis://:{SHORT}@h", status=0)
    same(check(SHORT, *plain, env={"SYNCLINE_REDIS_PASSWORD": SHORT}, status=0), "")


@pytest.mark.needs("redis-server")
@pytest.mark.parametrize("name", ["PASSWORD", "URL"])
def test_the_password_of_redis_follows_its_file(node, name):
    def change(content, message):
        before = node.log().count(message)
        node.cluster.write(name, content)
        eventually(message, lambda: node.log().count(message) > before)

    with redis_server(node.cluster.folder, "first") as (port, server):
        if name == "PASSWORD":
            form, unusable, node.env = "%s\r\n", "", {"SYNCLINE_REDIS_URL": f"redis://{HOST}:{port}"}
        else:
            form, unusable = f"redis://:%s@{HOST}:{port}", f"redis://:other@{HOST}:{free_port()}"
        node.env[f"SYNCLINE_REDIS_{name}_FILE"] = node.cluster.write(name, form % "first")
        node.start()
        eventually("the node has logged in", lambda: "syncline" in [row["name"] for row in server.client_list()])
        change(form % SHORT, "took a changed secret")
        change(unusable, "its last value stays in force")
        server.config_set("requirepass", SHORT)
        assert server.client_kill_filter(_type="normal", skipme=True)
        eventually("a write reaches Redis", lambda: node.redis().set(name, "value"))
        node.stop()
    assert SHORT not in node.log()
