# SPDX-License-Identifier: Apache-2.0
"""Seeded chains of certificates, and what a node and `openssl verify` say about them.

A chain is a list from the leaf to the root. Each certificate is a list of names from TRAITS, which say how it differs
from an ordinary one. A trait's lines are those of x509v3_config, except for the fields in BASICS.
"""

import re

from harness import run
from support.openssl import CURVE, Folder

PLACES = ("leaf", "intermediate", "root")
MAX_LENGTH = 12
BASICS = {"from": "2020", "until": "2090", "organisation": "Shop", "name": None, "version": "3"}
AUTHORITY = {"basicConstraints": "critical,CA:TRUE", "subjectKeyIdentifier": "hash",
             "authorityKeyIdentifier": "keyid,issuer"}
LEAF = AUTHORITY | {"basicConstraints": "CA:FALSE", "subjectAltName": "DNS:n.shop.example,IP:10.0.0.1"}
SECTIONS = "[shop]\nO=Shop\n[other]\nO=Other\n"


def each(field, *values):
    return {f"{field}={value}": {field: value} for value in values}


HARMLESS = {
    **each("keyUsage", "critical,digitalSignature,keyCertSign"),
    **each("extendedKeyUsage", "serverAuth,clientAuth", "critical,clientAuth,codeSigning,serverAuth"),
    **each("certificatePolicies", "critical,1.2.3"),
    **each("1.2.3.5", "ASN1:NULL"),
    **each("until", "2049", "9999"),
}
# An empty value leaves the extension out, and DER:0500 is a value that no extension allows.
SINGLE = {
    "expired": {"until": "2021"},
    "not valid yet": {"from": "2048"},
    "version 1": {"version": "1"},
    **each("basicConstraints", "", "CA:FALSE", "CA:TRUE,pathlen:0", "CA:TRUE,pathlen:1", "CA:TRUE,pathlen:-1",
           "CA:FALSE,pathlen:0", "DER:0500"),
    **each("keyUsage", "digitalSignature", "keyCertSign", "keyAgreement", "DER:030100", "DER:04020084"),
    **each("extendedKeyUsage", "serverAuth", "clientAuth", "anyExtendedKeyUsage", "DER:0500"),
    **each("1.2.3.4", "critical,ASN1:NULL"),
    **each("subjectAltName", "DER:0500"),
    **each("nameConstraints", "DER:0500"),
    **each("nsCertType", "email"),
    **each("authorityKeyIdentifier", "DER:3003800101"),
}
# Each constraint has names on both sides of it, for a certificate further down.
CONSTRAINTS = {
    "DNS:shop.example": each("subjectAltName", "DNS:SHOP.example", "DNS:workshop.example", "DNS:a-.shop.example",
                             "DNS:*.example", "DNS:n.shop.example,DNS:n.other.example"),
    "DNS:.shop.example": {**each("subjectAltName", "DNS:shop.example", "DNS:*.shop.example"),
                          "host in the common name": {"subjectAltName": "", "name": "n.other.example"}},
    "IP:10.0.0.0/255.0.0.0": each("subjectAltName", "IP:10.255.255.255", "IP:11.0.0.0", "IP:::1"),
    "IP:10.0.0.1/255.0.0.255": each("subjectAltName", "IP:10.9.9.1"),
    "IP:0.0.0.0/0.0.0.0": each("subjectAltName", "IP:11.0.0.0"),
    "dirName:shop": {**each("organisation", "SHOP", "Other"), **each("subjectAltName", "dirName:other")},
    "email:shop.example": each("subjectAltName", "email:n@other.example"),
    "URI:shop.example": each("subjectAltName", "URI:spiffe://shop.example/n", "URI:spiffe://n.shop.example/n"),
}
PAIRS = [(f"critical,{side};{subtree}", name)
         for side in ("permitted", "excluded") for subtree, names in CONSTRAINTS.items() for name in names]
TRAITS = {
    **HARMLESS, **SINGLE, **each("nameConstraints", *(constraint for constraint, _ in PAIRS)),
    **{name: fields for names in CONSTRAINTS.values() for name, fields in names.items()},
    "no names": {"subjectAltName": ""},
    "renewed key": {"name": "renewed"},
}


