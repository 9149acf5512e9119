# SPDX-License-Identifier: Apache-2.0
"""What a released version stored or backed up opens, whole, in every later one."""

import shutil

import pytest

from harness import RELEASED, Cluster, eventually, fields, same
from support.backups import fencing_token, restore
from support.released_data import BACKUP, FLAGS, set_clocks, state, three_nodes, unpack, zones

pytestmark = pytest.mark.needs("c-compiler")

ARCHIVES = sorted(path.name for path in RELEASED.glob("data-*"))
OF_RELEASES = [f"data-{commit}.tar.xz" for commit in ("51e23a5", "fb1f45c", "a4bfde6", "177d170", "551dac1")]
WITHOUT_BACKUP = [f"data-{commit}.tar.xz" for commit in ("51e23a5", "c75f07f", "f8239c2", "85d7c6d")]
# A restore ends sessions and deliveries, and the key `onlocal` was written after the backup.
NOT_RESTORED = {"tokens held", "x is taken", "update lock", "leader", "jobs", "receipt", "local", "count"}
# Archives from before there were databases have no key in another, and their grants open none.
ONLY_DATABASE_0 = {"databases": {}, "access to database 1": []}


def by_tier(archives):
    """The formats that main had only between two releases are left to the deep tier."""
    return [pytest.param(name, marks=[] if name in OF_RELEASES else [pytest.mark.deep]) for name in archives]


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


def test_no_archive_has_gone_missing():
    assert {*WITHOUT_BACKUP, *OF_RELEASES} <= set(ARCHIVES)


@pytest.mark.parametrize("archive", by_tier(ARCHIVES))
def test_what_a_release_stored_opens_whole(archive):
    with three_nodes() as cluster:
        noted = unpack(RELEASED / archive, cluster)
        cluster.start()
        check_state(cluster, noted["kept"], noted["state"])
        same(zones(cluster[0]), noted.get("zones", {}))


def test_an_upgrade_after_a_long_outage_keeps_leases_and_dedup_ids():
    with three_nodes() as cluster:
        noted = unpack(RELEASED / "data-a4bfde6.tar.xz", cluster)
        set_clocks(cluster, noted["date"] + 86_400)
        cluster.start()
        check_state(cluster, noted["kept"], noted["state"])


@pytest.mark.parametrize("archive", by_tier(name for name in ARCHIVES if name not in WITHOUT_BACKUP))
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
