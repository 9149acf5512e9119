# SPDX-License-Identifier: Apache-2.0
"""Makes a protected cluster with the two commands of docs/SECURITY.md, and uses it with the command line."""

import contextlib
import json
import pathlib
import subprocess
import sys
import tempfile

import pytest

from harness import DEADLINE, HOST, ROOT, Client, Cluster, eventually, free_port, program, replace, run, same, spawn
from support.pages import BLOCK, PORT, port_prefix

# One command of each kind of connection: the client library, HTTP and the load generator.
BENCH = "--seconds 1 --warmup 0"
KINDS = ["cache set k v", "cluster status", f"bench locks --clients 1 {BENCH}"]
SMALL = {"SYNCLINE_SHARDS": 2, "SYNCLINE_WAL_SEGMENT_BYTES": "4MiB"}


class Operator:
    """Calling it runs the program as the admin, in a folder in which `syncline init` has written my-cluster."""

    def __init__(self, folder, prefix):
        self.folder, self.prefix = pathlib.Path(folder), prefix
        self.env = {"SYNCLINE_ENDPOINTS": f"{HOST}:{prefix}00", "SYNCLINE_TLS_CA": "my-cluster/ca.pem",
                    "SYNCLINE_AUTH_TOKEN_FILE": "my-cluster/admin.token"}
        self.script_env = SMALL | {"SYNCLINE_BINARY": program(), "PROTECTED": self.folder / "my-cluster"}
        peers = ",".join(f"node-{number}={HOST}:{prefix}{number}2" for number in range(3))
        self.printed = self("init my-cluster --peers", peers, says="syncline node --config node-2/node.conf")

    def __call__(self, line, *more, status=0, says="", **changes):
        env = self.env | {f"SYNCLINE_{name}": value for name, value in changes.items()}
        done = self.run(program(), *line.split(), *more, env=env, status=status)
        assert says in done.stdout + done.stderr, done
        return done.stdout

    def run(self, *words, **options):
        return run(*words, cwd=self.folder, **options)

    def init_another(self):
        """Leaves one node's folder of another cluster in `moved`. No node of that cluster is ever started."""
        self("init --peers a=192.0.2.1:7702,b=b.example:7702", "it's far")
        (self.folder / "it's far/a").rename(self.folder / "moved")


@contextlib.contextmanager
def new_operator():
    with port_prefix() as prefix, tempfile.TemporaryDirectory(prefix="syncline-") as folder:
        yield Operator(folder, prefix)


@contextlib.contextmanager
def running(*words, **options):
    process = spawn(*words, stdout=subprocess.PIPE, text=True, **options)
    try:
        yield process
    finally:
        process.terminate()
        process.wait(DEADLINE)


@pytest.fixture
def offline():
    """An operator whose nodes do not run."""
    with new_operator() as operator:
        yield operator


@pytest.fixture(scope="module")
def syncline():
    """An operator whose nodes run, started by the script behind `make cluster`."""
    with new_operator() as operator:
        operator.init_another()
        # The script stops its nodes on SIGTERM, which it could not do on SIGKILL.
        with running("setpriv", "--pdeathsig", "TERM", ROOT / "scripts/cluster.sh", env=operator.script_env) as script:
            assert "are up" in script.stdout.readline()
            yield operator


@contextlib.contextmanager
def plain_node():
    with Cluster(1, env=SMALL | {"SYNCLINE_AUTH_TOKEN": "a node ignores this"}) as cluster:
        cluster.start()
        yield cluster[0]


@pytest.fixture(scope="module")
def plain():
    with plain_node() as node:
        yield node


def written(operator):
    return {path: path.read_text() for path in (operator.folder / "my-cluster").rglob("*.*")}


def test_init_keeps_its_secrets_private(offline):
    files = written(offline)
    secrets = [path for path, text in files.items() if "PRIVATE KEY" in text or len(text) == 65]
    same([path.stat().st_mode & 0o777 for path in secrets], [0o600] * 14)
    assert not any(files[path].strip() in offline.printed for path in secrets)


def test_init_gives_all_nodes_one_sqs_key(offline):
    offline(f"init my-cluster --add sqs={HOST}:7732")
    keys = [path.read_text() for path in offline.folder.glob("my-cluster/*/sqs.keys")]
    same((keys, len(bytes.fromhex(keys[0]))), (keys[:1] * 4, 32))
    for name in ("node-0", "sqs"):
        assert "\nsqs.key.file = sqs.keys\n" in (offline.folder / f"my-cluster/{name}/node.conf").read_text()
        offline.run(program(), "config", "check", "--config", f"my-cluster/{name}/node.conf")


def test_init_adds_a_node_to_a_folder_without_an_sqs_key(offline):
    offline.run("sh", "-ec", "rm my-cluster/*/sqs.keys; sed -i /^sqs/d my-cluster/*/node.conf")
    offline(f"init my-cluster --add node-3={HOST}:7732")
    same(list(offline.folder.glob("my-cluster/*/sqs.keys")), [])
    offline.run(program(), "config", "check", "--config", "my-cluster/node-3/node.conf")


def test_init_never_overwrites(offline):
    files = written(offline)
    offline("init my-cluster", status=1, says="never overwritten")
    same(written(offline), files)


@pytest.mark.parametrize("peers", ["", "a", "a=h:2", "a=h:7702,b=h:7703", "ca=h:7702", "a=h/h:7702"])
def test_init_writes_nothing_for_wrong_peers(offline, peers):
    offline("init wrong --peers", peers, status=64)
    assert not (offline.folder / "wrong").exists()