def place(chain, depth):
    return "leaf" if depth == 0 else "root" if depth == len(chain) - 1 else "intermediate"


def ordinary(dice, length):
    return [dice.sample(list(HARMLESS), dice.randrange(3)) for _ in range(length)]


def single_traits(dice):
    """Puts each trait at each place by itself, because one flaw would hide a missing check for another."""
    for trait in SINGLE:
        for where in PLACES:
            chain = ordinary(dice, dice.randint(3, 4) if where == "intermediate" else dice.randint(2, 3))
            dice.choice([one for depth, one in enumerate(chain) if place(chain, depth) == where]).append(trait)
            yield chain


def constrained_names(dice):
    for constraint, name in PAIRS:
        for depth in (0, 1):
            chain = ordinary(dice, depth + dice.randint(2, 3))
            chain[0].append("no names")
            chain[depth].append(name)
            dice.choice(chain[depth + 1:]).append(f"nameConstraints={constraint}")
            yield chain


def depths(dice):
    """An authority that has signed its own next key does not count towards a path's length."""
    for limit in (0, 1):
        for below in (limit, limit + 1, limit + 2):
            for above, renewal in [(0, []), (1, []), (dice.randrange(2), ["renewed key"])]:
                chain = ordinary(dice, below + above + 2)
                chain[below + 1] += [f"basicConstraints=CA:TRUE,pathlen:{limit}", *renewal]
                chain[below] += renewal
                yield chain
    for length in (MAX_LENGTH - 1, MAX_LENGTH):
        yield ordinary(dice, length)


def mixtures(dice):
    for _ in range(20):
        chain = ordinary(dice, dice.randint(2, 5))
        for trait in dice.sample(list(TRAITS), dice.randint(2, 4)):
            dice.choice(chain).append(trait)
        yield chain


class Chains(Folder):
    """Holds one chain at a time. The root is in ca.pem, and the rest in n.pem."""

    def __init__(self, path):
        super().__init__(path)
        (path / "config").write_text(
            "[own]\nserial=serial\ndatabase=index\npolicy=any\n[any]\nO=supplied\nCN=supplied\n")
        for depth in range(MAX_LENGTH):
            self.openssl(f"req -newkey {CURVE} -nodes -keyout {depth}.key -out {depth}.request -subj /CN=any")
        self.join("n.key", "0.key")

    def write(self, chain):
        top = len(chain) - 1
        for depth in range(top, -1, -1):
            fields = BASICS | (AUTHORITY if depth else LEAF)
            for trait in chain[depth]:
                fields |= TRAITS[trait]
            self.sign(depth, min(depth + 1, top), fields)
        self.join("ca.pem", f"{top}.pem")
        self.join("n.pem", *(f"{depth}.pem" for depth in range(top)))

    def sign(self, depth, signer, fields):
        lines = "".join(f"{name}={value}\n" for name, value in fields.items() if value and name not in BASICS)
        (self.path / "extensions").write_text(lines + SECTIONS)
        (self.path / "index").write_text("")
        issuer = "-selfsign" if signer == depth else f"-cert {signer}.pem"
        listed = "-extfile extensions" if fields["version"] == "3" else ""
        self.openssl(f"ca -batch -notext -config config -name own -md sha256 -rand_serial -outdir . {issuer} {listed} "
                     f"-keyfile {signer}.key -in {depth}.request -out {depth}.pem "
                     f"-subj /O={fields['organisation']}/CN={fields['name'] or depth} "
                     f"-startdate {fields['from']}0101000000Z -enddate {fields['until']}0101000000Z")

    def objections(self):
        """Returns OpenSSL's errors, each with its depth. A node needs both purposes, and allows nine intermediates."""
        for purpose in ("sslserver", "sslclient"):
            done = run("openssl", "verify", "-purpose", purpose, "-verify_depth", 9, "-trusted", "ca.pem",
                       "-untrusted", "n.pem", "0.pem", cwd=self.path, status=None)
            if done.returncode:
                found = re.findall(r"error \d+ at (\d+) depth lookup: (.*)", done.stderr)
                assert found, done.stderr
                return [(text, int(depth)) for depth, text in found]
        return []
