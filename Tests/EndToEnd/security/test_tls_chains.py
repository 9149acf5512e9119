# SPDX-License-Identifier: Apache-2.0
"""Which chains and keys from OpenSSL and from the last release a node takes. Its peers judge by the same code."""

import pytest

from harness import program, run
from support.openssl import AUTHORITY, CURVE, NODE, Folder

PSS = "-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:"


@pytest.fixture
def folder(tmp_path):
    made = Folder(tmp_path)
    made.make("ca", extensions=AUTHORITY)
    return made


@pytest.mark.parametrize("key", ["rsa:2048", "ed25519", "ec -pkeyopt ec_paramgen_curve:P-384"])
def test_each_kind_of_key_serves_a_node_and_an_authority(folder, key):
    folder.make("ca", extensions=AUTHORITY, key=key)
    folder.make("n", "ca", key=key)
    assert folder.refusal() is None
    run(program(), "certs", "node", "n.example", "--dir", folder.path)
    assert folder.refusal("n.example") is None
    folder.openssl("verify -purpose sslserver -CAfile ca.pem n.example.pem")


@pytest.mark.parametrize("key", ["rsa:2048", CURVE])
def test_a_key_is_found_in_its_old_form_among_other_blocks(folder, key):
    folder.make("n", "ca", key=key)
    folder.openssl("pkey -in n.key -traditional -text -out old")
    folder.openssl("ecparam -name prime256v1 -out parameters")
    folder.join("n.key", "n.pem", "parameters", "old")
    assert folder.refusal() is None


def test_an_intermediate_may_be_sent_or_trusted(folder):
    folder.make("middle", "ca", AUTHORITY)
    folder.make("n", "middle")
    assert folder.refusal(authorities="middle.pem") is None
    assert "not signed by an authority" in folder.refusal()
    folder.join("n.pem", "n.pem", "ca.pem", "middle.pem")
    assert folder.refusal() is None


def test_a_chain_has_at_most_ten_certificates(folder):
    names = ["ca", *map(str, range(10))]
    for signer, name in zip(names, names[1:]):
        folder.make(name, signer, AUTHORITY)
    for last, is_taken in [("8", True), ("9", False)]:
        folder.make("n", last)
        folder.join("n.pem", "n.pem", *(f"{name}.pem" for name in names))
        assert folder.refusal() is None if is_taken else "more than 10 certificates" in folder.refusal()


def test_twins_of_an_intermediate_are_not_tried_in_every_order(folder):
    """The nine would make hundreds of thousands of paths, each with a signature of P-521 to check."""
    folder.make("middle", "ca", AUTHORITY, key="ec -pkeyopt ec_paramgen_curve:P-521")
    for number in range(8):
        folder.openssl(f"req -x509 -key middle.key -subj /CN=middle -addext subjectAltName=DNS:{number} -out {number}")
    folder.make("n", "middle", NODE.replace(",clientAuth", ""))
    folder.join("n.pem", "n.pem", *map(str, range(8)), "middle.pem")
    assert "clientAuth" in folder.refusal()


def test_a_certificate_may_be_trusted_by_itself(folder):
    folder.make("n")
    assert folder.refusal(authorities="n.pem") is None


def test_an_authority_of_an_unsupported_kind_does_not_spoil_its_bundle(folder):
    folder.make("odd", extensions=AUTHORITY, key="ed448")
    folder.make("n", "ca")
    folder.join("ca.pem", "odd.pem", "ca.pem")
    assert folder.refusal() is None
    assert "also holds a certificate with a kind" in run(program(), "certs", "show", folder.path / "ca.pem").stderr
    folder.make("n")
    assert "ca.pem also holds a certificate with a kind of key" in folder.refusal()


@pytest.mark.parametrize("extensions, text", [
    ("", "authority"), (NODE, "authority"), (f"{AUTHORITY} keyUsage=digitalSignature", "authority"),
    (f"{AUTHORITY} extendedKeyUsage=serverAuth", "clientAuth"),
    (f"{AUTHORITY} nameConstraints=critical,permitted;DNS:other.example", "authority"),
    (f"{AUTHORITY} 1.2.3.4=critical,ASN1:NULL", "authority has the extension 1.2.3.4"),
    (f"{AUTHORITY} policyConstraints=requireExplicitPolicy:0", "demands a policy"),
], ids=["version-1", "a-node", "no-signing", "servers-only", "other-names", "unknown-extension", "policy"])
def test_a_signer_without_the_right_to_sign_makes_no_node(folder, extensions, text):
    folder.make("middle", "ca", extensions)
    folder.make("n", "middle")
    folder.join("n.pem", "n.pem", "middle.pem")
    assert text in folder.refusal()


