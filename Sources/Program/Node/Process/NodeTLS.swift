// SPDX-License-Identifier: Apache-2.0
import Logging
import SynclinePorts
import SynclineSecrets
import SynclineSettings
import SynclineTLS
import SynclineTelemetry

extension Settings {
    /// Throws if the node could not start with its certificate, key and authorities. Returns the warnings.
    package func checkTLSFiles() throws -> [String] { try withTLSFiles { try $0.check() } ?? [] }

    /// Returns nil if `tls` is off.
    func makeTLSIdentity(metrics: TLSMetrics, logger: Logger) throws -> TLSIdentity? {
        if tls == .optional {
            logger.warning(
                "tls is optional, so anybody may connect without it, also as a peer",
                metadata: ["remedy": "set tls to required once all nodes and clients use TLS"]
            )
        }
        return try withTLSFiles {
            try TLSIdentity($0, isRequired: tls == .required, metrics: metrics, logger: logger, audit: .audit)
        }
    }

    private func withTLSFiles<Value>(_ body: (TLSFiles) throws -> Value) throws -> Value? {
        guard tls != .off else { return nil }
        let files = TLSFiles(
            node: nodeID,
            own: tlsCertificate.map { ($0, tlsKey ?? "") },
            server: tlsServerCertificate.map { ($0, tlsServerKey ?? "") },
            authorities: tlsAuthorities,
            peerNames: PeerNames(rawValue: tlsPeerNames) ?? .exact,
            hasPeers: !startsAlone
        )
        do {
            return try body(files)
        } catch {
            throw NodeStartError(
                description: "tls: \(error). Check tls-cert, tls-key and tls-ca, or make a certificate with: "
                    + "syncline certs node \(nodeID). One that is only for clients belongs in tls-server-cert."
            )
        }
    }
}
