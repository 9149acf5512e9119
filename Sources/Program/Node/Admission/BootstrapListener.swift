// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import Synchronization
import SynclinePlacementCore
import SynclinePorts
import SynclineSettings
import SynclineStorage
import SynclineTelemetry
import SynclineTransport
import SynclineWire

/// Answers on the peer port while the directory is empty. The port is a transport without peers, so that it has the
/// same TLS and the same limits as a member's.
final class BootstrapListener: Sendable {
    private let own: Mutex<EmptyNode>
    private let directory: EmptyDirectory
    private let log: Logger

    init(own: EmptyNode, directory: EmptyDirectory, log: Logger) {
        self.own = Mutex(own)
        (self.directory, self.log) = (directory, log)
    }

    func introduce(_ node: EmptyNode) { own.withLock { $0 = node } }

    /// Listens while `body` runs. On return the port is free, and nothing is promised any more.
    func listen<Result>(_ admission: Admission, _ body: () async throws -> Result) async throws -> Result {
        var configuration = TransportConfiguration(seed: .random(in: .min ... .max))
        configuration.tls = admission.tls
        configuration.maxFirstFrameBytes = DiscoveryFrame.maxQuestionBytes
        let (settings, loop) = (admission.settings, admission.loop)
        let transport = try await loop.submit { [configuration] in
            let transport = try PeerTransport(
                eventLoop: loop,
                own: Hello(withoutCluster: settings.nodeID),
                peers: [],
                configuration: configuration,
                metrics: admission.metrics.transport,
                logger: self.log
            )
            transport.onDiscovery = { _, discovery, reply in reply(self.answer(discovery)) }
            return NIOLoopBound(transport, eventLoop: loop)
        }.get()
        func close() async { try? await loop.flatSubmit { transport.value.shutdown() }.get() }
        do {
            try await NodeStartError.naming("peer-port", settings.host, settings.peerPort) {
                _ = try await loop.flatSubmit {
                    transport.value.start(bindHost: settings.host, port: settings.peerPort)
                }
                .get()
            }
            let result = try await body()
            await close()
            return result
        } catch {
            await close()
            throw error
        }
    }

    private func answer(_ discovery: DiscoveryRequest) -> DiscoveryAnswer {
        let node = own.withLock { $0 }
        guard case .found(let request) = discovery, node.terms.quorum > 0 else { return .empty(node) }
        do {
            // The loop has nothing else to do yet, so it may wait for the disk.
            return .founding(try directory.receive(request))
        } catch {
            log.error("this node cannot take part in a founding", metadata: ["error": "\(error)"])
            return .declined("it cannot write to its disk")
        }
    }
}
