// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The prefixes of names, in any database, of whose changes a node wants to hear (`CLIENT TRACKING … BCAST`).
package struct PrefixSubscription: Sendable, Equatable {
    static let maxPrefixes = 64
    static let maxPrefixBytes = 64

    /// A number that rises with each change of the prefixes.
    var number: UInt64 = 0
    var prefixes: [[UInt8]] = []
    /// Whether the reports are to have the causes, which only keyspace events need.
    var wantsCauses = false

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
}

/// A home's subscribers in one term.
struct ChangeFeeds: Sendable {
    struct Feed {
        let member: CacheMember
        var subscription: PrefixSubscription
        var sequence: UInt64 = 0

        fileprivate mutating func send(_ changes: [ChangedKey], _ effects: inout HomeEffects) {
            sequence += 1
            var report = ChangeReport(subscription: subscription.number, sequence: sequence, keys: changes.map(\.key))
            if subscription.wantsCauses { report.causes = changes.map(\.causes) }
            effects.send.append((member, .changes(report)))
        }
    }

    private(set) var feeds: [Feed] = []
    /// The changes that wait until an epoch opens, in which nobody has an old value.
    var withheld: [ChangedKey] = []

    var isWanted: Bool { feeds.contains { !$0.subscription.prefixes.isEmpty } }

    func covers(_ key: CacheKey) -> Bool { feeds.contains { $0.subscription.covers(key) } }

    mutating func forget(where isGone: (CacheMember) -> Bool) { feeds.removeAll { isGone($0.member) } }

    mutating func renew(_ subscription: PrefixSubscription, from member: CacheMember, into effects: inout HomeEffects) {
        let place = feeds.firstIndex { $0.member == member } ?? feeds.count
        if place == feeds.count { feeds.append(Feed(member: member, subscription: subscription)) }
        if subscription.number > feeds[place].subscription.number { feeds[place].subscription = subscription }
        feeds[place].send([], &effects)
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

extension CacheHome {
    package var wantsChanges: Bool { feeds.isWanted }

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
                let earlier = directory[place].lineOperation?.untoldChanges ?? []
                directory[place].lineOperation?.untoldChanges = earlier + [change]
            } else {
                if let place { settled += directory[place].lineOperation?.untoldChanges.take() ?? [] }
                settled.append(change)
            }
        }
        feeds.tell(settled, into: &effects)
    }

    /// Keeps the changes whose invalidations an ending epoch no longer waits for.
    mutating func withholdUntoldChanges() {
        guard feeds.isWanted else { return }
        feeds.withheld += uncommitted.loggedWrites.compactMap(ChangedKey.init)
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
