// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import NIOSSL

/// What a node shows to its peers and to its clients at this moment, judged as they will judge it.
struct TLSChains: Sendable {
    struct Chain: Sendable, Equatable {
        let certificates: [Certificate]
        let key: NIOSSLPrivateKey
    }

    /// The chain of `tls-cert`.
    private(set) var own: Chain?
    /// The chain of `tls-server-cert`.
    private(set) var server: Chain?
    /// The reason why other nodes would not accept this one, which only a lone node can live with.
    private(set) var peerObjection: CertificateError?
    /// The moment at which the first of the checked paths ends.
    private(set) var expiry = Date.distantFuture
    private(set) var warnings: [String] = []

    /// `lastServer` stays in use if `tls-server-cert` has a flaw, which must not hold up a change among the nodes.
    init(_ contents: TLSFiles.Contents, lastServer: Chain? = nil) throws(CertificateError) {
        let trusted = contents.authorities?.certificates ?? []
        do {
            if let pair = contents.server { server = try serve(pair, beside: trusted) }
        } catch {
            guard let lastServer else { throw error }
            (server, expiry) = (lastServer, CertificatePath(certificates: lastServer.certificates).expiry)
            warnings.append("the node keeps the certificate that it has for clients: \(error)")
        }
        if let pair = contents.own, let authorities = contents.authorities {
            try takeOwn(pair, authorities, contents.files)
        } else {
            if let pair = contents.own { own = try serve(pair, beside: []) }
            peerObjection = CertificateError("\(contents.own == nil ? "tls-cert" : "tls-ca") is not set")
        }
        guard let peerObjection else { return }
        if contents.files.hasPeers { throw peerObjection }
        warnings.append("this node serves clients, but it can have no peers: \(peerObjection)")
    }

    private mutating func takeOwn(_ pair: KeyPair, _ authorities: CertificateBundle, _ files: TLSFiles)
        throws(CertificateError)
    {
        let (leaf, others, trusted) = (pair.certificate, pair.bundle.certificates, authorities.certificates)
        func path(for purpose: CertificatePath.Purpose) throws(CertificateError) -> CertificatePath {
            do { return try CertificatePath.ofNode(leaf, among: others, to: trusted, for: purpose) } catch {
                throw pair.error("\(error)\(pair.bundle.hint)\(authorities.hint)")
            }
        }
        var paths = [try path(for: .server)]
        do { paths.append(try path(for: .client)) } catch { peerObjection = error }
        if peerObjection == nil, !leaf.names(node: files.node, at: nil, by: files.peerNames) {
            peerObjection = CertificateError(
                "\(pair.bundle.origin) lacks \(files.node) among its names \(leaf.dnsNames + leaf.addresses); the "
                    + "setting tls-peer-names can allow wildcards and addresses"
            )
        }
        // Peers may trust an intermediate authority whose own signature clients refuse.
        do {
            paths.insert(try clientPath(pair, beside: trusted, isShown: server == nil), at: 0)
        } catch {
            if server == nil { warnings.append("clients will refuse \(error)") }
        }
        own = chain(pair, paths)
    }

    private mutating func serve(_ pair: KeyPair, beside others: [Certificate]) throws(CertificateError) -> Chain {
        chain(pair, [try clientPath(pair, beside: others, isShown: true)])
    }

    /// Returns the path to a root in the files or of the system, or else as much of it as the files have.
    private mutating func clientPath(_ pair: KeyPair, beside others: [Certificate], isShown: Bool)
        throws(CertificateError) -> CertificatePath
    {
        let (leaf, origin, all) = (pair.certificate, pair.bundle.origin, pair.bundle.certificates + others)
        if isShown, leaf.dnsNames.isEmpty, leaf.addresses.isEmpty {
            warnings.append("\(origin) has no DNS name or address, so clients that check names will refuse it")
        }
        var objection: CertificateError?
        func path(to anchors: [Certificate]) -> CertificatePath? {
            do { return try CertificatePath.best(from: leaf, among: all, to: anchors, for: .server) } catch {
                objection = objection ?? error
                return nil
            }
        }
        let issued = all.filter { !$0.isSelfIssued || $0 == leaf }
        let roots = all.filter { one in issued.contains { $0.namesIssuer(one) } && one.isRoot }
        if let whole = path(to: roots) ?? path(to: CertificateBundle.system?.certificates ?? []) {
            return whole
        }
        let parts = issued.compactMap { path(to: [$0]) }
        guard let part = parts.filter({ $0.top.signature.flaw == nil }).max(by: { $0.length < $1.length }),
            part.length > 1 || !all.contains(where: leaf.isSigned)
        else {
            let weakness = parts.compactMap(\.top.signature.flaw).first ?? "cannot be used"
            throw pair.error(objection?.description ?? "a certificate of the chain \(weakness)")
        }
        if isShown, let objection {
            warnings.append("clients may refuse \(pair.error(objection))")
            return part
        }
        guard isShown else { return part }
        warnings.append(
            "the chain in \(origin) ends below \(part.top.issuer), which this machine does not trust; clients must "
                + "trust that authority, and if it is an intermediate one, add it to the file\(pair.bundle.hint)"
        )
        return part
    }

    /// Other authorities in the file follow the paths, because some clients may need a cross-certificate.
    private mutating func chain(_ pair: KeyPair, _ paths: [CertificatePath]) -> Chain {
        expiry = paths.map(\.expiry).reduce(expiry, min)
        var sent = [pair.certificate]
        let spare = pair.bundle.certificates.filter { $0.isAuthority && $0.isCurrent && $0.signature.flaw == nil }
        for one in paths.flatMap(\.certificates) + spare where !sent.contains(one) && !one.isRoot { sent.append(one) }
        return Chain(certificates: Array(sent.prefix(CertificatePath.maxLength)), key: pair.key)
    }
}
