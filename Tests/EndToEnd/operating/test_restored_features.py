# SPDX-License-Identifier: Apache-2.0
"""A restore keeps the feature level and the encrypted prefixes, and the guides' repairs of a directory work."""

import shutil
import tarfile
from pathlib import Path

import pytest

from harness import RELEASED, Cluster, eventually, same
from support.backups import backup, fencing_token, next_time, restore, restore_node
from support.cache import ask, refused
from support.certificates import settled
from support.released_data import BACKUP, STAGES

FLAGS = ["--shards", 2]


def encrypting(cluster):
    return {"SYNCLINE_CACHE_SEALED": "card:", "SYNCLINE_CACHE_KEYS_FILE": cluster.write("keys", "5a" * 32)}


@pytest.fixture(scope="module")
def taken():
    with Cluster(1, flags=FLAGS) as cluster:
        node = cluster[0]
        node.env = encrypting(cluster)
        cluster.start()
        settled(cluster)
        same(ask(node.resp(), "SET card:1 secret|RPUSH jobs one|SELECT 2|SET name Ada"), ["OK", 1, "OK", "OK"])
        report = backup(node, cluster.path("backup"))
        level = node.http("GET", "/v1/cluster").json["level"]
        same((report.get("level"), report.get("sealed")), (level, ["card:"]))
        node.stop()
        yield cluster.path("backup")


def test_a_majority_serves_all_that_was_restored_and_the_last_node_follows(taken):
    with Cluster(3, flags=FLAGS) as cluster:
        cluster.env = encrypting(cluster)
        moment = next_time()
        for node in cluster:
            same(restore_node(node, taken, "--time", moment), "")
        cluster[0].start(wait=False)
        for node in cluster[1:]:
            node.start()
            same(ask(node.resp(), "GET card:1|LLEN jobs|MSETNX a 1 b 2|DEL a b|SELECT 2|GET name"),
                 ["secret", 1, 1, 2, "OK", "Ada"])


def test_no_node_serves_ciphertext_after_a_restore_without_the_keys(taken):
    with Cluster(1, flags=FLAGS) as cluster:
        assert "will refuse the encrypted keys under card:" in restore_node(cluster[0], taken)
        cluster.start()
        cluster.add().start()
        for node in cluster:
            refused(node.resp()("GET", "card:1"), "KEYMISSING")
            refused(node.resp()("SET", "card:2", "secret"), "KEYMISSING")
        cluster[0].env = encrypting(cluster)
        cluster[0].restart()
        same(cluster[0].resp()("GET", "card:1"), "secret")


def test_neither_does_one_after_the_restore_of_a_backup_that_names_no_prefixes():
    with Cluster(1, flags=["--shards", 4]) as cluster, tarfile.open(RELEASED / "data-177d170.tar.xz") as archive:
        archive.extract(BACKUP, cluster.folder)
        assert "will refuse the encrypted keys under sealed:" in restore_node(cluster[0], cluster.path(BACKUP))
        cluster.start()
        refused(cluster[0].resp()("GET", f"sealed:{STAGES[0]}"), "KEYMISSING")


def test_a_node_forgets_a_prefix_with_its_file():
    with Cluster(1, flags=FLAGS) as cluster:
        node = cluster[0]
        node.env = encrypting(cluster)
        node.start()
        remembered = Path(node.data, "sealed")
        eventually("the prefix is stored", remembered.exists)
        node.env = {}
        node.restart()
        refused(node.resp()("SET", "card:1", "open"), "KEYMISSING")
        node.stop()
        remembered.unlink()
        node.start()
        node.resp().must("SET", "card:1", "open")


def test_copies_of_all_stopped_nodes_can_be_put_back_and_their_backup_keeps_tokens_rising():
    def while_stopped(change):
        for node in cluster:
            node.stop()
        for node in cluster:
            change(node.data)

    def put_back(folder):
        shutil.rmtree(folder)
        shutil.move(f"{folder}.copy", folder)

    with Cluster(2, flags=FLAGS) as cluster:
        cluster.start()
        cluster[0].resp().must("SET", "state", "copied")
        while_stopped(lambda folder: shutil.copytree(folder, f"{folder}.copy"))
        cluster.start()
        cluster[0].resp().must("SET", "state", "later")
        token = fencing_token(cluster[0], "later")
        while_stopped(put_back)
        cluster.start()
        same(cluster[1].resp()("GET", "state"), "copied")
        backup(cluster[0], cluster.path("backup"))
        while_stopped(shutil.rmtree)
        restore(cluster, cluster.path("backup"))
        same(cluster[1].resp()("GET", "state"), "copied")
        assert fencing_token(cluster[0], "restored") > token
