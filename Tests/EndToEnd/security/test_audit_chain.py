# SPDX-License-Identifier: Apache-2.0
"""`syncline audit verify` accepts the logs of real nodes, and finds what was done to them."""

import hashlib
import itertools
import json
import re

import pytest

from harness import Cluster, program, run, same

LOOK_ALIKE = 'notice node-0 syncline.audit: x "logger":"syncline.audit","node":"n" run=1 seq=9 chain=1'


def work(cluster):
    for node in cluster:
        client = node.resp()
        session = client.must("SESSION.OPEN")
        client.must("LOCK.ACQUIRE", "books", "SESSION", session)
        client.must("LOCK.BREAK", "books", "REASON", LOOK_ALIKE)


def verify(lines, *flags, status=1):
    return run(program(), "audit", "verify", "-", *flags, input="\n".join(lines), status=status).stdout


def finds(fault, lines, *flags):
    said = verify(lines, *flags)
    assert re.search(fault, said) and "1 fault was found" in said, said


@pytest.fixture(scope="module")
def nodes():
    """Each has run three times, and was killed the second time."""
    with Cluster(1, flags=["--shards", 1, "--log-level", "critical"]) as cluster, \
            Cluster(1, flags=["--shards", 1, "--log-format", "text"]) as other:
        cluster.env.update(SYNCLINE_AUTH="optional", SYNCLINE_ADMIN_TOKEN_FILE=cluster.write("admin", "a" * 32))
        other[0].name = "node-1"
        nodes = cluster + other
        for end in "stop", "kill", "stop":
            for node in nodes:
                node.start()
            work(nodes)
            for node in nodes:
                getattr(node, end)()
        yield {"json": cluster[0], "text": other[0]}


@pytest.fixture(params=["json", "text"])
def node(nodes, request):
    return nodes[request.param]


@pytest.fixture
def lines(node):
    return [line for line in node.log().splitlines() if "syncline.audit" in line]


@pytest.fixture
def starts(lines):
    starts = [index for index, line in enumerate(lines) if re.search(r'seq(=|":")1\b', line)]
    same(len(starts), 3)
    return starts


@pytest.fixture
def mixed(nodes):
    """Returns both logs in one, with other lines after them, and what is said of them without those."""
    logs = [node.log().splitlines() for node in nodes.values()]
    mixed = [line for pair in itertools.zip_longest(*logs) for line in pair if line]
    others = ["2026-01-01T00:00:00.000Z info n syncline: x name=" + json.dumps(LOOK_ALIKE), "", "not a log line"]
    return mixed + others, verify(mixed, status=0)


def test_an_untouched_log_is_accepted(node):
    run(program(), "audit", "verify", node.log_path)


def test_a_missing_line_is_found(lines):
    finds("line 2: number 2 of node-.* is missing", lines[:1] + lines[2:])


def test_an_edited_line_is_found(lines):
    finds("line 2: .* does not match", [lines[0], lines[1].replace("books", "looks"), *lines[2:]])


def test_a_repeated_line_is_found(lines):
    finds("line 3: .* is repeated", lines[:2] + lines[1:])


def test_a_cut_line_is_found(lines):
    finds("line 2: .* does not end with", [lines[0], lines[1][:-70], *lines[1:]])


def test_a_missing_run_is_found(lines, starts):
    finds("start 2 of node-. is missing", lines[:starts[1]] + lines[starts[2]:])


def test_partial_excuses_only_the_beginning_of_the_log(lines, starts):
    finds("number 1 .* is missing", lines[1:])
    verify(lines[1:], "--partial", status=0)
    finds("number 1 .* is missing", lines[:starts[2]] + lines[starts[2] + 1:], "--partial")


def test_a_run_without_its_last_line_is_shown_as_open(lines):
    for kept, last in (lines, "closed"), (lines[:-1], "open"):
        same(re.findall("(open|closed)\n", verify(kept, status=0)), ["closed", "open", last])


def test_the_chain_is_as_the_manual_describes_it(nodes):
    first, second = nodes["json"].log().splitlines()[:2]
    covered = json.loads(first)["chain"] + second[:second.rindex(',"chain"')]
    same(json.loads(second)["chain"], hashlib.sha256(covered.encode()).hexdigest())


@pytest.mark.parametrize(
    "prefix", ["node-0-1  | ", "\x1b[36mnode-0-1  | \x1b[0m", "n | 2026-01-01T00:00:00.123456789Z ", "a.log:"],
    ids=["compose", "compose-in-colour", "compose-with-times", "grep"])
def test_prefixes_and_other_lines_change_nothing(mixed, prefix):
    lines, summary = mixed
    same(verify([prefix + line for line in lines], status=0), summary)


def test_a_log_that_was_saved_on_windows_is_read(mixed, tmp_path):
    lines, summary = mixed
    (tmp_path / "saved.log").write_bytes("\r\n".join(lines).encode("utf-16"))
    same(run(program(), "audit", "verify", tmp_path / "saved.log").stdout, summary)


@pytest.mark.parametrize("name, cause", [("empty", "no audit line"), ("absent", "No such file")])
def test_an_empty_or_absent_log_is_not_accepted(tmp_path, name, cause):
    (tmp_path / "empty").touch()
    assert cause in run(program(), "audit", "verify", tmp_path / name, status=1).stderr
