// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOSSL

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#elseif canImport(Darwin)
    import Darwin
#endif

/// Says whom a client trusts when it connects with TLS 1.2 or later.
///
/// A node's certificate must come from one of these authorities and list the name or IP address of its ``Endpoint``.
public struct ClientTLS: Sendable, Hashable {
    private var file: String?
    private var pem: String?
    package var checksHost: Bool = true
    package var addsSystemRoots: Bool = false

    /// A mistaken path to a log or a device is read no further than this.
    private static let maximumFileBytes = 1 << 20

    /// Trusts the authorities of the operating system.
    public static let systemRoots: ClientTLS = ClientTLS()

    /// Trusts only the authorities in a PEM file. The client reads the file again for each connection, so it
    /// follows a change of authority.
    public static func authorities(file: String) -> ClientTLS { ClientTLS(file: file) }

    /// Trusts only the authorities in this PEM text.
    public static func authorities(pem: String) -> ClientTLS { ClientTLS(pem: pem) }

    /// Messages call the authorities this.
    var source: String { file ?? (pem == nil ? "the system's trust store" : "the given PEM text") }

    /// Returns nil for the system's authorities.
    func roots() throws -> [UInt8]? { try file.map(Self.read) ?? pem.map { Array($0.utf8) } }

    func makeContext(roots bytes: [UInt8]?) throws -> NIOSSLContext {
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.minimumTLSVersion = .tlsv12
        configuration.cipherSuites = "ECDHE+AESGCM:ECDHE+CHACHA20"
        configuration.certificateVerification = checksHost ? .fullVerification : .noHostnameVerification
        // By default BoringSSL accepts neither P-521 nor Ed25519, with which a node may sign.
        configuration.verifySignatureAlgorithms = [
            .ecdsaSecp256R1Sha256, .ecdsaSecp384R1Sha384, .ecdsaSecp521R1Sha512, .ed25519, .rsaPssRsaeSha256,
            .rsaPssRsaeSha384, .rsaPkcs1Sha256, .rsaPkcs1Sha384,
        ]
        // A node that hangs must not delay the move to the next one.
        configuration.shutdownTimeout = .zero
        if let bytes {
            // PEM is ASCII, so this undoes a byte-order mark and UTF-16.
            let text = bytes.filter { (1...127).contains($0) }
            guard !text.isEmpty, let roots = try? NIOSSLCertificate.fromPEMBytes(text) else {
                throw SynclineError(code: .tlsFailed, message: "\(source) holds no certificate in PEM form")
            }
            // BoringSSL tries only the first authority of a name, which after a renewal may be the expired one.
            let unexpired = roots.filter { $0.notValidAfter >= time(nil) }.sorted {
                $0.notValidBefore < $1.notValidBefore
            }
            var both = configuration
            both.additionalTrustRoots = [.certificates(unexpired)]
            // A system may have no authorities at all.
            if addsSystemRoots, let context = try? NIOSSLContext(configuration: both) { return context }
            configuration.trustRoots = .certificates(unexpired.isEmpty ? roots : unexpired)
        }
        do { return try NIOSSLContext(configuration: configuration) } catch {
            let remedy = bytes == nil ? "; install ca-certificates, or name a file with the authorities" : ""
            throw SynclineError(code: .tlsFailed, message: "\(source) cannot be loaded\(remedy)")
        }
    }

    private static func read(_ path: String) throws -> [UInt8] {
        guard let stream = fopen(path, "re") else {
            let cause = String(cString: strerror(errno))
            throw SynclineError(code: .tlsFailed, message: "the authorities in \(path) cannot be read: \(cause)")
        }
        defer { fclose(stream) }
        return withUnsafeTemporaryAllocation(byteCount: maximumFileBytes, alignment: 1) { bytes in
            Array(bytes.prefix(Int(fread(bytes.baseAddress, 1, maximumFileBytes, stream))))
        }
    }
}
