// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import NIOCore
import NIOSSL

/// One version of the files, judged and ready for handshakes.
struct TLSMaterial: Sendable {
    let contents: TLSFiles.Contents
    var chains: TLSChains
    let forClients: NIOSSLContext
    let forPeers: Result<NIOSSLContext, CertificateError>

    init(_ contents: TLSFiles.Contents, lastServer: TLSChains.Chain? = nil) throws(CertificateError) {
        (self.contents, chains) = (contents, try TLSChains(contents, lastServer: lastServer))
        let (own, files) = (chains.own, contents.files)
        guard let shown = chains.server ?? own else { throw CertificateError("tls-cert is not set") }
        var configuration = Self.configuration(shown)
        if let own, own != shown { configuration.sslContextCallback = Self.choice(between: shown, own) }
        forClients = try Self.context(configuration, of: files.server ?? files.own)
        guard let own, chains.peerObjection == nil else {
            forPeers = .failure(
                CertificateError("this node can have no peers: \(chains.peerObjection?.description ?? "")")
            )
            return
        }
        configuration = Self.configuration(own)
        configuration.minimumTLSVersion = .tlsv13
        // This demands a certificate, which `TLSSession` judges.
        configuration.certificateVerification = .noHostnameVerification
        configuration.trustRoots = .certificates([])
        // By default BoringSSL signs with Ed25519 and P-521, but does not accept them from others.
        configuration.verifySignatureAlgorithms = [
            .ecdsaSecp256R1Sha256, .ecdsaSecp384R1Sha384, .ecdsaSecp521R1Sha512, .ed25519, .rsaPssRsaeSha256,
        ]
        forPeers = .success(try Self.context(configuration, of: files.own))
    }

    var authorities: [Certificate] { contents.authorities?.certificates ?? [] }
    var secondsLeft: Int { Int(chains.expiry.timeIntervalSinceNow) }

    private static func configuration(_ chain: TLSChains.Chain) -> TLSConfiguration {
        var configuration = TLSConfiguration.makeServerConfiguration(
            certificateChain: chain.certificates.map { .certificate($0.source) },
            privateKey: .privateKey(chain.key)
        )
        // NIOSSL's defaults begin at TLS 1.0 and include CBC.
        configuration.minimumTLSVersion = .tlsv12
        configuration.cipherSuites = "ECDHE+AESGCM:ECDHE+CHACHA20:!PSK"
        // A client that is cut off must lose its waits at once, so the node does not wait for its close_notify.
        configuration.shutdownTimeout = .zero
        return configuration
    }

    /// A client that asks for a name which only the node's own certificate has gets that one. So do the commands on the
    /// node's machine, which ask for `localhost` and trust `tls-ca`.
    private static func choice(between server: TLSChains.Chain, _ own: TLSChains.Chain) -> NIOSSLContextCallback {
        { values, promise in
            guard let host = values.serverHostname, !server.certificates[0].covers(host: host),
                host == "localhost" || own.certificates[0].covers(host: host)
            else { return promise.succeed(.noChanges) }
            var changes = NIOSSLContextConfigurationOverride()
            changes.certificateChain = own.certificates.map { .certificate($0.source) }
            changes.privateKey = .privateKey(own.key)
            promise.succeed(changes)
        }
    }

    private static func context(_ configuration: TLSConfiguration, of paths: TLSFiles.Pair?) throws(CertificateError)
        -> NIOSSLContext
    {
        do { return try NIOSSLContext(configuration: configuration) } catch {
            throw CertificateError("\(paths?.certificate ?? "") cannot be used for TLS: \(error.inWords)")
        }
    }
}
