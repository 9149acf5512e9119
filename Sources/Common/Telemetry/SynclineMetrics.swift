// SPDX-License-Identifier: Apache-2.0

/// Every metric of the server, grouped by the part that updates it. Any thread may use it. It is a class, because
/// a struct would be copied whole to reach one of them.
package final class SynclineMetrics: Sendable {
    private let build = PulledMetric(
        "build_info",
        "The constant 1, with a label that names the version.",
        labels: [MetricLabel("version", SynclineVersion.current)]
    ) { 1 }
    package let raft = RaftMetrics()
    package let cluster = ClusterMetrics()
    package let wal = WriteAheadLogMetrics()
    package let damage = DamageMetrics()
    package let transport = TransportMetrics()
    package let frontEnds = FrontEndMetrics()
    package let tls: TLSMetrics
    package let locks = LockMetrics()
    package let queues = QueueMetrics()
    package let cache = CacheMetrics()
    package let scripts = ScriptMetrics()
    private let process = ProcessStatistics.metrics

    package init() { tls = TLSMetrics(frontEnds) }
}

/// Elections, replication and snapshots, over all shards of this node.
package struct RaftMetrics: Sendable {
    package let electionsStarted = Counter(
        "raft_elections_started_total",
        "The number of elections in which this node stood."
    )
    package let electionsWon = Counter("raft_elections_won_total", "The number of elections that this node won.")
    package let stepDowns = Counter(
        "raft_step_downs_total",
        "The number of times that this node stopped leading a shard."
    )
    package let term = Gauge("raft_term", "The highest Raft term of any shard on this node.")
    package let shards = Gauge("raft_shards", "The number of shards with a replica on this node.")
    package let leaders = Gauge("raft_leader_shards", "The number of shards that this node leads.")
    package let leaderless = Gauge("raft_leaderless_shards", "The number of shards on this node with no known leader.")
    package let proposals = Counter(
        "raft_proposals_total",
        "The number of commands that this node proposed as a leader."
    )
    package let proposalsRefused =
        Counter("raft_proposals_refused_total", "The number of proposals refused by a busy node or a non-leader.")
    package let committed = Counter("raft_committed_entries_total", "The number of entries committed and applied.")
    package let applyBatch = Histogram(
        "raft_apply_batch_entries",
        "The number of entries that a replica applied in one turn.",
        .sizes
    )
    package let commitTime = Histogram("raft_commit_seconds", "The time that a batch of proposals took to commit.")
    package let readRounds = Counter(
        "raft_reads_total",
        "The number of reads for which this node confirmed its leadership."
    )
    package let snapshotsTaken = Counter("raft_snapshots_taken_total", "The number of snapshots that this node wrote.")
    package let snapshotsInstalled =
        Counter("raft_snapshots_installed_total", "The number of snapshots that this node installed from a leader.")
    package let snapshotBytesSent =
        Counter("raft_snapshot_sent_bytes_total", "The bytes of snapshots that this node sent to followers.")
    package let transfers = Counter("raft_transfers_total", "The number of leadership transfers that this node began.")
    package let jointShards = Gauge("raft_joint_shards", "The number of shards led here that have two sets of voters.")
    package let learners = Gauge(
        "raft_learners",
        "The number of replicas that this node fills and that do not vote yet."
    )
    package let membershipChanges =
        Counter("raft_membership_changes_total", "The number of changes of a shard's members that this node applied.")
    package let halted = Gauge(
        "raft_halted_shards",
        "The number of replicas that stopped because their state is not trusted."
    )
}

/// The node's one write-ahead log.
package struct WriteAheadLogMetrics: Sendable {
    package let sync = Histogram("wal_fsync_seconds", "The duration of one write and fdatasync of the log.")
    package let bytes = Counter("wal_written_bytes_total", "The bytes written to the log.")
    package let batches = Counter("wal_batches_total", "The number of the log's group commits, of one fdatasync each.")
    package let records = Counter("wal_records_total", "The number of records written to the log.")
    package let batchRecords = Histogram("wal_batch_records", "The number of records in one group commit.", .sizes)
    package let segments = Gauge("wal_segments", "The number of the log's segment files.")
    package let segmentBytes = Gauge("wal_segment_bytes", "The size of the log's segment files.")
    package let queued = Gauge(
        "wal_queued_records",
        "The number of records that wait for the log's thread to sync them."
    )
}

/// Damage in snapshots and message bodies, and its repair.
package struct DamageMetrics: Sendable {
    package let found = Counter("damage_found_total", "The damaged blocks and files that this node has found.")
    package let repairs = Counter("damage_repairs_total", "The replicas that were repaired or replaced.")
    package let shards = Gauge("damaged_shards", "The shards whose damage is not repaired yet.")
    package let scrubBytes = Counter("scrub_read_bytes_total", "The bytes that the scrub has checked.")
    package let scrubPasses = Counter("scrub_passes_total", "The complete passes of the scrub.")
}

