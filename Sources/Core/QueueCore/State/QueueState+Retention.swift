// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The lifetime of a queue's messages in a range of ids, as far as they have only waited. They run out in the order
/// of their ids, so none needs a timer. A changed setting begins a new range, and stored messages keep their time.
struct Retention: FieldList, Sendable {
    /// The most ranges of one queue. Beyond them, messages get extra records.
    static let limit = 16
    /// The records that a tick may pass over for the work of one removal.
    static let visitsPerWork = 64
    static let vacant = Retention(milliseconds: 0, first: 0, due: 0)

    var milliseconds: UInt64
    var first: UInt64
    var last: UInt64 = 0
    /// A stamp before which none of the messages runs out.
    var due: UInt64
    var count: UInt64 = 0
    /// Whether the queue's setting is unchanged since the range began, or for an amended one whether any are left.
    var isOpen = true

    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.number(&milliseconds, limit: QueueLimits.delayMilliseconds)
        try coder.field(&first)
        try coder.field(&last)
        try coder.amount(&due)
        try coder.amount(&count)
        try coder.field(&isOpen)
    }
}

extension QueueState {
    /// Whether a new message can have the queue's lifetime without an extra record.
    func mayRetain(in queue: Slot) -> Bool {
        queues[queue].settings.ttlMilliseconds == 0
            || rules.sharesRetentions
                && (queues[queue].retentions.count < Retention.limit || queues[queue].retentions.last?.isOpen == true)
    }

    /// Gives new messages the queue's lifetime.
    mutating func retain(_ ids: Range<UInt64>, in queue: Slot) {
        let lifetime = queues[queue].settings.ttlMilliseconds
        guard lifetime > 0, !ids.isEmpty else { return }
        if queues[queue].retentions.last?.isOpen != true {
            queues[queue].retentions.append(
                Retention(milliseconds: lifetime, first: ids.lowerBound, due: stamp + lifetime)
            )
        }
        let place = queues[queue].retentions.count - 1
        queues[queue].retentions[place].last = ids.upperBound - 1
        queues[queue].retentions[place].count += UInt64(ids.count)
    }

    mutating func closeRetention(of queue: Slot) {
        guard let place = queues[queue].retentions.indices.last else { return }
        queues[queue].retentions[place].isOpen = false
    }

    /// Is due when a retained message gets its lifetime noted, or ends.
    mutating func leaveRetention(_ record: MessageRecord) {
        guard let place = retention(of: record) else { return }
        let queue = Slot(record.queue)
        queues[queue].retentions[place].count -= 1
        if queues[queue].retentions[place].count == 0 { queues[queue].retentions.remove(at: place) }
    }

    /// Returns the stamp at which the message runs out, or zero if it never does.
    func expiry(of record: MessageRecord) -> UInt64 {
        if let amended = amendedLifetime(of: record) { return amended > 0 ? record.published + amended : 0 }
        guard store.isRetained(record) else { return store.extras[record.extra].expires }
        guard let place = retention(of: record) else { return 0 }
        return record.published + queues[Slot(record.queue)].retentions[place].milliseconds
    }

    func hasRunOut(_ record: MessageRecord) -> Bool {
        let expires = expiry(of: record)
        return expires > 0 && expires <= stamp
    }

    /// Gives the stored messages the queue's lifetime, in one step however many there are. Their old timers still go
    /// off, and then find that the time has not come.
    mutating func amendRetention(of queue: Slot, _ context: ApplyContext) {
        let lifetime = queues[queue].settings.ttlMilliseconds
        let last = MessageID(entry: context.index, ordinal: 0).rawValue
        let isWatched = lifetime > 0 && queues[queue].depth.total > 0
        queues[queue].retentions = []
        queues[queue].amendedRetention = Retention(
            milliseconds: lifetime,
            first: 0,
            last: last,
            due: stamp,
            isOpen: isWatched
        )
    }

    @inline(__always) private func amendedLifetime(of record: MessageRecord) -> UInt64? {
        guard let amended = queues[Slot(record.queue)].amendedRetention, record.id <= amended.last,
            record.extra == noSlot || store.extras[record.extra].lifetime != .own
        else { return nil }
        return amended.milliseconds
    }

    /// Removes messages whose retention is over, and returns the work done.
    mutating func expireRetained(in queue: Slot, quota: Int, into effects: inout QueueEffects) -> Int {
        guard quota > 0 else { return 0 }
        if var range = queues[queue].amendedRetention, range.isOpen, range.due <= stamp {
            // A delivery is left to its consumer, and its message is looked at when it comes back.
            let found = search(&range, of: queue, quota: quota) {
                amendedLifetime(of: $0) != nil && (!hasRunOut($0) || $0.state == .ready || $0.state == .delayed)
            }
            for id in found.expired { expire(id, into: &effects) }
            range.isOpen = !found.isAtEnd
            queues[queue].amendedRetention = range
            return found.work
        }
        guard let place = queues[queue].retentions.firstIndex(where: { $0.due <= stamp }) else { return 0 }
        var range = queues[queue].retentions[place]
        let found = search(&range, of: queue, quota: quota) { store.isRetained($0) }
        for id in found.expired { expire(id, into: &effects) }
        range.count -= UInt64(found.expired.count)
        if range.count > 0 { queues[queue].retentions[place] = range }
        return found.work
    }

    /// Moves the start of a range past the messages that have run out.
    private func search(_ range: inout Retention, of queue: Slot, quota: Int, isMeant: (MessageRecord) -> Bool) -> (
        expired: [UInt64], work: Int, isAtEnd: Bool
    ) {
        var expired: [UInt64] = []
        var visits = 0
        var goesOn = true
        store.table.forEach(from: range.first, through: range.last) { record in
            range.first = record.id
            range.due = record.published + range.milliseconds
            goesOn = expired.count + visits / Retention.visitsPerWork < quota
            guard goesOn else { return false }
            visits += 1
            guard Slot(record.queue) == queue, isMeant(record) else { return true }
            goesOn = range.due <= stamp
            if goesOn { expired.append(record.id) }
            return goesOn
        }
        return (expired, min(quota, expired.count + visits / Retention.visitsPerWork), goesOn)
    }

    func faultyRetentions() -> String? {
        var counts = (0..<queues.end).map { queues[$0].retentions.map(\.count) }
        guard !counts.joined().contains(0) else { return "a retention has no messages" }
        guard counts.contains(where: { !$0.isEmpty }) else { return nil }
        var isWatched = true
        store.table.forEach { record in
            guard store.isRetained(record), let place = retention(of: record) else { return true }
            counts[Int(record.queue)][place] &-= 1
            isWatched = queues[Slot(record.queue)].retentions[place].due <= expiry(of: record)
            return isWatched
        }
        let isOrdered = (0..<queues.end).allSatisfy { queue in
            let ranges = queues[queue].retentions
            return zip(ranges, ranges.dropFirst()).allSatisfy { $0.last < $1.first && !$0.isOpen }
        }
        return isWatched && isOrdered && counts.joined().allSatisfy { $0 == 0 } ? nil : "a retention is wrong"
    }

    @inline(__always) private func retention(of record: MessageRecord) -> Int? {
        queues[Slot(record.queue)].retentions.firstIndex { $0.first <= record.id && record.id <= $0.last }
    }
}
