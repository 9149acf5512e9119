// SPDX-License-Identifier: Apache-2.0
package import Logging
package import NIOCore
import NIOPosix
import NIOSSL
import Synchronization
import SynclineSecrets
package import SynclineTelemetry

/// The node's certificate with the authorities that it trusts. A node whose `tls` is off has none.
package final class TLSIdentity: Sendable {
    struct State {
        var material: TLSMaterial
        /// A number that rises whenever an authority is removed.
        var era = 0
        var hasMetPeer = false
        var lastProblem: CertificateError?
    }

    let isRequired: Bool
    let metrics: TLSMetrics
    let logger: Logger
    let state: Mutex<State>
    private let files: TLSFiles
    private let audit: Logger
    private let refusals = LogThrottle()

    package init(
        _ files: TLSFiles,
        isRequired: Bool,
        metrics: TLSMetrics,
        logger: Logger,
        audit: Logger
    ) throws(CertificateError) {
        let material = try TLSMaterial(TLSFiles.Contents(files, files.read()))
        (self.files, self.isRequired, self.metrics) = (files, isRequired, metrics)
        (self.logger, self.audit) = (logger, audit)
        state = Mutex(State(material: material))
        announce(material)
    }

    var material: TLSMaterial { state.withLock(\.material) }

    /// Polls the files off the loop until the loop ends, because a process in a pod is hard to signal.
    package func follow(every interval: TimeAmount, on loop: any EventLoop) {
        loop.scheduleRepeatedAsyncTask(initialDelay: interval, delay: interval) { _ in
            NIOThreadPool.singleton.runIfActive(eventLoop: loop) { self.reload() }
        }
    }

    /// Files that have not changed are judged again too, because certificates begin and cease to be valid.
    private func reload() {
        let old = material
        var problem: CertificateError?
        do { try renew(old, from: files.read()) } catch { problem = error }
        metrics.setExpiry(material.secondsLeft)
        guard state.withLock({ exchange(&$0.lastProblem, with: problem) }) != problem, let problem else { return }
        audit.error(
            "the files for TLS cannot be used, so the node keeps the certificate that it has",
            metadata: [LogKeys.reason: "\(problem)"]
        )
    }

    private func renew(_ old: TLSMaterial, from texts: TLSFiles.Texts) throws(CertificateError) {
        let server = old.chains.server
        guard texts == old.contents.texts else {
            return try take(TLSMaterial(TLSFiles.Contents(files, texts), lastServer: server))
        }
        let chains = try TLSChains(old.contents, lastServer: server)
        guard chains.own == old.chains.own, chains.server == old.chains.server,
            chains.peerObjection == old.chains.peerObjection, chains.warnings == old.chains.warnings
        else { return try take(TLSMaterial(old.contents, lastServer: server)) }
        state.withLock { $0.material.chains = chains }
    }

    private func take(_ new: TLSMaterial) throws(CertificateError) {
        // Others may have joined a node that began alone.
        if state.withLock(\.hasMetPeer), let objection = new.chains.peerObjection { throw objection }
        let kept = new.authorities.map(\.source)
        state.withLock { state in
            if !state.material.authorities.allSatisfy({ kept.contains($0.source) }) { state.era += 1 }
            state.material = new
        }
        announce(new)
    }

    private func announce(_ material: TLSMaterial) {
        metrics.setExpiry(material.secondsLeft)
        if var fields = material.chains.own?.certificates[0].logFields {
            fields["authorities"] = "\(material.authorities.map(\.serial).joined(separator: ","))"
            audit.notice("the node took its certificate", metadata: fields)
        }
        if let fields = material.chains.server?.certificates[0].logFields {
            audit.notice("the node took its certificate for clients", metadata: fields)
        }
        for warning in material.chains.warnings { logger.warning("\(warning)") }
    }

    // MARK: The certificates of peers

    /// Returns true if an authority has been removed since the certificate was checked.
    package func isStale(_ peer: PeerCertificate) -> Bool { peer.era != state.withLock(\.era) }

    /// Returns whether the certificate may speak for the node, and logs a refusal.
    package func allows(_ peer: PeerCertificate, toBe node: String) -> Bool {
        if peer.leaf.names(node: node, at: peer.host, by: files.peerNames) { return true }
        noteRefused(peer, because: "the certificate does not name \(node)")
        return false
    }

    package func noteTaken(_ peer: PeerCertificate, of node: String) {
        state.withLock { $0.hasMetPeer = true }
        audit.notice("a peer's certificate was taken", metadata: peer.logFields(and: [LogKeys.peer: "\(node)"]))
    }

    func noteRefused(_ peer: PeerCertificate, because reason: String) {
        guard let count = refusals.pass() else { return }
        let fields = peer.logFields(and: [LogKeys.reason: "\(reason)", LogKeys.count: "\(count)"])
        audit.warning("a peer's certificate was refused", metadata: fields)
    }
}

/// The certificate that the other side of a connection showed. Outside this module its chain has always been checked.
package struct PeerCertificate: Sendable {
    let leaf: Certificate
    let address: String
    /// The IP address of the other side.
    let host: String
    let era: Int

    fileprivate func logFields(and others: Logger.Metadata) -> Logger.Metadata {
        var fields = leaf.logFields.merging(others) { $1 }
        fields[LogKeys.address] = "\(address)"
        return fields
    }
}
