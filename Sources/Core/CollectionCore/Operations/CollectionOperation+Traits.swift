// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// What can be said of an operation without its collection.
extension CollectionOperation {
    /// The members that it names or draws.
    package var memberCount: Int {
        switch action {
        case .push(let elements, _, _): 1 + (elements.count - 1) / CollectionLimits.pushesPerMember
        case .values(let names), .lengths(let names), .delete(let names): names.count
        case .put(let members, _), .score(let members, _): members.count
        case .extend(let slice): slice.itemCount
        case .group(_, let action): action.entryCount
        case .sample(let count, _, _): max(1, min(count, CollectionLimits.handledMembers))
        default: 1
        }
    }

    /// Its bytes in a message.
    package var bytes: Int {
        switch action {
        case .push(let names, _, _), .values(let names), .lengths(let names), .delete(let names):
            names.indices.reduce(0) { $0 + names[$1].count + 2 }
        case .put(let members, _), .score(let members, _):
            members.indices.reduce(0) { $0 + members[$1].name.count + members[$1].value.count + 4 }
        case .add(_, let bytes), .rank(let bytes, _), .replace(_, let bytes), .append(let bytes, _, _, _):
            bytes.count + 16
        case .addDecimal(let one, let other), .insert(let one, let other, _): one.count + other.count + 4
        case .positions(let search), .removeEqual(let search): search.element.count
        case .read(let selection), .countSelected(let selection), .remove(let selection, _):
            switch selection.bounds {
            case .ranks: 0
            case .keys(let start, let end), .names(let start, let end): (start?.count ?? 0) + (end?.count ?? 0)
            }
        case .extend(let slice): slice.bytes
        case .scan(_, _, let pattern): pattern?.bytes.count ?? 0
        case .group(let name, .acknowledge(let ids)), .group(let name, .claim(let ids, _)): name.count + 16 * ids.count
        case .group(let name, let action): name.count + action.consumer.count + 32
        case .sample, .count, .trim, .shorten, .lastID, .describe, .setID: 0
        }
    }

    /// The members that it changes anywhere in a tree, each of which takes a search.
    package var searchedMembers: Int {
        switch action {
        case .put, .score, .add, .addDecimal, .delete, .sample(_, .removing, _): memberCount
        case .group(_, .destroy), .group(_, .removeConsumer), .group(_, .pending): 0
        case .group: memberCount
        default: 0
        }
    }

    package var addsContent: Bool {
        switch action {
        case .put, .add, .addDecimal, .score, .push, .replace, .insert, .append, .extend: true
        case .group(_, .create), .group(_, .addConsumer): true
        default: false
        }
    }

    /// Whether its answer may be as long as a member.
    package var returnsMembers: Bool {
        switch action {
        case .read, .values, .scan, .sample, .positions, .remove(_, returnsMembers: true), .describe: true
        case .group(_, let action): action.returnsEntries && !options.contains(.quiet)
        default: false
        }
    }

    /// Whether only nodes of feature level 7 can read it.
    package var isOfGroups: Bool {
        switch action {
        case .group, .describe, .setID: true
        default: false
        }
    }

    /// Whether its answer tells more of the content than a count of changes does.
    package var showsContent: Bool {
        switch action {
        case .add, .addDecimal: true
        case .score(_, let options): options.contains(.increments)
        default: returnsMembers || !isWrite
        }
    }

    /// Whether programs use it to point others at data under other keys.
    package var announces: Bool {
        switch action {
        case .push, .score, .append: true
        case .put: type == .set
        default: false
        }
    }

    /// Whether it removes members that only its answer names.
    package var isPop: Bool {
        switch action {
        case .remove(_, returnsMembers: true), .sample(_, .removing, _): true
        default: false
        }
    }

    /// Whether it may return more than one operation can, so that a `CollectionProgram` has to carry it out.
    package var mayNeedProgram: Bool {
        switch action {
        case .remove(let selection, returnsMembers: true): selection.limit > CollectionLimits.shortPopMembers
        case .sample(let count, .removing, _): count > CollectionLimits.shortPopMembers
        case .sample(let count, _, _): count > CollectionLimits.handledMembers
        default: false
        }
    }

    /// Whether it hands out a group's entries, of which one operation may be able to take only some.
    package var isGroupRead: Bool {
        switch action {
        case .group(_, .deliver), .group(_, .redeliver), .group(_, .claim): options.contains(.current)
        default: false
        }
    }

    /// Returns an operation that changes the same and has a short answer, or nil if this one has.
    package func withShortAnswer(than answer: CollectionAnswer) -> CollectionOperation? {
        if isOfGroups { return returnsMembers ? Self(type, action, options: options.union(.quiet)) : nil }
        guard case .members(let members) = answer else { return nil }
        if case .remove(let selection, _) = action { return Self(type, .remove(selection, returnsMembers: false)) }
        // Only a sample of all members is that large.
        let isAll = members.count > CollectionLimits.handledMembers
        return Self(type, isAll ? .remove(Selection(), returnsMembers: false) : .delete(members.all.map(\.name)))
    }

    /// Returns the part of its `bytes` that only takes the place of the collection's members.
    package func replacedBytes(in value: CollectionValue) -> Int {
        guard value.type == type else { return 0 }
        switch action {
        case .put(let members, _), .score(let members, _):
            return members.reduce(0) { sum, new in
                sum + (value.withValue(of: new.name) { new.name.count + min($0.count, new.value.count) + 4 } ?? 0)
            }
        case .replace(let position, _) where (-value.count..<value.count).contains(position):
            return min(bytes, value.items.withItem(at: (position + value.count) % value.count) { $0.count + 16 })
        default: return 0
        }
    }

    /// Returns the operation that puts back what this pop has returned.
    package func restoring(_ members: Members) -> CollectionOperation {
        let restoration: Action =
            switch (type, action) {
            case (.list, .remove(let end, _)):
                .push(members.all.reversed().map(\.name), atHead: !end.isReversed, creates: true)
            case (.sortedSet, _): .score(members.all, .onlyNew)
            default: .put(members.all, replaces: false)
            }
        return Self(type, restoration, options: .move)
    }
}
