// SPDX-License-Identifier: Apache-2.0
import NIOSSL
import SynclineSecrets

/// The certificates of one PEM file, each once.
package struct CertificateBundle: Sendable {
    /// The name of the file in errors.
    let origin: String
    /// The certificates that can be read, of which there is at least one.
    package private(set) var certificates: [Certificate] = []
    /// The kind of the first certificate that was left out.
    package private(set) var unsupported: CertificateError?

    /// The authorities that clients on this machine trust by default.
    static let system = ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt"].lazy
        .compactMap { try? CertificateBundle(file: $0) }.first

    init(pem text: String, from origin: String) throws(CertificateError) {
        self.origin = origin
        let blocks = PEMBlock.all(in: text).filter { $0.type.hasSuffix("CERTIFICATE") }
        let sources = blocks.compactMap(\.bytes).compactMap { try? NIOSSLCertificate(bytes: $0, format: .der) }
        guard !sources.isEmpty, sources.count == blocks.count else {
            throw CertificateError("\(origin) does not hold whole certificates in PEM form")
        }
        var seen: Set<NIOSSLCertificate> = []
        for source in sources where seen.insert(source).inserted {
            do { certificates.append(try Certificate(source)) } catch { unsupported = unsupported ?? error }
        }
        if certificates.isEmpty, let unsupported { throw CertificateError("\(origin) holds \(unsupported)") }
    }

    package init(file path: String) throws(CertificateError) {
        try self.init(pem: Secret(pemFile: path).revealed, from: path)
    }

    /// What is added to an error that a certificate which was left out may have caused.
    var hint: String { unsupported.map { "; \(origin) also holds \($0)" } ?? "" }
}
