// SPDX-License-Identifier: Apache-2.0
package import Logging
package import NIOCore
import NIOPosix
import Synchronization
import SynclineFormats
package import SynclinePorts
import SynclineRESP
import SynclineRedisCommands
package import SynclineServices
package import SynclineTLS

/// Listens for RESP clients.
package final class RESPServer: Sendable {
    let services: RESPServices
    private let group: any EventLoopGroup
    private let requests: AsyncRequests
    private let listeners = Mutex<[any Channel]>([])

    /// `requests` must know the loops of `group`.
    package init(
        configuration: RESPServerConfiguration,
        identity: ServerIdentity,
        group: any EventLoopGroup,
        administration: NodeRequests,
        observer: any FrontEndObserver,
        logger: Logger,
        authenticator: Authenticator = Authenticator(),
        scripts: ScriptStore = ScriptStore(),
        channels: ChannelHub = ChannelHub(),
        wallClock: @escaping @Sendable () -> Int64 = { WallClock.microseconds },
        requests: AsyncRequests
    ) {
        services = RESPServices(
            configuration: configuration,
            identity: identity,
            administration: administration,
            observer: observer,
            logger: logger,
            authenticator: authenticator,
            scripts: scripts,
            channels: channels,
            wallClock: wallClock
        )
        self.group = group
        self.requests = requests
    }

    /// Returns what runs the batches of other nodes on a loop. Their scripts call this server's commands.
    package var makeBatchRunner: @Sendable (any EventLoop) -> BatchRunner? {
        { [services, requests] loop in
            let shared = services.scripts.loop(loop, services.configuration.budget)
            return GuestBatches(on: loop, services.authenticator, cache: requests.cache(loop)) {
                ScriptHost(services.scripts, loop: shared, accessContext: $0, context: services)
            }.runner
        }
    }

    /// Connections now open.
    package var clientCount: Int { services.registry.count }

    /// Binds and begins to accept. Throws when the address cannot be bound.
    @discardableResult
    package func start(tls: TLSIdentity? = nil) async throws -> SocketAddress? {
        try await listen(on: services.configuration.port, tls: tls, asReplica: false)
    }

    /// Does the same for the port at which the node calls itself a replica.
    package func startReplica(on port: Int, tls: TLSIdentity?) async throws {
        _ = try await listen(on: port, tls: tls, asReplica: true)
    }

    private func listen(on port: Int, tls: TLSIdentity?, asReplica: Bool) async throws -> SocketAddress? {
        let (services, requests) = (services, requests)
        let most = services.configuration.maximumClients + RESPServerConfiguration.surplus
        let bootstrap = ServerBootstrap.listener(group: group, backlog: services.configuration.backlog, limit: most)
            .childChannelOption(
                .recvAllocator,
                value: AdaptiveRecvByteBufferAllocator(minimum: 512, initial: 512, maximum: 16 << 10)
            )
            .childChannelOption(.writeBufferWaterMark, value: .init(low: 64 << 10, high: 256 << 10))
        let channel = try await bootstrap.listen(
            host: services.configuration.host,
            port: port,
            behind: tls.map { TLSAcceptor($0, limit: most, refuse: Self.refusePlain) }
        ) { channel in
            KeepAlive.enable(on: channel)
            let caller = requests.caller(AccessContext(services.authenticator), on: channel.eventLoop)
            let handler = RESPConnectionHandler(services, caller, isAtReplicaPort: asReplica)
            try channel.pipeline.syncOperations.addHandler(handler)
        }.get()
        listeners.withLock { $0.append(channel) }
        return channel.localAddress
    }

    /// Accepts no more, lets each connection finish what is in flight (waits are cancelled), and closes what is left
    /// after `grace`.
    package func stop(grace: TimeAmount = .seconds(2)) async {
        for channel in listeners.withLock({ exchange(&$0, with: []) }) { try? await channel.close().get() }
        let entries = services.registry.entries
        for entry in entries { entry.channel.pipeline.fireUserInboundEventTriggered(ConnectionEvent.drain) }
        guard !entries.isEmpty else { return }
        let deadline = group.next().scheduleTask(in: grace) {
            for entry in entries { entry.channel.close(promise: nil) }
        }
        for entry in entries { try? await entry.channel.closeFuture.get() }
        deadline.cancel()
    }

    /// A client that comes without TLS where it is required is told so in its own protocol.
    package static func refusePlain(_: ByteBuffer, _: any Channel) -> ByteBuffer? {
        ByteBuffer(
            string: "-ERR this port takes TLS only; use redis-cli --tls --cacert FILE, or a rediss:// address\r\n"
        )
    }
}
