// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

extension CollectionOperation {
    /// Returns the answer, and the edits to apply in their order. Both depend on the arguments alone. An operation that
    /// changes nothing has no edits.
    /// - Parameter value: The key's collection, or nil if the key is absent.
    package func evaluate(on value: CollectionValue?, limits: CollectionLimits = CollectionLimits()) -> (
        answer: CollectionAnswer, edits: [CollectionEdit]
    ) {
        do throws(CollectionRefusal) {
            guard isValid else { throw .invalid }
            guard value?.type ?? type == type else { throw .wrongType }
            var evaluation = Evaluation(value: value ?? CollectionValue(type), limits: limits)
            evaluation.options = isWrite ? options : options.union(.current)
            var answer = try evaluation.answer(action)
            if options.contains(.countsRemovals), type == .stream { evaluation.countRemovals() }
            if options.contains(.quiet) { answer = .done }
            guard answer.bytes <= (isWrite ? limits.writeBytes : limits.readBytes) else {
                throw isWrite ? .writeTooLong : .readTooLong
            }
            guard evaluation.growth <= 0 || evaluation.value.bytes + evaluation.growth <= limits.collectionBytes else {
                throw .collectionTooLarge
            }
            return (answer, evaluation.edits)
        } catch { return (.refused(error), []) }
    }

    /// Returns an operation that is cheaper to evaluate and has edits if this one has. Without edits its answer is the
    /// same.
    package func probe(on value: CollectionValue) -> CollectionOperation {
        let first: Action
        switch action {
        case .removeEqual(var search):
            search.limit = min(1, search.limit)
            return Self(type, .removeEqual(search))
        case .put(let members, let replaces) where members.count > 1: first = .put([members[0]], replaces: replaces)
        case .score(let members, let options) where members.count > 1: first = .score([members[0]], options)
        case .delete(let names) where names.count > 1: first = .delete([names[0]])
        case .sample(2..., .removing, let seed): first = .sample(count: 1, .removing, seed: seed)
        case .group(let name, .deliver(let consumer, 2..., _)):
            first = .group(name, .deliver(to: consumer, count: 1, awaitsAck: false))
        default: return self
        }
        return Self(type, first).evaluate(on: value).edits.isEmpty ? self : Self(type, first)
    }
}

/// One operation's look at a collection, which stays unchanged.
struct Evaluation {
    /// The most bytes that an item has beyond its member.
    private static let itemOverhead = 16
    /// The most members of a sorted set that Redis keeps as a list.
    private static let walkedMembers: Int = 128

    let value: CollectionValue
    let limits: CollectionLimits
    var options: CollectionOperation.Options = []
    var edits: [CollectionEdit] = []
    /// An upper bound on the bytes that the edits add.
    var growth = 0

    fileprivate mutating func answer(_ action: CollectionOperation.Action) throws(CollectionRefusal) -> CollectionAnswer
    {
        switch action {
        case .count: .count(value.count)
        case .read(let selection): members(at: ranks(of: selection), isReversed: selection.isReversed)
        case .countSelected(let selection): .count(ranks(of: selection).count)
        case .remove(let selection, let returnsMembers): remove(selection, returnsMembers: returnsMembers)
        case .values(let names): try values(of: names)
        case .lengths(let names): .counts(names.map { name in value.withValue(of: name) { $0.count } ?? -1 })
        case .delete(let names): delete(names)
        case .scan(let cursor, let count, let pattern): try scan(from: cursor, count: count, pattern: pattern)
        case .sample(let count, let sampling, let seed): try sample(count: count, by: sampling, seed: seed)
        case .put(let members, let replaces): try put(members, replaces: replaces)
        case .add(let addend, let name): try add(addend, to: name)
        case .addDecimal(let addend, let name): try add(decimal: addend, to: name)
        case .score(let members, let options): try score(members, options: options)
        case .rank(let name, let isReversed): rank(of: name, isReversed: isReversed)
        case .push(let elements, let atHead, let creates): try push(elements, atHead: atHead, creates: creates)
        case .trim(let first, let last): trim(to: ranks(of: Selection(.ranks(first: first, last: last))))
        case .replace(let position, let element): try replace(at: position, with: element)
        case .insert(let element, let pivot, let isAfter): try insert(element, beside: pivot, isAfter: isAfter)
        case .positions(let search): .counts(positions(of: search))
        case .removeEqual(let search): removeEqual(search)
        case .append(let fields, let id, let trim, let creates):
            value.exists || creates ? try append(fields, as: id, trim: trim) : .nothing
        case .shorten(let trim): .count(shorten(by: trim, after: nil))
        case .lastID: .id(value.lastID)
        case .extend(let slice): try extend(by: slice)
        case .group(let name, let action): try answer(action, of: name)
        case .describe(let question): try describe(question)
        case .setID(let id, let added, let maxDeleted): try setID(id, added: added, maxDeleted: maxDeleted)
        }
    }

