// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import NIOPosix
import SynclineBackingStore
package import SynclineEngine
import SynclinePorts
package import SynclinePrimitives
import SynclineSettings
import SynclineStorage
import SynclineTLS
import SynclineTelemetry
package import SynclineTransport
import SynclineWire

extension PeerTransport: PeerLinks {
    convenience init(
        directory: DataDirectory,
        engine: EngineConfiguration,
        handshakes: Int,
        tls: TLSIdentity?,
        loop: any EventLoop,
        metrics: SynclineMetrics,
        logger: Logger
    ) throws {
        var configuration = TransportConfiguration(seed: directory.random.next())
        configuration.maxPendingHandshakes = handshakes
        configuration.tls = tls
        configuration.restoreID = directory.identity.restoreID
        try self.init(
            eventLoop: loop,
            own: Hello(directory, registration: engine.registration),
            peers: engine.peers,
            memory: directory.peers.memory,
            onLearned: { [peers = directory.peers] in peers.store($0, reportingTo: logger) },
            configuration: configuration,
            metrics: metrics.transport,
            logger: logger
        )
    }
}

extension PeerRelay: PeerTransportDelegate {
    package func peerDisconnected(_ peer: NodeID, reason: LinkFailure) { peerDisconnected(peer) }

    package func peerRejected(_ peer: NodeID?, address: String, reason: LinkFailure) {
        if case .refusedByPeer(let refusal) = reason { wasRefused(by: peer, refusal) }
    }
}

/// A work queue with a thread of its own, which drops what is left when it is shut down.
struct ThreadQueue: WorkQueue {
    let pool = NIOThreadPool(numberOfThreads: 1)

    init() { pool.start() }

    func submit(_ work: @escaping @Sendable () -> Void) { pool.submit { if case .active = $0 { work() } } }
}

extension NodeEnvironment {
    /// Makes Redis the backing store if the settings name one.
    mutating func useRedis(_ settings: Settings, clusterID: [UInt8], on loop: any EventLoop, logger: Logger) {
        guard let address = settings.redis.address else { return }
        makeBackingStore = { onLoss in
            let redis = try RedisBackingStore(
                address,
                cluster: clusterID.prefix(8).reduce(0) { $0 << 8 | UInt64($1) },
                configuration: settings.redis.configuration,
                eventLoop: loop,
                logger: logger,
                onLoss: onLoss
            )
            settings.redis.followPassword(for: redis, every: settings.reload, on: loop, logger: logger)
            return redis
        }
    }
}
