// SPDX-License-Identifier: Apache-2.0
import SynclineCommandSupport

/// What `GET /v1/cluster` answers.
struct ClusterView: Codable, Sendable {
    struct Member: Codable, Sendable {
        var name: String
        var address: String
        var clientAddress: String?
        var httpAddress: String?
        var isSelf: Bool
        var isConnected: Bool
        /// The services that the member offers. Nil if the member was never met.
        var serve: [String]?
        var membership: String
        var level: UInt64?
        var weight: Double
        var copies: Int
        var zone: String?
        var roundTripMilliseconds: UInt64?

        enum CodingKeys: String, CodingKey {
            case name, address, serve, membership, level, weight, copies, zone
            case clientAddress = "client_address"
            case httpAddress = "http_address"
            case isSelf = "self"
            case isConnected = "connected"
            case roundTripMilliseconds = "round_trip_ms"
        }
    }

    struct Move: Codable, Sendable {
        var shard, percent: Int
        var arriving, leaving: [String]
        var waitsFor: String

        enum CodingKeys: String, CodingKey {
            case shard, percent, arriving, leaving
            case waitsFor = "waits_for"
        }
    }

    struct ZoneRisk: Codable, Sendable {
        var zone: String
        var shards: [Int]
    }

    struct Settings: Codable, Sendable {
        var moves: Bool
        var replicas, movesIn, movesOut, moveBytes, replaceAfter, keyShards: UInt64

        enum CodingKeys: String, CodingKey {
            case moves, replicas
            case movesIn = "moves_in"
            case movesOut = "moves_out"
            case moveBytes = "move_bytes"
            case replaceAfter = "replace_after_ms"
            case keyShards = "key_shards"
        }
    }

    struct Formats: Codable, Sendable {
        var level: UInt64
        var ruleSet, peerVersion: Int

        enum CodingKeys: String, CodingKey {
            case level
            case ruleSet = "rule_set"
            case peerVersion = "peer_version"
        }
    }

    var clusterID: String
    var node: String
    var isReady: Bool
    var notReady: [String]
    var shards: Int
    var nodes: [Member]
    var version: String
    var formats: Formats
    var mapVersion, level: UInt64
    var missingCopies: Int
    var settings: Settings
    var moves: [Move]
    var slots: [SlotView]
    var warnings: [String]
    var zoneRisks: [ZoneRisk]

    enum CodingKeys: String, CodingKey {
        case node, shards, nodes, version, formats, level, settings, moves, slots, warnings
        case mapVersion = "map_version"
        case missingCopies = "missing_copies"
        case zoneRisks = "zone_risks"
        case clusterID = "cluster_id"
        case isReady = "ready"
        case notReady = "not_ready"
    }
}

/// One row of `GET /v1/cluster/shards`, as the node that was asked sees it.
struct ShardView: Codable, Sendable {
    var shard: Int
    var role: String
    var term: UInt64
    var leader: String?
    var replicas: [String]
    var commitIndex: UInt64
    var appliedIndex: UInt64
    var lastIndex: UInt64
    var durableIndex: UInt64
    var sessions: Int
    var objects: Int
    var holders, leaving, learners: [String]
    var settled: Bool

    enum CodingKeys: String, CodingKey {
        case shard, role, term, leader, replicas, sessions, objects, holders, leaving, learners, settled
        case commitIndex = "commit_index"
        case appliedIndex = "applied_index"
        case lastIndex = "last_index"
        case durableIndex = "durable_index"
    }
}

struct ShardsView: Codable, Sendable {
    var shards: [ShardView]
}

/// What `POST /v1/cluster/transfer` answers: the shards whose leadership is being handed over.
struct TransferView: Codable, Sendable {
    var shards: [Int]
}

/// A change of the cluster answers with the version of the map that has it.
struct ChangeView: Codable, SnakeCaseReport {
    var mapVersion: UInt64
}

/// The answer to `GET /v1/cluster/upgrade`.
struct UpgradeView: Codable, SnakeCaseReport {
    struct Node: Codable, Sendable {
        var name: String
        var version: String?
        var level: UInt64?
    }

    var level, newestLevel: UInt64
    var waitsFor: String?
    var nodes: [Node]
}
