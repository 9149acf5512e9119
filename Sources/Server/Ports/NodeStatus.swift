// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
package import SynclinePlacementCore
package import SynclinePrimitives

package struct ShardStatus: Sendable, Equatable {
    package var shard: ShardID
    package var role: String
    package var term: UInt64
    package var leader: String?
    package var replicas: [String]
    package var firstIndex: UInt64
    package var lastIndex: UInt64
    package var durableIndex: UInt64
    package var commitIndex: UInt64
    package var appliedIndex: UInt64
    package var sessions: Int
    package var objects: Int
    /// The counts of the cache's keys, or nil where Redis has the keys.
    package var keys: [KeyFigures]?
    /// Whether transactions are prepared, whose clients may have been answered although their keys are not counted yet.
    package var areKeysChanging: Bool = false
    /// Whether the replica has lost data, and no leader has filled it yet.
    package var isUnfilled: Bool = false
    package private(set) var holders: [String] = []
    package private(set) var leaving: [String] = []
    package private(set) var learners: [String] = []
    package private(set) var isSettled = true

    package init(
        shard: ShardID,
        role: String,
        term: UInt64,
        leader: String?,
        replicas: [String],
        firstIndex: UInt64,
        lastIndex: UInt64,
        durableIndex: UInt64 = 0,
        commitIndex: UInt64,
        appliedIndex: UInt64,
        sessions: Int,
        objects: Int,
        keys: [KeyFigures]? = nil
    ) {
        self.shard = shard
        self.role = role
        self.term = term
        self.leader = leader
        self.replicas = replicas
        self.firstIndex = firstIndex
        self.lastIndex = lastIndex
        self.durableIndex = durableIndex
        self.commitIndex = commitIndex
        self.appliedIndex = appliedIndex
        self.sessions = sessions
        self.objects = objects
        self.keys = keys
    }

    package mutating func place(by map: ClusterMap, learners: [NodeID]) {
        let placed = map[shard]
        (holders, leaving, isSettled) = (map.names(placed.holders), map.names(placed.leaving), placed.isSettled)
        self.learners = map.names(learners)
    }
}

package struct MemberStatus: Sendable, Equatable {
    package var name: String
    /// Peers reach the node at this `host:port`.
    package var address: String
    /// Its client and HTTP addresses as it announced them; nil while it was never met.
    package var clientAddress: String?
    package var httpAddress: String?
    package var isSelf: Bool
    package var isConnected: Bool
    /// The services that the node offers, or nil while it was never met.
    package var served: ServiceSet?
    package var membership: ClusterNode.State = .active
    /// The feature level that the node's program understands, or nil while that is not known.
    package var level: UInt64?
    package var weight: Double = 1
    package var zone: String?
    /// The number of shards for which the map lists the node, as a holder or as leaving.
    package var copies: Int = 0
    /// The shortest of the last round trips to the node, or nil while they are not known.
    package var roundTripMilliseconds: UInt64?

    package init(
        name: String,
        address: String,
        clientAddress: String?,
        httpAddress: String?,
        isSelf: Bool,
        isConnected: Bool,
        served: ServiceSet? = nil
    ) {
        self.name = name
        self.address = address
        self.clientAddress = clientAddress
        self.httpAddress = httpAddress
        self.isSelf = isSelf
        self.isConnected = isConnected
        self.served = served
    }
}

/// One thing that a node must have before it is ready.
package struct ReadinessCheck: Sendable, Equatable {
    /// What is looked at: `shard 3`.
    package var name: String
    /// What is wrong with it, as the rest of a sentence that begins with the name: `has no leader`.
    package var failure: String?

    package init(name: String, failure: String?) {
        self.name = name
        self.failure = failure
    }
}

package struct NodeStatus: Sendable, Equatable {
    package var name: String
    package var version: String
    package var clusterID: String
    package var incarnation: UInt64
    package var uptimeMilliseconds: UInt64
    package var dataDirectory: String
    package var formats = ProgramFormats(level: 0, ruleSet: 0, peerVersion: 0)
    package var unixMilliseconds: Int64 = 0
    package var encryptedPrefixes: [String] = []
    package var cacheKeyIDs: [String] = []
    package var map: ClusterMap = .vacant
    package var members: [MemberStatus]
    package var shards: [ShardStatus]
    package var checks: [ReadinessCheck]
    package var auth = "off"
    package var accessVersion: UInt64?
    /// A sentence for each thing that the node lacks, so it is empty when the node is ready.
    package var notReady: [String] {
        checks.compactMap { check in check.failure.map { "\(check.name) \($0)" } }
    }

    package init(
        name: String,
        version: String,
        clusterID: String,
        incarnation: UInt64,
        uptimeMilliseconds: UInt64,
        dataDirectory: String,
        members: [MemberStatus],
        shards: [ShardStatus],
        checks: [ReadinessCheck]
    ) {
        self.name = name
        self.version = version
        self.clusterID = clusterID
        self.incarnation = incarnation
        self.uptimeMilliseconds = uptimeMilliseconds
        self.dataDirectory = dataDirectory
        self.members = members
        self.shards = shards
        self.checks = checks
    }
}

/// What a server says about itself to clients that ask.
package struct ServerIdentity: Sendable {
    package var nodeName: String
    /// Syncline's version.
    package var version: String
    /// The Redis version by which programs choose their commands. From 7.4 on they expect fields that expire.
    package static let redisVersion = "7.2.4"
    /// The version in the answer to HELLO. Below it, redis-py refuses to keep copies of keys.
    package static let protocolVersion = "7.4.0"

    package init(nodeName: String, version: String) {
        self.nodeName = nodeName
        self.version = version
    }
}
