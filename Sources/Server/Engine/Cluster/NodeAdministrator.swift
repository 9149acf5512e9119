// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineCacheCore
import SynclineFormats
import SynclineLockCore
import SynclinePlacementCore
package import SynclinePorts
package import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineSecrets
package import SynclineStorage
import SynclineTelemetry

/// What the front ends may ask of the node: gathered from the loops, each on its own thread.
package final class NodeAdministrator: NodeAdministration {
    let context: NodeContext
    private let directory: DataDirectory
    private let startedAt: Instant
    private let addresses: MemberAddresses
    private let backups: BackupService
    let sizeSearch = Mutex(SizeSearch())

    package init(_ context: NodeContext, _ directory: DataDirectory, _ addresses: MemberAddresses) {
        self.context = context
        startedAt = context.clock.now()
        self.directory = directory
        self.addresses = addresses
        backups = BackupService(context, directory)
        context.loops[0].post(.perform { $0.upkeep?.questions.administrator = self })
    }

    package func backup(_ id: String, _ step: BackupStep) async throws(BackupRefusal) -> BackupProgress {
        try await backups.run(id, step)
    }

    package func status() async -> NodeStatus {
        var shards: [ShardStatus] = []
        for loop in context.loops {
            shards += (try? await loop.loop.submit { loop.shardStatuses() }.get()) ?? []
        }
        shards.sort { $0.shard < $1.shard }
        let (identity, map) = (directory.identity, context.map)
        let members = members(of: map)
        var status = NodeStatus(
            name: identity.nodeName,
            version: SynclineVersion.current,
            clusterID: identity.clusterText,
            incarnation: identity.incarnation,
            uptimeMilliseconds: context.clock.now().since(startedAt).milliseconds,
            dataDirectory: directory.path,
            members: members.map(\.status),
            shards: shards,
            checks: Self.checks(shards, map, node: context.node, hasLeft: context.hasLeft.load(ordering: .relaxed))
        )
        let first = context.loops[0]
        if let (service, links) = try? await first.loop.submit({ first.upkeep.map { ($0.service, $0.links) } }).get() {
            status.checks = Self.checks(status.checks, with: service, map, now: context.clock.now())
            for (place, member) in members.enumerated() {
                status.members[place].roundTripMilliseconds = links.roundTrip(to: member.id)?.milliseconds
            }
        }
        if awaitsFirstLayout(status, map) {
            status.checks.append(ReadinessCheck(name: "cache", failure: "is taking its keys to their first shards"))
        }
        status.formats = .current
        status.map = map
        status.unixMilliseconds = Int64(context.clock.unixMilliseconds)
        status.encryptedPrefixes = context.cipher?.prefixes.names ?? []
        status.cacheKeyIDs = context.cipher?.ring.ids ?? []
        return status
    }

    /// The keys are served meanwhile, but have no cached copies. A new cluster that is slow about it is ready anyway.
    private func awaitsFirstLayout(_ status: NodeStatus, _ map: ClusterMap) -> Bool {
        guard let keyShards = context.configuration.replica.firstKeyShards, status.uptimeMilliseconds < 5_000 else {
            return false
        }
        guard map.isFormed else { return status.members.allSatisfy(\.isConnected) }
        return map.slotsToMove > 0 || !map.firstLayout(keyShards: keyShards).isEmpty
    }

    package var stall: Interval { context.vitals.stall(now: context.clock.now()) }

    package var clusterID: String { directory.identity.clusterText }

    package func members() -> [MemberStatus] { members(of: context.map).map(\.status) }

    /// A node that was removed may not have seen the map without it, so it leaves itself out.
    func members(of map: ClusterMap) -> [(id: NodeID, status: MemberStatus)] {
        var copies: [NodeID: Int] = [:]
        for holder in map.placement.joined() { copies[holder, default: 0] += 1 }
        return map.nodes.filter { $0.id != context.node || !context.departure.isRemoved }.map { node in
            let (known, registered) = (addresses.find(node.id), node.registration)
            // The map knows a node that this one has never met, once it has registered.
            let told = registered.incarnation > 0 ? registered : nil
            var member = MemberStatus(
                name: map.name(of: node.id) ?? node.name,
                address: registered.peerAddress,
                clientAddress: known?.client ?? told?.clientAddress,
                httpAddress: known?.http ?? told?.httpAddress,
                isSelf: node.id == context.node,
                isConnected: node.id == context.node || (known?.isConnected ?? false),
                served: known?.served ?? told.map { ServiceSet(rawValue: $0.served) }
            )
            (member.membership, member.copies) = (node.state, copies[node.id] ?? 0)
            member.level = known == nil ? told?.level : registered.level
            member.zone = node.zone?.description
            member.weight = Double(registered.weight) / Double(NodeWeight.one.perMille)
            return (node.id, member)
        }
    }

    /// A node is ready when it is a member, and each replica that the cluster counts on has a leader, is not halted,
    /// and has applied what was committed. Replicas that arrive or leave do not count, or every move would take a node
    /// out of its load balancer.
    static func checks(_ shards: [ShardStatus], _ map: ClusterMap, node: NodeID, hasLeft: Bool) -> [ReadinessCheck] {
        guard !hasLeft, let own = map.node(node) else {
            return [ReadinessCheck(name: "node", failure: "has left the cluster")]
        }
        let joining = own.state == .joining ? [ReadinessCheck(name: "node", failure: "is still joining")] : []
        let counted = shards.filter { shard in
            let placed = map[shard.shard]
            return placed.holders.contains(node) && placed.voters.contains(node) && !shard.learners.contains(own.name)
        }
        return joining + counted.map(check)
    }

    /// Adds what clients meet although the node's own replicas are in order. Each shard keeps its first failure.
    static func checks(_ own: [ReadinessCheck], with service: ServiceWatch, _ map: ClusterMap, now: Instant)
        -> [ReadinessCheck]
    {
        var checks = own
        for shard in map.shardIDs where !service.isServed(shard, now: now) {
            let check = ReadinessCheck(name: "shard \(shard.rawValue)", failure: "has no leader that serves it")
            if let place = own.firstIndex(where: { $0.name == check.name }) {
                checks[place].failure = own[place].failure ?? check.failure
            } else {
                checks.append(check)
            }
        }
        if !service.hasLease(now: now) { checks.append(ReadinessCheck(name: "cache", failure: "has no lease")) }
        return checks
    }

    private static func check(_ shard: ShardStatus) -> ReadinessCheck {
        let failure: String? =
            if shard.role == "halted" {
                "is halted; see the log"
            } else if shard.leader == nil {
                "has no leader"
            } else if shard.isUnfilled {
                "has not been filled since its data was lost"
            } else if shard.appliedIndex < shard.commitIndex {
                "is still applying its log"
            } else {
                nil
            }
        return ReadinessCheck(name: "shard \(shard.shard.rawValue)", failure: failure)
    }

    package func transferLeadership(
        shard: ShardID?,
        to target: String?
    ) async throws(AdministrationError) -> [ShardID] {
        var targetID: NodeID?
        if let target {
            guard let member = context.map.node(named: target) else { throw .unknownNode(target) }
            targetID = member.id
        }
        let led = context.board.led
        if let shard {
            guard Int(shard.rawValue) < context.map.shards.count else { throw .unknownShard(shard) }
            guard led.contains(shard) else {
                throw .notLeader(shard, leader: context.board.leader(of: shard).flatMap { context.map.name(of: $0) })
            }
        }
        let wanted = try Self.choose(shard, of: led, for: targetID, node: context.node, map: context.map)
        for shard in wanted { begin(shard, targetID) }
        return wanted
    }

    /// Which of the shards that `node` leads to hand over: `shard`, or all that `target` can lead.
    static func choose(
        _ shard: ShardID?,
        of led: [ShardID],
        for target: NodeID?,
        node: NodeID,
        map: ClusterMap
    ) throws(AdministrationError) -> [ShardID] {
        let asked = shard.map { [$0] } ?? led
        guard let target, !asked.isEmpty else { return asked }
        let name = map.name(of: target) ?? "\(target)"
        guard target != node else { throw .leadsAlready(target: name) }
        let able = asked.filter { map[$0].lists(target) && map[$0].voters.contains(target) }
        guard !able.isEmpty else { throw .notReplica(shard, target: name) }
        return able
    }

    func begin(_ shard: ShardID, _ target: NodeID?) {
        let loop = context.loop(ofShard: shard)
        context.metrics.raft.transfers.increment()
        loop.post(.perform { $0.step(shard, .transferLeadership(to: target)) })
    }

    /// Hands over everything this node leads and waits until others lead, or the deadline has passed.
    package func handOver(within limit: Interval) async {
        let deadline = context.clock.now() + limit
        context.tellReplicas(.unable)
        _ = try? await transferLeadership(shard: nil, to: nil)
        while !context.board.led.isEmpty && context.clock.now() < deadline {
            try? await Task.sleep(for: .milliseconds(10))
        }
    }
}

