// SPDX-License-Identifier: Apache-2.0
import Logging
import Synchronization
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineStorage
import SynclineTelemetry

/// What a loop keeps about the replicas of its shards.
struct ReplicaTable {
    /// A shard without an entry has never had a replica on this node.
    var records: [ShardID: ReplicaRecord] = [:]
    /// The shards whose deleted replica still has files here, so that no other may begin.
    var clearing: Set<ShardID> = []
    /// The map does not show these shards as settled.
    var moving: [ShardID] = []
    /// What the deleted replicas did, which the counters must not lose.
    var retired = ReplicaStatistics()
}

/// Replicas of shards begin and end while the node runs, each on its own loop. `ReplicaDecision` has the rules.
extension ShardLoop {
    func host(_ replica: Replica, _ record: ReplicaRecord, _ bodies: BodyStore) -> HostedReplica {
        let made = HostedReplica(replica, bodies)
        made.replica.limitCatchUp(toBytes: firstCatchUpWindow)
        // An election may come before the first tick, and an outage counts only if the voters know the date.
        made.replica.step(.date(clock.unixMilliseconds), now: clock.now(), into: &made.gathered)
        copies.records[made.shard] = record
        hosted[Int(made.shard.rawValue)] = made
        context.board.hosts(made.shard, true)
        return made
    }

    func follow(_ newer: ClusterMap) {
        let old = exchange(&map, with: newer)
        router.place(newer.placement, now: clock.now())
        isUpgraded = newer.isUpgraded
        cache.learn(newer.layout)
        copies.moving = newer.shardIDs.filter { context.loop(ofShard: $0) === self && !newer[$0].isSettled }
        for case .some(let replica) in hosted {
            let shard = replica.shard
            if let record = deletion(of: shard) {
                delete(shard, record)
            } else if old[shard] != newer[shard] || old.layout != newer.layout || old.level != newer.level
                || old.version == newer.version
            {
                step(shard, .cluster(.map(newer)))
            }
        }
        shareMoves()
        WatchTable.review(on: self)
        scheduleTurn()
    }

    private func deletion(of shard: ShardID) -> ReplicaRecord? {
        #if PLANTED_BUGS
            if let bug = context.configuration.replica.limits.plantedBug {
                return ReplicaDecision.deletion(copies.records[shard], of: shard, node: context.node, map, planted: bug)
            }
        #endif
        return ReplicaDecision.deletion(copies.records[shard], of: shard, node: context.node, map)
    }

    /// Tells a directory that has lost data when leaders have filled all its replicas, so that they vote after a
    /// restart.
    func watchRefilling() {
        isRefilling = lacksForgottenData
        guard !isRefilling, context.unfilledLoops.subtract(1, ordering: .relaxed).newValue == 0 else { return }
        context.workers.map.submit { [context] in
            do {
                try context.directory.noteFilled()
                context.log.notice("all copies of this node have been filled, and they vote again")
            } catch {
                context.log.warning(
                    "the end of the refill could not be stored, so repair the disk before this node restarts",
                    metadata: ["error": "\(error)"]
                )
            }
        }
    }

    /// Whether the cluster counts on a replica here that a leader has still to fill.
    private var lacksForgottenData: Bool {
        map.shardIDs.contains { shard in
            context.loop(ofShard: shard) === self && map[shard].voters.contains(context.node)
                && hosted[Int(shard.rawValue)]?.replica.raft.hasForgotten != false
        }
    }

    /// Lets the first loop know how far the shards that are led here have moved.
    func shareMoves() {
        let moves = copies.moving.compactMap { hosted[Int($0.rawValue)]?.replica.moveReport }
        context.moves.withLock { $0[index] = moves.isEmpty ? nil : moves }
    }

