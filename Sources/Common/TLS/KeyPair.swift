// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import NIOSSL
import SwiftASN1
import SynclineSecrets
import X509

/// A private key and the file in which its certificate stands, at any place among others.
struct KeyPair: Sendable {
    let bundle: CertificateBundle
    let key: NIOSSLPrivateKey
    /// The key for signing, unless it has a rare form. The TLS library then compares it with the certificate.
    let signingKey: X509.Certificate.PrivateKey?
    /// The key's certificates, of which a renewal may have left several.
    private let own: [Certificate]

    /// `origin` names the key's text in an error.
    init(_ bundle: CertificateBundle, key pem: Secret, from origin: String) throws(CertificateError) {
        let block = PEMBlock.all(in: pem.revealed).first { $0.type.hasSuffix("PRIVATE KEY") }
        let document = block.flatMap { block in block.bytes.map { PEMDocument(type: "\(block.type)", derBytes: $0) } }
        guard let document, !document.discriminator.hasPrefix("ENCRYPTED"),
            let key = try? NIOSSLPrivateKey(bytes: Array((document.pemString + "\n").utf8), format: .pem)
        else {
            throw CertificateError(
                "\(origin) does not hold a private key in PEM form without a passphrase\(bundle.hint)"
            )
        }
        let (signingKey, all) = (try? X509.Certificate.PrivateKey(pemDocument: document), bundle.certificates)
        if let signingKey {
            own = all.filter { $0.x509.publicKey == signingKey.publicKey }
        } else if let leaf = all.first(where: { !$0.isAuthority }) {
            own = [leaf]
        } else {
            own = bundle.unsupported == nil ? [all[0]] : []
        }
        guard !own.isEmpty else {
            throw CertificateError("\(origin) is not the key of a certificate in \(bundle.origin)\(bundle.hint)")
        }
        (self.bundle, self.key, self.signingKey) = (bundle, key, signingKey)
    }

    /// The key's certificate that is valid now and lasts longest.
    var certificate: Certificate {
        own.max { ($0.isCurrent ? 1 : 0, $0.expiry) < ($1.isCurrent ? 1 : 0, $1.expiry) } ?? own[0]
    }

    /// Returns an error that names the file and the certificate's dates.
    func error(_ reason: some CustomStringConvertible) -> CertificateError {
        CertificateError("\(bundle.origin) (\(certificate.validFrom) to \(certificate.validUntil)): \(reason)")
    }
}
