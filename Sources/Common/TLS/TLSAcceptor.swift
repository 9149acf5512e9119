// SPDX-License-Identifier: Apache-2.0
import Logging
package import NIOCore
import Synchronization
import SynclineFormats
import SynclineTelemetry

/// Holds a port's connections until they have completed TLS or turned out to be plain.
package final class TLSAcceptor: Sendable {
    /// Adds the port's own handlers to a connection that may come in.
    package typealias Serve = @Sendable (any Channel, PeerCertificate?) throws -> Void
    /// Returns the answer to these plain bytes where TLS is required, or nil if it needs more of them.
    package typealias Refuse = @Sendable (ByteBuffer, any Channel) -> ByteBuffer?

    private struct State {
        var open = 0
        /// The oldest comes first. The source is its network.
        var waiting: [(id: ObjectIdentifier, source: UInt64, channel: any Channel)] = []
        var pacers: [ObjectIdentifier: NIOLoopBound<HandshakePacer>] = [:]
    }

    static let crowded = "the port is crowded, and this handshake was the oldest unfinished one"
    /// An address with this many waiting connections displaces only its own.
    private static let share = 4

    let identity: TLSIdentity
    let isForPeers: Bool
    let refuse: Refuse
    private let limit: Int
    private let state = Mutex(State())
    private let failures = LogThrottle()

    /// `limit` is the number of connections that the port has room for.
    package init(_ identity: TLSIdentity, forPeers: Bool = false, limit: Int, refuse: @escaping Refuse) {
        (self.identity, isForPeers, self.limit, self.refuse) = (identity, forPeers, limit, refuse)
    }

    /// In a full port a new connection displaces the oldest connection that waits, so silent anonymous clients lock
    /// nobody out.
    package func receive(_ channel: any Channel, serve: @escaping Serve) throws {
        let (loop, source) = (channel.eventLoop, channel.remoteAddress?.network ?? 0)
        let (pacer, displaced) = state.withLock { state in
            var displaced: (any Channel)?
            state.open += 1
            if state.open >= limit, !state.waiting.isEmpty {
                let own = state.waiting.indices.filter { state.waiting[$0].source == source }
                displaced = state.waiting.remove(at: own.count >= Self.share ? own[0] : 0).channel
            }
            state.waiting.append((ObjectIdentifier(channel), source, channel))
            let id = ObjectIdentifier(loop)
            let pacer = state.pacers[id] ?? NIOLoopBound(HandshakePacer(loop: loop), eventLoop: loop)
            state.pacers[id] = pacer
            return (pacer, displaced)
        }
        channel.closeFuture.whenComplete { _ in self.state.withLock { $0.open -= 1 } }
        if let displaced {
            noteFailure(Self.crowded, displaced)
            displaced.close(promise: nil)
        }
        try channel.pipeline.syncOperations.addHandler(TLSDetector(self, pacer.value, serve: serve))
    }

    /// The connections that still wait when the listener closes are closed with it.
    package func close(with listener: any Channel) {
        listener.closeFuture.whenComplete { _ in
            for guest in self.state.withLock({ exchange(&$0.waiting, with: []) }) { guest.channel.close(promise: nil) }
        }
    }

    /// Returns false if the connection has been displaced.
    @discardableResult
    func remove(_ channel: any Channel) -> Bool {
        let id = ObjectIdentifier(channel)
        return state.withLock { state in
            guard let index = state.waiting.firstIndex(where: { $0.id == id }) else { return false }
            state.waiting.remove(at: index)
            return true
        }
    }

    /// Without a reason the failure is only counted.
    func noteFailure(_ reason: String?, _ channel: any Channel) {
        identity.metrics.failedHandshakes.increment()
        guard let reason, let count = failures.pass() else { return }
        identity.logger.info(
            "a connection did not complete TLS",
            metadata: [
                LogKeys.address: "\(channel.remoteAddress?.description ?? "unknown")", LogKeys.reason: "\(reason)",
                "port": "\(channel.localAddress?.port ?? 0)", LogKeys.count: "\(count)",
            ]
        )
    }
}
