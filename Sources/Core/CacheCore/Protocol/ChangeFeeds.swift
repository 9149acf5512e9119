// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The prefixes of names, in any database, of whose changes a node wants to hear (`CLIENT TRACKING … BCAST`).
package struct PrefixSubscription: Sendable, Equatable {
    static let maxPrefixes = 64
    static let maxPrefixBytes = 64

    /// A number that rises with each change of the prefixes.
    var number: UInt64 = 0
    var prefixes: [[UInt8]] = []

    func covers(_ key: CacheKey) -> Bool {
        key.bytes.withUnsafeBytes { stored in prefixes.contains { CacheKey.name(of: stored).starts(with: $0) } }
    }

    /// Shortens the prefixes until they are few, since a home compares each change with all of them.
    package static func covering(_ wanted: [[UInt8]]) -> [[UInt8]] {
        let sorted = wanted.sorted { $0.lexicographicallyPrecedes($1) }
        for length in sequence(first: maxPrefixBytes, next: { $0 > 1 ? $0 / 2 : nil }) {
            var found: [[UInt8]] = []
            for prefix in sorted where found.last.map(prefix.starts) != true {
                found.append(Array(prefix.prefix(length)))
            }
            if found.count <= maxPrefixes { return found }
        }
        return [[]]
    }
}

/// Keys that have changed, and that no node answers with their old values any more.
package struct ChangeReport: Sendable, Equatable {
    static let maxKeys = 256

    /// The number of the subscription that the home has.
    var subscription: UInt64
    /// The position among this term's reports to the node, from 1. A gap shows a lost report.
    var sequence: UInt64
    package var keys: [CacheKey]
    /// Those of each key, or none.
    var causes: [ChangeCauses] = []
    /// In a term's first report, the log index behind which every change is reported. It needs rule set 11.
    var since: UInt64?
    /// The log index up to which every change has been reported. It needs rule set 11.
    var through: UInt64?
}

/// How far a shard's log is applied, and its last entry that may have changed a key.
package struct LogPosition: Sendable {
    let applied: UInt64
    package let lastChange: UInt64

    package init(applied: UInt64, lastChange: UInt64) {
        self.applied = applied
        self.lastChange = lastChange
    }
}

/// A home's subscribers in one term.
struct ChangeFeeds: Sendable {
    struct Feed {
        let member: CacheMember
        var subscription: PrefixSubscription
        /// What its first report says.
        fileprivate var since: UInt64?
        /// The number of the subscription from which on no event can be missed.
        fileprivate var confirmed: UInt64 = 0
        fileprivate var isUnanswered = true
        var sequence: UInt64 = 0

        fileprivate mutating func send(_ changes: [ChangedKey], through: UInt64? = nil, _ effects: inout HomeEffects) {
            sequence += 1
            let report = ChangeReport(
                subscription: confirmed,
                sequence: sequence,
                keys: changes.map(\.key),
                causes: changes.map(\.causes),
                since: since.take(),
                through: through
            )
            effects.send.append((member, .changes(report)))
        }
    }

    private(set) var feeds: [Feed] = []
    /// The changes that wait until an epoch opens, in which nobody has an old value.
    var withheld: [ChangedKey] = []
    /// The last change before this term, until its first epoch opens. All later ones are withheld for the subscribers
    /// of the previous home, who have yet to come.
    var start: UInt64?
    /// The last request that has run while nobody wanted its events.
    var lastUnrecorded: UInt64 = 0
    /// The position when the last renewal came, or nil under older rules.
    var position: LogPosition?

    var isWanted: Bool { feeds.contains { !$0.subscription.prefixes.isEmpty } }

    func covers(_ key: CacheKey) -> Bool { feeds.contains { $0.subscription.covers(key) } }

    mutating func forget(where isGone: (CacheMember) -> Bool) { feeds.removeAll { isGone($0.member) } }

    /// The member's answer comes with `confirm`.
    mutating func renew(_ subscription: PrefixSubscription, from member: CacheMember, since: UInt64? = nil) {
        let place = feeds.firstIndex { $0.member == member } ?? feeds.count
        if place == feeds.count { feeds.append(Feed(member: member, subscription: subscription, since: since)) }
        if subscription.number > feeds[place].subscription.number { feeds[place].subscription = subscription }
        feeds[place].isUnanswered = true
    }

    mutating func confirm(toAll: Bool = false, through: UInt64? = nil, into effects: inout HomeEffects) {
        for place in feeds.indices where toAll || feeds[place].isUnanswered {
            feeds[place].isUnanswered = false
            feeds[place].confirmed = feeds[place].subscription.number
            feeds[place].send([], through: through, &effects)
        }
    }

    mutating func tell(_ changes: [ChangedKey], into effects: inout HomeEffects) {
        for place in feeds.indices {
            let wanted = changes.filter { feeds[place].subscription.covers($0.key) }
            for first in stride(from: 0, to: wanted.count, by: ChangeReport.maxKeys) {
                feeds[place].send(Array(wanted[first...].prefix(ChangeReport.maxKeys)), &effects)
            }
        }
    }
}

