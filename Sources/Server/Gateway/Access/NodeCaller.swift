// SPDX-License-Identifier: Apache-2.0
import AccessCore
import Primitives
import Secrets

/// A front end asks the node itself through this, from any thread.
struct NodeCaller: Sendable {
    private let administration: any NodeAdministration
    private let clearance: Clearance

    init(_ clearance: Clearance, _ administration: any NodeAdministration) {
        (self.clearance, self.administration) = (clearance, administration)
    }

    var mayRead: Bool { clearance.login.may(.node(.read)) }

    func backup(_ id: String, _ step: BackupStep) async throws(Problem) -> BackupProgress {
        try clearance.require(BackupOperations.demands, for: "backup")
        do {
            let progress = try await administration.backup(id, step)
            // Nothing can be read unless one of these steps has copied it.
            if step == .hold || step == .salvage { clearance.record("backup", BackupOperations.demands, nil) }
            return progress
        } catch {
            throw Problem(error)
        }
    }

    /// A caller that may not read the node's figures learns only whether the node is ready.
    func status() async -> NodeStatus {
        var status = await administration.status()
        (status.auth, status.accessVersion) = (clearance.gatekeeper.mode.rawValue, clearance.gatekeeper.version)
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

    func overview() async -> ClusterOverview { mayRead ? await administration.overview() : ClusterOverview() }

    func findLocks(containing text: String, limit: Int) async -> FoundLocks {
        await administration.findLocks(LockSearch(text: text, limit: limit, grants: clearance.login.grants))
    }

    func transferLeadership(shard: ShardID?, to target: String?) async throws(Problem) -> [ShardID] {
        try await administer("POST /v1/cluster/transfer") { () async throws(AdministrationError) in
            try await administration.transferLeadership(shard: shard, to: target)
        }
    }

    func drain(_ node: String, _ isDrained: Bool) async throws(Problem) -> [ShardID] {
        let name = "POST /v1/cluster/nodes/{node}/\(isDrained ? "drain" : "resume")"
        return try await administer(name, node: node) { () async throws(AdministrationError) in
            try await administration.drain(node, isDrained)
        }
    }

    func assignLeader(of shard: ShardID, to target: String) async throws(Problem) {
        try await administer("POST /v1/cluster/leaders", node: target) { () async throws(AdministrationError) in
            try await administration.assignLeader(of: shard, to: target)
        }
    }

    /// Checks the grant, and notes the outcome in the audit trail with the node that is concerned.
    private func administer<Result>(
        _ name: String,
        node: String? = nil,
        _ change: () async throws(AdministrationError) -> Result
    ) async throws(Problem) -> Result {
        let demand = node.map { Demand(.admin, .node, Array($0.utf8)) } ?? .node(.admin)
        try clearance.require([demand], for: name)
        var problem: Problem?
        defer { clearance.record(name, [demand], problem) }
        do {
            return try await change()
        } catch {
            problem = Problem(error)
            throw Problem(error)
        }
    }
}
