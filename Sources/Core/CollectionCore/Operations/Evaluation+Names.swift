// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The operations that find members by their names.
extension Evaluation {
    func values(of names: [[UInt8]]) throws(CollectionRefusal) -> CollectionAnswer {
        var room = limits.readBytes
        let found = try names.map { name throws(CollectionRefusal) in
            let found = value.value(of: name)
            room -= found?.count ?? 0
            guard room >= 0 else { throw .readTooLong }
            return found
        }
        return .values(found)
    }

    mutating func delete(_ names: [[UInt8]]) -> CollectionAnswer {
        var deleted = LookupTable<MemberName, Bool>()
        let mayRepeat = names.count > 1 && MemberName.mayRepeat(in: names)
        for name in names where deleted[MemberName(bytes: name)] == nil && value.withValue(of: name, { _ in }) != nil {
            if mayRepeat { deleted[MemberName(bytes: name)] = true }
            edits.append(.delete(name: name))
        }
        return .count(edits.count)
    }

    /// Stores what `merge` makes of each member's old and new value, unless that is nil. A name may come twice. Returns
    /// how many members are new.
    private mutating func update(
        _ members: [Member],
        merge: (_ old: [UInt8]?, _ new: [UInt8]) throws(CollectionRefusal) -> [UInt8]?
    ) throws(CollectionRefusal) -> Int {
        var stored = LookupTable<MemberName, [UInt8]>()
        let mayRepeat = members.count > 1 && MemberName.mayRepeat(in: members.map { $0.name })
        var added = 0
        for member in members {
            let old = stored[MemberName(bytes: member.name)] ?? value.value(of: member.name)
            guard let new = try merge(old, member.value) else { continue }
            try admit(bytes: member.name.count + new.count, replacing: old.map { member.name.count + $0.count })
            if mayRepeat { stored[MemberName(bytes: member.name)] = new }
            if old == nil { added += 1 }
            edits.append(.put(Member(name: member.name, value: new)))
        }
        return added
    }

    /// A value that replaces an equal one is a change, as it is for a watcher in Redis.
    mutating func put(_ members: [Member], replaces: Bool) throws(CollectionRefusal) -> CollectionAnswer {
        .count(try update(members) { old, new in old == nil || replaces ? new : nil })
    }

    mutating func add(_ addend: Int64, to name: [UInt8]) throws(CollectionRefusal) -> CollectionAnswer {
        guard let number = value.value(of: name).map(StrictInteger.parse) ?? 0 else { throw .notInteger }
        let (sum, overflow) = number.addingReportingOverflow(addend)
        guard !overflow else { throw .overflow }
        _ = try put([Member(name: name, value: Array(String(sum).utf8))], replaces: true)
        return .count(Int(sum))
    }

    mutating func add(decimal addend: [UInt8], to name: [UInt8]) throws(CollectionRefusal) -> CollectionAnswer {
        let sum: [UInt8]
        do { sum = try DecimalNumber.add(addend, to: value.value(of: name)) } catch {
            throw error == .notNumber ? .notFloat : .notFinite
        }
        _ = try put([Member(name: name, value: sum)], replaces: true)
        return .values([sum])
    }

    // MARK: Scores

    mutating func score(_ members: [Member], options: ScoreOptions) throws(CollectionRefusal) -> CollectionAnswer {
        var result: [UInt8]?
        let added = try update(members) { old, new throws(CollectionRefusal) in
            result = try options.score(Score(bytes: new), replacing: old.map(Score.init(bytes:)))?.bytes
            return result == old ? nil : result
        }
        return options.contains(.increments)
            ? .values([result]) : .count(options.contains(.countsChanged) ? edits.count : added)
    }

    func rank(of name: [UInt8], isReversed: Bool) -> CollectionAnswer {
        guard let score = value.value(of: name) else { return .nothing }
        let rank = value.items.rank(of: Layout.scored.item(name: name, value: score))
        return .rank(isReversed ? value.count - 1 - rank : rank, Score(bytes: score))
    }