    /// Counts a member that an edit stores.
    mutating func admit(bytes: Int, replacing old: Int? = nil) throws(CollectionRefusal) {
        guard bytes <= limits.memberBytes else { throw .memberTooLong }
        growth += old.map { bytes - $0 } ?? (bytes + Self.itemOverhead) * (value.type == .sortedSet ? 2 : 1)
    }

    // MARK: Ranges

    func members(at ranks: Range<Int>, isReversed: Bool = false) -> CollectionAnswer {
        value.exists
            ? .members(Members(layout: value.type.layout, items: value.items[ranks], isReversed: isReversed)) : .nothing
    }

    mutating func remove(_ ranks: Range<Int>) { if !ranks.isEmpty { edits.append(.remove(ranks)) } }

    private mutating func remove(_ selection: Selection, returnsMembers: Bool) -> CollectionAnswer {
        let ranks = ranks(of: selection)
        remove(ranks)
        return returnsMembers ? members(at: ranks, isReversed: selection.isReversed) : .count(ranks.count)
    }

    private mutating func extend(by slice: CollectionValue) throws(CollectionRefusal) -> CollectionAnswer {
        guard value.precedes(slice) else { throw .invalid }
        growth += slice.bytes
        edits += value.edits(appending: slice)
        return .done
    }

    private func ranks(of selection: Selection) -> Range<Int> {
        guard value.count > 0, selection.offset >= 0 else { return 0..<0 }
        let (start, end) = ends(of: selection)
        let within = start..<max(start, end)
        let offset = min(selection.offset, within.count)
        let limit = selection.limit < 0 ? within.count : min(selection.limit, within.count)
        return selection.isReversed ? within.dropLast(offset).suffix(limit) : within.dropFirst(offset).prefix(limit)
    }

    private func ends(of selection: Selection) -> (start: Int, end: Int) {
        let count = value.count
        func rank(of key: [UInt8]?, after prefix: [UInt8] = []) -> Int {
            key.map { value.items.rank(of: prefix + $0) } ?? count
        }
        switch selection.bounds {
        case .ranks(let first, let last):
            let start = first < 0 ? max(0, count + first) : min(count, first)
            let end = last < 0 ? max(0, count + last + 1) : min(count - 1, last) + 1
            return selection.isReversed ? (count - end, count - start) : (start, end)
        case .keys(let start, let end): return (rank(of: start), rank(of: end))
        case .names(let start, let end):
            let score = value.items.withItem(at: 0) { Score(bytes: $0).bytes }
            if options.contains(.current), value.items.withItem(at: count - 1, { Score(bytes: $0).bytes }) != score {
                return ends(ofNames: (start, end), isReversed: selection.isReversed)
            }
            return (rank(of: start, after: score), rank(of: end, after: score))
        }
    }

    /// Where the scores differ, Redis compares the names as if they were in order all the same. It walks through a
    /// small set, and searches a large one.
    private func ends(ofNames bounds: (start: [UInt8]?, end: [UInt8]?), isReversed: Bool) -> (start: Int, end: Int) {
        let count = value.count
        func isBefore(_ bound: [UInt8]?, _ rank: Int) -> Bool {
            bound.map { bound in value.items.withItem(at: rank) { $0.dropFirst(8).lexicographicallyPrecedes(bound) } }
                ?? true
        }
        guard !isBefore(bounds.start, count - 1), isBefore(bounds.end, 0) else { return (0, 0) }
        guard count <= Self.walkedMembers else {
            return (
                partitionPoint(to: count) { isBefore(bounds.start, $0) },
                partitionPoint(to: count) { isBefore(bounds.end, $0) }
            )
        }
        guard isReversed else {
            let start = (0..<count).first { !isBefore(bounds.start, $0) } ?? count
            return (start, (start..<count).first { !isBefore(bounds.end, $0) } ?? count)
        }
        let end = ((0..<count).last { isBefore(bounds.end, $0) } ?? -1) + 1
        return (((0..<end).last { isBefore(bounds.start, $0) } ?? -1) + 1, end)
    }
}
