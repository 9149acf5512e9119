// SPDX-License-Identifier: Apache-2.0

/// Each case leaves out one rule of transactions, for the tests to show that it is needed. Only builds with
/// `PLANTED_BUGS` can leave one out.
package enum PlantedTransactionBug: String, Sendable, CaseIterable {
    // The coordinator.
    /// A transaction is decided as soon as one other shard has prepared.
    case decidedBySome
    /// The first collect of several keys is taken for a consistent read.
    case collectOnce
    /// What a shared hold has read counts although the hold was lost.
    case lostSharesTrusted
    /// The keys that were not held are not read again behind the shared holds.
    case quietKeysUnchecked
    /// A hold waits in a crowded shard without giving back the higher ones.
    case waitsWithHigherKeys

    // The home.
    /// A prepare is answered before the other holders have released their lines.
    case preparedBeforeAcks
    /// A decision is proposed before the other holders have released their lines.
    case decideBeforeAcks
    /// A new epoch does not take the keys that are prepared.
    case unheldAfterReign
    /// Keys that a prepared transaction only reads are free again.
    case readsNotHeld
    /// Requests that were sent in parallel wait for other transactions.
    case preparesWait
    /// The same for shared holds.
    case readersWait
    /// Whoever was told to release a line for a transaction is no holder any more, even without an answer.
    case holdersForgotten
    /// A full store refuses a script that begins by removing.
    case noOverdraft
    /// A home takes its shard's share of the store for the limit.
    case shareForEachShard

    // The leader.
    /// The decider says that a transaction is abandoned without logging it.
    case abortUnlogged
    /// Keys that have been prepared for long are committed without a question.
    case presumedCommit
    /// A decision is forgotten before the other shards have confirmed it.
    case forgetEarly

    // The state.
    /// A transaction that was abandoned can still be decided.
    case lateDecision
    /// A transaction's repetition is carried out again.
    case repeatedCommit
    case conditionsIgnored
    /// A key that goes on in the next piece begins there with its stored value.
    case pieceBeginsAnew
    /// Only the first piece of a transaction is finished.
    case laterPiecesLost
}
