# SPDX-License-Identifier: Apache-2.0
"""A folder keeps the newest good backups, and the nodes tell the time of the last."""

import configparser
import datetime
import os
import shlex
import shutil
import signal
import subprocess

import pytest
import yaml

from harness import DEADLINE, HOST, RELEASED, ROOT, Cluster, eventually, run, same, spawn
from support.backups import backup, backup_command, documented_upload, last_backup
from support.growth import begun


@pytest.fixture
def node():
    with Cluster(1, flags=["--shards", 2]) as cluster:
        cluster.start()
        cluster[0].resp().must("SET", "greeting", "hello")
        yield cluster[0]


def stored(folder):
    return sorted(map(str, folder.glob("syncline-2*.backup")))


def time_of(report):
    return int(datetime.datetime.fromisoformat(report["taken"]).timestamp())


def doctor(node, *words, status=0):
    printed = run(node.binary, "doctor", "--http", f"{HOST}:{node.http_port}", *words, status=status).stdout
    return " ".join(next(line for line in printed.splitlines() if line.split()[1] == "backups").split())


def test_the_newest_stay_and_foreign_files_are_not_touched(node, tmp_path):
    first = backup(node, tmp_path, "--keep", 2)["file"]
    foreign = [tmp_path / name for name in ["by-hand.backup", "syncline-19990101T000000.000Z.backup.gz",
                                            "pending/notes", "syncline-19990101T000000.000Z.backup",
                                            "syncline-19990102T000000.000Z.backup"]]
    for path in foreign[:3]:
        shutil.copy(first, path)
    shutil.copy(RELEASED / "format-2.backup", foreign[3])
    foreign[4].write_text("no backup")
    second, third = (backup(node, tmp_path, "--keep", 2) for _ in range(2))
    same((second["removed"], third["removed"]), ([], [first]))
    same(stored(tmp_path), [second["file"], third["file"]])
    assert all(path.exists() for path in foreign)
    same(backup(node, third["file"], "--verify")["keys"], 1)


def test_a_damaged_backup_is_not_among_those_that_are_kept(node, tmp_path):
    whole, damaged = (backup(node, tmp_path, "--keep", 2)["file"] for _ in range(2))
    os.truncate(damaged, os.path.getsize(damaged) - 1)
    same([backup(node, tmp_path, "--keep", 2)["removed"] for _ in range(2)], [[], [whole, damaged]])


def test_the_new_backup_stays_although_the_clock_has_gone_back(node, tmp_path):
    os.rename(backup(node, tmp_path, "--keep", 1)["file"], tmp_path / "syncline-20990101T000000.000Z.backup")
    same([backup(node, tmp_path, "--keep", 1)["file"]], stored(tmp_path))


def test_a_failed_backup_removes_none(node, tmp_path):
    good = backup(node, tmp_path, "--keep", 1)["file"]
    node.stop()
    backup(node, tmp_path, "--keep", 1, status=123)
    same((stored(tmp_path), os.listdir(tmp_path / "pending")), ([good], []))


def test_a_backup_counts_only_after_its_upload(node, tmp_path):
    folder, remote = tmp_path / "odd $(name)", tmp_path / "remote"
    remote.mkdir()
    for _ in range(2):
        assert "ended with status 3" in backup(node, folder, "--keep", 1, "--upload", "test -s {} && exit 3", status=1)
    same((stored(folder), len(stored(folder / "pending")), last_backup(node)), ([], 1, 0))
    upload = f'test -z "$SYNCLINE_AUTH_TOKEN" && cp -v {{}} {remote}'
    good = backup(node, folder, "--keep", 1, "--upload", upload, env={"SYNCLINE_AUTH_TOKEN": "unused"})
    same((os.listdir(remote), stored(folder / "pending")), ([os.path.basename(good["file"])], []))
    same(last_backup(node), time_of(good))
    for upload in "false {}", "false {} | cat", ": > {}", "rm {}":
        assert "does not count" in backup(node, folder, "--keep", 1, "--upload", upload, status=1)
        same(stored(folder), [good["file"]])


@pytest.mark.parametrize("ending, status", [(signal.SIGTERM, 1), (signal.SIGKILL, -signal.SIGKILL)])
def test_an_interrupted_upload_does_not_count_and_keeps_other_runs_out(node, tmp_path, ending, status):
    words, _ = backup_command(node, tmp_path, "--keep", 1, "--upload", f"touch {tmp_path}/begun; tail -f {{}}")
    with spawn(*words, stderr=subprocess.DEVNULL) as process:
        eventually("the upload has begun", (tmp_path / "begun").exists)
        assert "another backup is being written" in backup(node, tmp_path, "--keep", 1, status=1)
        process.send_signal(ending)
        same(process.wait(DEADLINE), status)
    same((stored(tmp_path), last_backup(node)), ([], 0))
    (tmp_path / "pending/syncline-20200101T000000.000Z.backup.7.partial").touch()
    eventually("the folder is free", lambda: run(*words[:-2], status=None).returncode == 0)
    same(os.listdir(tmp_path / "pending"), [])


@pytest.mark.parametrize("words", [["--keep", 0], ["--upload", "cp {} x"], ["--keep", 1, "--upload", "cp x"],
                                   ["--keep", 1, "--verify"], ["--keep", 1, "--without-quorum"], ["--record"]])
def test_options_that_make_no_sense_are_refused(node, tmp_path, words):
    backup(node, tmp_path / "folder", *words, status=64)
    same(os.listdir(tmp_path), [])


