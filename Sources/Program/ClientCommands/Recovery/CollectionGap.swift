// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineCollectionCore

/// The end of a list at which its old elements return.
enum ListEnd: String, CaseIterable, ExpressibleByArgument {
    case left, right
}

/// What a collection of a backup has, and the present one of its name and type lacks.
///
/// A field or a member that exists with another value or score is not missing, because that is its newer state.
struct CollectionGap {
    private(set) var missing: CollectionValue
    /// Whether an id of the backup's stream stands for another entry now.
    private(set) var hasReusedIDs = false
    private let old: (value: CollectionValue, groups: StreamGroups)
    private let present: (value: CollectionValue, groups: StreamGroups)
    private let end: ListEnd

    init(
        between old: (value: CollectionValue, groups: StreamGroups),
        and present: (value: CollectionValue, groups: StreamGroups),
        end: ListEnd
    ) throws {
        self.old = old
        self.present = present
        self.end = end
        missing = CollectionValue(old.value.type)
        var held: [[UInt8]: (count: Int, value: [UInt8])] = [:]
        for member in present.value.members.all {
            held[member.name, default: (0, missing.type == .stream ? member.value : [])].count += 1
        }
        var absent: [Member] = []
        // Of equal elements, those at the workers' end are the ones that have gone.
        let isReversed = missing.type == .list && end == .left
        for member in isReversed ? old.value.members.all.reversed() : old.value.members.all {
            guard let found = held[member.name], found.count > 0 else {
                absent.append(member)
                continue
            }
            held[member.name]?.count -= 1
            if missing.type == .stream, found.value != member.value { hasReusedIDs = true }
        }
        try missing.add(isReversed ? absent.reversed() : absent)
    }

    var missingGroups: [StreamGroups.Group] {
        old.groups.groups.filter { group in !present.groups.groups.contains { $0.name == group.name } }
    }

    var isEmpty: Bool { missing.count == 0 && missingGroups.isEmpty && !hasReusedIDs }

    /// Returns the commands that add the members to anything but a stream, and overwrite nothing.
    func additions(to key: [UInt8]) -> [RedisWords] {
        let words = missing.members.all.map(missing.words)
        switch missing.type {
        case .hash: return words.map { RedisWords("HSETNX", key: key) + $0 }
        case .sortedSet: return [RedisWords("ZADD", key: key, then: "NX") + words.joined()]
        case .list where end == .left: return [RedisWords("LPUSH", key: key) + words.reversed().joined()]
        default: return [RedisWords(missing.type.commands.add, key: key) + words.joined()]
        }
    }

    /// Returns the present collection with all that it lacks.
    func union(life: Int64?) throws -> KeyContent {
        var members = (end == .left ? [missing, present.value] : [present.value, missing]).flatMap(\.members.all)
        if missing.type == .stream { members.sort { $0.name.lexicographicallyPrecedes($1.name) } }
        var union = CollectionValue(missing.type)
        try union.add(members)
        guard missing.type == .stream else { return KeyContent(value: .collection(union), life: life) }
        union.apply(.lastID(max(old.value.lastStreamID, present.value.lastStreamID)))
        return KeyContent(value: .collection(union), life: life, groups: groups(of: union))
    }

    private func groups(of union: CollectionValue) -> StreamGroups {
        var merged = StreamGroups()
        let held = present.value.streamIDs
        let returned = missing.streamIDs
        merged.groups = present.groups.groups.map { rewound($0, held: held, returned: returned) } + missingGroups
        merged.lastID = union.lastStreamID
        let earlier = old.groups.history
        let later = present.groups.history
        let oldEnd = old.value.lastStreamID
        let added = (earlier?.added ?? 0) + Int64(held.count { $0 > oldEnd })
        merged.history = StreamGroups.History(
            added: max(added, later?.added ?? 0, Int64(union.count)),
            maxDeleted: max(earlier?.maxDeleted ?? .zero, later?.maxDeleted ?? .zero)
        )
        return merged
    }

    /// A group reads in the order of the ids, so it gets the returned entries only by going back before them. It need
    /// not get those again that it had been given at the backup.
    private func rewound(_ group: StreamGroups.Group, held: [StreamID], returned: [StreamID]) -> StreamGroups.Group {
        guard !returned.isEmpty else { return group }
        var merged = group
        merged.entriesRead = nil
        guard let before = old.groups.groups.first(where: { $0.name == group.name }) else { return merged }
        let (then, now) = (before.lastDelivered, group.lastDelivered)
        let takesOldPlace =
            then < now ? returned.contains { $0 > then && $0 <= now } : !held.contains { $0 > now && $0 <= then }
        if takesOldPlace {
            merged.lastDelivered = then
            merged.entriesRead = before.entriesRead
        }
        merged.consumers += before.consumers.filter { !group.consumers.contains($0) }
        merged.pending += before.pending.filter { missing.has($0.id) }
        return merged
    }
}

extension CollectionValue {
    fileprivate var lastStreamID: StreamID { if case .id(let id) = answer(to: .lastID) { id } else { .zero } }

    fileprivate var streamIDs: [StreamID] {
        var ids: [StreamID] = []
        members.forEach { name, _ in ids.append(StreamID(bytes: name)) }
        return ids
    }

    fileprivate mutating func add(_ members: [Member]) throws {
        let step = type == .stream ? 1 : Self.batchMembers
        for first in stride(from: 0, to: members.count, by: step) {
            // ZADD has the score first, and a page of ZSCAN the name.
            let page = members[first...].prefix(step).map(words)
            try add(words: page.flatMap { type == .sortedSet ? Array($0.reversed()) : $0 })
        }
    }
}
