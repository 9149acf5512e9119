// SPDX-License-Identifier: Apache-2.0
import SynclineCommandSupport

/// A frame has the figures of one interval. Rates are per second, and they are nil until two samples exist.
struct TopFrame: SnakeCaseReport {
    struct NodeRow: Encodable, Sendable {
        var name: String
        var state: String
        var leads: Int?
        var connections, cpuShare, memoryBytes: Double?
        var requestRate, errorRate, grantRate, publishRate, ackRate: Double?
        var p50Seconds, p99Seconds, syncSeconds: Double?
        var cacheReadRate, cacheHitShare, cacheWriteRate, cacheEvictionRate: Double?
        var cacheLines, cacheBytes, cacheLimitBytes: Double?
    }

    /// An entry of `GET /v1/queues`, to which the rates are added.
    struct QueueRow: Codable, Sendable {
        var name: String
        var ready, inFlight, dead, publishedTotal, ackedTotal: UInt64
        var oldestReadyMs: UInt64?
        var publishRate, ackRate: Double?

        var traffic: Double { (publishRate ?? 0) + (ackRate ?? 0) }
    }

    /// An entry of `GET /v1/locks`.
    struct LockRow: Codable, Sendable {
        struct Party: Codable, Sendable {
            var session, label: String
            var ageMs: UInt64
        }

        var name: String
        var holderCount, waiterCount: Int
        var holders, waiters: [Party]

        var longestWait: UInt64 { waiters.map(\.ageMs).max() ?? 0 }
    }

    var timeMs: Int64
    var nodes: [NodeRow] = []
    /// The lists are nil if they could not be read, and a note then says why.
    var queues: [QueueRow]?
    var locks: [LockRow]?
    var keys: TopKeyTables?
    var notes: [String] = []
}

extension TopFrame.NodeRow {
    init(_ node: NodeSample, earlier: ClusterSurvey?) {
        let membership = node.member(node.name)?.membership ?? "active"
        let readiness = node.status.ready ? "ready" : "not ready"
        self.init(name: node.name, state: membership == "active" ? readiness : membership)
        leads = node.status.shards.count { $0.role == "leader" }
        connections = node.metrics.sum("gateway_connections")
        memoryBytes = node.metrics["process_resident_memory_bytes"]
        cacheLines = node.metrics.sum("cache_lines")
        cacheBytes = node.metrics["cache_bytes"]
        cacheLimitBytes = node.metrics["cache_limit_bytes"]
        guard let (growth, seconds) = node.growth(since: earlier) else { return }
        func rate(_ name: String) -> Double { (growth[name] ?? growth.sum(name)) / seconds }
        cpuShare = rate("process_cpu_seconds_total")
        requestRate = rate("gateway_commands_total")
        errorRate = rate("gateway_errors_total")
        grantRate = rate("lock_grants_total")
        publishRate = rate("queue_published_messages_total")
        ackRate = rate("queue_acked_messages_total")
        p50Seconds = growth.quantile(0.5, of: "gateway_request_seconds")
        p99Seconds = growth.quantile(0.99, of: "gateway_request_seconds")
        syncSeconds = growth.quantile(0.99, of: "wal_fsync_seconds")
        let reads = rate("cache_hits_total") + rate("cache_misses_total")
        cacheReadRate = reads
        cacheHitShare = reads > 0 ? rate("cache_hits_total") / reads : nil
        cacheWriteRate = rate("cache_writes_total")
        cacheEvictionRate = rate("cache_evictions_total")
    }
}
