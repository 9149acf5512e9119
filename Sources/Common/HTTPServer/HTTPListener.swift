// SPDX-License-Identifier: Apache-2.0
package import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization
import SynclineLoopSupport
package import SynclineTLS

/// An HTTP port: its connections, their limit and their deadlines. It knows no route.
package final class HTTPListener: Sendable {
    /// Connections above `maximumConnections` that may be open for a moment, to be told why they are refused.
    package static let surplus = 16

    private struct Sockets {
        var listener: (any Channel)?
        var connections: [ObjectIdentifier: (channel: any Channel, task: Task<Void, Never>)] = [:]
        var isStopping = false
    }

    private let configuration: any HTTPServerConfiguration
    private let delegate: any HTTPConnectionDelegate
    private let places: Budget
    private let sockets = Mutex(Sockets())

    package init(_ configuration: any HTTPServerConfiguration, delegate: any HTTPConnectionDelegate) {
        (self.configuration, self.delegate) = (configuration, delegate)
        places = Budget(limit: configuration.maximumConnections)
    }

    /// Binds and returns the port.
    package func start(_ service: any HTTPService, on group: any EventLoopGroup, tls: TLSIdentity?) async throws -> Int
    {
        let limit = configuration.maximumConnections + Self.surplus
        let acceptor = tls.map { TLSAcceptor($0, limit: limit) { service.refusePlain($0, $1) } }
        let listener = try await ServerBootstrap.listener(group: group, backlog: 512, limit: limit)
            .listen(host: configuration.host, port: configuration.port, behind: acceptor) {
                try self.accept($0, for: service)
            }.get()
        sockets.withLock { $0.listener = listener }
        return listener.localAddress?.port ?? configuration.port
    }

    /// Stops accepting, tells the connections to end, and returns once the requests in flight have been answered.
    package func stop() async {
        let open = sockets.withLock { sockets in
            sockets.isStopping = true
            return sockets
        }
        try? await open.listener?.close().get()
        for (channel, _) in open.connections.values {
            channel.pipeline.fireUserInboundEventTriggered(ChannelShouldQuiesceEvent())
        }
        for (_, task) in open.connections.values { await task.value }
    }

    private func accept(_ channel: any Channel, for service: any HTTPService) throws {
        let (pipeline, decoding) = (channel.pipeline.syncOperations, RequestDecoding(configuration))
        try pipeline.addHandlers([HTTPResponseEncoder(), decoding])
        try decoding.addDecoder(to: pipeline)
        let exchanges = HTTPExchangeHandler(
            delegate: delegate,
            budget: configuration.budget,
            decoding: decoding,
            browserNames: configuration.browserNames
        )
        let deadlines = HTTPConnectionHandler(delegate: delegate, configuration: configuration)
        let place = ConnectionLimitHandler(places, delegate: delegate)
        try pipeline.addHandlers([exchanges, deadlines])
        let serve = try service.accept(
            AcceptedConnection(channel: channel, exchanges: exchanges, deadlines: deadlines, hasPlace: place.hasPlace)
        )
        try pipeline.addHandler(place)
        let id = ObjectIdentifier(channel)
        try sockets.withLock { sockets in
            guard !sockets.isStopping else { throw ChannelError.ioOnClosedChannel }
            let stream = try HTTPService.Stream(wrappingChannelSynchronously: channel)
            let task = Task {
                await serve(stream)
                self.sockets.withLock { $0.connections[id] = nil }
            }
            sockets.connections[id] = (channel, task)
        }
    }
}
