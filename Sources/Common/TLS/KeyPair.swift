// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import NIOSSL
import SwiftASN1
import SynclineSecrets
import X509

/// A private key, as the TLS library uses it and as certificates are signed with it.
struct PrivateKey {
    let source: NIOSSLPrivateKey
    /// The key for signing, unless it has a rare form. The TLS library then compares it with the certificate.
    let x509: X509.Certificate.PrivateKey?

    /// Reads the key of `certificate`. `origin` names the text in an error.
    init(pem: Secret, from origin: String, of certificate: Certificate) throws(CertificateError) {
        guard let source = try? NIOSSLPrivateKey(bytes: Array((pem.revealed + "\n").utf8), format: .pem) else {
            throw CertificateError("\(origin) does not hold a private key in PEM form without a passphrase")
        }
        let key = Self.firstKey(in: pem.revealed).flatMap { try? X509.Certificate.PrivateKey(pemDocument: $0) }
        if let key, key.publicKey != certificate.x509.publicKey {
            throw CertificateError("\(origin) is not the key of the certificate \(certificate.subject)")
        }
        (self.source, x509) = (source, key)
    }

    /// The library's own reader wants the key alone and in lines of 64 characters, which many files do not have.
    private static func firstKey(in text: String) -> PEMDocument? {
        func isHeading(_ part: Substring) -> Bool { part.hasPrefix("BEGIN ") && part.hasSuffix("PRIVATE KEY") }
        let parts = text.split(separator: "-----")
        guard let (head, body) = zip(parts, parts.dropFirst()).first(where: { isHeading($0.0) }),
            let bytes = Data(base64Encoded: String(body.filter { !$0.isWhitespace }))
        else { return nil }
        return PEMDocument(type: String(head.trimmingPrefix("BEGIN ")), derBytes: Array(bytes))
    }
}