/// The links between the nodes.
package final class TransportMetrics: Sendable {
    package let bytes = traffic("bytes")
    package let frames = traffic("frames")
    package let messages = traffic("messages")
    package let connectedPeers = Gauge("transport_connected_peers", "The number of peers linked in both directions.")
    package let pendingBytes = Gauge("transport_pending_bytes", "The bytes for peers that wait for their socket.")
    package let dropped = LabelledCounters(
        "transport_dropped_messages_total",
        "The number of messages to peers that were not sent.",
        label: "cause",
        values: ["not_connected", "too_much_pending", "too_large"]
    )
    package let rejected =
        Counter("transport_rejected_links_total", "The number of peer links refused, or closed for a violation.")
    package let connectAttempts = Counter("transport_connect_attempts_total", "The number of attempts to dial a peer.")
    package let disconnects = Counter("transport_disconnects_total", "The number of times that this node lost a peer.")

    package init() {}

    private static func traffic(_ unit: String) -> (received: Counter, sent: Counter) {
        let (name, help) = ("transport_\(unit)_total", "The number of \(unit) exchanged with this node's peers.")
        let counters = ["in", "out"].map { Counter(name, help, labels: [MetricLabel("direction", $0)]) }
        return (counters[0], counters[1])
    }
}

/// The front ends.
package struct FrontEndMetrics: Sendable {
    package let respConnections = connections("resp")
    package let httpConnections = connections("http")
    package let accepted = Counter("gateway_accepted_connections_total", "The number of client connections accepted.")
    package let refusedConnections =
        Counter("gateway_refused_connections_total", "The number of client connections refused at the limit.")
    package let commands = LabelledCounters(
        "gateway_commands_total",
        "The number of commands of each family that this node answered.",
        label: "family",
        values: ["connection", "session", "lock", "semaphore", "election", "queue", "cache", "cluster", "server"]
    )
    package let httpRequests = LabelledCounters(
        "gateway_http_requests_total",
        "The number of HTTP requests to each group of routes.",
        label: "route",
        values: ["sessions", "locks", "queues", "cache", "cluster", "health", "metrics"]
    )
    package let errors = LabelledCounters(
        "gateway_errors_total",
        "The number of requests answered with each error code.",
        label: "code",
        values: [
            "BACKENDDOWN", "BUSY", "DEADLOCK", "ERR", "EXISTS", "FENCED", "FULL", "LIMIT", "NOAUTH", "NOCONSUMER",
            "NOCREDIT", "NOPROTO", "NOQUEUE", "NOSESSION", "NOTHELD", "OOM", "PAUSED", "REENTRY", "STALE", "TOOLARGE",
            "UNAVAILABLE", "UNKNOWN", "WRONGTYPE", "KEYMISSING", "BADSEAL", "WRONGPASS", "NOPERM", "LOADING",
            "NOTSERVED", "EXECABORT", "NOSCRIPT", "UNSUPPORTED",
        ]
    )
    package let access = LabelledCounters(
        "gateway_access_events_total",
        "The requests that passed without an optional token, had a wrong one, were refused or met a rate limit.",
        label: "event",
        values: ["anonymous", "failed_login", "refused", "throttled"]
    )
    /// The time from the request's last byte to the answer's first.
    package let requestTime = Histogram(
        "gateway_request_seconds",
        "The duration of a request that could not wait for a lock or a message."
    )
    package let slowRequests = Counter(
        "gateway_slow_requests_total",
        "The number of operations that took at least `slow-log-ms`."
    )

    private static func connections(_ name: String) -> Gauge {
        Gauge("gateway_connections", "The number of open client connections.", labels: [MetricLabel("protocol", name)])
    }
}

/// The lock service, over the shards that this node leads or the clients that it has.
package struct LockMetrics: Sendable {
    package let grants = Counter("lock_grants_total", "The number of locks, permits and elections granted.")
    package let releases = Counter("lock_releases_total", "The number of holds released or taken back.")
    package let waits = Counter("lock_waits_total", "The number of requests that joined a wait queue.")
    package let waitTimeouts = Counter(
        "lock_wait_timeouts_total",
        "The number of waits of this node's clients that ran out of time."
    )
    package let deadlocks = Counter("lock_deadlocks_total", "The number of deadlocks found and broken.")
    package let breaks = Counter("lock_breaks_total", "The number of locks that operators released by force.")
    package let sessionsOpened = Counter("sessions_opened_total", "The number of sessions opened.")
    package let sessionsClosed = Counter("sessions_closed_total", "The number of sessions closed by their clients.")
    package let sessionsExpired = Counter("sessions_expired_total", "The number of sessions that expired.")
    package let renewals = Counter(
        "sessions_renewals_total",
        "The number of renewals that this node's clients asked for."
    )
    package let sessions = Gauge("sessions", "The number of live sessions in the shards led here.")
    package let objects = Gauge("lock_objects", "The number of locks, semaphores and elections in the shards led here.")
    package let waiters = Gauge("lock_waiters", "The number of lock requests that wait in the shards led here.")
    package let waitTime = Histogram(
        "lock_wait_seconds",
        "The time until a client of this node that was willing to wait got its lock.",
        .waits
    )
}
