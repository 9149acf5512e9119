// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import Synchronization
import SynclinePlacementCore
package import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica
import SynclineStorage
import SynclineTelemetry

/// Mends damaged snapshots while their replicas go on working. Memory has the state and the other replicas have the
/// bodies, so a new snapshot can be written. Two nodes with damage in different blocks mend each other.
package struct Healer: Sendable {
    private static let shortestPause = Duration.milliseconds(250)
    private static let longestPause = Duration.seconds(4)

    package let context: NodeContext

    package init(context: NodeContext) { self.context = context }

    package func start(_ damaged: AsyncStream<ShardID>) -> Task<Void, any Error> {
        Task {
            let busy = BusyShards()
            try await withThrowingDiscardingTaskGroup { group in
                for await shard in damaged where busy.shards.withLock({ $0.insert(shard).inserted }) {
                    group.addTask {
                        // A bad block is reported only once, and that may have been while the shard counted as busy.
                        repeat {
                            try await heal(shard)
                            busy.shards.withLock { _ = $0.remove(shard) }
                        } while try await context.newestSnapshot(of: shard)?.bodies.isDamaged == true
                            && busy.shards.withLock({ $0.insert(shard).inserted })
                    }
                }
            }
        }
    }

    private func heal(_ shard: ShardID) async throws {
        let loop = context.loop(ofShard: shard)
        guard let first = try await context.newestSnapshot(of: shard)?.metadata.index else { return }
        context.metrics.damage.shards.add(1)
        defer { context.metrics.damage.shards.add(-1) }
        var pause = Self.shortestPause
        // A replica that halts or is deleted meanwhile has none.
        while let (snapshot, bodies) = try await context.newestSnapshot(of: shard) {
            guard snapshot.index == first || bodies.isDamaged else {
                context.metrics.damage.repairs.increment()
                return context.log.notice("the damage is mended", metadata: ["shard": "\(shard.rawValue)"])
            }
            try await context.inBackground { bodies.surveyDamage() }
            // Fetched bodies wait in memory for the next snapshot, so one segment is mended for each.
            for blocks in bodies.unmendedBlocks where !bodies.hasMendedSegment {
                for block in blocks { try await fetch(block, of: shard) }
            }
            let isDue = snapshot.index == first || bodies.hasMendedSegment
            if isDue { loop.post(.perform { $0.step(shard, .snapshotDamaged) }) }
            pause = isDue ? Self.shortestPause : min(pause * 2, Self.longestPause)
            try await Task.sleep(for: pause)
        }
    }

    /// Memory has all that the log's damaged segments held, so snapshots can take their place.
    func healLog(after scrub: LogScrub) async throws {
        guard let newest = scrub.damage.last?.segment else { return }
        context.metrics.damage.shards.add(1)
        defer { context.metrics.damage.shards.add(-1) }
        for (_, error) in scrub.damage {
            context.metrics.damage.found.increment()
            context.log.error("the disk has damaged data", metadata: ["error": "\(error)"])
        }
        while !scrub.isMended {
            context.writer.abandon(segment: newest)
            for pin in context.writer.board.current.pins {
                context.loop(ofShard: pin.shard).post(.step(pin.shard, .snapshotWanted))
            }
            try await Task.sleep(for: Self.shortestPause)
        }
        context.metrics.damage.repairs.increment()
        context.log.notice("the damage in the log is mended")
    }

    /// A peer that is ahead has dropped some bodies. This replica needs them no more once it has caught up.
    private func fetch(_ block: BodyBlockRef, of shard: ShardID) async throws {
        let (loop, first) = (context.loop(ofShard: shard), context.loops[0])
        let gap = try await loop.loop.submit {
            loop.trusted(shard).map {
                ($0.replica.liveMessages(in: block.firstID...block.lastID), loop.peersWithBodies(of: shard))
            }
        }.get()
        guard let (live, peers) = gap else { return }
        var found: [UInt64: [UInt8]] = [:]
        for peer in peers where found.count < live.count {
            let ids = live.filter { found[$0] == nil }
            let payload = try await first.loop.flatSubmit { first.ask(peer, .bodies(shard, ids)) }.get()
            for (id, body) in zip(ids, [StoredMessage?](payload: payload) ?? []) { found[id] = body?.bytes }
        }
        if found.count == live.count { block.mend(with: found.sorted { $0.key < $1.key }.map { ($0, $1) }) }
    }

    /// Returns for a peer what this node has of these bodies, which are those of one block.
    func bodies(_ ids: [UInt64], of shard: ShardID) async throws -> [StoredMessage?] {
        guard context.map.shardIDs.contains(shard) else { return [] }
        let loop = context.loop(ofShard: shard)
        let held = try await loop.loop.submit {
            loop.trusted(shard).map { hosted in (hosted.bodies, ids.map { hosted.replica.bodyInLog($0) }) }
        }.get()
        guard let (store, logged) = held else { return [] }
        return try await context.inBackground {
            var last: (place: BodyBlockRef, block: BodyBlock?)?
            return zip(ids, logged).map { id, body in
                guard body == nil, let place = store.block(containing: id) else { return body }
                if last?.place != place { last = (place, try? store.read(place)) }
                return last?.block?.body(of: id).map(StoredMessage.init(bytes:))
            }
        }
    }
}

private final class BusyShards: Sendable {
    let shards = Mutex<Set<ShardID>>([])
}

extension NodeContext {
    /// Returns nil if the node has no working replica of the shard, or that has no snapshot.
    func newestSnapshot(of shard: ShardID) async throws -> (metadata: SnapshotMetadata, bodies: BodyManifest)? {
        let loop = loop(ofShard: shard)
        return try await loop.loop.submit {
            loop.trusted(shard).flatMap { hosted in hosted.replica.raft.snapshot.map { ($0, hosted.bodies.manifest) } }
        }.get()
    }
}

extension ShardLoop {
    func trusted(_ shard: ShardID) -> HostedReplica? {
        hosted[Int(shard.rawValue)].flatMap { $0.replica.halted == nil ? $0 : nil }
    }

    /// Returns the other voters that are linked and can be asked for bodies.
    func peersWithBodies(of shard: ShardID) -> [NodeID] {
        let voters = hosted[Int(shard.rawValue)]?.replica.raft.membership.voters.map(\.node) ?? []
        return voters.filter { peerVersions.supports(.bodyRepair, at: $0) }
    }
}