def test_every_node_that_is_told_remembers_the_last_backup_and_the_doctor_takes_the_newest(tmp_path):
    with Cluster(3, flags=["--shards", 2]) as cluster:
        cluster.start()
        begun(cluster)
        assert doctor(cluster[0], status=None).startswith("skipped backups No node that answers knows")
        cluster[0].stop()
        moment = time_of(backup(cluster[1], tmp_path / "file"))
        cluster[0].start()
        cluster[1].kill()
        cluster[1].start()
        same([last_backup(node) for node in cluster], [0, moment, moment])
        assert doctor(cluster[0], status=None).startswith("ok backups The last backup is")
        assert doctor(cluster[0], "--max-backup-age", "1ms", "--strict", status=1).startswith("warning backups")


def test_a_backup_through_a_pipe_counts_once_it_is_verified_and_recorded(node, tmp_path):
    with open(tmp_path / "piped", "wb") as file:
        same(spawn(*backup_command(node, "-")[0], stdout=file).wait(DEADLINE), 0)
    (tmp_path / "cut").write_bytes((tmp_path / "piped").read_bytes()[:-1])
    backup(node, tmp_path / "piped", "--verify")
    backup(node, tmp_path / "cut", "--verify", "--record", status=1)
    assert "another cluster" in backup(node, RELEASED / "format-2.backup", "--verify", "--record", status=1)
    same(last_backup(node), 0)
    same(time_of(backup(node, tmp_path / "piped", "--verify", "--record")), last_backup(node))


def test_a_recorded_time_neither_falls_nor_lies_ahead(node):
    for told in 1_000, 900:
        same(node.http("POST", "/v1/backups/b/record", {"time": told}).status, 200)
    same(last_backup(node), 1_000)
    node.http("POST", "/v1/backups/b/record", {"time": 1 << 50})
    assert 1_000 < last_backup(node) <= node.http("GET", "/status").json["time_ms"] // 1_000


def test_the_command_of_the_systemd_service_finds_its_node_and_is_repeated_while_that_is_down(node, tmp_path):
    unit = configparser.ConfigParser(strict=False, interpolation=None)
    unit.read(ROOT / "deploy/systemd/syncline-backup.service")
    variables = dict(word.split("=", 1) for word in shlex.split(unit["Service"]["Environment"]))
    settings = f"client-port = {node.port}\nhttp-port = {node.http_port}"
    variables["SYNCLINE_CONFIG"] = node.cluster.write("node.conf", settings)
    command = unit["Service"]["ExecStart"].replace("/usr/bin/syncline", node.binary)
    words = "sh", "-c", command.replace("/var/lib/syncline-backups", str(tmp_path))
    run(*words, env=variables)
    same(len(stored(tmp_path)), 1)
    same((unit["Service"]["Restart"], unit["Unit"]["StartLimitIntervalSec"]), ("on-failure", "0"))
    final = int(unit["Service"]["RestartPreventExitStatus"])
    run(*words, env=variables | {"OPTIONS": "--keep none"}, status=final)
    node.stop()
    assert run(*words, env=variables, status=None).returncode not in (0, final)


def test_compose_does_not_own_the_volume_of_the_backups_and_init_makes_it(tmp_path):
    stack = yaml.safe_load((ROOT / "deploy/docker/compose.stack.yml").read_text())
    service = stack["services"]["backup"]
    [volume] = [stack["volumes"][each.split(":")[0]] for each in service["volumes"]
                if each.split(":")[1] == service["command"][-1]]
    assert volume["external"]
    # This stands in for the engine. It notes its first request, and ends the script there.
    (tmp_path / "docker").write_text(f'#!/bin/sh\necho "$@" >{tmp_path}/asked\nexit 9\n')
    (tmp_path / "docker").chmod(0o755)
    for name in "init.sh", "common.sh", ".env.example":
        shutil.copy(ROOT / "deploy/docker" / name, tmp_path)
    for project in None, "shop":
        env = {"PATH": f"{tmp_path}:{os.environ['PATH']}", "COMPOSE_PROJECT_NAME": project}
        run(tmp_path / "init.sh", "--no-build", env=env, status=9)
        same((tmp_path / "asked").read_text(), run("sh", "-c", f"echo volume create {volume['name']}", env=env).stdout)


def test_every_example_has_the_upload_that_the_manual_shows_and_s3_run_tries():
    for path in "systemd/backup.env", "docker/.env.example", "kubernetes/values.yaml":
        assert documented_upload() in (ROOT / "deploy" / path).read_text(), path


def test_the_compose_service_takes_a_backup_only_when_one_is_due(node, tmp_path):
    service = yaml.safe_load((ROOT / "deploy/docker/compose.stack.yml").read_text())["services"]["backup"]
    script = ROOT / "deploy/docker" / service["volumes"][0].split(":")[0]
    defaults = {name: text.partition(":-")[2][:-1] for name, text in service["environment"].items() if "${" in text}
    (tmp_path / "syncline").symlink_to(node.binary)
    variables = defaults | {"SYNCLINE_HTTP": f"{HOST}:{node.http_port}", "PATH": f"{tmp_path}:{os.environ['PATH']}"}

    def one_round():
        with spawn("sh", script, tmp_path, env=variables) as process:
            eventually("it waits", lambda: run("pgrep", "-P", process.pid, "sleep", status=None).stdout)
            process.terminate()
            same(process.wait(DEADLINE), 0)
        return len(stored(tmp_path))

    same([one_round(), one_round()], [1, 1])
    os.utime(stored(tmp_path)[0], (0, 0))
    same(one_round(), 2)
