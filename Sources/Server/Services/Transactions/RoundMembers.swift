// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives

/// The transactions of one round, and the bounds that keep them from delaying each other.
///
/// Each is waiting, running or kept. Several members share the overlay, which then has a journal to undo the running
/// one and to tell its keys from those of the others. A single member has the whole overlay, and needs no journal.
struct RoundMembers {
    private struct Kept {
        let run: TransactionRun
        /// Its answer, unless that depends on the commit.
        let result: CacheResult?
        let keys: [CacheKey]
    }

    private(set) var waiting: ArraySlice<TransactionRun>
    private var running: TransactionRun?
    private var kept: [Kept] = []
    private(set) var areSeveral: Bool
    private(set) var hasLatecomers = false
    /// The wait for keys that not all members need. They keep most of their time, in case that shard does not answer.
    let patience: Interval
    private var closesAt = NIODeadline.distantFuture
    private var steps = 0
    private var resultBytes = 0
    private var heldBytes = 0

    init(_ runs: [TransactionRun]) {
        waiting = runs[...]
        areSeveral = runs.count > 1
        patience = runs[0].service.timeout / 4
    }

    private var all: [TransactionRun] { kept.map(\.run) + (running.map { [$0] } ?? []) + waiting }

    /// The keys whose operations go to their homes, and those that have to be held or read first.
    var keys: (forwarded: [CacheKey], read: [CacheKey]) {
        let first = waiting[waiting.startIndex]
        guard areSeveral else {
            return (first.body.plan.forwarded, first.usedKeys.isEmpty ? first.body.plan.read : first.knownKeys)
        }
        let known = waiting.flatMap(\.knownKeys).distinct
        return first.body.plan.isForwarded ? (known, []) : ([], known)
    }

    /// Returns whether a shard that keeps the round waiting for so many keys would do the same to each member alone.
    func allWant(keys count: Int) -> Bool { !areSeveral || all.allSatisfy { $0.body.plan.named.count >= count } }

    /// Returns whether a hold of so many keys could keep others from some while it waits for a silent shard. Only one
    /// that has lost before insists.
    func isImpatient(holding count: Int) -> Bool { count > 1 && (areSeveral || waiting.first?.attempts == 1) }

    var readTime: Interval { waiting.lazy.map(\.stepTime).min() ?? patience }

    /// The commit gets the longest time of any member, since an unknown outcome is worse than a late one.
    var commitTime: Interval { running?.stepTime ?? kept.lazy.map(\.run.stepTime).max() ?? patience }

    mutating func add(latecomers: [TransactionRun]) {
        guard !latecomers.isEmpty else { return }
        waiting += latecomers
        areSeveral = true
        hasLatecomers = true
    }

    // MARK: Running

    mutating func open(at now: NIODeadline, heldBytes: Int) {
        closesAt = now + .nanoseconds(Int64(clamping: patience.nanoseconds / 2))
        self.heldBytes = heldBytes
    }

    /// Whether the others can still afford that a member waits.
    func isOpen(at now: NIODeadline) -> Bool { now < closesAt }

    /// Returns whether the round has done as much work as it may without a pause.
    mutating func noteWork(_ work: Int) -> Bool {
        steps += work
        return steps >= RoundLimits.steps
    }

    /// Begins the next member. Those for whom there is no room or time left take a later round.
    mutating func next(beside overlay: inout TransactionOverlay, at now: NIODeadline) -> TransactionRun? {
        invariant(running == nil, "a member of a round has begun before the last one has ended")
        guard !isFull(&overlay, at: now), let run = waiting.popFirst() else { return nil }
        running = run
        if areSeveral {
            run.body.work = 0
            overlay.beginMember()
        }
        return run
    }

    /// Returns those who have not begun.
    mutating func takeWaiting() -> ArraySlice<TransactionRun> { exchange(&waiting, with: []) }

    private func isFull(_ overlay: inout TransactionOverlay, at now: NIODeadline) -> Bool {
        guard steps > 0 else { return false }
        let bytes = resultBytes + overlay.bytes - heldBytes + overlay.forwardedBytes
        return steps >= RoundLimits.steps || bytes >= RoundLimits.bytes
            || overlay.lines.count >= 3 * RoundLimits.size / 2 || !isOpen(at: now)
    }

    mutating func keep(_ run: TransactionRun, failed: CacheResult?, on overlay: inout TransactionOverlay) {
        running = nil
        if run.body.isUse { run.service.port.noteUses(of: overlay.usedKeys) }
        guard areSeveral else { return kept.append(Kept(run: run, result: failed, keys: [])) }
        steps += run.body.work
        resultBytes += run.body.resultBytes
        let result = failed ?? run.body.summary(of: &overlay)
        kept.append(
            Kept(run: run, result: result, keys: run.body.plan.isForwarded ? [] : overlay.ownKeys { _ in true })
        )
        overlay.keepMember()
    }

    mutating func undo(_ run: TransactionRun, on overlay: inout TransactionOverlay, lacking keys: [CacheKey]) {
        running = nil
        steps += run.body.work
        if !run.body.plan.isForwarded { run.usedKeys = (overlay.ownKeys { _ in true } + keys).distinct }
        run.body.endScript()
        overlay.undoMember()
    }

    // MARK: Ending

    /// What the members' lone pops take, the last first.
    var popped: [PoppedMembers] {
        kept.reversed().flatMap { $0.run.body.transaction.popped(in: $0.run.body.results) }
    }

    /// Returns all that have no answer yet. Their next attempt holds the keys that they have used in this one.
    mutating func takeAll() -> [TransactionRun] {
        for member in kept where areSeveral { member.run.usedKeys = member.keys }
        defer { (kept, running, waiting) = ([], nil, []) }
        return all
    }

    /// Returns the answers, once the overlay has the outcomes of the commit.
    mutating func takeResults(_ overlay: inout TransactionOverlay) -> [(TransactionRun, CacheResult)] {
        exchange(&kept, with: []).map { member in
            let body = member.run.body
            guard areSeveral, body.plan.isForwarded, let unanswered = member.result else {
                return (member.run, member.result ?? body.summary(of: &overlay))
            }
            overlay.beginMember(messages: unanswered.messages)
            body.replay(body.results.indices, on: &overlay)
            defer {
                if PlantedServiceBug.firstAnswersForAll.isPlanted { overlay.undoMember() } else { overlay.keepMember() }
            }
            return (member.run, body.summary(of: &overlay))
        }
    }
}
