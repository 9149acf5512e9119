// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials

/// Certificates of which each is signed by the next, from a leaf to one that is trusted.
struct CertificatePath: Sendable {
    /// The side of a connection that a certificate must be meant for.
    enum Purpose {
        case server, client
    }

    /// The most certificates that a chain may have, which bounds the work that an unknown peer can cause.
    static let maxLength = 10
    /// The most paths of one length that are followed. Only twins of trusted authorities can make many.
    private static let maxBranches = 32

    let certificates: [Certificate]

    var length: Int { certificates.count }
    var top: Certificate { certificates[length - 1] }
    var expiry: Date { certificates.map(\.expiry).min() ?? .distantPast }

    /// Returns the valid path that lasts longest, or nil if none leads to an anchor. Throws if all have a flaw.
    static func best(
        from leaf: Certificate,
        among others: [Certificate],
        to anchors: [Certificate],
        for purpose: Purpose
    )
        throws(CertificateError) -> CertificatePath?
    {
        var objection: String?
        for path in all(from: leaf, among: others, to: anchors).sorted(by: { $0.expiry > $1.expiry }) {
            guard let flaw = path.flaw(for: purpose) else { return path }
            objection = objection ?? flaw
        }
        if let objection { throw CertificateError(objection) }
        return nil
    }

    /// Returns the path by which a node is believed.
    static func ofNode(
        _ leaf: Certificate,
        among others: [Certificate],
        to anchors: [Certificate],
        for purpose: Purpose
    )
        throws(CertificateError) -> CertificatePath
    {
        // An intermediate authority that stands beside its root is still bound by that root.
        let roots = anchors.filter(\.isSelfIssued)
        let middle = anchors.filter { !$0.isSelfIssued }
        let bound = middle.filter { !all(from: $0, among: middle, to: roots).isEmpty }
        let (others, anchors) = (others + bound.filter { !others.contains($0) }, anchors.filter { !bound.contains($0) })
        if let path = try best(from: leaf, among: others, to: anchors, for: purpose) { return path }
        if let flaw = leaf.signature.flaw { throw CertificateError("the certificate \(flaw)") }
        let named = others.filter { other in !other.isRoot && (others + [leaf]).contains { $0.namesIssuer(other) } }
        if let flaw = named.lazy.compactMap(\.signature.flaw).first {
            throw CertificateError("the certificate's authority \(flaw)")
        }
        let depth = named.count < maxLength ? "" : ", or its chain has more than \(maxLength) certificates"
        throw CertificateError("the certificate is not signed by an authority in tls-ca\(depth)")
    }

    /// The search goes down from the anchors, so it checks signatures only with keys that a trusted one vouches for.
    /// Upwards, certificates that sign each other would make millions of paths.
    static func all(from leaf: Certificate, among others: [Certificate], to anchors: [Certificate]) -> [CertificatePath]
    {
        guard !anchors.contains(leaf) else { return [CertificatePath(certificates: [leaf])] }
        var (found, branches) = ([CertificatePath](), anchors.map { [$0] })
        for _ in 0..<maxLength {
            found += branches.filter { leaf.isSigned(by: $0[0]) }.map { CertificatePath(certificates: [leaf] + $0) }
            let longer = branches.filter { $0.count == 1 || $0[0].isAuthority }.flatMap { branch in
                others.filter { $0 != leaf && !branch.contains(where: $0.isTwin) && $0.isSigned(by: branch[0]) }
                    .map { [$0] + branch }
            }
            branches = Array(longer.prefix(maxBranches))
        }
        return found
    }
}
