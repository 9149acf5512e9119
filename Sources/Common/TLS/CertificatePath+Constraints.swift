// SPDX-License-Identifier: Apache-2.0
import Crypto
import FoundationEssentials
import SwiftASN1
import X509

// The constraints that authorities put on the names and the depth below them (RFC 5280, 4.2.1.9 and 4.2.1.10).
extension CertificatePath {
    var keepsConstraints: Bool {
        guard keepsOtherConstraints, let chain = try? standIns() else { return false }
        let result = InlineExecutor.run {
            var verifier = Verifier(rootCertificates: CertificateStore(chain.suffix(1))) { RFC5280Policy() }
            return await verifier.validate(
                leaf: chain[0],
                intermediates: CertificateStore(chain.dropFirst().dropLast())
            )
        }
        return if case .validCertificate = result { true } else { false }
    }

    /// The library judges constraints only in a chain that it has linked itself, and it cannot link one that has
    /// RSA-PSS or spells an issuer in two ways. The signatures have been checked, so it gets copies with keys of ours.
    private func standIns() throws -> [X509.Certificate] {
        let keys = certificates.map { _ in X509.Certificate.PrivateKey(P256.Signing.PrivateKey()) }
        return try certificates.indices.map { depth in
            let (real, above) = (certificates[depth].x509, min(depth + 1, certificates.count - 1))
            var extensions = real.extensions.filter {
                $0.oid == .X509ExtensionID.basicConstraints || $0.oid == .X509ExtensionID.subjectAlternativeName
            }
            if depth > 0, real.extensions[oid: .X509ExtensionID.basicConstraints] == nil {
                extensions.append(
                    try BasicConstraints.isCertificateAuthority(maxPathLength: nil).makeCertificateExtension()
                )
            }
            if var constraints = try real.extensions.nameConstraints {
                constraints.permittedSubtrees.removeAll { !$0.isAboutHosts }
                constraints.excludedSubtrees.removeAll { !$0.isAboutHosts }
                let isEmpty = constraints.permittedSubtrees.isEmpty && constraints.excludedSubtrees.isEmpty
                if !isEmpty { extensions.append(try constraints.makeCertificateExtension()) }
            }
            return try X509.Certificate(
                version: .v3,
                serialNumber: X509.Certificate.SerialNumber(),
                publicKey: keys[depth].publicKey,
                notValidBefore: real.notValidBefore,
                notValidAfter: real.notValidAfter,
                issuer: certificates[above].x509.subject,
                subject: real.subject,
                extensions: .init(extensions.map { .init(oid: $0.oid, critical: false, value: $0.value) }),
                issuerPrivateKey: keys[above]
            )
        }
    }

    /// The library has no rule for subjects. It also excludes no DNS name that it finds invalid, although a node may be
    /// called `1` or `a-`, none that only a wildcard covers, and no address by a mask with gaps.
    private var keepsOtherConstraints: Bool {
        certificates.indices.dropFirst().allSatisfy { depth in
            guard let constraints = try? certificates[depth].x509.extensions.nameConstraints else { return true }
            let permitted = constraints.permittedSubtrees.compactMap(\.subject)
            let excluded = constraints.excludedSubtrees.compactMap(\.subject)
            let names = certificates[..<depth].flatMap { $0.alternativeNames + [.directoryName($0.x509.subject)] }
            let subjects = names.compactMap(\.subject).filter { !$0.isEmpty }
            let keepsSubjects = subjects.allSatisfy { subject in
                (permitted.isEmpty || permitted.contains { subject.starts(with: $0) })
                    && !excluded.contains { subject.starts(with: $0) }
            }
            let hasExcludedHost = constraints.excludedSubtrees.contains { subtree in
                names.contains { $0.namesHost(in: subtree) }
            }
            return keepsSubjects && !hasExcludedHost
        }
    }
}

extension GeneralName {
    /// Whether it is of a kind by which a host is known. Mail addresses and the like say nothing about a node.
    fileprivate var isAboutHosts: Bool {
        switch self {
        case .dnsName, .ipAddress, .uniformResourceIdentifier: true
        default: false
        }
    }

    fileprivate func namesHost(in subtree: GeneralName) -> Bool {
        switch (self, subtree) {
        case (.dnsName(let listed), .dnsName(let base)):
            let (name, domain) = (listed.lowercased(), base.lowercased())
            return domain.isEmpty || name.covers(domain) || name.hasSuffix(domain.first == "." ? domain : ".\(domain)")
        case (.ipAddress(let listed), .ipAddress(let range)) where range.bytes.count == 2 * listed.bytes.count:
            let (address, base) = (Array(listed.bytes), Array(range.bytes))
            return address.indices.allSatisfy { index in
                let mask: UInt8 = base[address.count + index]
                return address[index] & mask == base[index] & mask
            }
        default:
            return false
        }
    }

    fileprivate var subject: [String]? { if case .directoryName(let name) = self { name.folded } else { nil } }
}
