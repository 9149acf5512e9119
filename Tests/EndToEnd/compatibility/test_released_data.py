# SPDX-License-Identifier: Apache-2.0
"""What a released version stored or backed up opens, whole, in every later one."""

import contextlib
import os
import shutil
import time
import uuid
from pathlib import Path

import pytest

from harness import RELEASED, Cluster, eventually, fields, program, same
from support.backups import fencing_token, restore
from support.certificates import logged
from support.released_data import ADMIN_TOKEN, BACKUP, FLAGS, set_clocks, state, three_nodes, unpack, zones
from support.small_disk import fill, small_disk

pytestmark = pytest.mark.needs("c-compiler")

DAY = 86_400
ARCHIVES = sorted(path.name for path in RELEASED.glob("data-*"))
WITH_BACKUP = [name for name in ARCHIVES if name != "data-51e23a5.tar.xz"]
# A restore ends sessions and deliveries, and the key `onlocal` was written after the backup.
NOT_RESTORED = {"tokens held", "x is taken", "update lock", "leader", "jobs", "receipt", "local", "count"}
ASKED_BY_WRITES = {"x is taken", "update lock", "receipt", "dedup"}
# Archives from before there were databases have no key in another, and their grants open none.
ONLY_DATABASE_0 = {"databases": {}, "access to database 1": []}


def check_state(cluster, kept, wanted):
    wrong, wanted = {}, ONLY_DATABASE_0 | wanted

    def agrees():
        found = state(cluster, kept)
        wrong.clear()
        wrong.update({part: found[part] for part in wanted if found[part] != wanted[part]})
        return not wrong

    try:
        eventually("the shards have leaders, the journals are put back, and all is as it was noted", agrees)
    finally:
        for part, found in wrong.items():
            print(f"{part}: stored {str(wanted[part])[:200]}; found {str(found)[:200]}")


def taken(cluster, role):
    return sum(node.log().count(f'"role":"{role}"') for node in cluster if os.path.exists(node.log_path))


def test_no_archive_has_gone_missing():
    assert {name[5:12] for name in ARCHIVES} >= {"51e23a5", "fb1f45c", "a4bfde6", "177d170", "551dac1"}


@pytest.mark.parametrize("archive", ARCHIVES)
def test_what_a_release_stored_opens_whole(archive):
    with three_nodes() as cluster:
        noted = unpack(RELEASED / archive, cluster)
        cluster.start()
        check_state(cluster, noted["kept"], noted["state"])
        same(zones(cluster[0]), noted.get("zones", {}))


@pytest.mark.parametrize("archive", ARCHIVES)
def test_it_opens_with_a_node_missing_which_catches_up_later(archive):
    with three_nodes() as cluster:
        noted = unpack(RELEASED / archive, cluster)
        for node in cluster[:2]:
            node.start(wait=False)
        for node in cluster[:2]:
            eventually("a list is taken", lambda: node.redis(db=9).pipeline().rpush("a", 1).delete("a").execute())
        cluster[2].start()
        check_state(cluster, noted["kept"], noted["state"])


@pytest.mark.parametrize("archive", ARCHIVES)
def test_a_kill_during_the_first_start_changes_nothing(archive):
    with three_nodes() as cluster:
        noted = unpack(RELEASED / archive, cluster)
        for role in ("candidate", "leader", "follower"):
            seen = taken(cluster, role)
            for node in cluster:
                node.start(wait=False)
            eventually(f"a node is {role}", lambda: taken(cluster, role) > seen)
            for node in cluster:
                node.kill()
        cluster.start()
        check_state(cluster, noted["kept"], noted["state"])


@pytest.mark.needs("mounts")
@pytest.mark.parametrize("archive", ARCHIVES)
def test_it_opens_on_full_disks_and_takes_writes_once_they_have_room(archive):
    with contextlib.ExitStack() as stack:
        disks = [stack.enter_context(small_disk(64 << 20)) for _ in range(3)]
        cluster = stack.enter_context(three_nodes())
        noted = unpack(RELEASED / archive, cluster)
        for node, disk in zip(cluster, disks):
            node.data = shutil.move(node.data, f"{disk}/data")
            fill(f"{disk}/filler")
        cluster.start()
        read = {part: value for part, value in noted["state"].items() if part not in ASKED_BY_WRITES}
        check_state(cluster, noted["kept"], read)
        for disk in disks:
            os.remove(f"{disk}/filler")
        check_state(cluster, noted["kept"], noted["state"])


