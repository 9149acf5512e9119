// SPDX-License-Identifier: Apache-2.0
/// Classic bugs that a test build can plant, each with the scenario in which it shows and the checker that has to
/// see it.
package struct PlantedBug: Sendable {
    package let name: String
    package let scenario: String
    package let checker: CheckerName
    /// Seeds within which it has to be found.
    package let seeds: Int
    /// The seed at which the search begins, because it has found the bug before.
    package var knownSeed = 1
    /// The bug breaks the rules of these checkers too, and one of them may be the first to see it.
    package var others: [CheckerName] = []

    package static let all: [PlantedBug] = ofCluster + ofAnswers

    private static let ofCluster: [PlantedBug] = [
        PlantedBug(name: "vote-before-persist", scenario: "crashes", checker: .durableVote, seeds: 20),
        PlantedBug(name: "commit-old-term-by-counting", scenario: "figure-8", checker: .leaderCompleteness, seeds: 100),
        PlantedBug(name: "ack-before-fsync", scenario: "crashes", checker: .durability, seeds: 20),
        PlantedBug(name: "stale-read-index-retry", scenario: "stale-read", checker: .linearizableReads, seeds: 200),
        PlantedBug(name: "grant-without-session-check", scenario: "sessions", checker: .sessionRules, seeds: 50),
        PlantedBug(name: "expiry-from-deposed-leader", scenario: "deposed-expiry", checker: .sessionRules, seeds: 200),
        PlantedBug(name: "token-not-rising", scenario: "calm", checker: .tokenOrder, seeds: 20),
        PlantedBug(name: "stale-receipt-accepted", scenario: "queues", checker: .queueReceipts, seeds: 20),
        PlantedBug(name: "nack-frees-key", scenario: "queues", checker: .queueOrder, seeds: 20, knownSeed: 2),
        PlantedBug(name: "dedup-not-in-snapshot", scenario: "queue-snapshots", checker: .replicaDigest, seeds: 50),
        PlantedBug(name: "retention-not-in-snapshot", scenario: "queue-snapshots", checker: .replicaDigest, seeds: 100),
        PlantedBug(name: "batch-returns-reversed", scenario: "sqs", checker: .queueOrder, seeds: 100, knownSeed: 101),
        PlantedBug(name: "task-passes-flight", scenario: "sqs", checker: .queueOrder, seeds: 100, knownSeed: 4),
        PlantedBug(name: "delay-overtaken", scenario: "sqs", checker: .queueOrder, seeds: 100),
        PlantedBug(name: "scope-forgets-ids", scenario: "sqs", checker: .queueDedup, seeds: 100),
        PlantedBug(name: "unknown-lane-made", scenario: "sqs", checker: .queueReach, seeds: 100),
        PlantedBug(name: "letters-stranded", scenario: "sqs", checker: .queueReach, seeds: 100, knownSeed: 11),
        PlantedBug(name: "attempt-ignored", scenario: "sqs", checker: .queueDelivery, seeds: 100),
        PlantedBug(name: "failure-keeps-place", scenario: "sqs", checker: .queueOrder, seeds: 20),
        PlantedBug(name: "retry-waits-for-backlog", scenario: "sqs", checker: .queueOrder, seeds: 20),
        PlantedBug(name: "retries-starve-backlog", scenario: "sqs", checker: .queueOrder, seeds: 20),
        PlantedBug(name: "earlier-receipt-refused", scenario: "sqs", checker: .queueReceipts, seeds: 20, knownSeed: 10),
        PlantedBug(name: "cancel-keeps-id", scenario: "queues", checker: .queueDedup, seeds: 100, knownSeed: 2),
        PlantedBug(name: "purge-keeps-ids", scenario: "queues", checker: .queueDedup, seeds: 100, knownSeed: 2),
        PlantedBug(name: "batch-passes-flight", scenario: "sqs", checker: .queueOrder, seeds: 20),
        PlantedBug(
            name: "neighbours-die",
            scenario: "crashing-workers",
            checker: .queueDelivery,
            seeds: 20,
            knownSeed: 30,
            others: [.queueAccounting, .queueOrder, .queueRules]
        ),
        PlantedBug(
            name: "suspect-has-company",
            scenario: "crashing-workers",
            checker: .queueRules,
            seeds: 40,
            knownSeed: 10
        ),
        PlantedBug(name: "consumer-end-forgets", scenario: "queue-consumers", checker: .queueRules, seeds: 20),
        PlantedBug(name: "bodies-of-delayed", scenario: "queue-snapshots", checker: .queueBodies, seeds: 20),
        PlantedBug(name: "extend-ignored", scenario: "queues", checker: .queueLease, seeds: 50),
        PlantedBug(name: "priority-inverted", scenario: "queues", checker: .queueOrder, seeds: 50),
        PlantedBug(
            name: "transfer-repeated",
            scenario: "dead-letters",
            checker: .queueTransfer,
            seeds: 60,
            knownSeed: 27
        ),
        PlantedBug(name: "refused-letters-removed", scenario: "dead-letters", checker: .queueAccounting, seeds: 12),
        PlantedBug(
            name: "hold-after-redelivery",
            scenario: "dead-letters",
            checker: .queueReceipts,
            seeds: 12,
            knownSeed: 6
        ),
        PlantedBug(name: "first-outcomes-for-all", scenario: "queues", checker: .replies, seeds: 20, knownSeed: 2),
        PlantedBug(name: "no-synchronisation", scenario: "cache-homes", checker: .cacheLines, seeds: 10),
        PlantedBug(name: "no-acknowledgements", scenario: "cache-homes", checker: .cacheLines, seeds: 10),
        PlantedBug(name: "hit-without-lease", scenario: "cache-homes", checker: .cacheLines, seeds: 20, knownSeed: 7),
        PlantedBug(name: "any-epoch", scenario: "cache-homes", checker: .cacheLines, seeds: 60, knownSeed: 18),
        PlantedBug(name: "keep-lines", scenario: "cache-homes", checker: .cacheLines, seeds: 10),
        PlantedBug(name: "keep-line-in-put", scenario: "cache-homes", checker: .cacheLines, seeds: 20),
        PlantedBug(
            name: "hints-without-number",
            scenario: "cache-homes",
            checker: .cacheLines,
            seeds: 30,
            knownSeed: 24
        ),
        PlantedBug(
            name: "join-after-invalidation",
            scenario: "cache",
            checker: .cacheHistory,
            seeds: 200,
            knownSeed: 16
        ),
        PlantedBug(name: "install-below-floor", scenario: "cache", checker: .cacheLines, seeds: 60, knownSeed: 16),
        PlantedBug(name: "keep-older-line", scenario: "cache", checker: .cacheLines, seeds: 60, knownSeed: 69),
        PlantedBug(name: "remove-before-expiry", scenario: "cache-homes", checker: .cacheLines, seeds: 40),
        PlantedBug(name: "short-lease-counted-long", scenario: "short-leases", checker: .cacheLines, seeds: 40),
        PlantedBug(
            name: "long-lease-ends-early",
            scenario: "short-leases",
            checker: .cacheLines,
            seeds: 40,
            knownSeed: 5
        ),
        PlantedBug(name: "drop-sent-data", scenario: "cache-volatile", checker: .cacheLines, seeds: 80, knownSeed: 96),
        PlantedBug(name: "one-answer-for-all", scenario: "cache-together", checker: .cacheHistory, seeds: 5),
        PlantedBug(
            name: "answer-before-acknowledgements",
            scenario: "cache",
            checker: .cacheLines,
            seeds: 60,
            knownSeed: 9
        ),
        PlantedBug(name: "forgotten-verdicts", scenario: "cache", checker: .cacheHistory, seeds: 120, knownSeed: 73),
        PlantedBug(name: "sets-unchecked", scenario: "cache-sets", checker: .cacheHistory, seeds: 60),
        PlantedBug(name: "evict-unannounced", scenario: "cache-eviction", checker: .cacheLines, seeds: 10),
        PlantedBug(name: "evict-busy-lines", scenario: "commits-eviction", checker: .eviction, seeds: 10),
        PlantedBug(name: "starts-only-counted", scenario: "copied-disks", checker: .identity, seeds: 5),
        PlantedBug(name: "newest-start-wins", scenario: "copied-disks", checker: .identity, seeds: 5),
        PlantedBug(
            name: "votes-without-log",
            scenario: "forgotten-log",
            checker: .leaderCompleteness,
            seeds: 60,
            knownSeed: 3,
            others: [.electionSafety, .stateMachineSafety]
        ),
        PlantedBug(name: "time-stands-still", scenario: "time", checker: .clusterTime, seeds: 10),
        PlantedBug(name: "serves-under-old-rules", scenario: "old-log", checker: .oldFormats, seeds: 60),
        PlantedBug(name: "snapshot-under-old-rules", scenario: "old-log", checker: .oldFormats, seeds: 20),
        PlantedBug(name: "one-wall-clock", scenario: "time", checker: .clusterTime, seeds: 100, knownSeed: 55),
        PlantedBug(name: "whole-time-again", scenario: "hand-overs", checker: .clusterTime, seeds: 10),
        PlantedBug(name: "named-once", scenario: "crashes", checker: .liveness, seeds: 30),
        PlantedBug(name: "leads-while-hindered", scenario: "one-link", checker: .halfAlive, seeds: 10),
        PlantedBug(name: "waits-outlive-node", scenario: "dead-waits", checker: .halfAlive, seeds: 40, knownSeed: 30),
        PlantedBug(name: "orphans-handed-over", scenario: "dead-waits", checker: .halfAlive, seeds: 40, knownSeed: 36),
        PlantedBug(name: "halted-stays", scenario: "halted-copies", checker: .liveness, seeds: 20, knownSeed: 2),
        PlantedBug(name: "change-before-no-op", scenario: "membership", checker: .members, seeds: 60),
        PlantedBug(
            name: "joint-by-one-majority",
            scenario: "membership",
            checker: .electionSafety,
            seeds: 60,
            knownSeed: 2,
            others: [.durability]
        ),
        PlantedBug(
            name: "absent-voter-is-leader",
            scenario: "membership",
            checker: .durability,
            seeds: 60,
            knownSeed: 2
        ),
        PlantedBug(name: "number-ignored", scenario: "membership", checker: .members, seeds: 60, knownSeed: 3),
        PlantedBug(
            name: "membership-not-truncated",
            scenario: "membership",
            checker: .members,
            seeds: 60,
            knownSeed: 61
        ),
        PlantedBug(name: "latest-in-snapshot", scenario: "membership", checker: .members, seeds: 60, knownSeed: 2),
        PlantedBug(name: "promoted-unready", scenario: "membership", checker: .members, seeds: 60),
        PlantedBug(
            name: "outsider-never-stands",
            scenario: "membership",
            checker: .liveness,
            seeds: 300,
            knownSeed: 1061
        ),
        PlantedBug(name: "older-goal-obeyed", scenario: "membership", checker: .map, seeds: 300, knownSeed: 324),
        PlantedBug(name: "deleted-before-settled", scenario: "membership", checker: .copies, seeds: 60),
        PlantedBug(name: "dead-removed-first", scenario: "membership", checker: .copies, seeds: 60),
        PlantedBug(name: "older-map-obeyed", scenario: "membership", checker: .map, seeds: 60, knownSeed: 24),
        PlantedBug(name: "planner-by-load", scenario: "membership", checker: .map, seeds: 60, knownSeed: 3),
        PlantedBug(name: "removed-with-lease", scenario: "membership", checker: .cacheLines, seeds: 60, knownSeed: 2),
        PlantedBug(name: "early-rules", scenario: "rolling-upgrade", checker: .oldFormats, seeds: 60),
        PlantedBug(name: "downgrade-ignored", scenario: "downgrade", checker: .oldFormats, seeds: 5),
        PlantedBug(name: "zones-ignored", scenario: "zones", checker: .zones, seeds: 10),
        PlantedBug(name: "exchanges-at-once", scenario: "zones", checker: .zones, seeds: 20, knownSeed: 3),
        PlantedBug(name: "lost-zone-removed", scenario: "zones", checker: .zones, seeds: 20, knownSeed: 16),
        PlantedBug(name: "promise-not-synced", scenario: "founding", checker: .founding, seeds: 5_000, knownSeed: 592),
        PlantedBug(name: "abort-unlogged", scenario: "commits", checker: .commitAtomicity, seeds: 20, knownSeed: 2),
        PlantedBug(name: "late-decision", scenario: "commits", checker: .commitAtomicity, seeds: 20, knownSeed: 2),
        PlantedBug(
            name: "presumed-commit",
            scenario: "commits",
            checker: .commitAtomicity,
            seeds: 20,
            knownSeed: 7,
            others: [.commitOrder, .exactlyOnce]
        ),
        PlantedBug(
            name: "decided-by-some",
            scenario: "commits",
            checker: .commitAtomicity,
            seeds: 100,
            knownSeed: 4,
            others: [.commitOrder]
        ),
        PlantedBug(name: "forget-early", scenario: "commits", checker: .commitAtomicity, seeds: 200, knownSeed: 11),
        PlantedBug(name: "prepared-before-acks", scenario: "commits-lag", checker: .commitOrder, seeds: 10),
        PlantedBug(name: "decide-before-acks", scenario: "commits-lag", checker: .commitOrder, seeds: 10),
        PlantedBug(name: "collect-once", scenario: "commits", checker: .commitOrder, seeds: 20, knownSeed: 3),
        PlantedBug(
            name: "unheld-after-reign",
            scenario: "commits",
            checker: .commitAtomicity,
            seeds: 200,
            knownSeed: 3,
            others: [.commitOrder, .exactlyOnce]
        ),
        PlantedBug(name: "reads-not-held", scenario: "commits-lag", checker: .commitOrder, seeds: 10, knownSeed: 6),
        PlantedBug(name: "repeated-commit", scenario: "commits-lag", checker: .exactlyOnce, seeds: 100, knownSeed: 196),
        PlantedBug(
            name: "conditions-ignored",
            scenario: "commits",
            checker: .commitAtomicity,
            seeds: 20,
            others: [.exactlyOnce, .commitOrder]
        ),
        PlantedBug(
            name: "later-pieces-lost",
            scenario: "pieces",
            checker: .commitAtomicity,
            seeds: 20,
            knownSeed: 2,
            others: [.commitOrder, .liveness]
        ),
        PlantedBug(name: "piece-begins-anew", scenario: "commands-in-pieces", checker: .commandReplies, seeds: 10),
        PlantedBug(name: "no-overdraft", scenario: "one-store", checker: .eviction, seeds: 10),
        PlantedBug(
            name: "share-for-each-shard",
            scenario: "one-store",
            checker: .eviction,
            seeds: 10,
            others: [.liveness]
        ),
        PlantedBug(name: "holders-forgotten", scenario: "commits-lag", checker: .commitOrder, seeds: 30, knownSeed: 2),
        PlantedBug(name: "answered-after-conflict", scenario: "rounds", checker: .commitAtomicity, seeds: 10),
        PlantedBug(
            name: "repeated-after-unknown",
            scenario: "rounds",
            checker: .commitAtomicity,
            seeds: 100,
            knownSeed: 3
        ),
        PlantedBug(
            name: "answered-before-commit",
            scenario: "rounds",
            checker: .commitAtomicity,
            seeds: 20,
            others: [.commitOrder]
        ),
        PlantedBug(
            name: "peek-is-no-condition",
            scenario: "job-queues",
            checker: .commitAtomicity,
            seeds: 20,
            others: [.commitOrder, .exactlyOnce]
        ),
        PlantedBug(
            name: "dependencies-ignored",
            scenario: "batches",
            checker: .commitOrder,
            seeds: 60,
            others: [.commitAtomicity, .exactlyOnce]
        ),
        PlantedBug(
            name: "read-keys-forgotten",
            scenario: "batches",
            checker: .commitOrder,
            seeds: 60,
            others: [.commitAtomicity]
        ),
        PlantedBug(
            name: "invalidations-unawaited",
            scenario: "batches",
            checker: .commitOrder,
            seeds: 60,
            others: [.commitAtomicity]
        ),
        PlantedBug(
            name: "uncommitted-key-read",
            scenario: "batches",
            checker: .commitOrder,
            seeds: 60,
            others: [.commitAtomicity]
        ),
        PlantedBug(
            name: "batch-runs-again",
            scenario: "batches",
            checker: .exactlyOnce,
            seeds: 60,
            others: [.commitAtomicity]
        ),
        PlantedBug(
            name: "held-key-used",
            scenario: "batches",
            checker: .commitAtomicity,
            seeds: 60,
            others: [.commitOrder, .exactlyOnce]
        ),
        PlantedBug(name: "uncommitted-keys-unlisted", scenario: "listings", checker: .commitOrder, seeds: 60),
        PlantedBug(name: "listing-unsettled", scenario: "listings", checker: .commitOrder, seeds: 60),
        PlantedBug(name: "listing-overtaken", scenario: "listings", checker: .commitOrder, seeds: 60, knownSeed: 17),
        PlantedBug(
            name: "prefix-undrained",
            scenario: "prefix-locks",
            checker: .commitOrder,
            seeds: 60,
            knownSeed: 195
        ),
        PlantedBug(
            name: "prefix-writes-unnoticed",
            scenario: "prefix-locks",
            checker: .commitOrder,
            seeds: 60,
            knownSeed: 9
        ),
        PlantedBug(
            name: "lost-prefix-trusted",
            scenario: "prefix-locks",
            checker: .commitOrder,
            seeds: 60,
            knownSeed: 19
        ),
        PlantedBug(name: "emptied-shard-serves", scenario: "flushes", checker: .commitOrder, seeds: 60, knownSeed: 11),
        PlantedBug(
            name: "first-answers-for-all",
            scenario: "job-queues",
            checker: .commitOrder,
            seeds: 20,
            others: [.commitAtomicity]
        ),
        PlantedBug(name: "hold-unconfirmed", scenario: "commits-lag", checker: .commitOrder, seeds: 60),
        PlantedBug(name: "waits-with-higher-keys", scenario: "commits-calm", checker: .liveness, seeds: 20),
        PlantedBug(name: "lost-shares-trusted", scenario: "readers", checker: .commitOrder, seeds: 100),
        PlantedBug(name: "quiet-keys-unchecked", scenario: "readers", checker: .commitOrder, seeds: 20),
        PlantedBug(
            name: "line-script-writes",
            scenario: "job-queues",
            checker: .commitAtomicity,
            seeds: 100,
            knownSeed: 78,
            others: [.commitOrder]
        ),
        PlantedBug(name: "early-acquire-final", scenario: "application", checker: .sessionRules, seeds: 100),
        PlantedBug(name: "look-misses-message", scenario: "application", checker: .queueReach, seeds: 20, knownSeed: 5),
        PlantedBug(name: "hand-overs-reversed", scenario: "application", checker: .cacheHistory, seeds: 20),
        PlantedBug(name: "log-bound-in-bytes", scenario: "application", checker: .logLength, seeds: 20, knownSeed: 8),
        PlantedBug(name: "set-loses-expiry", scenario: "application", checker: .cacheHistory, seeds: 20),
        PlantedBug(name: "members-are-no-condition", scenario: "collections", checker: .commitOrder, seeds: 20),
        PlantedBug(name: "flush-runs-again", scenario: "mix", checker: .exactlyOnce, seeds: 200, knownSeed: 3),
        PlantedBug(
            name: "copy-life-is-time-to-live",
            scenario: "commands",
            checker: .commandReplies,
            seeds: 100,
            knownSeed: 4
        ),
        PlantedBug(name: "late-pop-dropped", scenario: "trouble", checker: .cacheDurability, seeds: 200, knownSeed: 9),
        PlantedBug(
            name: "late-pop-unfollowed",
            scenario: "blocking-pops",
            checker: .cacheDurability,
            seeds: 200,
            knownSeed: 6
        ),
        PlantedBug(name: "answered-before-messages", scenario: "trouble", checker: .channels, seeds: 200, knownSeed: 4),
        PlantedBug(
            name: "sweep-removes-names-first",
            scenario: "trouble",
            checker: .commandReplies,
            seeds: 200,
            knownSeed: 11
        ),
        PlantedBug(name: "sent-before-sync", scenario: "mix", checker: .durableVote, seeds: 200),
        PlantedBug(
            name: "snapshot-removed-early",
            scenario: "snapshots",
            checker: .durability,
            seeds: 100,
            knownSeed: 7
        ),
        PlantedBug(name: "folder-not-synced", scenario: "mix", checker: .durableVote, seeds: 200),
        PlantedBug(
            name: "answered-before-journal",
            scenario: "mix",
            checker: .cacheDurability,
            seeds: 200,
            knownSeed: 94
        ),
        PlantedBug(name: "pause-ignored", scenario: "host-pause", checker: .cacheLines, seeds: 200, knownSeed: 17),
        PlantedBug(
            name: "contradiction-ignored",
            scenario: "trouble",
            checker: .replicaDigest,
            seeds: 200,
            knownSeed: 71
        ),
        PlantedBug(
            name: "loss-taken-for-tear",
            scenario: "trouble",
            checker: .durability,
            seeds: 200,
            knownSeed: 48,
            others: [.members]
        ),
        PlantedBug(name: "log-not-scrubbed", scenario: "trouble", checker: .liveness, seeds: 200, knownSeed: 35),
        PlantedBug(name: "step-back-forgotten", scenario: "trouble", checker: .clusterTime, seeds: 200),
        PlantedBug(name: "election-ignores-disks", scenario: "trouble", checker: .service, seeds: 200, knownSeed: 40),
        PlantedBug(name: "leads-without-lease", scenario: "trouble", checker: .service, seeds: 600, knownSeed: 535),
        PlantedBug(
            name: "requests-behind-catch-up",
            scenario: "trouble",
            checker: .service,
            seeds: 200,
            knownSeed: 5
        ),
        PlantedBug(name: "slow-commits-ignored", scenario: "narrow-links", checker: .service, seeds: 60, knownSeed: 42),
        PlantedBug(name: "no-probation", scenario: "narrow-links", checker: .service, seeds: 100, knownSeed: 52),
        PlantedBug(
            name: "probation-for-any-leader",
            scenario: "narrow-home",
            checker: .service,
            seeds: 100,
            knownSeed: 5
        ),
        PlantedBug(name: "lost-keys-hidden", scenario: "trouble", checker: .cacheLines, seeds: 200, knownSeed: 47),
        PlantedBug(name: "old-events-reported", scenario: "trouble", checker: .events, seeds: 200),
        PlantedBug(name: "prepares-wait", scenario: "commits-calm", checker: .liveness, seeds: 6),
        PlantedBug(name: "versions-not-raised", scenario: "slots", checker: .slots, seeds: 20),
        PlantedBug(name: "expiry-left-behind", scenario: "slots", checker: .slots, seeds: 20, knownSeed: 2),
        PlantedBug(name: "fence-left-behind", scenario: "slot-commands", checker: .slots, seeds: 40, knownSeed: 13),
        PlantedBug(name: "lines-outlive-move", scenario: "slots", checker: .cacheLines, seeds: 20),
        PlantedBug(name: "closed-range-served", scenario: "slots", checker: .slots, seeds: 20),
        PlantedBug(
            name: "closed-while-prepared",
            scenario: "slot-commits",
            checker: .slots,
            seeds: 20,
            knownSeed: 11,
            others: [.commitAtomicity]
        ),
        PlantedBug(
            name: "moved-before-repetition",
            scenario: "slots",
            checker: .cacheHistory,
            seeds: 400,
            knownSeed: 221
        ),
        PlantedBug(name: "late-readers-answered", scenario: "no-lines", checker: .commitOrder, seeds: 20),
        PlantedBug(name: "copy-misses-changes", scenario: "slot-commits", checker: .slots, seeds: 200, knownSeed: 16),
        PlantedBug(
            name: "flush-misses-range",
            scenario: "slot-counts",
            checker: .commandReplies,
            seeds: 100,
            knownSeed: 152
        ),
        PlantedBug(
            name: "range-counted-twice",
            scenario: "slot-counts",
            checker: .commandReplies,
            seeds: 100,
            knownSeed: 4
        ),
        PlantedBug(
            name: "write-overtakes-detour",
            scenario: "slot-counts",
            checker: .commandReplies,
            seeds: 100,
            knownSeed: 2
        ),
    ]

    package static func named(_ name: String) -> PlantedBug? { all.first { $0.name == name } }

    /// Whether this build can plant anything.
    package static var isAvailable: Bool {
        #if PLANTED_BUGS
            true
        #else
            false
        #endif
    }
}
