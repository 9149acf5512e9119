// SPDX-License-Identifier: Apache-2.0
import SynclineSecrets

/// The paths in the settings for TLS, and the node that they are for.
package struct TLSFiles: Sendable {
    package typealias Pair = (certificate: String, key: String)
    /// The contents of the files by their paths.
    typealias Texts = [String: Secret]

    let node: String
    /// The paths in `tls-cert` and `tls-key`.
    let own: Pair?
    /// The paths in `tls-server-cert` and `tls-server-key`.
    let server: Pair?
    let authorities: String?
    let peerNames: PeerNames
    /// Whether the node needs a certificate that other nodes accept.
    let hasPeers: Bool

    package init(node: String, own: Pair?, server: Pair?, authorities: String?, peerNames: PeerNames, hasPeers: Bool) {
        (self.node, self.own, self.server, self.authorities) = (node, own, server, authorities)
        (self.peerNames, self.hasPeers) = (peerNames, hasPeers)
    }

    /// Throws what would keep a node from starting with these files, and returns what would trouble others.
    package func check() throws(CertificateError) -> [String] {
        try TLSMaterial(Contents(self, read())).chains.warnings
    }

    func read() throws(CertificateError) -> Texts {
        var texts = Texts()
        for case let path? in [own?.certificate, own?.key, server?.certificate, server?.key, authorities] {
            texts[path] = try Secret(pemFile: path)
        }
        return texts
    }

    /// One version of the files, read but not judged.
    struct Contents: Sendable {
        let files: TLSFiles
        let texts: Texts
        let own: KeyPair?
        let server: KeyPair?
        let authorities: CertificateBundle?

        init(_ files: TLSFiles, _ texts: Texts) throws(CertificateError) {
            func bundle(_ path: String) throws(CertificateError) -> CertificateBundle {
                try CertificateBundle(pem: texts[path]?.revealed ?? "", from: path)
            }
            func pair(_ paths: Pair) throws(CertificateError) -> KeyPair {
                try KeyPair(bundle(paths.certificate), key: texts[paths.key] ?? Secret(""), from: paths.key)
            }
            (self.files, self.texts) = (files, texts)
            authorities = try files.authorities.map(bundle)
            (own, server) = (try files.own.map(pair), try files.server.map(pair))
        }
    }
}
