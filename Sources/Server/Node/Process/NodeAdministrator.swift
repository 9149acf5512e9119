// SPDX-License-Identifier: Apache-2.0
import CacheCore
import Gateway
import LockCore
import NIOCore
import PlacementCore
import Primitives
import RaftCore
import Replica
import Secrets
import Storage
import Synchronization
import Telemetry
import Transport

/// What the front ends may ask of the node: gathered from the loops, each on its own thread.
final class NodeAdministrator: NodeAdministration {

    let context: NodeContext
    private let directory: DataDirectory
    private let startedAt = NodeClock.now()
    private let addresses: MemberAddresses
    private let backups: BackupService

    init(_ context: NodeContext, _ directory: DataDirectory, _ addresses: MemberAddresses) {
        self.context = context
        self.directory = directory
        self.addresses = addresses
        backups = BackupService(context, directory.identity)
        context.loops[0].post(.perform { $0.questions.administrator = self })
    }

    func backup(_ id: String, _ step: BackupStep) async throws(BackupRefusal) -> BackupProgress {
        try await backups.run(id, step)
    }

    func status() async -> NodeStatus {
        var shards: [ShardStatus] = []
        for loop in context.loops {
            shards += (try? await loop.loop.submit { loop.shardStatuses() }.get()) ?? []
        }
        shards.sort { $0.shard < $1.shard }
        let identity = directory.identity
        var status = NodeStatus(
            name: identity.nodeName,
            version: SynclineVersion.current,
            clusterID: identity.clusterText,
            incarnation: identity.incarnation,
            uptimeMilliseconds: NodeClock.now().since(startedAt).milliseconds,
            dataDirectory: directory.path,
            members: members(),
            shards: shards,
            checks: shards.map(Self.check)
        )
        status.unixMilliseconds = WallClock.milliseconds
        status.sealedPrefixes = context.sealer?.prefixes.names ?? []
        status.cacheKeyIDs = context.sealer?.ring.ids ?? []
        return status
    }

    func members() -> [MemberStatus] {
        context.map.nodes.map { member in
            let isSelf = member.id == context.node
            let known = addresses.find(member.id)
            return MemberStatus(
                name: member.name,
                address: member.registration.peerAddress,
                clientAddress: known?.client,
                httpAddress: known?.http,
                isSelf: isSelf,
                isConnected: isSelf || (known?.isConnected ?? false),
                served: known?.served
            )
        }
    }

    /// Ready: every shard of this node has a leader, is not halted, and has applied what was committed.
    private static func check(_ shard: ShardStatus) -> ReadinessCheck {
        let failure: String? =
            if shard.role == "halted" {
                "is halted; see the log"
            } else if shard.leader == nil {
                "has no leader"
            } else if shard.appliedIndex < shard.commitIndex {
                "is still applying its log"
            } else {
                nil
            }
        return ReadinessCheck(name: "shard \(shard.shard.rawValue)", failure: failure)
    }

    func transferLeadership(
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
            guard Int(shard.rawValue) < context.map.placement.count else { throw .unknownShard(shard) }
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
        let able = asked.filter { map.placement[Int($0.rawValue)].contains(target) }
        guard !able.isEmpty else { throw .notReplica(shard, target: name) }
        return able
    }

    func begin(_ shard: ShardID, _ target: NodeID?) {
        let loop = context.loop(ofShard: shard)
        context.metrics.raft.transfers.increment()
        loop.post(.perform { $0.step(shard, .transferLeadership(to: target)) })
    }

    /// Hands over everything this node leads and waits until others lead, or the deadline has passed.
    func handOver(within limit: Interval) async {
        let deadline = NodeClock.now() + limit
        _ = try? await transferLeadership(shard: nil, to: nil)
        while !context.board.led.isEmpty && NodeClock.now() < deadline {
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
            return ShardStatus(
                shard: replica.shard,
                role: replica.halted == nil ? "\(raft.role)" : "halted",
                term: raft.term.rawValue,
                leader: raft.leader.flatMap { context.map.name(of: $0) },
                replicas: raft.membership.counted.compactMap { map.name(of: $0.node) },
                firstIndex: raft.firstIndex.rawValue,
                lastIndex: raft.lastIndex.rawValue,
                durableIndex: raft.durableIndex.rawValue,
                commitIndex: raft.commitIndex.rawValue,
                appliedIndex: replica.state.applied.rawValue,
                sessions: replica.state.locks.sessionCount,
                objects: replica.state.locks.objectCount,
                keys: KeyFigures(replica.state.cache.store, stamp: replica.cacheStamp(NodeClock.now()))
            )
        }
    }
}

extension KeyFigures {
    /// Nil: Redis has the keys.
    fileprivate init?(_ store: CacheStore, stamp: UInt64) {
        guard !store.isWrittenBack else { return nil }
        let remaining = Double(store.expirySum) - Double(store.expiringCount) * Double(stamp)
        self.init(count: UInt64(store.count), expiring: UInt64(store.expiringCount), life: max(0, remaining))
    }
}

/// Where the members' clients go, as each told when it was met.
final class MemberAddresses: Sendable {
    struct Known: Sendable {
        var client: String?
        var http: String?
        var isConnected: Bool
        var served: ServiceSet
    }

    private let table = Mutex<[NodeID: Known]>([:])

    func find(_ node: NodeID) -> Known? { table.withLock { $0[node] } }

    func note(_ node: NodeID, client: String, http: String, served: UInt8) {
        table.withLock {
            $0[node] = Known(
                client: client.isEmpty ? nil : client,
                http: http.isEmpty ? nil : http,
                isConnected: true,
                served: ServiceSet(rawValue: served)
            )
        }
    }

    func lost(_ node: NodeID) { table.withLock { $0[node]?.isConnected = false } }
}
