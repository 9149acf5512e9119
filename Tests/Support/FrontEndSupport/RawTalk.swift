// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOPosix
import Synchronization
import SynclineRESP
import SynclineTestSupport

/// A connection that says one command at a time and gives the reply's bytes as they came.
final class RawTalk: Sendable {
    private final class Collector: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer

        let bytes = Mutex<[UInt8]>([])

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let part = unwrapInboundIn(data)
            bytes.withLock { $0 += part.readableBytesView }
        }

        func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }
    }

    private let channel: any Channel
    private let collector: Collector

    init(port: Int) async throws {
        let collector = Collector()
        self.collector = collector
        channel = try await Self.bootstrap(collector).connect(host: "127.0.0.1", port: port).get()
    }

    private static func bootstrap(_ collector: Collector) -> ClientBootstrap {
        ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton).channelInitializer { channel in
            channel.eventLoop.makeCompletedFuture { try channel.pipeline.syncOperations.addHandler(collector) }
        }
    }

    func ask(_ words: [[UInt8]], replies: Int = 1) async throws -> [UInt8] {
        var writer = RESPWriter()
        writer.array(words.count)
        for word in words { writer.bulk(word) }
        try await channel.writeAndFlush(writer.buffer)
        try await eventually("Redis commands are answered: \(words)", within: .seconds(20)) { count >= replies }
        return collector.bytes.withLock { bytes in
            defer { bytes = [] }
            return bytes
        }
    }

    /// Whole values received; broken ones count as none, so that the test times out.
    private var count: Int {
        let bytes = collector.bytes.withLock { $0 }
        var parser = RESPValueParser()
        parser.append(ByteBuffer(bytes: bytes))
        var count = 0
        while let value = try? parser.next() {
            _ = value
            count += 1
        }
        return count
    }

    func close() async { try? await channel.close() }
}
