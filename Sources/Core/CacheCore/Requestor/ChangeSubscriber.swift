// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// A node's end of one shard's `ChangeFeeds`. Reports are not repeated: when one may be missing, the node's clients are
/// told to drop all their copies.
package struct ChangeSubscriber: Sendable {
    /// The renewals that may go unanswered before the home counts as silent.
    private static let patience = 4

    private var wanted = PrefixSubscription()
    /// The number of the subscription that the home has confirmed.
    private var confirmed: UInt64 = 0
    private var sequence: UInt64 = 0
    private var renewAt = Instant.zero
    private var unanswered = 0
    private var isEpochNew = true
    /// The log index up to which it has heard of every change.
    private var through: UInt64?
    /// Whether a new home has yet to say that its reports go on from there.
    private var isResuming = false

    /// Whether the home reports the changes under all wanted prefixes.
    package var isConfirmed: Bool { confirmed == wanted.number }
    /// Whether the home has begun to report changes.
    package var isFed: Bool { sequence > 0 }
    var isIdle: Bool { wanted.prefixes.isEmpty && isConfirmed }

    /// - Parameter prefixes: A result of `PrefixSubscription.covering`.
    package mutating func want(_ prefixes: [[UInt8]]) {
        guard prefixes != wanted.prefixes else { return }
        wanted = PrefixSubscription(number: wanted.number + 1, prefixes: prefixes)
        renewAt = .zero
    }

    /// A node that has lost its lease may go without reports for any time.
    mutating func beginAnew(_ effects: inout RequestorEffects) {
        through = nil
        beginEpoch(isOfSameTerm: false, &effects)
    }

    /// A home goes on with its reports from one epoch of its term to the next.
    mutating func beginEpoch(isOfSameTerm: Bool, _ effects: inout RequestorEffects) {
        renewAt = .zero
        unanswered = 0
        isEpochNew = true
        guard !isOfSameTerm else { return }
        confirmed = wanted.prefixes.isEmpty ? wanted.number : 0
        sequence = 0
        isResuming = through != nil && !wanted.prefixes.isEmpty
        if !isResuming { effects.hasNewFeed = true }
    }

    mutating func tick(_ now: Instant, every interval: Interval, _ effects: inout RequestorEffects) {
        guard !isIdle, now >= renewAt else { return }
        // A busy home loses nothing by being late. If a report is lost, the next one shows it.
        if isFed, unanswered >= Self.patience {
            unanswered = 0
            effects.hasLateChanges = true
        }
        (renewAt, unanswered) = (now + interval, unanswered + 1)
        effects.send.append(.subscribe(wanted))
    }

    mutating func receive(_ report: ChangeReport, _ effects: inout RequestorEffects) {
        guard report.sequence > sequence else { return }
        if exchange(&isEpochNew, with: false) { effects.hasLateChanges = true }
        if isFed, report.sequence > sequence + 1 { effects.hasMissedChanges = true }
        if PlantedFeedBug.feedResumesBehindGap.isPlanted { isResuming = false }
        if exchange(&isResuming, with: false), report.since ?? .max > through ?? 0 { effects.hasMissedChanges = true }
        through = report.through ?? through
        (confirmed, sequence, unanswered) = (report.subscription, report.sequence, 0)
        for (place, key) in report.keys.enumerated() {
            effects.changed.append(ChangedKey(key, causes: place < report.causes.count ? report.causes[place] : []))
        }
    }
}
