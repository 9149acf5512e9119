// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import SwiftASN1
import X509

/// The rules for a node's chain: those of RFC 5280, and the uses of keys, which the library leaves to its caller.
struct PeerPolicy: VerifierPolicy {
    enum Side {
        case dialling, accepting
    }

    /// No certificate policy is asked for, so the extensions that list, map and inhibit policies change nothing.
    private static let knownExtensions: [ASN1ObjectIdentifier] =
        RFC5280Policy().verifyingCriticalExtensions + [
            .X509ExtensionID.subjectAlternativeName, .X509ExtensionID.extendedKeyUsage, [2, 5, 29, 32], [2, 5, 29, 33],
            [2, 5, 29, 54],
        ]
    /// The extension by which an authority can demand a policy. Nothing here could enforce that.
    private static let policyConstraints: ASN1ObjectIdentifier = [2, 5, 29, 36]

    let side: Side

    var verifyingCriticalExtensions: [ASN1ObjectIdentifier] { Self.knownExtensions }

    static func unsupportedExtension(of certificate: X509.Certificate) -> String? {
        certificate.extensions.first {
            $0.oid == policyConstraints || ($0.critical && !knownExtensions.contains($0.oid))
        }
        .map { "has the extension \($0.oid), which is not supported" }
    }

    func chainMeetsPolicyRequirements(chain: UnverifiedCertificateChain) -> PolicyEvaluationResult {
        for (depth, certificate) in chain.enumerated() {
            guard let flaw = flaw(of: certificate, isLeaf: depth == 0, isRoot: depth == chain.count - 1) else {
                continue
            }
            return .failsToMeetPolicy(reason: (depth == 0 ? "the certificate " : "the certificate's authority ") + flaw)
        }
        // A certificate that stands in tls-ca itself is trusted although it is no authority.
        guard chain.count > 1 else { return .meetsPolicy }
        if case .meetsPolicy = RFC5280Policy().chainMeetsPolicyRequirements(chain: chain), !hasExcludedName(chain) {
            return .meetsPolicy
        }
        return .failsToMeetPolicy(
            reason: "the certificate is outside the names or the depth that its authority allows, or the authority "
                + "constrains other names than DNS names, addresses and URIs"
        )
    }

    /// The library excludes no name that it finds invalid, and a node may be called `1` or `a-`.
    private func hasExcludedName(_ chain: UnverifiedCertificateChain) -> Bool {
        func domains(_ names: [GeneralName]) -> [String] {
            names.compactMap { if case .dnsName(let name) = $0 { name.lowercased() } else { nil } }
        }
        let excluded = chain.dropFirst().flatMap {
            domains((try? $0.extensions.nameConstraints)?.excludedSubtrees ?? [])
        }
        return domains((try? chain.leaf.extensions.subjectAlternativeNames).map(Array.init) ?? []).contains { name in
            excluded.contains { $0.isEmpty || name == $0 || name.hasSuffix($0.hasPrefix(".") ? $0 : "." + $0) }
        }
    }

    private func flaw(of certificate: X509.Certificate, isLeaf: Bool, isRoot: Bool) -> String? {
        let now = Date()
        if now > certificate.notValidAfter { return "has expired" }
        if now < certificate.notValidBefore { return "is not valid yet" }
        if let flaw = Self.unsupportedExtension(of: certificate) { return flaw }
        // The library takes every certificate of version 1 for an authority, so any holder of one could sign others.
        guard isLeaf || certificate.maySign || (isRoot && certificate.isOldRoot) else {
            return "may not sign certificates"
        }
        let purposes = try? certificate.extensions.extendedKeyUsage
        let isLimited = certificate.extensions[oid: .X509ExtensionID.extendedKeyUsage] != nil
        guard !isLimited || purposes?.contains(side == .accepting ? .serverAuth : .clientAuth) == true else {
            return "must allow both serverAuth and clientAuth"
        }
        return !isLeaf || certificate.allows(.digitalSignature) ? nil : "must allow digitalSignature"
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
        guard case .primitive(let bits) = try? DER.parse(value).content else { return false }
        return (bits.dropFirst().first ?? 0) & use.rawValue != 0
    }
}