def test_a_node_that_comes_before_the_last_upgrade_is_finished_names_the_remedy_and_loses_nothing(old_program):
    with three_nodes() as cluster:
        noted = unpack(RELEASED / "data-177d170.tar.xz", cluster)
        # The third node has never run 0.14.0, so the others stay at the level of 0.13.0.
        for node in cluster[:2]:
            node.binary = old_program
            node.start(wait=False)
        cluster[2].start(wait=False)
        logged(cluster[2], "finish the upgrade to 0.14.0, or stop all nodes and start this version")
        for node in cluster:
            node.kill()
            node.binary = program()
        cluster.start()
        check_state(cluster, noted["kept"], noted["state"])


def test_the_newest_rules_wait_for_a_dead_node_of_the_last_release_until_it_is_given_up():
    def is_id_freed_by_a_purge():
        publish = ("QUEUE.PUBLISH", "fresh", "job", "ID", uuid.uuid4().hex)
        first = client.must(*publish)
        client.must("QUEUE.PURGE", "fresh")
        return client.must(*publish) != first

    with three_nodes() as cluster:
        unpack(RELEASED / "data-551dac1.tar.xz", cluster)
        for node in cluster[:2]:
            node.start(wait=False)
        cluster[0].wait_ready()
        client, token = cluster[0].resp(), Path(cluster.path(ADMIN_TOKEN)).read_text()
        eventually("the upgrade waits for the third node alone", lambda: cluster[0].http(
            "GET", "/v1/cluster/upgrade").json["waits_for"] == "node-2 to answer, or to be left out")
        assert not is_id_freed_by_a_purge()
        eventually("it is given up", lambda: cluster[0].http(
            "POST", "/v1/cluster/upgrade", '{"without": ["node-2"]}',
            {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}).status < 300)
        eventually("a purge frees ids", is_id_freed_by_a_purge)


def test_an_upgrade_after_a_long_outage_keeps_leases_and_dedup_ids():
    with three_nodes() as cluster:
        noted = unpack(RELEASED / "data-a4bfde6.tar.xz", cluster)
        set_clocks(cluster, noted["date"] + DAY)
        cluster.start()
        check_state(cluster, noted["kept"], noted["state"])


def test_what_was_stored_without_a_date_begins_to_age_at_the_upgrade():
    with three_nodes() as cluster:
        unpack(RELEASED / "data-fb1f45c.tar.xz", cluster)
        for ahead, days in (100, 30), (101, 29):
            set_clocks(cluster, int(time.time()) + ahead * DAY)
            cluster.start()
            same(round(eventually("the key is read", lambda: cluster[0].redis().ttl("expiring")) / DAY), days)
            for node in cluster:
                node.stop()


@pytest.mark.parametrize("archive", WITH_BACKUP)
def test_what_a_release_backed_up_is_restored_whole(archive):
    def contents(messages):
        return [[name, *message[:4]] for name, _, *message in messages]

    with Cluster(3, flags=FLAGS) as cluster:
        noted = unpack(RELEASED / archive, cluster)
        kept, stored = noted["kept"], noted["state"]
        for node in cluster:
            shutil.rmtree(node.data)
        restore(cluster, cluster.path(BACKUP), noted.get("date"))
        wanted = {part: value for part, value in stored.items() if part not in NOT_RESTORED}
        check_state(cluster, kept, wanted | {"local": None, "count": stored["count"] - 1})
        same(contents(state(cluster, kept)["jobs"]), contents(stored["jobs"]))
        assert fencing_token(cluster[0], "restored") > max(kept["tokens"].values())


@pytest.mark.parametrize("number", [1, 2])
def test_a_backup_of_each_format_is_restored(number):
    with Cluster(1, flags=["--shards", 2]) as cluster:
        restore(cluster, RELEASED / f"format-{number}.backup")
        client = cluster[0].resp()
        same((client("GET", "greeting"), fields(client("QUEUE.RECEIVE", "work")[0])["body"]), ("hello", "job"))