def test_the_folder_of_a_node_is_complete_wherever_it_is_put_and_suffices_to_listen_beyond_loopback(offline):
    offline.init_another()
    assert "0.0.0.0" in offline.run(program(), "config", "print", "--config", "moved/node.conf").stdout
    offline("certs show moved/a.pem", says="192.0.2.1")
    offline.run("sh", "-c", '. "./$0/client.env" && test -f "$SYNCLINE_TLS_CA"', "it's far")


def test_the_clients_of_the_security_page_work(syncline):
    section = (ROOT / "docs/SECURITY.md").read_text().split("## Clients\n")[1]
    shell, python = (PORT.sub(syncline.prefix, block[2]) for block in BLOCK.findall(section)[:2])
    same(syncline.run("bash", "-ec", f'syncline() {{ "$0" "$@"; }}\n{shell}', program()).stdout.count("hello"), 2)
    same(syncline.run(sys.executable, "-c", python).stdout, "hello\n")


def create_token(syncline):
    grants = [f"--grant=read,write {name}" for name in ["cache:app:*", "queue:app", "lock:app/*"]]
    made = json.loads(syncline("token create app --output json", *grants))
    replace(syncline.folder / "app.token", (made["token"] + "\r\n").encode("utf-16"))
    return made["id"]


def test_a_narrow_token_does_only_what_it_may_and_its_lock_outlasts_a_rotation(syncline):
    first, app = create_token(syncline), {"AUTH_TOKEN_FILE": "app.token"}
    syncline("cache set app:1 v --auth-token-file app.token", AUTH_TOKEN="the flag wins")
    syncline("queue declare app")
    syncline("queue publish app body", **app)
    syncline("queue consume app --max 1 -- cat", says="body", **app)
    for line in KINDS + ["lock other -- true", "queue consume other -- true", "token list"]:
        syncline(line, status=77, says="syncline token update", **app)
    lock = "lock job --namespace app --auth-token-file app.token -- sh -c".split()
    with running(program(), *lock, "echo $SYNCLINE_SESSION; read line", env=syncline.env, cwd=syncline.folder,
                 stdin=subprocess.PIPE) as holder:
        assert holder.stdout.readline().endswith("~app\n")
        create_token(syncline)
        syncline("token revoke app --id", first, says="on every node")
        holder.communicate("\n", DEADLINE)
        same(holder.returncode, 0)
    syncline("lock job --namespace app --wait 0 -- true", **app)


def test_commands_go_on_to_the_members_that_the_first_node_names(syncline):
    syncline("cache set sealed:1 v")
    syncline("cache reseal")
    for number in range(2):
        eventually("a transfer is accepted", lambda: "handing over" in syncline(
            "cluster transfer --shard 1", status=None, HTTP=f"https://localhost:{syncline.prefix}{number}1"))


@pytest.mark.parametrize("line", KINDS, ids=["library", "http", "bench"])
def test_a_mistake_with_tls_or_the_token_is_named(syncline, plain, line):
    syncline(line, status=77, says="--auth-token-file", AUTH_TOKEN_FILE=None)
    syncline(line, status=77, says="--auth-token-file", AUTH_TOKEN="wrong" * 8)
    syncline(line, status=77, says="cannot be read", AUTH_TOKEN_FILE="missing")
    syncline(line, status=123, says="TLS only" if "bench" in line else "connections with TLS", TLS="off")
    syncline(line, status=123, says="not signed by an authority in moved/ca.pem", TLS_CA="moved/ca.pem")
    there = {"ENDPOINTS": plain.endpoint, "HTTP": f"{HOST}:{plain.http_port}"}
    syncline(line, status=123, says="does not speak TLS", **there)
    syncline(line, TLS="off", **there)


def test_health_works_in_the_settings_of_a_node_whose_certificate_lacks_its_address(offline):
    """The certificate does not list 127.0.0.2, just as that of a container may list only its public name."""
    offline.init_another()
    with plain_node() as node:
        own = {"SYNCLINE_CONFIG": offline.folder / "my-cluster/node-0/node.conf", "SYNCLINE_HOST": "127.0.0.2",
               "SYNCLINE_HTTP_PORT": node.http_port}
        node.stop()
        node.env = own
        node.start(wait=False)
        eventually("the node is healthy", lambda: run(program(), "health", env=own, status=None).returncode == 0)
        offline.run(program(), "health", env=own | {"SYNCLINE_AUTH_TOKEN_FILE": "missing"})
        offline.run(program(), "health", "--tls-ca", "moved/ca.pem", env=own, status=123)
        assert "not valid for 127.0.0.2" in run(program(), "cluster", "status", env=own, status=123).stderr


def test_the_bench_of_queues_works(syncline):
    syncline(f"bench queues both --producers 1 --consumers 1 {BENCH}")


@pytest.mark.needs("redis-server")
def test_a_bench_does_not_send_the_token_to_its_peer(syncline):
    port = free_port()
    with running("redis-server", "--bind", HOST, "--port", port, "--save", "", cwd=syncline.folder):
        peer = eventually("Redis is up", lambda: Client(port))
        syncline(f"bench cache get --keys 10 --clients 2 --peer {HOST}:{port} {BENCH}")
        commands = peer("INFO", "commandstats")
        assert "cmdstat_get" in commands and "cmdstat_auth" not in commands, commands


def test_the_script_runs_a_command_on_protected_nodes(offline):
    offline.run(ROOT / "scripts/cluster.sh", program(), *KINDS[2].split(), env=offline.script_env)
