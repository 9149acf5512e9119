// SPDX-License-Identifier: Apache-2.0

/// A union, intersection or difference.
package struct Combination: Sendable, Equatable {
    package enum Kind: Sendable { case union, intersection, difference }

    package enum Aggregate: Sendable { case sum, min, max }

    package enum Goal: Sendable, Equatable {
        case members
        case count(limit: Int)
        /// The replacement of the last key, which is no source.
        case store
    }

    private struct Source {
        let place: Int
        let type: CollectionType
        let count: Int
    }

    package let kind: Kind
    /// The result's type. Sets can be sources of a sorted set, with the score 1.
    package let type: CollectionType
    package let goal: Goal
    /// A factor for the scores of each source, or none.
    package var weights: [Double] = []
    package var aggregate = Aggregate.sum

    package init(_ kind: Kind, type: CollectionType, goal: Goal) {
        self.kind = kind
        self.type = type
        self.goal = goal
    }

    func run(on keys: inout some CollectionKeys, limits: CollectionLimits) throws(CollectionRefusal) -> CollectionAnswer
    {
        var sources: [Source] = []
        for place in 0..<keys.count - (goal == .store ? 1 : 0) { sources.append(try source(at: place, of: &keys)) }
        // An intersection then costs what its smallest source does, and scores add up in Redis' order.
        if kind != .difference { sources.sort { ($0.count, $0.place) < ($1.count, $1.place) } }
        let lookups =
            kind == .union ? sources.reduce(0) { $0 + $1.count } : (sources.first?.count ?? 0) * (sources.count - 1)
        let work = max(lookups, sources.first?.count ?? 0)
        let merges =
            type == .set && work > CollectionLimits.handledMembers
            && sources.reduce(0) { $0 + $1.count } <= CollectionLimits.mergedMembers
        guard merges || work <= CollectionLimits.combinedMembers else { throw .tooMuchToCombine }
        var result = CollectionValue(type)
        if !merges { result = try lookUp(sources, of: &keys, limits: limits) }
        let items = try merges ? merge(sources, of: &keys, limits: limits) : result.items
        switch goal {
        case .members: return .members(Members(layout: type.layout, items: items))
        case .count(let limit): return .count(min(limit, items.count))
        case .store:
            if merges { result.apply(.splice(0..<0, items)) }
            keys.store(result, at: keys.count - 1)
            return .count(result.count)
        }
    }

    private func lookUp(_ sources: [Source], of keys: inout some CollectionKeys, limits: CollectionLimits)
        throws(CollectionRefusal) -> CollectionValue
    {
        var result = CollectionValue(type)
        var bytes = 0
        var searched = 0
        for source in kind == .union ? sources[...] : sources.prefix(1) {
            let found = try read(source, of: &keys)
            bytes += found.bytes
            guard bytes <= limits.readBytes else { throw .readTooLong }
            var members = found.all.map {
                Member(name: $0.name, value: merge($0.value, of: source, into: result.value(of: $0.name)))
            }
            for other in sources.dropFirst() where kind != .union {
                if other.count > 0 { searched += members.reduce(0) { $0 + $1.name.count } }
                guard searched <= CollectionLimits.searchedBytes else { throw .tooMuchToCombine }
                members = try filter(members, by: other, of: &keys)
            }
            if !keys.isTrial { for member in members { result.apply(.put(member)) } }
        }
        return result
    }

    /// Merges sets in pairs, so that no member is copied once for each source.
    private func merge(_ sources: [Source], of keys: inout some CollectionKeys, limits: CollectionLimits)
        throws(CollectionRefusal) -> ItemTree
    {
        var trees: ArraySlice<ItemTree> = []
        var bytes = 0
        for source in sources {
            let items = try read(source, of: &keys).items
            bytes += items.bytes
            guard bytes <= limits.readBytes else { throw .readTooLong }
            trees.append(items)
        }
        guard !keys.isTrial else { return ItemTree() }
        let minuend = kind == .difference ? trees.popFirst() : nil
        while trees.count > 1, let one = trees.popFirst(), let other = trees.popFirst() {
            trees.append(one.merged(with: other, as: kind == .difference ? .union : kind))
        }
        let merged = trees.first ?? ItemTree()
        return minuend?.merged(with: merged, as: .difference) ?? merged
    }

    private func read(_ source: Source, of keys: inout some CollectionKeys) throws(CollectionRefusal) -> Members {
        let answer = try keys.ask(.init(source.type, .read(Selection())), at: source.place)
        return if case .members(let members) = answer { members } else { .empty }
    }

    private func source(at place: Int, of keys: inout some CollectionKeys) throws(CollectionRefusal) -> Source {
        for type in [type, .set] {
            if case .count(let count) = keys.perform(.init(type, .count), at: place) {
                return Source(place: place, type: type, count: count)
            }
        }
        throw .wrongType
    }

    private func filter(_ members: [Member], by source: Source, of keys: inout some CollectionKeys)
        throws(CollectionRefusal) -> [Member]
    {
        guard
            case .values(let values) = try keys.ask(
                .init(source.type, .values(of: members.map(\.name))),
                at: source.place
            )
        else { throw .invalid }
        return zip(members, values).compactMap { member, value in
            guard kind == .intersection else { return value == nil ? member : nil }
            return value.map { Member(name: member.name, value: merge($0, of: source, into: member.value)) }
        }
    }

    /// Returns the value that a member has after this source. What is not a number counts as zero, as in Redis.
    private func merge(_ value: [UInt8], of source: Source, into earlier: @autoclosure () -> [UInt8]?) -> [UInt8] {
        guard type == .sortedSet else { return [] }
        var number = source.type == .set ? 1 : Score(bytes: value).number
        if source.place < weights.count { number *= weights[source.place] }
        if number.isNaN, kind == .union { number = 0 }
        if let old = earlier().map({ Score(bytes: $0).number }) {
            switch aggregate {
            case .sum: number += old
            case .min: number = .minimum(number, old)
            case .max: number = .maximum(number, old)
            }
        }
        return (Score(number) ?? .zero).bytes
    }
}
