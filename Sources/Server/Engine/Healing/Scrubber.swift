// SPDX-License-Identifier: Apache-2.0
import Logging
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineStorage
import SynclineTelemetry

/// Reads all snapshots and the log slowly, so that damage is found while memory or other replicas have good copies.
///
/// It is confined to the first loop.
final class Scrubber {
    private enum Stage {
        /// The check of a shard's snapshot, which has not begun while there is no `Scrub`.
        case snapshot(shard: Int, Scrub?)
        case log(LogScrub)
        case logRepair(LogScrub)
    }

    private static let bytesPerSecond = 8 << 20
    /// A node that is restarted more often than the pause lasts is checked too.
    private static let firstPause = Interval.milliseconds(600_000)

    private unowned let loop: ShardLoop
    private var stage = Stage.snapshot(shard: 0, nil)
    /// The time of the next step, which is far away while one is under way.
    private var due = Instant.distantFuture

    private var context: NodeContext { loop.context }
    private var metrics: DamageMetrics { context.metrics.damage }

    init(on loop: ShardLoop) {
        self.loop = loop
        let pause = context.configuration.scrubPause
        if pause > .zero { due = loop.clock.now() + min(pause, Self.firstPause) }
    }

    func tick(_ now: Instant) { if now >= due { step() } }

    private func step() {
        due = .distantFuture
        guard loop.isRunning else { return }
        switch stage {
        case .snapshot(context.shardCount, _):
            #if PLANTED_BUGS
                if context.configuration.plantedBug == .logNotScrubbed { return endPass() }
            #endif
            go(to: .log(LogScrub(context.directory, board: context.writer.board)))
        case .snapshot(let shard, let scrub): checkSnapshot(of: shard, continuing: scrub)
        case .log(let scrub): checkLog(continuing: scrub)
        case .logRepair(let scrub): repairLog(after: scrub)
        }
    }

    private func go(to next: Stage, havingRead bytes: Int = 0) {
        stage = next
        guard bytes > 0 else { return step() }
        metrics.scrubBytes.increment(by: bytes)
        due = loop.clock.now() + Interval(nanoseconds: UInt64(bytes * 1_000_000_000 / Self.bytesPerSecond))
    }

    private func checkSnapshot(of number: Int, continuing earlier: Scrub?) {
        let shard = ShardID(UInt16(number))
        let finish = loop.onThisLoop { (read: (scrub: Scrub, bytes: Int)?) in
            guard let read else { return self.go(to: .snapshot(shard: number + 1, nil)) }
            self.go(to: .snapshot(shard: number, read.scrub), havingRead: read.bytes)
        }
        context.loop(ofShard: shard).post(
            .perform { [context] owner in
                guard let (snapshot, bodies) = owner.newestSnapshot(of: shard) else { return finish(nil) }
                context.background {
                    var scrub = earlier ?? Scrub(shard, snapshot, bodies)
                    let bytes = scrub.step(in: context.snapshots, bodies)
                    finish(bytes.map { (scrub, $0) })
                }
            }
        )
    }

    private func checkLog(continuing earlier: LogScrub) {
        loop.inBackground {
            var scrub = earlier
            let bytes = scrub.step()
            return (scrub, bytes)
        } then: { [self] (scrub: LogScrub, bytes: Int?) in
            if let bytes { return go(to: .log(scrub), havingRead: bytes) }
            guard !scrub.damage.isEmpty else { return endPass() }
            metrics.shards.add(1)
            for (_, error) in scrub.damage {
                metrics.found.increment()
                context.log.error("the disk has damaged data", metadata: ["error": "\(error)"])
            }
            go(to: .logRepair(scrub))
        }
    }

    /// Memory has all that the log's damaged segments held, so snapshots can take their place.
    private func repairLog(after scrub: LogScrub) {
        loop.inBackground {
            scrub.isMended
        } then: { [self] isMended in
            guard !isMended, let newest = scrub.damage.last?.segment else {
                metrics.shards.add(-1)
                metrics.repairs.increment()
                context.log.notice("the damage in the log is mended")
                return endPass()
            }
            context.writer.abandon(segment: newest)
            for pin in context.writer.board.current.pins {
                context.loop(ofShard: pin.shard).post(.step(pin.shard, .snapshotWanted))
            }
            due = loop.clock.now() + SnapshotRepair.shortestPause
        }
    }

    private func endPass() {
        metrics.scrubPasses.increment()
        stage = .snapshot(shard: 0, nil)
        due = loop.clock.now() + context.configuration.scrubPause
    }
}
