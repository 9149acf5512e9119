// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import SwiftASN1
import X509

// The rules for single certificates, and for the uses of keys, which the library leaves to its caller.
extension CertificatePath {
    private static let policies: ASN1ObjectIdentifier = [2, 5, 29, 32]
    private static let policyConstraints: ASN1ObjectIdentifier = [2, 5, 29, 36]
    /// No certificate policy is asked for, so the extensions that map and inhibit policies change nothing.
    private static let knownExtensions: [ASN1ObjectIdentifier] =
        RFC5280Policy().verifyingCriticalExtensions + [
            .X509ExtensionID.subjectAlternativeName, .X509ExtensionID.extendedKeyUsage, policies, policyConstraints,
            [2, 5, 29, 33], [2, 5, 29, 54],
        ]

    /// Returns why the path is not to be trusted at this moment, or nil if it is.
    func flaw(for purpose: Purpose) -> String? {
        for (depth, certificate) in certificates.enumerated() {
            guard let flaw = flaw(of: certificate.x509, at: depth, for: purpose) else { continue }
            return (depth == 0 ? "the certificate " : "the certificate's authority ") + flaw
        }
        // A certificate that stands in tls-ca itself is trusted although it is no authority.
        guard certificates.count > 1 else { return nil }
        guard hasDemandedPolicy else { return "the certificate's authority demands a policy that the chain lacks" }
        return keepsConstraints ? nil : "the certificate is outside the names or the depth that its authority allows"
    }

    private func flaw(of certificate: X509.Certificate, at depth: Int, for purpose: Purpose) -> String? {
        let now = Date()
        if now > certificate.notValidAfter { return "has expired" }
        if now < certificate.notValidBefore { return "is not valid yet" }
        if let malformed = certificate.extensions.first(where: { !$0.isWellFormed }) {
            return "has a malformed extension \(malformed.oid)"
        }
        // The operator has chosen the anchor, so it is not asked what it is meant for.
        if depth > 0, depth == length - 1 {
            let isUnmarkedRoot =
                top.isSelfIssued && certificate.extensions[oid: .X509ExtensionID.basicConstraints] == nil
            return certificate.maySign || isUnmarkedRoot ? nil : "may not sign certificates"
        }
        if let unknown = certificate.extensions.first(where: { $0.critical && !Self.knownExtensions.contains($0.oid) })
        {
            return "has the extension \(unknown.oid), which is not supported"
        }
        // The library takes every certificate of version 1 for an authority, so any holder of one could sign others.
        guard depth == 0 || certificate.maySign else { return "may not sign certificates" }
        let purposes = try? certificate.extensions.extendedKeyUsage
        let isLimited = certificate.extensions[oid: .X509ExtensionID.extendedKeyUsage] != nil
        guard !isLimited || purposes?.contains(purpose == .server ? .serverAuth : .clientAuth) == true else {
            return purpose == .server ? "must allow serverAuth" : "must allow clientAuth to serve between nodes"
        }
        return depth > 0 || certificate.allows(.digitalSignature) ? nil : "must allow digitalSignature"
    }

    /// An authority below the anchor may demand that the chain has some policy in common.
    private var hasDemandedPolicy: Bool {
        let issued = certificates.dropLast().map(\.x509.extensions)
        func content(_ field: X509.Certificate.Extension?) -> [ASN1Node] {
            field.flatMap { try? DER.parse($0.value) }?.children ?? []
        }
        let isDemanded = issued.contains { content($0[oid: Self.policyConstraints]).first?.identifier.tagNumber == 0 }
        guard isDemanded else { return true }
        let lists = issued.map { content($0[oid: Self.policies]).compactMap(\.oid) }
        return lists.joined().contains { one in lists.allSatisfy { $0.contains(one) || $0.contains([2, 5, 29, 32, 0]) }
        }
    }
}

extension X509.Certificate.Extension {
    /// Whether an extension that the rules read has the shape of its type. The library's readers cannot tell, because
    /// they also refuse what authorities do write, such as a path length in a leaf.
    fileprivate var isWellFormed: Bool {
        let node = try? DER.parse(value)
        func isSequence(of isElement: (ASN1Node) -> Bool) -> Bool {
            guard let node, node.identifier == .sequence else { return false }
            return node.children.allSatisfy(isElement)
        }
        if oid == .X509ExtensionID.keyUsage { return node?.identifier == ASN1Identifier.bitString }
        if oid == .X509ExtensionID.extendedKeyUsage { return isSequence { $0.identifier == .objectIdentifier } }
        if oid == .X509ExtensionID.subjectAlternativeName {
            return isSequence { $0.identifier.tagClass == .contextSpecific }
        }
        guard oid == .X509ExtensionID.basicConstraints else { return true }
        return isSequence { field in
            guard let pathLength = try? Int(derEncoded: field) else { return field.identifier == .boolean }
            return pathLength >= 0
        }
    }
}

extension X509.Certificate {
    /// The bits in the first byte of the extension keyUsage.
    enum KeyUse: UInt8 {
        case digitalSignature = 0x80
        case keyCertSign = 0x04
    }

    /// Whether the certificate is marked as that of an authority, and its key may sign others.
    var maySign: Bool {
        if case .isCertificateAuthority = try? extensions.basicConstraints { allows(.keyCertSign) } else { false }
    }

    /// Whether it is a root from before extensions, which cannot be marked.
    var isOldRoot: Bool { version == .v1 && issuer == subject }

    /// The library's reader refuses the padding that some authorities write.
    func allows(_ use: KeyUse) -> Bool {
        guard let value = extensions[oid: .X509ExtensionID.keyUsage]?.value else { return true }
        guard let bits = try? DER.parse(value).primitive else { return false }
        return (bits.dropFirst().first ?? 0) & use.rawValue != 0
    }
}
