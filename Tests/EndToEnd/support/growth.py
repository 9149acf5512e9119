# SPDX-License-Identifier: Apache-2.0
"""The tests of a cluster whose members change share these steps of an operator."""

import json
import shutil
import time

from harness import HOST, eventually, run, same

# The system shard moves only to a node that has been active for a minute.
PATIENCE = 240
_began = time.monotonic()


def say(text):
    print(f"{time.monotonic() - _began:6.1f} s  {text}", flush=True)


def anyone(cluster):
    return next(node for node in cluster if node.in_service)


def status(node):
    return node.http("GET", "/v1/cluster").json


def leaders(node):
    return [shard["leader"] for shard in node.http("GET", "/v1/cluster/shards").json["shards"]]


def findings(node, check):
    """Returns the status and the message of all that `syncline doctor` finds in one check."""
    report = run(node.cluster.binary, "doctor", "--json", "--http", f"{HOST}:{node.http_port}", status=None).stdout
    return [(each["status"], each["message"]) for each in json.loads(report)["findings"] if each["check"] == check]


def member(cluster, name):
    return next((each for each in status(anyone(cluster))["nodes"] if each["name"] == name), None)


def tool(node, *words, **options):
    """Runs `syncline cluster …` against the node."""
    env = {"SYNCLINE_ENDPOINTS": node.endpoint, "SYNCLINE_HTTP": f"{HOST}:{node.http_port}",
           "SYNCLINE_TLS_CA": node.cluster.ca, "SYNCLINE_AUTH_TOKEN": node.cluster.token}
    return run(node.cluster.binary, "cluster", *words, env=env, **options)


def change(cluster, method, path="", body=None):
    """Changes are idempotent, so this asks again while the system shard has no leader."""
    def answer():
        given = anyone(cluster).http(method, f"/v1/cluster{path}", body)
        return given.status < 500 and given

    given = eventually(f"{method} {path} is answered", answer)
    assert given.status == 202, given.text


def newest_level(node):
    """The node's program goes so far."""
    def told():
        answer = node.http("GET", "/v1/cluster/upgrade")
        return answer.status == 200 and answer.json["newest_level"]

    return eventually(f"{node.name} tells its newest level", told)


def begun(cluster):
    for node in cluster:
        level = newest_level(node)
        eventually(f"{node.name} is at level {level}", lambda: status(node)["level"] == level)


def unrest(cluster, even):
    """Says what is not as it should be in a cluster at rest, or nothing."""
    views = [status(node) for node in cluster]
    view, members = views[0], views[0]["nodes"]
    states = {each["name"]: each["membership"] if each["connected"] else "away" for each in members}
    copies = [each["copies"] for each in members]
    if len(members) != len(cluster) or states != {node.name: "active" for node in cluster}:
        return f"the members are {states}, and these shards move: {view['moves']}"
    if view["moves"] or view["missing_copies"]:
        return f"{view['missing_copies']} copies are missing, and these shards move: {view['moves']}"
    if len({each["map_version"] for each in views}) > 1 or not all(each["ready"] for each in views):
        return f"the nodes have {[(each['map_version'], each['not_ready']) for each in views]}"
    # The planner allows a tenth on either side of the mean, and the system shard may still wait for its minute.
    if even and max(copies) - min(copies) > max(2, sum(copies) / len(copies) / 4):
        return f"the nodes hold {copies} copies"


def at_rest(cluster, even=True, load=None, pause=0.2):
    """Waits until the nodes of the list are the members, with all copies and no move."""
    deadline = time.monotonic() + PATIENCE
    while reason := unrest(cluster, even):
        assert time.monotonic() < deadline, f"the cluster does not come to rest: {reason}"
        if load:
            load.check()
        time.sleep(pause)


def join(cluster, count=1, flags=()):
    nodes = [cluster.add() for _ in range(count)]
    for node in nodes:
        node.flags += flags
        node.start(wait=False)
    for node in nodes:
        node.wait_ready()
    return nodes


def ask_to_leave(node):
    change(node.cluster, "POST", f"/nodes/{node.name}/leave")


def has_left(node, statuses=(0,)):
    """Waits until the node ends by itself. The load uses it until then."""
    ending = node.process.wait(PATIENCE)
    assert ending in statuses, f"{node.name} ended with {ending}"
    discard(node)


def discard(node):
    node.in_service = False
    node.cluster.remove(node)
    shutil.rmtree(node.data)


def shard(cluster, number):
    """Returns the row of a shard as the node that leads it shows it, or None."""
    rows = (row for node in cluster if node.in_service for row in node.http("GET", "/v1/cluster/shards").json["shards"])
    return next((row for row in rows if row["shard"] == number and row["role"] == "leader"), None)


def has_moved(cluster, number, target):
    def is_settled():
        row = shard(cluster, number)
        return row and row["settled"] and target.name in row["holders"] and row

    row = eventually(f"shard {number} is on {target.name}", is_settled, within=PATIENCE)
    same((len(row["holders"]), row["leaving"], row["learners"]), (3, [], []))
    return row
