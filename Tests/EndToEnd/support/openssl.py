# SPDX-License-Identifier: Apache-2.0
"""Certificates as an operator makes them with the openssl program."""

import ssl

from asn1crypto import parser

from harness import program, run

CURVE = "ec -pkeyopt ec_paramgen_curve:P-256"
AUTHORITY = "basicConstraints=critical,CA:TRUE"
NODE = "subjectAltName=DNS:n.example extendedKeyUsage=serverAuth,clientAuth"


def children(node):
    rest = parser.parse(node)[4]
    while rest:
        length = parser.peek(rest)
        yield rest[:length]
        rest = rest[length:]


def replaced(node, old, new):
    kind, is_constructed, tag, *_ = parser.parse(node)
    if not is_constructed:
        return new if node == old else node
    return parser.emit(kind, is_constructed, tag, b"".join(replaced(child, old, new) for child in children(node)))


class Folder:
    def __init__(self, path):
        self.path = path

    def openssl(self, words):
        run("openssl", *words.split(), cwd=self.path)

    def make(self, name, signer=None, extensions=NODE, key=CURVE, more="", subject=None):
        """Writes NAME.pem and NAME.key. A certificate without extensions has version 1. No key keeps the old."""
        source = f"-newkey {key} -nodes -keyout" if key else "-new -key"
        self.openssl(f"req {source} {name}.key -out request -subj {subject or f'/CN={name}'}")
        (self.path / "extensions").write_text("\n".join(extensions.split()))
        signing = f"-CA {signer}.pem -CAkey {signer}.key" if signer else f"-key {name}.key"
        listed = "-extfile extensions" if extensions else ""
        self.openssl(f"x509 -req -in request {signing} -out {name}.pem {listed} {more}")

    def respell(self, name, signer, old, new):
        """Replaces one encoded value by bytes that openssl would not write, and signs the certificate again."""
        path, old, new = self.path / f"{name}.pem", bytes.fromhex(old), bytes.fromhex(new)
        body, algorithm, _ = children(ssl.PEM_cert_to_DER_cert(path.read_text()))
        assert (changed := replaced(body, old, new)) != body
        (self.path / "body").write_bytes(changed)
        self.openssl(f"dgst -sha256 -sign {signer}.key -out signature body")
        signature = parser.emit(0, 0, 3, b"\0" + (self.path / "signature").read_bytes())
        path.write_text(ssl.DER_cert_to_PEM_cert(parser.emit(0, 1, 16, changed + algorithm + signature)))

    def keep(self, name, copy):
        for ending in (".pem", ".key"):
            self.join(copy + ending, name + ending)

    def join(self, target, *parts):
        (self.path / target).write_text("".join((self.path / part).read_text() for part in parts))

    def refusal(self, name="n", authorities="ca.pem", binary=None, more=()):
        done = run(binary or program(), "config", "check", "--node-id", "n.example", "--tls-cert", f"{name}.pem",
                   "--tls-key", f"{name}.key", "--tls-ca", authorities, "--seeds", "127.0.0.1:1", *more,
                   cwd=self.path, status=None)
        return done.stderr if done.returncode else None