def test_an_excluded_domain_covers_names_that_are_no_host_names(folder):
    folder.make("ca", extensions=f"{AUTHORITY} nameConstraints=critical,excluded;DNS:prod.example")
    folder.make("n", "ca")
    assert folder.refusal() is None
    folder.make("n", "ca", NODE.replace("n.example", "n.example,DNS:a-.prod.example"))
    assert "outside the names" in folder.refusal()
    folder.make("n", "ca", NODE.replace("n.example", "n.example,DNS:*.example"))
    assert "outside the names" in folder.refusal()


@pytest.mark.parametrize("extensions", ["", f"{AUTHORITY} keyUsage=DER:03020006 inhibitAnyPolicy=critical,0"])
def test_an_old_or_unusual_root_signs(folder, extensions):
    folder.make("ca", extensions=extensions)
    run(program(), "certs", "node", "n.example", "--dir", folder.path)
    assert folder.refusal("n.example") is None


def test_an_authority_keeps_to_its_depth(folder):
    folder.make("ca", extensions=f"{AUTHORITY},pathlen:0")
    folder.make("middle", "ca", AUTHORITY)
    folder.make("n", "middle")
    folder.join("n.pem", "n.pem", "middle.pem")
    assert "depth" in folder.refusal()


@pytest.mark.parametrize("making, text", [
    ({"key": "rsa:1024"}, "RSA key of 1024 bits"), ({"more": f"{PSS}max"}, "rsa_pss_saltlen:digest"),
    ({"more": "-sha1"}, "SHA-1"), ({"more": "-md5"}, "MD5"), ({"key": "ed448"}, "kind of key that is not supported"),
    ({"key": "ec -pkeyopt ec_paramgen_curve:secp256k1"}, "kind of key that is not supported"),
    ({"extensions": NODE.replace("serverAuth,clientAuth", "codeSigning")}, "must allow serverAuth"),
    ({"extensions": f"{NODE} keyUsage=nonRepudiation"}, "digitalSignature"),
    ({"extensions": f"{NODE} 1.2.3.4=critical,ASN1:NULL"}, "extension 1.2.3.4"),
], ids=["short-key", "long-salt", "sha-1", "md5", "ed448", "other-curve", "no-role", "key-usage", "unknown-extension"])
def test_what_is_not_supported_is_named(folder, making, text):
    folder.make("ca", extensions=AUTHORITY, key="rsa:2048")
    folder.make("n", "ca", **making)
    assert text in folder.refusal()


def test_a_root_binds_an_intermediate_that_stands_beside_it(folder):
    folder.make("ca", extensions=f"{AUTHORITY} nameConstraints=critical,permitted;DNS:other.example")
    folder.make("middle", "ca", AUTHORITY)
    folder.make("n", "middle")
    folder.join("ca.pem", "middle.pem", "ca.pem")
    assert "outside the names" in folder.refusal()


@pytest.mark.parametrize("subject", ["/O=Prod/CN=n", "/O=PROD /CN=n"])
def test_an_excluded_subject_is_known_in_any_spelling(folder, subject):
    folder.make("ca", extensions=f"{AUTHORITY} nameConstraints=critical,excluded;dirName:prod [prod] O=Prod")
    (folder.path / "request.conf").write_text("[req]\nstring_mask=MASK:0x800\ndistinguished_name=none\n[none]\n")
    run("openssl", "req", "-config", "request.conf", "-newkey", "ed25519", "-nodes", "-keyout", "n.key",
        "-out", "n.pem", "-subj", subject, "-CA", "ca.pem", "-CAkey", "ca.key",
        "-addext", "subjectAltName=DNS:n.example", cwd=folder.path)
    assert "outside the names" in folder.refusal()


@pytest.mark.parametrize("extensions", ["keyUsage=keyCertSign", f"{AUTHORITY} extendedKeyUsage=serverAuth",
                                        f"{AUTHORITY} 1.2.3.4=critical,ASN1:NULL"])
def test_a_root_is_taken_as_by_the_last_release(folder, old_program, extensions):
    folder.make("ca", extensions=extensions)
    folder.make("n", "ca")
    assert [folder.refusal(binary=each) for each in (program(), old_program)] == [None, None]


def test_an_authority_that_is_commented_out_does_not_count(folder):
    folder.make("n", "ca")
    folder.make("other", extensions=AUTHORITY)
    (folder.path / "ca.pem").write_text("# " + (folder.path / "ca.pem").read_text())
    folder.join("ca.pem", "ca.pem", "other.pem")
    assert "not signed by an authority" in folder.refusal()


