// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore

/// The node's cache: its lines, and the homes of the shards that it leads.
package struct CacheMetrics: Sendable {
    package let figures = lines + states + coherence + journal + backingStore
    package let fillTime = Histogram("cache_fill_seconds", "The time taken to answer a miss.")
    package let writeTime = Histogram("cache_write_seconds", "The duration of a write through the shard leader.")
    package let journalSyncTime =
        Histogram("cache_journal_sync_seconds", "The duration of a journal write and its sync.")
    package let storeTime =
        Histogram("cache_memory_write_seconds", "The time that a write to Redis took to succeed or fail.")
    package let epochTime =
        Histogram("cache_reign_seconds", "The time from a shard leader's election until it served the cache.")
    package let fetchTime =
        Histogram("cache_memory_fetch_seconds", "The time that a read from Redis took to succeed or fail.")
    package let losses = Counter(
        "cache_memory_losses_total",
        "The number of times that a shard found Redis emptied or restarted."
    )
    package let connected = Gauge(
        "cache_memory_connected",
        "Whether every shard has a connected Redis server (1 or 0)."
    )
    package let transactions = transactionFigures
    package let preparedTransactions =
        Gauge(
            "cache_commits_prepared",
            "The number of transactions that keep keys in shards led here until their outcome is known."
        )
    package let sealing = EncryptionMetrics()
    package let collections = CollectionMetrics()

    private static var lines: [Figure<CacheStatistics>] {
        [
            Figure("cache_hits_total", "The number of reads that this node answered from its cached copies.") {
                $0.hits
            },
            Figure("cache_misses_total", "The number of reads that went to the shard leader.") { $0.misses },
            Figure("cache_writes_total", "The number of writes by this node's clients.") { $0.writes },
            Figure(
                "cache_owned_writes_total",
                "The number of writes that went to this node's cached copy, not the log."
            ) {
                $0.ownedWrites
            },
            Figure("cache_stale_reads_total", "The number of reads that got an old copy, marked as stale.") {
                $0.staleReads
            },
            Figure("cache_evictions_total", "The number of cached copies evicted to make room.") { $0.evictions },
            Figure("cache_expirations_total", "The number of keys removed because they expired.") { $0.expirations },
            Figure("cache_evicted_keys_total", "The number of keys evicted from the store.") { $0.evictedKeys },
            Figure("cache_policy_conflicts", "The number of led shards whose nodes differ in the store's settings.") {
                $0.disputedShards
            },
            Figure("cache_fills_total", "The number of cached copies filled after a miss.") { $0.fills },
            Figure("cache_write_backs_total", "The number of values written back to the log.") { $0.writeBacks },
            Figure("cache_bytes", "The memory that the cached copies take, including their overhead.") { $0.bytes },
            Figure("cache_limit_bytes", "The memory that the cached copies may take.") { $0.limitBytes },
            Figure("cache_dirty_lines", "The number of cached copies with values not yet in the log.") {
                $0.dirtyLines
            },
            Figure("cache_dirty_bytes", "The memory of the cached copies that wait for write-back.") { $0.dirtyBytes },
            Figure("cache_dirty_age_seconds", "The age of the oldest value not yet in the log.") {
                $0.dirtyAge / 1_000
            },
        ]
    }

    private static var states: [Figure<CacheStatistics>] {
        let names = ["I", "S", "E", "M"]
        let held = names.indices.map { state -> Figure<CacheStatistics> in
            let labels = [MetricLabel("state", names[state])]
            return Figure("cache_lines", "The number of cached copies in each state.", labels: labels) {
                $0.lines[state]
            }
        }
        let changes = (0..<16).map { index -> Figure<CacheStatistics> in
            let labels = [MetricLabel("from", names[index / 4]), MetricLabel("to", names[index % 4])]
            let help = "The number of times that cached copies changed from one state to another."
            return Figure("cache_transitions_total", help, labels: labels) { $0.transitions[index] }
        }
        return held + changes
    }

    private static var coherence: [Figure<CacheStatistics>] {
        [
            Figure(
                "cache_recalls_total",
                "The number of times that shard leaders here asked an owner for its cached copy."
            ) {
                $0.recalls
            },
            Figure("cache_invalidations_sent_total", "The number of invalidations that shard leaders here sent.") {
                $0.invalidationsSent
            },
            Figure("cache_invalidations_received_total", "The number of invalidations that this node received.") {
                $0.invalidationsReceived
            },
            Figure(
                "cache_invalidations_acknowledged_total",
                "The number of acknowledgements that shard leaders here received."
            ) {
                $0.invalidationsAcknowledged
            },
            Figure("cache_invalidations_expired_total", "The number of acknowledgements replaced by an expired lease.")
            {
                $0.invalidationsExpired
            },
            Figure(
                "cache_stale_messages_total",
                "The number of messages that were overtaken or from an old epoch or incarnation."
            ) { $0.staleMessages },
            Figure(
                "cache_synchronisations_total",
                "The number of times that this node synchronised with a shard leader."
            ) {
                $0.synchronisations
            },
            Figure(
                "cache_lease_losses_total",
                "The number of times that this node lost its lease and all cached copies."
            ) {
                $0.leaseLosses
            },
        ]
    }

    /// The figures of transactions, which include scripts that write and commands over several keys.
    private static var transactionFigures: [Figure<TransactionStatistics>] {
        [
            Figure("cache_commits_total", "The number of transactions that this node carried out.") { $0.committed },
            Figure("cache_commit_conflicts_total", "The number of transactions with a condition that did not hold.") {
                $0.conflicts
            },
            Figure("cache_commit_failures_total", "The number of transactions refused or not answered in time.") {
                $0.failures
            },
            Figure("cache_commit_prepares_total", "The number of attempts to commit that spanned several shards.") {
                $0.prepares
            },
            Figure(
                "cache_commit_ordered_total",
                "The number of times that contention made this node take keys in order."
            ) {
                $0.ordered
            },
        ]
    }

    /// The figures of the journal, which keeps writes of mode `local` on this node's disk until the log has them.
    private static var journal: [Figure<CacheStatistics>] {
        [
            Figure("cache_journal_records_total", "The number of local writes journalled.") { $0.journal.records },
            Figure("cache_journal_written_bytes_total", "The bytes written to the journal.") {
                $0.journal.writtenBytes
            },
            Figure(
                "cache_journal_restored_total",
                "The number of values from before a restart that the log took or already had."
            ) { $0.journal.restored },
            Figure(
                "cache_journal_superseded_total",
                "The number of values from before a restart that had been overwritten."
            ) {
                $0.journal.superseded
            },
            Figure("cache_journal_keys", "The number of journalled keys not yet in the log.") { $0.journal.keys },
            Figure("cache_journal_bytes", "The size of the journal's files.") { $0.journal.bytes },
        ]
    }

    /// The figures of Redis, which stay at 0 unless it is the backing store.
    private static var backingStore: [Figure<CacheStatistics>] {
        [
            Figure("cache_memory_writes_total", "The number of values and removals that Redis confirmed.") {
                $0.memory.writes
            },
            Figure(
                "cache_memory_write_failures_total",
                "The number of writes to Redis that failed and will be retried."
            ) {
                $0.memory.writeFailures
            },
            Figure("cache_memory_fetches_total", "The number of reads that went to Redis.") { $0.memory.fetches },
            Figure("cache_memory_fetch_failures_total", "The number of failed Redis reads.") {
                $0.memory.fetchFailures
            },
            Figure("cache_memory_dirty_keys", "The number of keys that wait to be written back to Redis.") {
                $0.memory.dirtyKeys
            },
            Figure("cache_memory_dirty_bytes", "The bytes that wait to be written to Redis.") { $0.memory.dirtyBytes },
            Figure("cache_memory_dirty_age_seconds", "The time that the oldest key has waited for Redis.") {
                $0.memory.dirtyAge / 1_000
            },
            Figure("cache_memory_quarantined_keys", "The number of keys that Redis keeps refusing.") {
                $0.memory.quarantinedKeys
            },
        ]
    }
}
