// SPDX-License-Identifier: Apache-2.0
package import NIOCore
import NIOPosix

extension Endpoint {
    /// Opens a connection, with TLS if `access` says so, whose last handler is made by `handler` on the event loop.
    package func connect(
        on loop: any EventLoop,
        timeout: Duration,
        handler: @escaping @Sendable (any Channel) -> any ChannelHandler
    ) async throws -> any Channel {
        let bootstrap = ClientBootstrap(group: loop)
            .connectTimeout(TimeAmount(timeout))
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelInitializer { channel in
                loop.makeCompletedFuture { try channel.pipeline.syncOperations.addHandler(handler(channel)) }
            }
        return try await (access ?? Access(tls: nil)).open(bootstrap, to: self, timeout: timeout)
    }
}
