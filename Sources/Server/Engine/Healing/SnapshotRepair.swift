// SPDX-License-Identifier: Apache-2.0
import Logging
import SynclinePorts
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica
import SynclineStorage
import SynclineTelemetry

/// The repair of one shard's damaged snapshot, while its replica goes on working. Memory has the state and the other
/// replicas have the bodies, so a new snapshot can be written. Nodes with damage in different blocks mend each other.
///
/// It is confined to the shard's loop.
final class SnapshotRepair {
    static let shortestPause = Interval.milliseconds(250)
    private static let longestPause = Interval.milliseconds(4_000)

    private unowned let loop: ShardLoop
    private let shard: ShardID
    /// The snapshot in which damage was last found.
    fileprivate var damaged = LogIndex.zero
    private var pause = shortestPause
    /// The beginning of the next round, which is far away while one is under way.
    private var due = Instant.zero

    fileprivate init(of shard: ShardID, on loop: ShardLoop) {
        self.shard = shard
        self.loop = loop
    }

    /// Returns false when the repair is over. A replica that has halted or was deleted needs none.
    fileprivate func tick(_ now: Instant) -> Bool {
        guard now >= due else { return true }
        guard let (snapshot, bodies) = loop.newestSnapshot(of: shard) else { return false }
        guard snapshot.index == damaged || bodies.isDamaged else {
            loop.context.metrics.damage.repairs.increment()
            loop.context.log.notice("the damage is mended", metadata: ["shard": "\(shard.rawValue)"])
            return false
        }
        due = .distantFuture
        loop.inBackground(bodies.surveyDamage) { self.fetch(ArraySlice(bodies.unmendedBlocks.joined()), of: bodies) }
        return true
    }

    /// Fetched bodies wait in memory for the next snapshot, so one segment is mended for each.
    private func fetch(_ blocks: ArraySlice<BodyBlockRef>, of bodies: BodyManifest) {
        guard loop.isRunning else { return }
        guard let block = blocks.first, !bodies.hasMendedSegment, let hosted = loop.trusted(shard) else {
            let isDue = loop.newestSnapshot(of: shard)?.metadata.index == damaged || bodies.hasMendedSegment
            if isDue { loop.step(shard, .snapshotDamaged) }
            pause = isDue ? Self.shortestPause : min(pause * 2, Self.longestPause)
            return due = loop.clock.now() + pause
        }
        let live = hosted.replica.liveMessages(in: block.firstID...block.lastID)
        let next = loop.onThisLoop { self.fetch(blocks.dropFirst(), of: bodies) }
        collect(live, from: loop.peersWithBodies(of: shard)[...], having: OrderedMap()) { found in
            if found.count == live.count { block.mend(with: found.map { ($0.key, $0.value) }) }
            next(())
        }
    }

    private typealias Bodies = OrderedMap<UInt64, [UInt8]>

    /// A peer that is ahead has dropped some bodies. This replica needs them no more once it has caught up.
    private func collect(
        _ ids: [UInt64],
        from peers: ArraySlice<NodeID>,
        having known: Bodies,
        completion: @escaping (Bodies) -> Void
    ) {
        let missing = ids.filter { known[$0] == nil }
        guard let peer = peers.first, !missing.isEmpty else { return completion(known) }
        let answered = loop.onThisLoop { (payload: [UInt8]) in
            var found = known
            for (id, body) in zip(missing, [StoredMessage?](payload: payload) ?? []) { found[id] = body?.bytes }
            self.collect(missing, from: peers.dropFirst(), having: found, completion: completion)
        }
        loop.context.ask(peer, .bodies(shard, missing), completion: answered)
    }
}

extension ShardLoop {
    func watchRepairs(_ now: Instant) {
        let reported = context.damaged.withLock { shards in
            defer { shards.removeAll { context.loop(ofShard: $0) === self } }
            return shards.filter { context.loop(ofShard: $0) === self }
        }
        let before = repairs.count
        for shard in reported {
            guard let snapshot = newestSnapshot(of: shard)?.metadata else { continue }
            if repairs[shard] == nil { repairs[shard] = SnapshotRepair(of: shard, on: self) }
            repairs[shard]?.damaged = snapshot.index
        }
        for (shard, repair) in repairs where !repair.tick(now) { repairs[shard] = nil }
        context.metrics.damage.shards.add(repairs.count - before)
    }

    /// Reads for a peer what this node has of these bodies, which are those of one block.
    func readBodies(_ ids: [UInt64], of shard: ShardID, completion: @escaping @Sendable ([StoredMessage?]) -> Void) {
        guard Int(shard.rawValue) < hosted.count, let hosted = trusted(shard) else { return completion([]) }
        let logged = ids.map { hosted.replica.bodyInLog($0) }
        context.background { [store = hosted.bodies] in
            var last: (place: BodyBlockRef, block: BodyBlock?)?
            let bodies: [StoredMessage?] = zip(ids, logged).map { id, body in
                guard body == nil, let place = store.block(containing: id) else { return body }
                if last?.place != place { last = (place, try? store.read(place)) }
                return last?.block?.body(of: id).map(StoredMessage.init(bytes:))
            }
            completion(bodies)
        }
    }

    /// Returns nil if the node has no working replica of the shard, or that has no snapshot.
    func newestSnapshot(of shard: ShardID) -> (metadata: SnapshotMetadata, bodies: BodyManifest)? {
        trusted(shard).flatMap { hosted in hosted.replica.raft.snapshot.map { ($0, hosted.bodies.manifest) } }
    }

    func trusted(_ shard: ShardID) -> HostedReplica? {
        hosted[Int(shard.rawValue)].flatMap { $0.replica.isTrusted() ? $0 : nil }
    }

    /// Returns the other voters that are linked.
    func peersWithBodies(of shard: ShardID) -> [NodeID] {
        let voters = hosted[Int(shard.rawValue)]?.replica.raft.membership.voters.map(\.node) ?? []
        return voters.filter { peerVersions[$0] != nil }
    }
}
