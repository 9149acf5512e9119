// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclinePrimitives
package import SynclineStorage
import SynclineTelemetry

/// Reads all snapshots and the log slowly, so that damage is found while memory or other replicas have good copies.
package struct Scrubber: Sendable {
    private static let bytesPerSecond = 8 << 20
    /// A node that is restarted more often than the pause lasts is checked too.
    private static let firstPause = Duration.seconds(600)

    package let context: NodeContext
    package let pause: Duration
    private let directory: DataDirectory

    package init(context: NodeContext, directory: DataDirectory, pause: Duration) {
        self.context = context
        self.directory = directory
        self.pause = pause
    }

    package func start() -> Task<Void, any Error>? {
        guard pause > .zero else { return nil }
        return Task {
            try await Task.sleep(for: min(pause, Self.firstPause))
            while true {
                for shard in context.map.shardIDs { try await check(shard) }
                try await checkLog()
                context.metrics.damage.scrubPasses.increment()
                try await Task.sleep(for: pause)
            }
        }
    }

    private func check(_ shard: ShardID) async throws {
        guard let (snapshot, bodies) = try await context.newestSnapshot(of: shard) else { return }
        var scrub = Scrub(shard, snapshot, consume bodies)
        while let bodies = try await context.newestSnapshot(of: shard)?.bodies,
            let bytes = try await step(&scrub, by: { $0.step(in: context.snapshots, bodies) })
        {
            try await rest(after: bytes)
        }
    }

    private func checkLog() async throws {
        var scrub = LogScrub(directory, board: context.writer.board)
        while let bytes = try await step(&scrub, by: { $0.step() }) { try await rest(after: bytes) }
        try await Healer(context: context).healLog(after: scrub)
    }

    private func rest(after bytes: Int) async throws {
        context.metrics.damage.scrubBytes.increment(by: bytes)
        try await Task.sleep(for: .seconds(bytes) / Self.bytesPerSecond)
    }

    private func step<Pass: Sendable>(_ scrub: inout Pass, by read: @escaping @Sendable (inout Pass) -> Int?)
        async throws -> Int?
    {
        let result = try await context.inBackground { [scrub] in
            var scrub = scrub
            let bytes = read(&scrub)
            return (scrub: scrub, bytes: bytes)
        }
        scrub = result.scrub
        return result.bytes
    }
}
