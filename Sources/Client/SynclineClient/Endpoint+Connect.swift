// SPDX-License-Identifier: Apache-2.0
package import NIOCore
import NIOPosix

extension Endpoint {
    /// Opens a TCP connection whose only handler is the one that `handler` makes on the event loop.
    package func connect(
        on loop: any EventLoop,
        timeout: Duration,
        handler: @escaping @Sendable (any Channel) -> any ChannelHandler
    ) async throws -> any Channel {
        try await ClientBootstrap(group: loop)
            .connectTimeout(TimeAmount(timeout))
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelInitializer { channel in
                loop.makeCompletedFuture { try channel.pipeline.syncOperations.addHandler(handler(channel)) }
            }
            .connect(host: host, port: port).get()
    }
}
