// SPDX-License-Identifier: Apache-2.0
package import SynclineAccessCore
package import SynclineCacheCore
package import SynclineLockCore
package import SynclinePlacementCore
package import SynclinePrimitives
package import SynclineReplica

/// A node does these things with the help of its peers, so that a client needs to reach only one node.
package protocol ClusterAdministration: Sendable {
    var clusterID: String { get }
    /// The newest map that the node knows.
    var map: ClusterMap { get }

    func members() -> [MemberStatus]
    /// Asks the nodes that may lead these shards. A shard whose leader is not known is left out.
    func leaders(of shards: [ShardID]) async -> [ShardID: ShardLead]
    /// Sends the command to the system shard's leader.
    func change(_ command: ClusterCommand) async -> Response
    /// Tells `sink` the old and the new map at each change, and returns what ends that.
    func watchMap(_ sink: @escaping @Sendable (ClusterMap, ClusterMap) -> Void) -> @Sendable () -> Void
    func overview() async -> ClusterOverview
    func findLocks(_ search: LockSearch) async -> FoundLocks
    func largestKeys() async -> (found: LargestKeys, silentNodes: [String])
    /// Puts a question of the services to all other members. `completion` is called once, on any thread.
    func askPeers(_ question: [UInt8], completion: @escaping @Sendable ([PeerAnswer]) -> Void)
    /// Does the same for an answer that has to be complete. It waits as long as a request may, and leaves out the
    /// members that have neither a lease nor a link.
    /// - Parameter names: The members to ask, or nil for all.
    func awaitPeers(
        _ question: [UInt8],
        among names: Set<String>?,
        completion: @escaping @Sendable ([PeerAnswer]) -> Void
    )
    /// Returns the shards that the node leads afterwards.
    func drain(_ node: String, _ isDrained: Bool) async throws(AdministrationError) -> [ShardID]
    func assignLeader(of shard: ShardID, to target: String) async throws(AdministrationError)
}

package struct PeerAnswer: Sendable {
    package let node: String
    /// It is empty if the node is gone, too old or too slow.
    package let payload: [UInt8]

    package init(node: String, payload: [UInt8]) {
        self.node = node
        self.payload = payload
    }
}

package struct ClusterOverview: Sendable {
    /// A node that did not answer has no report.
    package var nodes: [(member: MemberStatus, report: NodeReport?)] = []
    package var shards: [ShardOverview] = []
    package var growth = ClusterGrowth()
    /// The node that Sentinel names as the master.
    package var sentinelNode: String?

    package init() {}
}

package struct ShardOverview: Sendable {
    package let shard: ShardID
    package let position: UInt64
    package let replicas: [String]
    package let leader: String?

    package init(shard: ShardID, position: UInt64, replicas: [String], leader: String?) {
        (self.shard, self.position, self.replicas, self.leader) = (shard, position, replicas, leader)
    }
}

package struct LockSearch: Sendable, FieldList {
    package static let maxLocks = 2_000
    package static let vacant = LockSearch()

    package var text = ""
    package var limit = 0
    /// The caller's grants travel along, or locks that it may not read would use up the limit.
    package var grants: [Grant] = []

    package init(text: String = "", limit: Int = 0, grants: [Grant] = []) {
        (self.text, self.limit, self.grants) = (text, limit, grants)
    }

    package func matches(_ namespace: Name, _ name: Name) -> Bool {
        let permission = Permission.lock(.read, namespace, name)
        return grants.contains { $0.meets(permission) }
            && permission.name.indices.contains { permission.name[$0...].starts(with: text.utf8) }
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&text)
        try coder.number(&limit, limit: Self.maxLocks)
        try coder.field(&grants)
    }
}

package struct FoundLocks: Sendable, FieldList {
    package static let vacant = FoundLocks()

    package var locks: [ObjectView] = []
    package var isTruncated = false
    /// No leader answered for these shards.
    package var staleShards: [ShardID] = []

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&locks)
        try coder.field(&isTruncated)
        try coder.field(&staleShards)
    }
}

extension Permission {
    package static func lock(_ verb: Verb, _ namespace: Name, _ name: Name = "", _ extent: Extent = .exact)
        -> Permission
    {
        Permission(verb, .lock, Array("\(namespace.text)/\(name.text)".utf8), extent)
    }
}
