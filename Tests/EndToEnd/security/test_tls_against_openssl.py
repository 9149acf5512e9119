# SPDX-License-Identifier: Apache-2.0
"""A node judges generated chains as `openssl verify` does, but for the differences that docs/SECURITY.md names.

`config check` calls `CertificatePath.ofNode` for both purposes, as the two ends of a link between nodes do.
SYNCLINE_CHAIN_SEED chooses other chains.
"""

import os
import random

import pytest

from support.chains import PLACES, Chains, constrained_names, depths, mixtures, place, single_traits

SEED = int(os.environ.get("SYNCLINE_CHAIN_SEED", "1"))

# What only a node accepts. Each set needs its reason in docs/SECURITY.md, under "Differences from OpenSSL".
CHOSEN_ROOT = {"basicConstraints=", "1.2.3.4=critical,ASN1:NULL", "extendedKeyUsage=serverAuth",
               "extendedKeyUsage=clientAuth", "extendedKeyUsage=anyExtendedKeyUsage"}
UNUSED_NAMES = {"host in the common name", "subjectAltName=email:n@other.example",
                "subjectAltName=URI:spiffe://n.shop.example/n"}
UNREAD_EXTENSIONS = {"nsCertType=email", "authorityKeyIdentifier=DER:3003800101"}

# What only a node may refuse, with the words of its refusal.
STRICTER = {
    "keyUsage=keyAgreement": "must allow digitalSignature",
    "subjectAltName=DNS:a-.shop.example": "outside the names",
    "subjectAltName=DNS:*.example": "outside the names",
    "subjectAltName=URI:spiffe://n.shop.example/n": "outside the names",
    "nameConstraints=critical,permitted;IP:10.0.0.1/255.0.0.255": "outside the names",
}

# For each generator: the fewest chains that both must accept, and OpenSSL's errors that must occur in chains that both
# refuse, with their places.
EXPECTED = {
    single_traits: (10, {
        "certificate has expired": PLACES, "certificate is not yet valid": PLACES,
        "invalid CA certificate": PLACES[1:], "key usage does not include certificate signing": PLACES[1:],
        "unhandled critical extension": PLACES[:2], "unsuitable certificate purpose": PLACES[:2]}),
    constrained_names: (20, {"permitted subtree violation": PLACES[:2], "excluded subtree violation": PLACES[:2]}),
    depths: (8, {"path length constraint exceeded": PLACES[1:], "certificate chain too long": ["intermediate"]}),
    mixtures: (2, {}),
}


def is_excused(folder, chain):
    """OpenSSL must accept the chain without the named differences, so that none of them hides another flaw."""
    rest = [["no names" if trait in UNUSED_NAMES else trait for trait in traits if trait not in UNREAD_EXTENSIONS]
            for traits in chain]
    rest[-1] = [trait for trait in rest[-1] if trait not in CHOSEN_ROOT]
    folder.write(rest)
    return not folder.objections()


def is_stricter(chain, refusal):
    return any(STRICTER[trait] in refusal for traits in chain for trait in traits if trait in STRICTER)


@pytest.mark.parametrize("generate", EXPECTED)
def test_a_node_and_openssl_agree(tmp_path, generate):
    folder, faults, accepted, flaws = Chains(tmp_path), [], 0, set()
    for chain in generate(random.Random(SEED)):
        folder.write(chain)
        # A refusal for the node's name would hide the verdict on the path.
        refusal, objections = folder.refusal(more=["--tls-peer-names", "any"]), folder.objections()
        assert refusal is None or "n.pem" in refusal, f"seed {SEED}: {chain} ends the program with {refusal!r}"
        if refusal and objections:
            flaws |= {(text, place(chain, depth)) for text, depth in objections}
        elif not refusal and not objections:
            accepted += 1
        elif not (is_stricter(chain, refusal) if refusal else is_excused(folder, chain)):
            faults.append(f"{chain}\n    node: {refusal or 'accepted'}; OpenSSL: {objections or 'accepted'}")
    assert not faults, "\n".join([f"seed {SEED}, with each chain from its leaf to its root:", *faults])
    fewest, errors = EXPECTED[generate]
    assert accepted >= fewest, f"seed {SEED}"
    assert flaws >= {(text, where) for text, places in errors.items() for where in places}, f"seed {SEED}"
