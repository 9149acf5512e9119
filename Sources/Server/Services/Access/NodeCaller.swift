// SPDX-License-Identifier: Apache-2.0
import Logging
import SynclineAccessCore
package import SynclinePlacementCore
package import SynclinePorts
package import SynclinePrimitives
import SynclineReplica
import SynclineSecrets

/// The way in which a front end asks the node itself, from any thread.
package struct NodeCaller: Sendable {
    private let administration: any NodeAdministration
    private let accessContext: AccessContext
    package let activity: ActivityCaller

    init(_ accessContext: AccessContext, _ administration: any NodeAdministration, activity: NodeActivity) {
        (self.accessContext, self.administration) = (accessContext, administration)
        self.activity = ActivityCaller(accessContext: accessContext, administration: administration, activity: activity)
    }

    package var mayRead: Bool { accessContext.login.may(.node(.read)) }

    package var stall: Interval { administration.stall }

    package func backup(_ id: String, _ step: BackupStep) async throws(Problem) -> BackupProgress {
        try accessContext.require(BackupStep.permissions, for: "backup")
        let progress: BackupProgress
        do { progress = try await administration.backup(id, step) } catch { throw Problem(error) }
        if case .read = step, progress.hasDatabases {
            try accessContext.require([Permission(.read, .cache, [], .every, database: nil)], for: "backup")
        }
        // Nothing can be read unless one of these steps has copied it.
        if step == .hold || step == .salvage { accessContext.record("backup", BackupStep.permissions, nil) }
        return progress
    }

    /// A caller that may not read the node's figures learns only whether the node is ready.
    package func status() async -> NodeStatus {
        var status = await administration.status()
        (status.auth, status.accessVersion) = (
            accessContext.authenticator.mode.rawValue, accessContext.authenticator.version
        )
        if mayRead { return status }
        return NodeStatus(
            name: "",
            version: "",
            clusterID: "",
            incarnation: 0,
            uptimeMilliseconds: 0,
            dataDirectory: "",
            members: [],
            shards: [],
            checks: status.notReady.isEmpty ? [] : [ReadinessCheck(name: "node", failure: "is not ready")]
        )
    }

    package func probe() async -> [ShardProbe] { mayRead ? await administration.probe() : [] }

    package func overview() async -> ClusterOverview {
        guard mayRead else { return ClusterOverview() }
        async let growth = growth(status())
        var overview = await administration.overview()
        overview.growth = await growth
        return overview
    }

    package func findLocks(containing text: String, limit: Int) async -> FoundLocks {
        await administration.findLocks(LockSearch(text: text, limit: limit, grants: accessContext.login.grants))
    }

    package func transferLeadership(shard: ShardID?, to target: String?) async throws(Problem) -> [ShardID] {
        try await administer("POST /v1/cluster/transfer") { () async throws(AdministrationError) in
            try await administration.transferLeadership(shard: shard, to: target)
        }
    }

    package func drain(_ node: String, _ isDrained: Bool) async throws(Problem) -> [ShardID] {
        let name = "POST /v1/cluster/nodes/{node}/\(isDrained ? "drain" : "resume")"
        return try await administer(name, node: node) { () async throws(AdministrationError) in
            try await administration.drain(node, isDrained)
        }
    }

    package func assignLeader(of shard: ShardID, to target: String) async throws(Problem) {
        try await administer("POST /v1/cluster/leaders", node: target) { () async throws(AdministrationError) in
            try await administration.assignLeader(of: shard, to: target)
        }
    }

    /// Checks the grant, and notes the outcome in the audit trail with the node that is concerned.
    private func administer<Result>(
        _ name: String,
        node: String? = nil,
        _ details: Logger.Metadata = [:],
        _ change: () async throws(AdministrationError) -> Result
    ) async throws(Problem) -> Result {
        let permission = node.map { Permission(.admin, .node, Array($0.utf8)) } ?? .node(.admin)
        try accessContext.require([permission], for: name)
        var problem: Problem?
        defer { accessContext.record(name, [permission], problem, details) }
        do {
            return try await change()
        } catch {
            problem = Problem(error)
            throw Problem(error)
        }
    }
}

// MARK: Members and moves

