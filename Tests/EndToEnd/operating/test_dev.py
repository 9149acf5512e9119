# SPDX-License-Identifier: Apache-2.0
"""`syncline dev` stands in for redis-server and SQS, and leaves nothing behind."""

import contextlib
import json
import os
import re
import signal
import socket
import subprocess
import sys
import urllib.request
from pathlib import Path

import pytest
import redis
from botocore.exceptions import ClientError

from harness import DEADLINE, HOST, ROOT, eventually, free_port, program, run, same, spawn
from support.sqs import Endpoint, Queue

TASKS = """
import os
from celery import Celery
app = Celery("tasks", broker=os.environ["URL"], backend=os.environ["URL"])
@app.task
def add(a, b):
    return a + b
"""


@pytest.fixture
def temporary(tmp_path):
    """The folder in which the program makes its temporary one."""
    (tmp_path / "tmp").mkdir()
    return tmp_path / "tmp"


@pytest.fixture
def dev(temporary):
    """Starts the command, and returns its process with the report as `report`."""
    with contextlib.ExitStack() as stack:
        def start(*flags, env={}):
            process = stack.enter_context(spawn(program(), "dev", "--json", "--port", 0, *flags, stdout=subprocess.PIPE,
                                                env={"TMPDIR": temporary, **env}))
            stack.callback(process.terminate)
            process.report = json.loads(process.stdout.readline())
            process.nodes = process.report["nodes"]
            return process

        yield start


def client(node):
    return redis.Redis.from_url(node["redis_url"], decode_responses=True)


def stop(process, number=signal.SIGINT):
    process.send_signal(number)
    return process.wait(DEADLINE)


def children(process):
    return run("pgrep", "-P", process.pid).stdout.split()


def runs(pid):
    with contextlib.suppress(OSError):
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    return False


def test_one_node_serves_a_lock_a_celery_job_and_an_sqs_message_from_a_few_mib(dev, temporary, tmp_path):
    # The variables of another cluster must not reach the node.
    [node] = dev(env={"SYNCLINE_TLS": "required", "SYNCLINE_SEEDS": "elsewhere"}).nodes
    client(node).execute_command("SESSION.OPEN", "ID", "me")
    assert client(node).execute_command("LOCK.ACQUIRE", "report", "SESSION", "me") > 0
    queue = Queue(Endpoint(int(node["http_url"].rpartition(":")[2])).client(), "jobs").create()
    queue.send("hello")
    same(queue.take()["Body"], "hello")
    (tmp_path / "tasks.py").write_text(TASKS)
    options = {"env": {"URL": node["redis_url"]}, "cwd": tmp_path}
    with spawn(sys.executable, "-m", "celery", "--app", "tasks", "worker", "--pool", "solo", **options) as worker:
        try:
            same(run(sys.executable, "-c", "import tasks; print(tasks.add.delay(2, 3).get())", **options).stdout, "5\n")
        finally:
            worker.kill()
    assert int(run("du", "-sk", temporary).stdout.split()[0]) < 8 << 10


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGKILL], ids=lambda number: number.name)
def test_no_process_or_file_is_left(dev, temporary, number):
    process = dev("--nodes", 3, "--password", "secret")
    started = children(process)
    assert {str(node["pid"]) for node in process.nodes} <= set(started) and os.listdir(temporary)

    def is_gone():
        return not os.listdir(temporary) and not any(map(runs, started))

    if number == signal.SIGKILL:
        stop(process, number)
        eventually("the nodes and their folder are gone", is_gone)
    else:
        same((stop(process, number), is_gone()), (0, True))


@pytest.mark.parametrize("password", ["x", "-p@ss/w:rd #1 é"])
def test_any_password_protects_redis_http_and_sqs(dev, password):
    process = dev("--password", password)
    [node] = process.nodes
    port, http_port = (int(node[name].rpartition(":")[2]) for name in ("redis_url", "http_url"))
    assert client(node).set("key", "value")
    same(redis.Redis(HOST, port, password=password).get("key"), b"value")
    for wrong in (None, "other"):
        with pytest.raises(redis.AuthenticationError):
            redis.Redis(HOST, port, password=wrong, retry=None).get("key")
    bearer = {"Authorization": b"Bearer " + password.encode()}
    request = urllib.request.Request(f"{node['http_url']}/v1/cache/key", headers=bearer)
    same(urllib.request.urlopen(request, timeout=DEADLINE).read(), b"value")
    keys = process.report["sqs"]
    signed = Endpoint(http_port, key_id=keys["access_key_id"], secret=keys["secret_access_key"])
    Queue(signed.client(), "jobs").create().send()
    with pytest.raises(ClientError):
        Queue(Endpoint(http_port).client(), "jobs").create()
    same(dev("--password", password).report["sqs"], keys)


def test_three_nodes_fail_over_and_the_killed_one_returns(dev):
    killed, *others = dev("--nodes", 3).nodes
    client(killed).set("key", "before")
    os.kill(killed["pid"], signal.SIGKILL)

    def ask(node, *words):
        with contextlib.suppress(redis.RedisError):
            return client(node).execute_command(*words)

    same(eventually("another node reads", lambda: ask(others[0], "GET", "key")), "before")
    eventually("another node writes", lambda: ask(others[1], "SET", "key", "after"))
    same(eventually("the killed node reads", lambda: ask(killed, "GET", "key")), "after")


