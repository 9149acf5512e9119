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
            case .group(let name, .acknowledge(let ids)): .group(name, .acknowledge(take(ids) { _ in 16 }))
            case .group(let name, .claim(let ids, let claim)): .group(name, .claim(take(ids) { _ in 16 }, claim))
            default: action
            }
        return (Self(type, part, options: options), next)
    }

    /// Adds a part's answer to that of the earlier parts. Returns false if only one of them is a refusal.
    package func join(_ later: CollectionAnswer, to sum: inout CollectionAnswer) -> Bool {
        switch (exchange(&sum, with: .nothing), later) {
        case (.refused(let reason), .refused): sum = .refused(reason)
        case (.count(let earlier), .count(let count)):
            sum = if case .push = action { later } else { .count(earlier + count) }
        case (.counts(let earlier), .counts(let counts)): sum = .counts(earlier + counts)
        case (.values(let earlier), .values(let values)): sum = .values(earlier + values)
        case (.members(var earlier), .members(let members)):
            earlier.append(members)
            sum = .members(earlier)
        case (.done, .done): sum = .done
        default: return false
        }
        return true
    }
}

extension CollectionValue {
    /// Returns the items from this rank on, as many as fit and at least one. A stream's records follow its members, and
    /// each of its slices has its last id.
    package func slice(from rank: Int, maxMembers: Int, maxBytes: Int) -> CollectionValue {
        let start = min(rank, itemCount)
        let isOfRecords = start >= count && itemCount > count
        var rest = Members(
            layout: .plain,
            items: isOfRecords ? records[start - count..<records.count] : items[start..<count]
        )
        var slice = CollectionValue(type)
        // A sorted set has each member twice.
        let first = rest.takeFirst(maxMembers, maxBytes: type == .sortedSet ? maxBytes / 3 : maxBytes).items
        slice.apply(isOfRecords ? .records(0..<0, first) : .splice(0..<0, first))
        slice.apply(.lastID(lastID))
        return slice
    }

    /// Adds the next slice. Returns false, and does nothing, if its items cannot follow those that are there.
    package mutating func append(_ slice: CollectionValue) -> Bool {
        guard slice.type == type, slice.itemCount > 0, precedes(slice) else { return false }
        for edit in edits(appending: slice) { apply(edit) }
        return true
    }

    func edits(appending slice: CollectionValue) -> [CollectionEdit] {
        var edits: [CollectionEdit] = slice.count > 0 ? [.splice(count..<count, slice.items)] : []
        if slice.records.count > 0 { edits.append(.records(records.count..<records.count, slice.records)) }
        return edits
    }

    /// Whether the slice's items can follow its own without breaking their order or repeating a name.
    func precedes(_ slice: CollectionValue) -> Bool {
        guard type != .list else { return true }
        var isNew = true
        slice.named.forEach { name, _ in isNew = isNew && withValue(of: Array(name)) { _ in } == nil }
        return isNew && slice.lastID == lastID && items.precedes(slice.items) && records.precedes(slice.records)
    }
}

extension ItemTree {
    fileprivate func precedes(_ later: ItemTree) -> Bool {
        later.count == 0 || rank(of: later.withItem(at: 0) { Array($0) }) == count
    }
}
