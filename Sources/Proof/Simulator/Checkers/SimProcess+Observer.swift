// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineEngine
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica

/// The checkers hear from an engine only while its process lives.
extension SimProcess: EngineObserver {
    private func known(_ hosted: HostedReplica) -> SimReplica? {
        guard isAlive, let host = node.replicas[Int(hosted.shard.rawValue)], host.hosted === hosted else { return nil }
        return host
    }

    func hosts(_ hosted: HostedReplica, record: ReplicaRecord, isEmpty: Bool) {
        guard isAlive else { return }
        let shard = Int(hosted.shard.rawValue)
        var shadow = ReplicaShadow()
        if !isEmpty { shadow.log = node.disk.durable[shard] }
        shadow.term = hosted.replica.raft.term
        shadow.commit = hosted.replica.raft.commitIndex
        shadow.verified = shadow.commit
        shadow.applied = hosted.replica.state.applied
        let host = SimReplica(hosted, shadow: shadow)
        node.host(host, shard: shard)
        guard isEmpty else { return world.checkRecovery(of: host, on: node) }
        world.probes.hit(node.records[shard] == nil ? .copyBegun : .copyCameBack)
        log(record, of: shard)
    }

    func deletes(_ hosted: HostedReplica, record: ReplicaRecord) {
        guard let shard = known(hosted)?.shard else { return }
        world.probes.hit(.copyDeleted)
        node.host(nil, shard: shard)
        log(record, of: shard)
        guard world.isWitnessed else { return }
        world.checkers.memberships[shard].deletes(
            ReplicaID(node.id, record.number),
            node: node.index,
            &world.violations
        )
    }

    private func log(_ record: ReplicaRecord, of shard: Int) {
        world.note(node.index, "shard \(shard): \(record)")
        world.trace.note(16, UInt64(node.index) << 16 | UInt64(shard), record.number.index.rawValue)
        let before = exchange(&node.records[shard], with: record)
        world.checkers.maps.logs(record, after: before, node: node.index, shard: shard, &world.violations)
    }

    func stepped(_ hosted: HostedReplica) { if let host = known(hosted) { world.observe(node, host) } }

    func flushed(_ hosted: HostedReplica) {
        guard let host = known(hosted) else { return }
        world.observe(node, host)
        host.shadow.persistSeen = 0
        host.shadow.repliesSeen = 0
        if world.areLogsWitnessed { world.observeEffects(of: host, on: node) }
    }

    func submitted(_ request: Request, route: (shard: ShardID, id: RequestID)?) {
        lastRequest = route?.id
        guard isAlive, let route else { return }
        if world.swarm.checksDeadWaits { world.origins[route.id.origin] = (node.index, node.incarnation) }
        guard case .commit(let request) = request else { return }
        world.note(node.index, "asks shard \(route.shard): \(request)")
        if case .hold = request { world.probes.hit(.commitKeysHeld) }
        world.ambush(request, to: Int(route.shard.rawValue), from: node)
    }

    func changedLines(of shard: ShardID) { if isAlive, world.isWitnessed { world.checkLines(shard) } }

    func announcesLease() {
        guard isAlive, let losses = keeper?.losses else { return }
        world.springPause(of: node)
        guard exchange(&leaseLosses, with: losses) < losses else { return }
        world.probes.hit(.cacheLeaseLost)
        world.note(node.index, "has lost its lease")
        world.losesLines(self)
    }
}

extension Simulation {
    /// A replica starts with all that its node has synced, or else it has halted because of damage.
    fileprivate func checkRecovery(of host: SimReplica, on node: SimNode) {
        if let reason = host.replica.halted {
            return violations.expect(node.isDamaged, .durability, "node \(node.index) cannot start a shard: \(reason)")
        }
        let synced = host.shadow.log
        if synced.snapshot > .zero { probes.hit(.recoveredFromSnapshot) }
        violations.expect(
            host.replica.raft.lastIndex == synced.last && host.replica.raft.term >= synced.hardState.term
                && (host.replica.raft.snapshotIndex == synced.snapshot || node.isDamaged),
            .durability,
            "node \(node.index) starts shard \(host.shard) with the entries \(host.replica.raft.snapshotIndex) to "
                + "\(host.replica.raft.lastIndex), and had synced \(synced.snapshot) to \(synced.last)"
        )
        if areLogsWitnessed { checkMembership(node, host) }
    }

    fileprivate func observeEffects(of host: SimReplica, on node: SimNode) {
        for read in host.hosted.gathered.bodyReads {
            checkers.reads.answers(
                read.id,
                shard: host.shard,
                applied: host.replica.state.applied,
                node: node.index,
                &violations
            )
        }
        for envelope in host.hosted.gathered.cacheNotices {
            if case .synchronise = envelope.notice { probes.hit(.cacheSynchronised) }
        }
        if !host.hosted.gathered.suspects.isEmpty { probes.hit(.cacheSuspected) }
        if !host.hosted.gathered.snapshotChunks.isEmpty { probes.hit(.snapshotChunkStored) }
        if let job = host.hosted.gathered.snapshotJob { check(job, of: host.shard, on: node) }
    }

    private func check(_ job: SnapshotJob, of shard: Int, on node: SimNode) {
        probes.hit(.snapshotTaken)
        violations.expect(
            job.state.rules >= .previous,
            .oldFormats,
            "node \(node.index) takes a snapshot of shard \(shard) under rule set \(job.state.rules.rawValue)"
        )
        violations.expect(
            job.membership == checkers.memberships[shard].committed(at: job.index),
            .members,
            "snapshot \(job.index) of shard \(shard) on node \(node.index) names a wrong membership"
        )
        var kept: [UInt64] = []
        job.forEachLiveBody(from: 0) { id in
            kept.append(id)
            return true
        }
        violations.expect(
            swarm.hasSQSUsers || !isWitnessed || kept == checkers.queues[shard].bodies(at: job.index),
            .queueBodies,
            "node \(node.index) keeps the wrong bodies beside snapshot \(job.index) of shard \(shard)"
        )
        springCrash(of: node)
    }

    /// Even if there are two histories, replicas that have applied the same entry have the same state.
    func compareWithOtherReplicas(_ node: SimNode, _ host: SimReplica) {
        if host.hosted.gathered.halted != nil { probes.hit(.historyContradicted) }
        let applied = host.replica.state.applied
        guard exchange(&host.shadow.applied, with: applied) != applied, let term = host.replica.raft.term(at: applied)
        else { return }
        let digest = host.replica.state.digest
        let known = exchange(&checkers.digests[[UInt64(host.shard), applied.rawValue, term.rawValue]], with: digest)
        violations.expect(
            known ?? digest == digest,
            .replicaDigest,
            "node \(node.index) has applied entry \(applied) of shard \(host.shard) to another history"
        )
    }
}
