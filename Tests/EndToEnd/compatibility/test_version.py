# SPDX-License-Identifier: Apache-2.0
"""A program says which version it is and which formats it knows, wherever an operator looks."""

import json
import re

from harness import HOST, Cluster, eventually, program, run, same


def test_the_command_and_the_status_name_the_same_version_and_formats():
    first, second = run(program(), "version").stdout.splitlines()
    same(run(program(), "--version").stdout, first + "\n")
    version = first.removeprefix("syncline ")
    numbers = re.fullmatch(r"level (\d+), rule set (\d+), peer version (\d+)", second).groups()
    formats = dict(zip(["level", "rule_set", "peer_version"], map(int, numbers)))
    with Cluster(1) as cluster:
        cluster.start()
        [node] = cluster
        status = [program(), "cluster", "status", "--http", f"{HOST}:{node.http_port}"]
        answers = [node.http("GET", path).json for path in ("/status", "/v1/cluster")]
        for answer in *answers, json.loads(run(*status, "--json").stdout):
            same((answer["version"], answer["formats"]), (version, formats))
        assert f"node-0 runs version {version}, which knows {second}\n" in run(*status).stdout
        eventually("a new cluster reaches that level",
                   lambda: node.http("GET", "/status").json["level"] == formats["level"])
