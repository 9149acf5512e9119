// SPDX-License-Identifier: Apache-2.0

/// What applying the log does under some rule sets, and did not under earlier ones.
extension RuleSet {
    // MARK: Since the second 0.1.0

    /// Before, a message without a body was refused.
    package var allowsEmptyBodies: Bool { self >= .secondRelease }
    /// Before, a queue that a publish had made counted as declared, and a declaration made no dead-letter queue.
    package var knowsUndeclaredQueues: Bool { self >= .secondRelease }
    /// Before, a message whose lease had run out went to the receive that had waited longest.
    package var prefersLastReceive: Bool { self >= .secondRelease }

    // MARK: Since 0.7.0

    /// Before, cluster time stood still while nobody led.
    package var countsOutages: Bool { self >= .release7 }
    /// Before, a shard did not remember what its latest transactions had replaced.
    package var remembersReplacedValues: Bool { self >= .release7 }
    /// Before, dead letters moved only within one entry, between queues of one tag.
    package var transfersLetters: Bool { self >= .release7 }
    /// Before, a message did not know when it was first delivered.
    package var notesFirstDelivery: Bool { self >= .release7 }

    // MARK: Since 0.13.0

    /// Before, each message of a queue with a time to live had a record of its own.
    package var sharesRetentions: Bool { self >= .release13 }
    /// Before, only a publish forgot old dedup ids.
    package var prunesDedupIDs: Bool { self >= .release13 }
    /// Before, tables reused the slot that had been freed last.
    package var reusesLowestSlots: Bool { self >= .release13 }
    /// Before, a FIFO queue ordered its messages like any other.
    package var keepsFIFOOrder: Bool { self >= .release13 }
    /// Before, a changed time to live did not apply to stored messages.
    package var amendsRetention: Bool { self >= .release13 }
    /// Before, dead letters stayed dead when their queue lost its dead-letter queue.
    package var revivesStrandedLetters: Bool { self >= .release13 }
    /// Before, a transfer could make a lane that its queue did not know.
    package var aimsTransfers: Bool { self >= .release13 }
    /// Before, the waiting receives of a consumer outlasted its resume.
    package var endsWaitsOnResume: Bool { self >= .release13 }
    /// Before, the system shard named no node for Sentinel clients.
    package var namesSentinelNode: Bool { self >= .release13 }

    // MARK: Since 0.14.0

    /// Before, an absent key could have the version of a later entry.
    package var hasExactVersionFloor: Bool { self >= .release14 }
    /// Before, a limit of collections failed only its own operation, and not the transaction.
    package var abortsAtLimits: Bool { self >= .release14 }
    /// Before, a shard's keys never moved, and it recorded no short leases.
    package var movesSlots: Bool { self >= .release14 }
    /// Before, a message that had failed at an SQS client kept its place.
    package var requeuesFailures: Bool { self >= .release14 }
    /// Before, a message that was lost with its consumer had its last attempt beside others.
    package var isolatesSuspects: Bool { self >= .release14 }
    /// Before, repeating a receive's id always gave its messages again.
    package var recallsReceives: Bool { self >= .release14 }

    // MARK: Since 0.15.0

    /// Before, the retries of SQS clients waited for the whole backlog.
    package var alternatesRetries: Bool { self >= .release15 }
    /// Before, only the latest receipt could `hold` a message.
    package var takesEarlierReceipts: Bool { self >= .release15 }
    /// Before, a cancelled or purged message kept its dedup id.
    package var freesDedupIDs: Bool { self >= .release15 }
    /// Before, the answer to a repeated publish called it a duplicate.
    package var marksRepetitions: Bool { self >= .release15 }
    /// Before, a delay used up the time for which a suspect waits to run alone.
    package var renewsPatienceAfterDelay: Bool { self >= .release15 }
    /// Before, a key whose fence was forgotten took a write whose lock had been checked long ago.
    package var countsForgottenFences: Bool { self >= .release15 }
}