extension NodeCaller {
    /// Returns the version of the map that has the change.
    package func change(_ change: ClusterChange) async throws(Problem) -> UInt64 {
        let (route, node, details) = change.audited
        return try await administer(route, node: node, details) { () async throws(AdministrationError) -> UInt64 in
            let map = administration.map
            guard let command = try change.command(by: map) else { return map.version }
            let response = await administration.change(command)
            guard case .cluster(.done(let version)) = response else { throw .notChanged(response) }
            return version
        }
    }

    /// Returns the version of the map that has the choice, or nil if the cluster cannot keep one yet.
    package func choose(_ kinds: KeyEventKinds) async throws(Problem) -> UInt64? {
        try accessContext.require([.wholeCache], for: "CONFIG SET")
        guard administration.map.isUpgraded else { return nil }
        let response = await administration.change(.chooseKeyEvents(kinds.rawValue))
        guard case .cluster(.done(let version)) = response else {
            throw Problem(AdministrationError.notChanged(response))
        }
        accessContext.record("CONFIG SET", [.wholeCache], nil)
        return version
    }

    /// Whether some member may still run 0.14.0.
    package var isUpgrading: Bool { administration.map.isAtPreviousLevel }

    package func growth(_ status: NodeStatus) async -> ClusterGrowth {
        let silent = Set(status.members.filter { !$0.isSelf && !$0.isConnected }.map(\.name))
        let leads = await administration.leaders(of: status.map.busyShards)
        return ClusterGrowth(status.map, silent: silent, leads: leads)
    }

    /// Returns the shards that have a replica on this node, or all of them.
    package func shards(all: Bool) async -> [ShardStatus] {
        let status = await status()
        guard all else { return status.shards }
        let own = Set(status.shards.map(\.shard))
        let others = status.map.shardIDs.filter { !own.contains($0) }
        let leads = await administration.leaders(of: others)
        let rows = others.map { ShardStatus(elsewhere: $0, status.map, leads[$0]) }
        return (status.shards + rows).sorted { $0.shard < $1.shard }
    }

    package func upgrade() async -> UpgradeState {
        UpgradeState(level: administration.map.level, mayRead ? await administration.overview() : ClusterOverview())
    }

    /// A caller that may not read the node's figures learns only whether this node stays.
    package func roster() -> Roster {
        let members = administration.members()
        let state = members.first(where: \.isSelf)?.membership ?? .down
        guard mayRead else { return Roster(clusterID: nil, state: state, nodes: []) }
        return Roster(clusterID: administration.clusterID, state: state, nodes: members)
    }

    /// Returns the members that are not down. This needs no grant, because every client must be able to fail over.
    package func sentinels() -> [MemberStatus] { administration.members().filter { $0.membership != .down } }

    /// Streams the old and the new map of each change. The stream ends if more than `bound` wait.
    package func maps(bound: Int) -> AsyncStream<(old: ClusterMap, new: ClusterMap)>? {
        guard mayRead else { return nil }
        return AsyncStream(bufferingPolicy: .bufferingOldest(bound)) { continuation in
            let stop = administration.watchMap { old, new in
                if case .dropped = continuation.yield((old, new)) { continuation.finish() }
            }
            continuation.onTermination = { _ in stop() }
        }
    }
}

extension ShardStatus {
    fileprivate init(elsewhere shard: ShardID, _ map: ClusterMap, _ lead: ShardLead?) {
        self.init(
            shard: shard,
            role: "none",
            term: lead?.term ?? 0,
            leader: lead.flatMap { map.name(of: $0.leader) },
            replicas: map.names(map[shard].voters),
            firstIndex: 0,
            lastIndex: 0,
            commitIndex: 0,
            appliedIndex: 0,
            sessions: 0,
            objects: 0
        )
        place(by: map, learners: lead?.move?.learner.map { [$0] } ?? [])
    }
}

/// The answer to `NODES`, with which a client can follow the members.
package struct Roster: Sendable {
    package let clusterID: String?
    /// The state of the node that answers.
    package let state: ClusterNode.State
    package let nodes: [MemberStatus]
}

/// The node's administration, which only a `NodeCaller` can use.
package struct NodeRequests: Sendable {
    private let administration: any NodeAdministration
    package let activity: NodeActivity

    package init(_ administration: any NodeAdministration, activity: NodeActivity = NodeActivity()) {
        self.administration = administration
        self.activity = activity
    }

    package var isUpgraded: Bool { administration.map.isUpgraded }

    package func caller(_ accessContext: AccessContext) -> NodeCaller {
        NodeCaller(accessContext, administration, activity: activity)
    }
}
