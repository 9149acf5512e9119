// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOPosix
import SynclineHTTPFrontEnd
import SynclinePrimitives
import SynclineRESPFrontEnd
import SynclineSettings
import SynclineTLS

/// Tells Redis clients why there is no cluster yet, while the node waits for its `peers`.
struct WaitingClientPort: Sendable {
    private static let maxConnections = 32

    let admission: Admission
    let httpPort: HTTPPort?

    /// Listens while `body` runs, but only once a request would have timed out. Scripts take an open port for the end
    /// of an ordinary start.
    func listen<Result>(_ body: () async throws -> Result) async throws -> Result {
        let opening = Task {
            try await Task.sleep(for: .milliseconds(admission.settings.requestTimeout.milliseconds))
            return try await open().get()
        }
        func close() async {
            opening.cancel()
            try? await opening.value.close().get()
        }
        do {
            let result = try await body()
            await close()
            return result
        } catch {
            await close()
            throw error
        }
    }

    private func open() -> EventLoopFuture<any Channel> {
        let (settings, limit) = (admission.settings, Self.maxConnections)
        let acceptor = admission.tls.map { TLSAcceptor($0, limit: limit, refuse: RESPServer.refusePlain) }
        return ServerBootstrap.listener(group: admission.loop, backlog: 128, limit: limit)
            .listen(host: settings.host, port: settings.clientPort, behind: acceptor) { channel in
                let line = "-LOADING this node \(httpPort?.publicReason ?? "is starting")\r\n"
                try channel.pipeline.syncOperations.addHandler(Refusal(line: line))
            }
    }

    /// Answers the first command and hangs up, so that no connection outlives the wait for long.
    private final class Refusal: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer

        private static let patience = TimeAmount.seconds(2)
        private var line: String?

        init(line: String) { self.line = line }

        func handlerAdded(context: ChannelHandlerContext) {
            let channel = context.channel
            context.eventLoop.scheduleTask(in: Self.patience) { channel.close(promise: nil) }
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            guard let line = line.take() else { return }
            let channel = context.channel
            channel.writeAndFlush(ByteBuffer(string: line)).whenComplete { _ in channel.close(promise: nil) }
        }
    }
}
