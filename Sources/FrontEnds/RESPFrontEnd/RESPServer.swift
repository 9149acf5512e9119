// SPDX-License-Identifier: Apache-2.0
package import Logging
package import NIOCore
import NIOPosix
import Synchronization
package import SynclinePorts
import SynclineRESP
package import SynclineServices
package import SynclineTLS

/// Listens for RESP clients.
package final class RESPServer: Sendable {
    let services: RESPServices
    private let group: any EventLoopGroup
    private let requests: AsyncRequests
    private let listener = Mutex<(any Channel)?>(nil)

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
            channels: channels
        )
        self.group = group
        self.requests = requests
    }

    /// Connections now open.
    package var clientCount: Int { services.registry.count }

    /// Binds and begins to accept. Throws when the address cannot be bound.
    @discardableResult
    package func start(tls: TLSIdentity? = nil) async throws -> SocketAddress? {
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
            port: services.configuration.port,
            behind: tls.map { TLSAcceptor($0, limit: most, refuse: Self.refusePlain) }
        ) { channel in
            KeepAlive.enable(on: channel)
            let caller = requests.caller(AccessContext(services.authenticator), on: channel.eventLoop)
            try channel.pipeline.syncOperations.addHandler(RESPConnectionHandler(services, caller))
        }.get()
        listener.withLock { $0 = channel }
        return channel.localAddress
    }

    /// Accepts no more, lets each connection finish what is in flight (waits are cancelled), and closes what is left
    /// after `grace`.
    package func stop(grace: TimeAmount = .seconds(2)) async {
        let channel = listener.withLock { listener in
            let channel = listener
            listener = nil
            return channel
        }
        try? await channel?.close().get()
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
    private static func refusePlain(_: ByteBuffer, _: any Channel) -> ByteBuffer? {
        ByteBuffer(
            string: "-ERR this port takes TLS only; use redis-cli --tls --cacert FILE, or a rediss:// address\r\n"
        )
    }
}