    func receive(
        _ message: RaftMessage,
        of shard: ShardID,
        from sender: ReplicaID,
        to number: ReplicaNumber
    ) {
        let input = ReplicaInput.message(from: sender.node, message, number: sender.number)
        #if PLANTED_BUGS
            if context.configuration.replica.limits.plantedBug == .numberIgnored, hosted[Int(shard.rawValue)] != nil {
                return step(shard, input)
            }
        #endif
        if let replica = hosted[Int(shard.rawValue)], replica.number == number {
            let rest = replica.restsUntil
            step(shard, input)
            if case .heartbeat = message { replica.restsUntil = rest }
            return
        }
        guard map.isFormed, !copies.clearing.contains(shard),
            case .record(let record) = ReplicaDecision.on(
                message,
                to: number,
                copies.records[shard],
                of: shard,
                node: context.node,
                map,
                acceptsLoss: context.replicas.hasForgotten
            )
        else { return }
        guard record.isHeld else { return delete(shard, record) }
        // A replica that cannot be filled would use up the room that the others need. Its leader gives up after a
        // while.
        guard shortage == nil else { return }
        begin(shard, record)
        step(shard, input)
    }

    private func begin(_ shard: ShardID, _ record: ReplicaRecord) {
        guard let replica = try? context.replicas.make(shard, record.number, map[shard], from: nil) else {
            invariantFailure("settings that started a node cannot make an empty replica")
        }
        let begun = host(replica, record, BodyStore())
        begun.gathered.persist.append(.replica(record))
        observer?.hosts(begun, record: record, isEmpty: true)
        for (node, version) in peerVersions { step(shard, .peerConnected(node, version: version)) }
        step(shard, .cluster(.map(map)))
        step(shard, .declineLeadership(context.isDrained.load(ordering: .relaxed)))
        step(shard, .hindered(context.vitals.reluctance))
        // The home of the shard's lines needs the node's lease as soon as it leads.
        context.loops[0].post(.perform { $0.cache.lease.announce($0.clock.now()) })
        log.info("a copy begins", metadata: ["shard": "\(shard.rawValue)", "number": "\(record.number)"])
    }

    /// The replica stays among the dirty ones for one more turn, which writes the record behind all else of it.
    private func delete(_ shard: ShardID, _ record: ReplicaRecord) {
        guard let replica = hosted[Int(shard.rawValue)] else { return }
        if replica.replica.halted != nil {
            context.metrics.raft.halted.add(-1)
            context.metrics.damage.repairs.increment()
        }
        observer?.deletes(replica, record: record)
        step(shard, .cluster(.retire))
        replica.gathered.persist.append(.replica(record))
        hosted[Int(shard.rawValue)] = nil
        copies.records[shard] = record
        copies.clearing.insert(shard)
        copies.retired = copies.retired + replica.replica.statistics
        context.board.hosts(shard, false)
        log.info("a copy is deleted", metadata: ["shard": "\(shard.rawValue)", "number": "\(record.number)"])
    }

    /// The helper thread works in order, so whatever the deleted replica gave it is done before the files go.
    func deletionIsRecorded(_ shard: ShardID) {
        context.background { [self] in
            do {
                try context.snapshots.removeAll(shard)
            } catch {
                log.warning("the files of a deleted copy could not be removed", metadata: .failure(error, in: shard))
            }
            post(.perform { $0.copies.clearing.remove(shard) })
        }
    }

    /// Nobody tells a node without a replica who leads, so it takes a message that only a leader sends as a sign.
    func noteLeader(_ node: NodeID, of shard: ShardID) {
        guard Int(shard.rawValue) < hosted.count, !map[shard].voters.contains(context.node) else { return }
        for loop in context.loops { loop.post(.leader(shard, node)) }
    }
}

extension ReplicaStatistics {
    fileprivate static func + (left: ReplicaStatistics, right: ReplicaStatistics) -> ReplicaStatistics {
        var sum = left
        sum.proposals += right.proposals
        sum.refusals += right.refusals
        sum.reads += right.reads
        sum.applied += right.applied
        sum.membershipChanges += right.membershipChanges
        return sum
    }
}