@pytest.mark.parametrize("count", [1, 3])
def test_a_named_folder_keeps_its_data_and_its_number_of_nodes(dev, temporary, tmp_path, count):
    folder = tmp_path / "new" / "data"
    first = dev("--data-dir", folder, "--nodes", count, "--password", "secret")
    client(first.nodes[0]).set("key", "kept")
    same(stop(first), 0)
    same(os.listdir(temporary), [])
    said = run(program(), "dev", "--port", 0, "--data-dir", folder, "--nodes", 2, status=1).stderr
    assert f"was made with --nodes {count}" in said, said
    same([client(node).get("key") for node in dev("--data-dir", folder).nodes], ["kept"] * count)


def test_the_ports_and_settings_are_those_that_were_asked_for(temporary):
    port, http_port = free_port(), free_port()
    flags = ["--port", port, "--http-port", http_port, "--cache-store-policy", "allkeys-lru"]
    with spawn(program(), "dev", *flags, env={"TMPDIR": temporary}, stdout=subprocess.PIPE, text=True) as process:
        try:
            process.stdout.readline()
            same(re.findall(r"\w+://\S+", process.stdout.readline()),
                 [f"redis://{HOST}:{port}", f"http://{HOST}:{http_port}"])
            same(redis.Redis(HOST, port).info("memory")["maxmemory_policy"], "allkeys-lru")
        finally:
            process.terminate()


@pytest.mark.parametrize("flags, status, words", [
    (["--nodes", 0], 64, "--nodes must be between 1 and 3"),
    (["--host", "0.0.0.0"], 64, "does not take --host"),
    (["--password", "two\nlines"], 64, "--password must be one line"),
    (["--cache-store-polcy", "allkeys-lru"], 64, "did you mean --cache-store-policy"),
    (["--requirepass", "secret"], 64, "use --password"),
    (["--maxmemory=100mb"], 64, "use --cache-store-bytes"),
    (["--data-dir", "/dev/null/data"], 1, "Not a directory"),
])
def test_a_mistake_is_told_and_leaves_nothing(temporary, flags, status, words):
    done = run(program(), "dev", "--port", 0, *flags, env={"TMPDIR": temporary}, status=status)
    assert words in done.stderr and not done.stdout and not os.listdir(temporary), done.stderr


@pytest.mark.parametrize("flag", ["--port", "--http-port"])
def test_a_port_that_is_taken_is_named(flag):
    with socket.create_server((HOST, port := free_port())):
        said = run(program(), "dev", "--port", 0, flag, port, status=1).stderr
    assert f"port {port} cannot be used" in said and f"{flag} 0" in said, said


def test_one_port_for_both_protocols_is_refused():
    port = free_port()
    assert "another --http-port" in run(program(), "dev", "--port", port, "--http-port", port, status=1).stderr


@pytest.mark.needs("setpriv")
def test_a_folder_that_cannot_be_written_is_named(tmp_path):
    (folder := tmp_path / "data").mkdir(0o555)
    without_privileges = ["setpriv", "--bounding-set=-all"] if os.geteuid() == 0 else []
    said = run(*without_privileges, program(), "dev", "--port", 0, "--data-dir", folder, status=1).stderr
    assert f"cannot write to {folder}" in said, said


def test_message_ids_differ_between_clusters_but_stay_in_one_of_an_earlier_release(dev):
    def first_id(*flags):
        [node] = dev(*flags).nodes
        queue = Queue(Endpoint(int(node["http_url"].rpartition(":")[2])).client(), "jobs").create()
        sent = queue.send()["MessageId"]
        same(queue.take()["MessageId"], sent)
        assert client(node).execute_command("QUEUE.GET", "jobs", sent)
        return sent

    assert first_id()[14:23] != first_id()[14:23]
    same(first_id("--cluster-id", "ab" * 16)[14:23], "8000-8000")


def test_one_page_of_scan_has_all_keys_of_a_small_database(dev):
    cache = client(dev().nodes[0])
    cache.mset(dict.fromkeys(names := [f"user:{number}" for number in range(100)], "Ada"))
    cursor, found = cache.scan(count=1000)
    same((cursor, sorted(found)), (0, sorted(names)))
    cursor, found = cache.scan(count=10)
    assert cursor != 0 and len(found) < 30
    same(sorted(cache.scan_iter(count=10)), sorted(names))


def test_a_node_that_cannot_start_shows_its_log(dev, tmp_path):
    dev("--data-dir", tmp_path / "data")
    said = run(program(), "dev", "--port", 0, "--data-dir", tmp_path / "data", status=1).stderr
    assert "node-0 exited before" in said and "the node has stopped" in said, said


def test_a_weak_admin_token_needs_its_setting_and_loopback(tmp_path):
    (tmp_path / "token").write_text("secret")
    check, env = [program(), "config", "check"], {"SYNCLINE_ADMIN_TOKEN_FILE": tmp_path / "token"}
    assert "32 to 1024" in run(*check, env=env, status=64).stderr
    run(*check, "--weak-admin-token", env=env)
    said = run(*check, "--weak-admin-token", "--host", "0.0.0.0", "--insecure", env=env, status=64).stderr
    assert "strangers could guess" in said, said


def test_the_example_uses_it_as_a_fixture(temporary, tmp_path):
    os.symlink(program(), tmp_path / "syncline")
    done = run(sys.executable, "-B", "-m", "pytest", "-p", "no:cacheprovider", ROOT / "examples/testing",
               env={"PATH": tmp_path, "TMPDIR": temporary, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": 1})
    assert "2 passed" in done.stdout and not os.listdir(temporary), done.stdout
