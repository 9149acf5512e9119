# SPDX-License-Identifier: Apache-2.0
"""Real nodes start from what the chart renders, and go through the procedures of its README."""

import os
import subprocess
import time

import pytest

from harness import DEADLINE, eventually, program, run, same
from support.chart import EVERYTHING, PLAIN, render, selects
from support.pods import Pod, Release

pytestmark = pytest.mark.needs("helm", "namespaces", "nsenter", "chroot")
VALUES = {
    "settings": {"shards": 2, "wal-segment-bytes": "1MiB", "cache-sealed": "card:", "log-level": "warning"},
    "cacheKeysSecret": "own-keys",
    "minReadySeconds": 5,
    "backup": {"claim": "saved", "keep": 1, "upload": "cp {} /backups/uploaded"},
    "serviceMonitor": {"enabled": True, "tokenSecret": "metrics"},
}


@pytest.fixture
def release():
    # The pods' user must be able to read what is written for it.
    mask = os.umask(0o022)
    try:
        with Release() as release:
            release.add_secret("own-keys", {"keys": os.urandom(32).hex()})
            yield release
    finally:
        os.umask(mask)


@pytest.fixture
def pods(release):
    """The pods of a protected cluster that holds one sealed value."""
    install(release, VALUES)
    helm_test(release)
    release.pods[0].exec("syncline", "cache", "set", "card:7", "Ada")
    return release.pods


def install(release, values):
    release.apply(render(values))
    release.reconcile()


def helm_test(release):
    pod = Pod(release, "syncline-test", release.objects["Pod", "syncline-test"])
    eventually("helm test passes", lambda: run(*pod.command(*pod.container["command"]), status=None).returncode == 0)


def has_value(pod):
    command = pod.command("syncline", "cache", "get", "card:7")
    eventually("the node has the value", lambda: run(*command, status=None).stdout.strip() == "Ada")


def scrape(release, pods):
    token = pods[0].exec("syncline", "token", "create", "prometheus", "--grant", "read node:*")
    release.add_secret("metrics", {"token": token})
    monitor = release.objects["ServiceMonitor", "syncline"]["spec"]
    (service,) = (each for (kind, _), each in release.objects.items()
                  if kind == "Service" and selects(monitor["selector"], each["metadata"]["labels"]))
    same(service["metadata"]["labels"][monitor["jobLabel"]], "syncline")
    (target,) = monitor["endpoints"]
    read = lambda reference: release.secret(reference["name"])[reference["key"]]
    (release.folder / "trusted").write_text(read(target["tlsConfig"]["ca"]["secret"]))
    host = f"{target['tlsConfig']['serverName']}:{pods[1].port(target['port'])}"
    return release.run(
        "curl", "--noproxy", "*", "--cacert", release.folder / "trusted", "--resolve", f"{host}:{pods[1].address}",
        "--oauth2-bearer", read(target["authorization"]["credentials"]), f"{target['scheme']}://{host}{target['path']}",
    ).stdout


def test_the_nodes_form_a_cluster_that_requires_tls_and_tokens(release, pods):
    run(*pods[0].command("env", "-u", "SYNCLINE_AUTH_TOKEN_FILE", "syncline", "cache", "get", "card:7"), status=77)
    assert "TLS only" in release.run("redis-cli", "-h", pods[0].address, "-p", 7700, "PING").stdout
    (credentials,) = {pod.exec("syncline", "token", "sqs") for pod in pods.values()}
    assert "AWS_SECRET_ACCESS_KEY=" in credentials


def test_the_service_monitor_can_scrape_a_node(release, pods):
    assert "syncline_build_info" in scrape(release, pods)


def test_a_node_without_a_quorum_is_alive_and_finds_its_peers_again_at_other_addresses(release, pods):
    same(release.delete(1, 2), [0, 0])
    eventually("the last node is not ready", lambda: not pods[0].passes("readinessProbe"))
    assert pods[0].passes("livenessProbe")
    same(pods[0].pre_stop().wait(DEADLINE), 0)
    release.reconcile()
    has_value(pods[2])


def test_a_deleted_pod_keeps_its_node_only_while_the_cluster_needs_it(release, pods):
    release.delete(0)
    held = pods[2].pre_stop()
    # A hook that does not hold ends after minReadySeconds, and so before this one reaches its limit.
    limited = render(VALUES | {"maxStopDelaySeconds": 10})["StatefulSet", "syncline"]["spec"]["template"]
    (pods[1].container,) = limited["spec"]["containers"]
    same(pods[1].pre_stop().wait(DEADLINE), 0)
    same(held.poll(), None)
    release.reconcile()
    same(held.wait(DEADLINE), 0)

    # An uninstallation removes the Services.
    release.delete(0)
    (release.folder / "hosts").write_text("")
    same(pods[2].pre_stop().wait(DEADLINE), 0)


