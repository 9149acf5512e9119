# SPDX-License-Identifier: Apache-2.0
"""`syncline certs` makes certificates, and a node does not start with one that its peers would refuse."""

import os
from pathlib import Path

import pytest

from harness import Cluster, program, run, same
from support.certificates import Authority, flags, serial
from support.tls import invalid_certificates


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def authority(cluster):
    return Authority(cluster)


@pytest.fixture(scope="module")
def stem(authority):
    return authority.issue("10.0.0.1", "db.example", "[::2]")


@pytest.fixture(scope="module")
def invalid(cluster, authority):
    return invalid_certificates(cluster, authority)


def check(name, *words, status=0):
    return run(program(), "config", "check", "--node-id", name, "--seeds", "127.0.0.1:1", *words, status=status)


def is_refused(words, text):
    done = check("b.example", *words, status=None)
    assert done.returncode and text in done.stderr, (text, done)


def test_only_its_owner_may_read_a_key(stem):
    same(os.stat(f"{stem}.key").st_mode & 0o777, 0o600)


@pytest.mark.parametrize("words, text", [
    (["10.0.0.1"], "never overwritten"), (["../a"], "not a node name"), (["a", "b:7700"], "without a port"),
    (["a", "--days", 0], "1 to 36500 days"),
])
def test_certs_node_says_why_it_refuses_and_overwrites_nothing(authority, stem, words, text):
    key = Path(f"{stem}.key").read_text()
    done = run(program(), "certs", "node", "--dir", authority.folder, "--out", os.path.dirname(stem), *words, status=1)
    assert text in done.stderr
    same(Path(f"{stem}.key").read_text(), key)


def test_certs_show_tells_the_serial_and_the_names(stem):
    shown = run(program(), "certs", "show", f"{stem}.pem").stdout
    assert serial(f"{stem}.pem") in shown and "10.0.0.1 db.example localhost 10.0.0.1 ::2" in shown, shown


def test_an_authority_that_was_saved_on_windows_is_read(cluster, authority, stem):
    check("10.0.0.1", *flags(stem, cluster.write("utf-16.pem", authority.text.replace("\n", "\r\n").encode("utf-16"))))


def test_a_name_matches_in_any_case(authority, stem):
    check("DB.example", *flags(stem, authority.path))


def test_an_invalid_certificate_is_refused(authority, invalid):
    for text, stem in invalid.items():
        is_refused(flags(stem, authority.path), text)


def test_a_wildcard_does_not_name_a_node(authority):
    is_refused(flags(authority.issue("a", "*.example"), authority.path), "lacks b.example")


def test_a_certificate_for_servers_only_makes_no_peer(authority):
    is_refused(flags(authority.issue_with_openssl("b.example", usage="serverAuth"), authority.path), "clientAuth")


def test_wrong_and_missing_files_are_refused(authority, stem):
    is_refused(flags(stem, f"{stem}.key"), "does not hold whole certificates")
    is_refused(flags(stem, stem), "cannot be read")
    is_refused(["--tls-cert", authority.path, *flags(stem, authority.path)[2:]], "is not the key")
    is_refused(["--tls", "optional"], "tls-key")
    is_refused(["--tls-server-cert", f"{stem}.pem"], "tls-server-key")


def test_a_node_with_an_expired_certificate_ends_before_it_writes(cluster, authority, invalid):
    done = run(*cluster[2].command(), *flags(invalid["has expired"], authority.path), status=1)
    assert "has expired" in done.stderr and not os.path.exists(cluster[2].data), done