extension ShardLoop {
    func shardStatuses() -> [ShardStatus] {
        loop.preconditionInEventLoop()
        return hosted.compactMap { hosted in
            guard let replica = hosted?.replica else { return nil }
            let raft = replica.raft
            let cache = replica.state.cache
            let stamp = replica.cacheStamp(context.clock.now())
            var status = ShardStatus(
                shard: replica.shard,
                role: replica.halted == nil ? "\(raft.role)" : "halted",
                term: raft.term.rawValue,
                leader: raft.leader.flatMap { map.name(of: $0) },
                replicas: raft.membership.counted.compactMap { map.name(of: $0.node) },
                firstIndex: raft.firstIndex.rawValue,
                lastIndex: raft.lastIndex.rawValue,
                durableIndex: raft.durableIndex.rawValue,
                commitIndex: raft.commitIndex.rawValue,
                appliedIndex: replica.state.applied.rawValue,
                sessions: replica.state.locks.sessionCount,
                objects: replica.state.locks.objectCount,
                keys: cache.store.isWrittenBack
                    ? nil : CacheDatabase.all.map { KeyFigures(cache.store.figures(of: $0), stamp: stamp) }
            )
            status.areKeysChanging = cache.transactions.preparedCount > 0 || cache.slots?.leaving != nil
            status.isUnfilled = raft.hasForgotten
            status.place(by: map, learners: raft.membership.learners.map(\.node))
            return status
        }
    }
}
