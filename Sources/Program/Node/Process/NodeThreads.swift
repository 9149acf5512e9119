// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOPosix
import SynclineTelemetry

/// The event loops of a node.
struct NodeThreads: Sendable {
    let shards: MultiThreadedEventLoopGroup
    let http: MultiThreadedEventLoopGroup
    /// Whether the threads for HTTP are the I/O threads, which serve all clients.
    let hasIOThreads: Bool

    var clients: MultiThreadedEventLoopGroup { hasIOThreads ? http : shards }

    /// The engine's loops.
    var loops: [any EventLoop] { Array(shards.makeIterator()) + (hasIOThreads ? Array(http.makeIterator()) : []) }

    func clocks() async throws -> ThreadClocks {
        func clocks(of group: MultiThreadedEventLoopGroup) async throws -> [ThreadClocks.Clock] {
            let each = group.makeIterator().map { $0.submit { ThreadClocks.Clock() } }
            return try await EventLoopFuture.whenAllSucceed(each, on: group.any()).get()
        }
        return try await ThreadClocks(shards: clocks(of: shards), http: clocks(of: http), hasIOThreads: hasIOThreads)
    }
}