/// Mistakes in keyspace events, which only test builds have and the simulator must find.
enum PlantedFeedBug: String, Plantable {
    /// A transaction gives each kind of event only once for a key.
    case repeatedEventDropped
    /// A subscriber goes on with a new leader although the old one has not told it everything.
    case feedResumesBehindGap
    /// A leader hands over without a last word to its subscribers.
    case successorUnheld
}

extension CacheHome {
    package var wantsChanges: Bool { feeds.isWanted || feeds.start != nil }

    /// It is mutating only so that the home is not copied.
    package mutating func hasFeeds() -> Bool { feeds.isWanted }

    /// Must precede each renewal of a subscription.
    package mutating func note(_ position: LogPosition) { feeds.position = position }

    mutating func renew(_ subscription: PrefixSubscription, from member: CacheMember, _ effects: inout HomeEffects) {
        if !feeds.isWanted { feeds.lastUnrecorded = uncommitted.lastNumber }
        feeds.renew(subscription, from: member, since: hasUnrecorded ? nil : feeds.start ?? feeds.position?.lastChange)
        confirmFeeds(through: hasToldAll ? feeds.position?.applied : nil, &effects)
    }

    /// A subscriber may read a key as soon as it is confirmed, so every change that it could still miss must be over.
    mutating func confirmFeeds(through: UInt64? = nil, _ effects: inout HomeEffects) {
        if phase == .active, !hasUnrecorded || !feeds.isWanted { feeds.confirm(through: through, into: &effects) }
    }

    mutating func openFeeds(_ effects: inout HomeEffects) {
        feeds.start = nil
        confirmFeeds(&effects)
        feeds.tell(exchange(&feeds.withheld, with: []), into: &effects)
    }

    /// Tells the subscribers that they have had everything, so that they can go on with the next leader. Returns false
    /// while that is worth waiting for.
    /// - Parameter applied: The end of the log, or nil if that is not applied yet.
    package mutating func endFeeds(at applied: UInt64?, into effects: inout HomeEffects) -> Bool {
        guard feeds.isWanted, !PlantedFeedBug.successorUnheld.isPlanted else { return true }
        guard let applied, hasToldAll else { return false }
        feeds.confirm(toAll: true, through: applied, into: &effects)
        return true
    }

    private var hasUnrecorded: Bool { uncommitted.oldestNumber <= feeds.lastUnrecorded }

    private var hasToldAll: Bool {
        phase == .active && !uncommitted.hasLogged
            && !open.contains { directory.find($0.value).flatMap { directory[$0].lineOperation?.untoldChanges } != nil }
    }

    /// Must precede `applied`. A client that heard of a change too early could fetch the old value again, and keep it.
    package mutating func noteChanges(_ changes: [ChangedKey], into effects: inout HomeEffects) {
        guard phase == .active else { return feeds.withheld += changes }
        var settled: [ChangedKey] = []
        for change in changes {
            let place = directory.find(change.key)
            if let place, feeds.covers(change.key) { dismissWriter(place, &effects) }
            if let place, directory[place].lineOperation?.targets.isEmpty == false,
                !leavesOut(.changeToldEarly)
            {
                var untold = directory[place].lineOperation?.untoldChanges.take() ?? []
                untold.append(change)
                directory[place].lineOperation?.untoldChanges = untold
            } else {
                if let place { settled += directory[place].lineOperation?.untoldChanges.take() ?? [] }
                settled.append(change)
            }
        }
        feeds.tell(settled, into: &effects)
    }

    /// Keeps the changes whose invalidations an ending epoch no longer waits for.
    mutating func withholdUntoldChanges() {
        feeds.lastUnrecorded = 0
        guard feeds.isWanted else { return }
        feeds.withheld += uncommitted.loggedChanges
        for (_, key) in open {
            feeds.withheld += directory.find(key).flatMap { directory[$0].lineOperation?.untoldChanges } ?? []
        }
    }

    /// A write that began before the subscription has left its sender the old line.
    private mutating func dismissWriter(_ place: Slot, _ effects: inout HomeEffects) {
        guard let present = directory[place].lineOperation, case .write = present.work.kind, !present.isPreparation,
            let notice = present.notice, directory[place].gid(of: present.work.from) != nil,
            !present.targets.contains(present.work.from)
        else { return }
        directory[place].lineOperation?.targets.append(present.work.from)
        open[present.gid] = directory.key(place)
        effects.send.append((present.work.from, notice))
    }
}

extension PrefixSubscription: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(number, UInt64(prefixes.count))
        for prefix in prefixes { writer.blob(prefix) }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        number = try reader.read()
        for _ in 0..<(try reader.count(limit: Self.maxPrefixes, "prefixes")) {
            prefixes.append(try reader.blob(limit: Self.maxPrefixBytes, "prefix"))
        }
    }
}

extension ChangeReport: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(subscription, sequence, keys) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(
            subscription: reader.read(),
            sequence: reader.read(),
            keys: reader.list(limit: Self.maxKeys, "changes")
        )
    }
}