def test_a_fourth_node_joins_and_leaves_twice_and_then_a_lost_disk_is_rebuilt(release, pods):
    install(release, VALUES | {"nodes": 4})
    has_value(pods[3])
    pods[0].exec("syncline", "cluster", "leave", "syncline-3", "--wait")
    eventually("the node that left is not ready", lambda: not pods[3].passes("readinessProbe"))
    assert pods[3].passes("livenessProbe")
    same(release.delete(3), [0])
    # It joins again with the disk that it left.
    install(release, VALUES | {"nodes": 4})
    has_value(pods[3])
    pods[0].exec("syncline", "cluster", "leave", "syncline-3", "--wait")
    release.delete(3, disks=True)

    release.delete(0, disks=True)
    install(release, VALUES | {"rebuild": "syncline-0"})
    has_value(pods[0])


def test_a_backup_is_restored(release, pods):
    backup = subprocess.check_output(pods[0].command("syncline", "backup", "-"), timeout=DEADLINE)
    release.delete(0, 1, 2, disks=True)
    install(release, VALUES | {"maintenance": True})
    restore = ["syncline", "restore", "-", "--time", str(int(time.time()))]
    for pod in pods.values():
        subprocess.run(pod.command(*restore), input=backup, check=True, timeout=DEADLINE)
    release.delete(0, 1, 2)
    install(release, VALUES)
    has_value(pods[1])


def test_a_node_accepts_the_own_secrets_of_the_operator(release):
    folder = release.folder
    run(program(), "certs", "ca", "--dir", folder)
    run(program(), "certs", "node", "all", *(f"syncline-{index}" for index in range(5)), "--dir", folder)
    files = {"ca.crt": "ca.pem", "tls.crt": "all.pem", "tls.key": "all.key"}
    release.add_secret("own-tls", {key: (release.folder / name).read_text() for key, name in files.items()})
    release.add_secret("own-admin", {"token": os.urandom(32).hex()})
    release.add_secret("own-sqs", {"keys": os.urandom(32).hex()})
    release.add_secret("own-redis", {"password": "secret"})
    release.apply(render(EVERYTHING))
    same(Pod(release, "syncline-4", release.set["template"]).exec("syncline", "config", "check"),
         "the settings of syncline-4, which joins the cluster of its seeds or founds one of 5 or more, are valid")


def test_clients_get_a_public_certificate_while_the_commands_in_the_pods_still_work(release):
    folder = release.folder
    run(program(), "certs", "ca", "--dir", folder)
    run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-noenc", "-CA", "ca.pem", "-CAkey", "ca.key",
        "-subj", "/CN=shop.example", "-addext", "subjectAltName=DNS:shop.example", "-addext",
        "basicConstraints=CA:false", "-addext", "extendedKeyUsage=serverAuth", "-out", "tls.crt", "-keyout", "tls.key",
        cwd=folder)
    release.add_secret("public", {name: (folder / name).read_text() for name in ("tls.crt", "tls.key")})
    install(release, VALUES | {"nodes": 1, "tls": {"serverSecret": "public"}})
    release.run("curl", "--fail", "--noproxy", "*", "--cacert", folder / "ca.pem", "--resolve",
                f"shop.example:7701:{release.pods[0].address}", "https://shop.example:7701/readyz")
    helm_test(release)
    # The preStop hook asks in the same way.
    release.pods[0].exec("syncline", "cluster", "status")
    # The pod has no authorities of the system.
    bare = run(*release.pods[0].command("env", "-u", "SYNCLINE_TLS_CA", "syncline", "health"), status=123)
    assert "install ca-certificates" in bare.stderr, bare


def test_a_second_node_joins_an_unprotected_one_that_is_listed_as_under_earlier_charts(release):
    pods = release.pods
    install(release, PLAIN | {"listedNodes": 1})
    helm_test(release)
    same(release.run("redis-cli", "-h", pods[0].address, "-p", 7700, "SET", "k", "v").stdout, "OK\n")
    install(release, PLAIN | {"listedNodes": 1, "nodes": 2})
    same(release.run("redis-cli", "-h", pods[1].address, "-p", 7700, "GET", "k").stdout, "v\n")


def test_the_cron_job_keeps_the_newest_backup_of_a_protected_cluster(release, pods):
    job = release.objects["CronJob", "syncline-backup"]["spec"]["jobTemplate"]["spec"]
    pod = Pod(release, "backup", job["template"])
    for _ in range(2):
        assert "holds 1 key" in pod.exec(*pod.container["command"])
    same(len(list((release.folder / "backups-backup").glob("*.backup"))), 1)
    pod.exec("syncline", "backup", "--verify", "/backups/uploaded")