def test_sha_1_counts_below_the_root_only(folder):
    folder.make("ca", extensions=AUTHORITY, more="-sha1")
    folder.make("n", "ca")
    assert folder.refusal() is None
    folder.make("middle", "ca", AUTHORITY, more="-sha1")
    folder.make("n", "middle")
    folder.join("n.pem", "n.pem", "middle.pem")
    assert "authority is signed with SHA-1" in folder.refusal()


@pytest.mark.parametrize("digest", ["sha256", "sha512"])
def test_rsa_pss_signs_as_for_the_last_release_and_cannot_be_forged(folder, old_program, digest):
    folder.make("ca", extensions=AUTHORITY, key="rsa:2048", more=f"{PSS}max")
    folder.make("n", "ca", more=f"-{digest} {PSS}digest")
    assert [folder.refusal(binary=each) for each in (program(), old_program)] == [None, None]
    folder.make("ca", extensions=AUTHORITY, key="rsa:2048")
    assert "not signed by an authority" in folder.refusal()


@pytest.mark.parametrize("name, old, new, is_taken", [
    ("n", "06032a0304", "06032a0304 010100", True), ("n", "06032a0304", "06032a0304 010101", False),
    ("n", "04023000", "04053003 010100", True), ("middle", "0101ff", "010101", True),
    ("middle", "04053003 0101ff", "04053003 010101", True), ("middle", "04053003 0101ff", "04053003 010100", False),
], ids=["not-critical", "unknown-and-critical", "leaf", "critical", "authority", "no-authority"])
def test_a_flag_that_is_not_strict_der_means_what_it_did_to_the_last_release(folder, old_program, name, old, new,
                                                                             is_taken):
    folder.make("middle", "ca", AUTHORITY)
    folder.make("n", "middle", f"{NODE} basicConstraints=CA:FALSE 1.2.3.4=ASN1:NULL")
    folder.respell(name, "middle" if name == "n" else "ca", old, new)
    folder.join("n.pem", "n.pem", "middle.pem")
    assert [folder.refusal(binary=each) is None for each in (program(), old_program)] == [is_taken, is_taken]


@pytest.mark.parametrize("serial", [-123, 0, 128, 1 << 200])
def test_any_serial_number_is_taken_as_by_the_last_release(folder, old_program, serial):
    folder.make("n", "ca", more=f"-set_serial {serial}")
    assert [folder.refusal(binary=each) for each in (program(), old_program)] == [None, None]


def test_twins_at_every_depth_do_not_multiply_the_paths(folder):
    """They would make 5 ** 9 paths."""
    names, twins = ["ca", *map(str, range(9))], []
    for signer, name in zip(names, names[1:]):
        for number in range(5):
            folder.make(name, signer, AUTHORITY, key=None if number else CURVE)
            folder.keep(name, f"{name}-{number}")
            twins.append(f"{name}-{number}.pem")
    folder.make("n", names[-1])
    folder.join("n.pem", "n.pem", *twins)
    assert folder.refusal() is None


def test_an_issuer_may_be_spelled_in_another_way(folder):
    folder.make("n", "ca")
    folder.make("ca", extensions=AUTHORITY, key=None, subject="/CN=CA")
    assert folder.refusal() is None


@pytest.mark.parametrize("subject, address, is_taken", [
    ("/O=Shop/CN=n", "10.0.0.1", True), ("/O=Other/CN=n", "10.0.0.1", False), ("/O=Shop/CN=n", "11.0.0.1", False)])
def test_an_authority_may_constrain_subjects_addresses_mail_and_policies(folder, subject, address, is_taken):
    policy = "certificatePolicies=1.2.3"
    names = "permitted;IP:10.0.0.0/255.0.0.0,permitted;email:shop.example,permitted;DNS:example,permitted;dirName:shop"
    folder.make("middle", "ca", f"{AUTHORITY} {policy} policyConstraints=critical,requireExplicitPolicy:0 "
                                f"nameConstraints=critical,{names} [shop] O=Shop")
    folder.make("n", "middle", f"{NODE} {policy}".replace("DNS:", f"IP:{address},DNS:*.a.example,DNS:"),
                subject=subject)
    folder.join("n.pem", "n.pem", "middle.pem")
    assert folder.refusal() is None if is_taken else "outside the names" in folder.refusal()


def test_this_program_and_the_last_release_take_each_other_s_certificates(tmp_path, old_program):
    for number, (founder, signer) in enumerate([(old_program, program()), (program(), old_program),
                                                (old_program, old_program)]):
        folder = Folder(tmp_path / str(number))
        run(founder, "certs", "ca", "--dir", folder.path)
        run(signer, "certs", "node", "n.example", "--dir", folder.path)
        assert [folder.refusal("n.example", binary=each) for each in (program(), old_program)] == [None, None]
