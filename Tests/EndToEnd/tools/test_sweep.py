# SPDX-License-Identifier: Apache-2.0
"""Checks the sweep of `make bench`: that every command gets calls that do real work, and a very short run."""

import json
import os
import re
import signal
import subprocess
import sys

import pytest

from benchmarks.compare import loads, results
from benchmarks.compare.measure import Sample
from benchmarks.compare.servers import majority, resp
from benchmarks.sweep import report, rows, trial
from harness import ROOT, environment, eventually, program, same

pytestmark = pytest.mark.deep

VALKEY = ROOT / ".build-tools/valkey-9/bin/valkey-server"
ROWS = {row.name: row for row in rows.read_rows()}


@pytest.fixture(scope="module")
def peer(tmp_path_factory):
    server = majority.Majority(str(VALKEY), tmp_path_factory.mktemp("sweep") / "peer")
    try:
        server.start()
        yield server
    finally:
        server.stop()


@pytest.mark.parametrize("syntax, sentences", [
    ("X key [key …] LEFT|RIGHT", ["X key key LEFT", "X key key RIGHT"]),
    ("X key [member …]", ["X key member member"]),
    ("X [EX seconds|PX ms] [NX]", ["X", "X EX seconds", "X PX ms", "X NX", "X EX seconds NX", "X PX ms NX"]),
    ("X [count [ANY]]", ["X", "X count", "X count ANY"]),
])
def test_a_syntax_is_spelled_out_with_the_fewest_options_first(syntax, sentences):
    same([" ".join(word.text for word in words) for words in rows.Row("X", "", syntax).sentences(1)], sentences)


@pytest.mark.needs(str(VALKEY))
def test_every_command_that_can_be_repeated_is_timed(peer):
    chooser = trial.Trial(peer.ports[0])
    same([name for name, row in ROWS.items() if not chooser.choose(row, "small")],
         ["AUTH", "CLUSTER", "SENTINEL", "MONITOR", "QUIT"])


@pytest.mark.needs(str(VALKEY))
@pytest.mark.parametrize("name, title, writes", [
    ("SREM", "small: SREM key:0 job:000000000000", True),
    ("SADD", "small: SADD key:0 job:001000000000", True),
    ("PFCOUNT", "small: PFCOUNT key:0", False),
    ("SINTER", "large: SINTER large part", False),
    ("LTRIM", "large: LTRIM large 1 -1", True),
    ("ZREMRANGEBYRANK", "large: ZREMRANGEBYRANK large 0 0", True),
    ("SET", 'large: SET large [{"id": 1234…', True),
    ("GETDEL", "large: GETDEL key:0", True),
])
def test_the_chosen_calls_do_real_work(peer, name, title, writes):
    choice = trial.Trial(peer.ports[0]).choose(ROWS[name], title.partition(":")[0])
    same((choice.calls.title, choice.writes), (title, writes))


@pytest.mark.needs(str(VALKEY))
def test_the_peer_confirms_only_what_a_replica_holds(peer):
    (client,) = peer.prepare(loads.Load("set", "cache", "set", "Set", clients=1, depth=2), "set")
    control, replicas = resp.RESPConnection(peer.ports[0]), [process.pid for process in peer.processes[1:]]
    for pid in replicas:
        os.kill(pid, signal.SIGSTOP)
    try:
        client.socket.sendall(client.requests[0])
        eventually("the write waits", lambda: b"blocked_clients:1" in control.call("INFO", "clients"))
    finally:
        for pid in replicas:
            os.kill(pid, signal.SIGCONT)
    same([client.answer(), client.answer()], [b"OK", b"OK"])
    assert int(client.answer()) >= 1


def test_the_worst_ratio_comes_first():
    def load(*rates):
        return {name: results.Series(name, "", [Sample(rate, 1, 2, 3, 0.5)])
                for name, rate in zip(["Syncline", "Majority"], rates)}

    found = results.Results("", 1, 1, 0, loads={"a": load(30, 10), "b": load(10, 40), "c": load(20, 10)})
    text = report.ranking(found, ["QUIT"])
    same(re.findall(r"^ +([\d.]+) .* (\w)$", text, re.M), [("0.25", "b"), ("2", "c"), ("3", "a")])
    assert "the median ratio is 2 and the worst is 0.25" in text and "QUIT" in text


@pytest.mark.needs("c-compiler", str(VALKEY))
def test_a_short_sweep_times_both_servers(tmp_path):
    subprocess.run([sys.executable, "-m", "benchmarks.sweep", "--syncline", program(), "--output", tmp_path,
                    "--rounds", "2", "--seconds", "0.02", "--warmup", "0.01", "--commands", "xlen", "spop"],
                   cwd=ROOT, env=environment({"PATH": f"{VALKEY.parent}:{os.environ['PATH']}"}), check=True)
    measured = json.loads((tmp_path / "sweep.json").read_text())["loads"]
    same(sorted(" ".join(title.split()[:2]) for title in measured),
         ["large: SPOP", "large: XLEN", "small: SPOP", "small: XLEN"])
    for title, series in measured.items():
        same({name: [each["rate"] > 0 for each in row["samples"]] for name, row in series.items()},
             {"Syncline": [True, True], "Majority": [True, True]})
        assert title in (tmp_path / "sweep.txt").read_text()