    // MARK: Pages and samples

    /// A cursor is the upper 52 bits of the next member's hash, so it works at every node and fits Lua's numbers.
    func scan(from cursor: UInt64, count: Int, pattern: KeyPattern?) throws(CollectionRefusal) -> CollectionAnswer {
        var page = Members(layout: .hashed)
        guard cursor >> 52 == 0 else { return .page(page, next: 0) }
        let items = value.named.items
        var left = value.isSmall ? .max : max(1, min(count, CollectionLimits.pageMembers))
        var room = CollectionLimits.pageBytes
        var last = cursor >> CollectionLimits.spareCursorBits
        var next: UInt64 = 0
        var steps = 0
        items[items.rank(of: (cursor << 12).bigEndianBytes)..<items.count].visit { item in
            guard left > 0 && room > 0 || item.head >> (12 + CollectionLimits.spareCursorBits) == last else {
                next = item.head >> 12
                return false
            }
            last = item.head >> (12 + CollectionLimits.spareCursorBits)
            left -= 1
            room -= item.count
            steps += Layout.hashed.split(item).name.count * (pattern?.bytes.count ?? 0)
            guard steps <= CollectionLimits.matchSteps else { return false }
            if steps > CollectionLimits.matchSteps / 4, !value.isSmall { room = 0 }
            if pattern?.matches(Array(Layout.hashed.split(item).name)) != false { page.items.append(item) }
            return true
        }
        guard steps <= CollectionLimits.matchSteps else { throw .tooMuchToMatch }
        return .page(page, next: next)
    }

    mutating func sample(count: Int, by sampling: Sampling, seed: UInt64) throws(CollectionRefusal) -> CollectionAnswer
    {
        guard value.count > 0, sampling == .repeating || count < value.count else {
            if sampling == .removing { remove(0..<value.count) }
            return members(at: 0..<value.count)
        }
        guard count <= CollectionLimits.handledMembers else { throw .sampleTooLarge }
        var random = SeededRandom(seed: seed)
        var drawn = TreeBuilder()
        var room = limits.readBytes
        // A shuffle that stops early, and remembers only the ranks that it has moved.
        var moved = LookupTable<Int, Int>()
        var names: [[UInt8]] = []
        for turn in 0..<count where room >= 0 {
            let left = sampling == .repeating ? value.count : value.count - turn
            let place = Int(random.below(UInt64(left)))
            let rank = moved[place] ?? place
            if sampling != .repeating { moved[place] = moved[left - 1] ?? left - 1 }
            value.items.withItem(at: rank) { item in
                drawn.append(item)
                room -= item.count
                if sampling == .removing { names.append(Array(value.type.layout.split(item).name)) }
            }
        }
        edits += names.map(CollectionEdit.delete)
        return .members(Members(layout: value.type.layout, items: drawn.finish()))
    }
}

extension ScoreOptions {
    /// Returns nil if the options keep the member as it is.
    fileprivate func score(_ given: Score, replacing old: Score?) throws(CollectionRefusal) -> Score? {
        guard let old else { return contains(.onlyExisting) ? nil : given }
        guard !contains(.onlyNew) else { return nil }
        guard let new = contains(.increments) ? Score(old.number + given.number) : given else { throw .scoreNotNumber }
        return contains(.onlyGreater) && new.number <= old.number || contains(.onlyLess) && new.number >= old.number
            ? nil : new
    }
}

/// A name as the key of a table. An array would be hashed byte by byte.
private struct MemberName: Hashable {
    let bytes: [UInt8]

    func hash(into hasher: inout Hasher) { bytes.withUnsafeBytes { hasher.combine(bytes: $0) } }

    /// This costs far less than the table that it usually spares.
    static func mayRepeat(in names: [[UInt8]]) -> Bool {
        let hashes = names.map { $0.withUnsafeBytes(StableHash.bytes) }.sorted()
        return zip(hashes, hashes.dropFirst()).contains { $0 == $1 }
    }
}
