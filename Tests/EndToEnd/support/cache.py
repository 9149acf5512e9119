# SPDX-License-Identifier: Apache-2.0
"""The tests of eviction, databases and other cache commands share these ways to ask a node."""

import shlex

from harness import Refusal, same

DEPTH = 200


def database(node, number, **access):
    client = node.resp(**access)
    client.must("SELECT", number)
    return client


def pipeline(client, commands):
    """Returns the answers to the commands, of which up to DEPTH are under way at once."""
    answers = []
    for first in range(0, len(commands), DEPTH):
        batch = commands[first:first + DEPTH]
        for command in batch:
            client.send(*command)
        answers += [client.reply() for _ in batch]
    return answers


def ask(client, line):
    """Pipelines the commands of a line, in which `|` separates them."""
    return pipeline(client, [shlex.split(command) for command in line.split("|")])


def store(client, keys, value, *options):
    same(set(pipeline(client, [("SET", key, value, *options) for key in keys])), {"OK"})


def refused(answer, *parts):
    """The answer must be an error that begins with the first part and has the others."""
    assert isinstance(answer, Refusal) and answer.startswith(parts[0]), repr(answer)[:300]
    assert all(part in answer for part in parts), answer


def broadcast(node, prefix, **access):
    """Returns a connection that is told of every change under the prefix."""
    client = node.resp(**access)
    client.must("HELLO", 3)
    client.must("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", prefix)
    return client


def told(listener, keys):
    """Returns the keys of all invalidations until these have been named. A null one names none."""
    heard = set()
    try:
        while not heard >= set(keys):
            heard.update(listener.reply()[1] or [])
    except TimeoutError:
        raise AssertionError(f"these changes were not told: {sorted(set(keys) - heard)}") from None
    return heard
