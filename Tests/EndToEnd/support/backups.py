# SPDX-License-Identifier: Apache-2.0
"""The tests of backup and restore share these commands."""

import json
import re
import time

from harness import HOST, ROOT, run


def backup_command(node, path, *flags):
    """Returns the words and the variables."""
    cluster = node.cluster
    tls = ["--tls-ca", cluster.ca] if cluster.ca else []
    words = [cluster.binary, "backup", path, "--http", f"{HOST}:{node.http_port}", "--output", "json", *tls, *flags]
    return words, {"SYNCLINE_AUTH_TOKEN": cluster.token}


def backup(node, path, *flags, status=0, env={}):
    """Returns the report, or the error's text if one is expected."""
    words, usual = backup_command(node, path, *flags)
    done = run(*words, env=usual | env, status=status)
    return done.stderr if status else json.loads(done.stdout)


def last_backup(node):
    """The Unix time that the node reports."""
    return int(re.search(r"^syncline_last_backup_timestamp_seconds (\d+)$", node.http("GET", "/metrics").text, re.M)[1])


def brought_back(node, *words, status=0, env={}):
    """Runs `syncline cache restore` or `syncline queue restore`, and returns its report or else its error."""
    done = run(node.binary, words[0], "restore", *words[1:], "--endpoint", node.endpoint, "--output", "json",
               env={"SYNCLINE_HTTP": f"{HOST}:{node.http_port}"} | env, status=status, timeout=120)
    return json.loads(done.stdout) if done.stdout else done.stderr


def next_time():
    """A restore ends only after its second has passed, so this is later than all earlier ones."""
    return int(time.time())


def restore_command(node, path, *flags):
    return [node.binary, "restore", path, *node.command()[2:], *flags]


def restore_node(node, path, *flags, status=0):
    return run(*restore_command(node, path, *flags), env=node.cluster.env | node.env, status=status).stderr


def restore(cluster, path, moment=None):
    moment = moment or next_time()
    for node in cluster:
        restore_node(node, path, "--time", moment)
    cluster.start()


def fencing_token(node, session):
    client = node.resp()
    client.must("SESSION.OPEN", "ID", session, "TTL", 600_000)
    return client.must("LOCK.ACQUIRE", "guard", "SESSION", session)


def documented_upload() -> str:
    """Returns the command that BACKUP.md gives to --upload."""
    return (ROOT / "docs/BACKUP.md").read_text().split("--upload '")[1].partition("'")[0]
