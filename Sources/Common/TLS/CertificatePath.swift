// SPDX-License-Identifier: Apache-2.0
import Logging
import X509

extension Certificate {
    /// The most certificates that a chain may have, which bounds the work that an unknown peer can cause.
    static let maxChainLength = 10

    /// Wildcards never count, or one certificate of a company's authority could speak for every node.
    package func names(node: String) -> Bool {
        dnsNames.contains { $0.allSatisfy(\.isASCII) && $0.lowercased() == node.lowercased() }
    }

    var logFields: Logger.Metadata {
        // An unknown peer chooses these texts, and with them the length of the line.
        func cut(_ text: String) -> Logger.MetadataValue {
            .string(String(decoding: text.utf8.prefix(512), as: UTF8.self))
        }
        return [
            "names": cut(dnsNames.joined(separator: ",")), "issuer": cut(issuer), "serial": cut(serial),
            "from": "\(validFrom)", "until": "\(validUntil)",
        ]
    }

    /// Returns why the first certificate of `chain` is not to be trusted at this moment, or nil if it is.
    static func objection(to chain: [Certificate], on side: PeerPolicy.Side, authorities: [Certificate]) -> String? {
        guard let leaf = chain.first else { return "there is no certificate" }
        guard chain.count <= maxChainLength else { return "the chain has more than \(maxChainLength) certificates" }
        let roots = authorities.map(\.x509)
        let intermediates = CertificateStore(descendants(of: roots, among: chain.dropFirst().map(\.x509)))
        let result = InlineExecutor.run {
            var verifier = Verifier(rootCertificates: CertificateStore(roots)) { PeerPolicy(side: side) }
            return await verifier.validate(leaf: leaf.x509, intermediates: intermediates)
        }
        guard case .couldNotValidate(let failures) = result else { return nil }
        if let failure = failures.first { return failure.policyFailureReason.description }
        if let flaw = PeerPolicy.unsupportedExtension(of: leaf.x509) { return "the certificate \(flaw)" }
        // The verifier passes over such an authority without a reason.
        let named = (chain.dropFirst() + authorities).filter { other in chain.contains { $0.issuer == other.subject } }
        return named.lazy.compactMap { PeerPolicy.unsupportedExtension(of: $0.x509) }.first
            .map { "the certificate's authority \($0)" } ?? "the certificate is not signed by an authority in tls-ca"
    }

    typealias Certificates = [X509.Certificate]

    /// The verifier tries every path upwards, and certificates that sign each other make millions of them. So it gets
    /// only those that descend from a trusted one, and each name and key in one generation only.
    static func descendants(of roots: Certificates, among others: Certificates) -> Certificates {
        var (found, issuers) = (Certificates(), roots)
        while !issuers.isEmpty {
            let known = roots + found
            let next = others.filter { other in
                issuers.contains {
                    $0.subject == other.issuer && $0.publicKey.isValidSignature(other.signature, for: other)
                }
                    && !known.contains { $0.subject == other.subject && $0.publicKey == other.publicKey }
            }
            found += next
            issuers = next.filter(\.maySign)
        }
        return found
    }
}
