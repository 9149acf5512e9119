// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// An operation with more members than an entry of the log may have is carried out in parts.
extension CollectionOperation {
    /// Returns the operation for its members from the offset on, as many as fit and at least one.
    /// - Returns: `next` is the offset of the next part, or nil if there is none.
    package func part(from offset: Int, maxMembers: Int, maxBytes: Int) -> (operation: Self, next: Int?) {
        var next: Int?
        func take<Element>(_ all: [Element], most: Int = maxMembers, bytes: (Element) -> Int) -> [Element] {
            var end = min(offset + 1, all.count)
            var room = maxBytes - all[offset..<end].reduce(0) { $0 + bytes($1) }
            while end < min(all.count, offset + most), bytes(all[end]) <= room {
                room -= bytes(all[end])
                end += 1
            }
            if end < all.count { next = end }
            return end - offset == all.count ? all : Array(all[offset..<end])
        }
        func take(names: [[UInt8]], most: Int = maxMembers) -> [[UInt8]] { take(names, most: most) { $0.count + 2 } }
        func take(members: [Member]) -> [Member] { take(members) { $0.name.count + $0.value.count + 4 } }
        let part: Action =
            switch action {
            case .values(let names): .values(of: take(names: names))
            case .lengths(let names): .lengths(of: take(names: names))
            case .delete(let names): .delete(take(names: names))
            case .put(let members, let replaces): .put(take(members: members), replaces: replaces)
            case .score(let members, let options): .score(take(members: members), options)
            case .push(let elements, let atHead, let creates):
                .push(
                    take(names: elements, most: maxMembers * CollectionLimits.pushesPerMember),
                    atHead: atHead,
                    creates: creates
                )
            default: action
            }
        return (Self(type, part, isMove: isMove), next)
    }

    /// Adds a part's answer to that of the earlier parts. Returns false if only one of them is a refusal.
    package func join(_ later: CollectionAnswer, to sum: inout CollectionAnswer) -> Bool {
        switch (exchange(&sum, with: .nothing), later) {
        case (.refused(let reason), .refused): sum = .refused(reason)
        case (.count(let earlier), .count(let count)):
            sum = if case .push = action { later } else { .count(earlier + count) }
        case (.counts(let earlier), .counts(let counts)): sum = .counts(earlier + counts)
        case (.values(let earlier), .values(let values)): sum = .values(earlier + values)
        default: return false
        }
        return true
    }
}

extension CollectionValue {
    /// Returns the members from this rank on, as many as fit and at least one. A stream's slice has its last id.
    package func slice(from rank: Int, maxMembers: Int, maxBytes: Int) -> CollectionValue {
        var rest = Members(layout: type.layout, items: items[min(rank, count)..<count])
        var slice = CollectionValue(type)
        // A sorted set has each member twice.
        let first = rest.takeFirst(maxMembers, maxBytes: type == .sortedSet ? maxBytes / 3 : maxBytes)
        slice.apply(.splice(0..<0, first.items))
        slice.apply(.lastID(lastID))
        return slice
    }

    /// Adds the next slice. Returns false, and does nothing, if its members cannot follow those that are there.
    package mutating func append(_ slice: CollectionValue) -> Bool {
        guard slice.type == type, slice.count > 0, precedes(slice) else { return false }
        apply(.splice(count..<count, slice.items))
        return true
    }

    /// Whether the slice's members can follow its own without breaking their order or repeating a name.
    func precedes(_ slice: CollectionValue) -> Bool {
        guard type != .list else { return true }
        var isNew = true
        slice.named.forEach { name, _ in isNew = isNew && withValue(of: Array(name)) { _ in } == nil }
        return isNew && slice.lastID == lastID && items.rank(of: slice.items.withItem(at: 0) { Array($0) }) == count
    }
}
