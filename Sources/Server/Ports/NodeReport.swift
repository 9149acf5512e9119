// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A node tells its peers this about itself. A later version may append fields, which an older one does not read.
package struct NodeReport: Sendable, FieldList {
    /// The values travel in this order, so further cases go to the end.
    package enum Figure: String, Sendable, CaseIterable {
        case uptime = "uptime_ms"
        case residentBytes = "resident_bytes"
        case processorTime = "cpu_ms"
        case connections
        case requests = "requests_total"
        case errors = "errors_total"
        case sessions, locks, waiters
        case grants = "grants_total"
        case messages
        case published = "published_total"
        case acked = "acked_total"
        case hits = "cache_hits_total"
        case misses = "cache_misses_total"
        case writes = "cache_writes_total"
        case evictions = "cache_evictions_total"
        case invalidations = "cache_invalidations_total"
        case cacheBytes = "cache_bytes"
        case cacheLimit = "cache_limit_bytes"
        case modified = "cache_modified"
        case exclusive = "cache_exclusive"
        case shared = "cache_shared"
        case invalid = "cache_invalid"
        case damage = "damage_found_total"
        case damagedShards = "damaged_shards"
        case storeMemory = "memory_store_bytes"
        case copiesMemory = "memory_copies_bytes"
        case logMemory = "memory_log_bytes"
        case queuesMemory = "memory_queues_bytes"
        case locksMemory = "memory_locks_bytes"
        case connectionsMemory = "memory_connections_bytes"
        case requestsMemory = "memory_requests_bytes"
        case otherMemory = "memory_other_bytes"
        case memoryLimit = "memory_limit_bytes"
        case storeBytes = "store_bytes"
        case storeLimit = "store_limit_bytes"
        case storeFull = "store_full_percent"
        case stringKeys = "string_keys", stringBytes = "string_bytes"
        case hashKeys = "hash_keys", hashBytes = "hash_bytes"
        case setKeys = "set_keys", setBytes = "set_bytes"
        case zsetKeys = "zset_keys", zsetBytes = "zset_bytes"
        case listKeys = "list_keys", listBytes = "list_bytes"
        case streamKeys = "stream_keys", streamBytes = "stream_bytes"
        case waitingClients = "waiting_clients"
        case channelMessages = "channel_published_total"
    }

    package static let vacant = NodeReport()

    package var version = ""
    package var isDrained = false
    package var problems: [String] = []
    package var figures: [UInt64] = []
    package var replicas: [ReplicaReport] = []

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&version)
        try coder.field(&isDrained)
        try coder.field(&problems)
        try coder.field(&figures)
        try coder.field(&replicas)
    }
}

package struct ReplicaReport: Sendable, FieldList {
    package static let vacant = ReplicaReport()

    package var shard = ShardID.system
    package var term: UInt64 = 0
    package var leader: String?
    package var role = ""
    package var appliedIndex: UInt64 = 0

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&shard)
        try coder.field(&term)
        try coder.field(&leader)
        try coder.field(&role)
        try coder.field(&appliedIndex)
    }
}

extension ReplicaReport {
    package init(_ own: ShardStatus) {
        self.init(shard: own.shard, term: own.term, leader: own.leader, role: own.role, appliedIndex: own.appliedIndex)
    }
}
