# SPDX-License-Identifier: Apache-2.0
"""Lua is answered as Redis answers it. benchmarks/runs/script_differential.py takes other counts and seeds."""

import pytest
import redis

from harness import ROOT
from support.lua_differences import both_servers, differences, draw, require_none

pytestmark = pytest.mark.needs("redis-server")

SCENARIOS = ROOT / "Tests/ScriptCoreTests/Scripts"


@pytest.fixture(scope="module")
def servers():
    with both_servers() as clients:
        yield clients


@pytest.fixture(scope="module")
def samples():
    return draw(count=10_000, seed=1)


def scenario_differences(ours, theirs):
    def plain(reply):
        if isinstance(reply, list):
            return [plain(item) for item in reply]
        return f"error: {reply}" if isinstance(reply, redis.ResponseError) else reply

    def answer(client, line):
        client.delete("k1", "k2")
        try:
            return plain(client.eval(line.removeprefix("eval ").replace(" ¶ ", "\n"), 2, "k1", "k2", "a", "10"))
        except redis.ResponseError as error:
            return plain(error)

    paths = sorted(set(SCENARIOS.glob("*.txt")) - {SCENARIOS / "differences.txt"})
    lines = [line for path in paths for line in path.read_text("utf-8").splitlines() if line.startswith("eval ")]
    assert lines, "no scenario was found"
    for line in lines:
        if (actual := answer(ours, line)) != (expected := answer(theirs, line)):
            yield f"{line}\n    Syncline: {actual!r}\n    Redis:    {expected!r}"


@pytest.mark.parametrize("kind", ["expressions", "library calls and programs"])
def test_random_lua_gets_the_values_and_errors_of_redis(servers, samples, kind):
    require_none(list(differences(*servers, samples[kind])))


def test_the_text_scenarios_get_the_answers_of_redis(servers):
    require_none(list(scenario_differences(*servers)))
