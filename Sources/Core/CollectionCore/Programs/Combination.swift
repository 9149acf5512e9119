// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// A union, intersection or difference.
package struct Combination: Sendable, Equatable {
    package enum Kind: UInt8, ByteCodable, Sendable { case union, intersection, difference }

    package enum Aggregate: UInt8, ByteCodable, Sendable { case sum, min, max }

    package enum Goal: Sendable, Equatable {
        case members
        case count(limit: Int)
        /// The replacement of the last key, which is no source.
        case store
    }

    fileprivate struct Source {
        let place: Int
        let type: CollectionType
        let count: Int
    }

    /// The state of a combination that looks its members up one by one.
    struct Lookups: Sendable {
        /// The members that may get into the result, and the sources that decide about that.
        fileprivate var candidates: ArraySlice<(source: Source, members: Members)>
        fileprivate let filters: ArraySlice<Source>
        fileprivate(set) var result: CollectionValue
        /// The members of the result that are only counted, and not kept.
        fileprivate var counted = 0
        /// The members that are being looked up, and the filters that they have yet to pass.
        fileprivate var batch: [Member] = []
        fileprivate var unpassed: ArraySlice<Source> = []
        fileprivate var searchedBytes = 0
    }

    /// The bytes that take as long to hash as a member takes to look up.
    private static let bytesPerLookup = 1_024

    package let kind: Kind
    /// The result's type. Sets can be sources of a sorted set, with the score 1.
    package let type: CollectionType
    package let goal: Goal
    /// A factor for the scores of each source, or none.
    package var weights: [Double] = []
    package var aggregate = Aggregate.sum
    /// The part of its only source that ZRANGESTORE takes.
    package var range: Selection?

    package init(_ kind: Kind, type: CollectionType, goal: Goal) {
        self.kind = kind
        self.type = type
        self.goal = goal
    }

    func begin(_ progress: inout ProgramProgress, on keys: inout some CollectionKeys, limits: CollectionLimits)
        throws(CollectionRefusal) -> CollectionAnswer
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
            && sources.reduce(0) { $0 + $1.count } <= CollectionLimits.combinedMembers
        guard merges || work <= CollectionLimits.combinedMembers else { throw .tooMuchToCombine }
        let whole = merges || kind == .union ? sources[...] : sources.prefix(1)
        let members = try read(whole, of: &keys, limits: limits)
        var result = CollectionValue(type)
        guard merges else {
            let filters = sources.dropFirst(whole.count)
            let candidates = zip(whole, members).map { (source: $0, members: $1) }
            let lookups = Lookups(candidates: candidates[...], filters: filters, result: result)
            return try resume(lookups, &progress, on: &keys, limits: limits)
        }
        let items = keys.isTrial ? ItemTree() : merge(members)
        if goal == .store { result.apply(.splice(0..<0, items)) }
        return answer(with: items, storing: result, in: &keys)
    }

    func resume(
        _ lookups: consuming Lookups,
        _ progress: inout ProgramProgress,
        on keys: inout some CollectionKeys,
        limits: CollectionLimits
    ) throws(CollectionRefusal) -> CollectionAnswer {
        var work = 0
        while work < 4 * limits.batchMembers {
            let bytes = lookups.batch.reduce(0) { $0 + $1.name.count }
            work += 1 + lookups.batch.count + bytes / Self.bytesPerLookup
            if let other = lookups.unpassed.popFirst() {
                if other.count > 0 { lookups.searchedBytes += bytes }
                guard lookups.searchedBytes <= CollectionLimits.searchedBytes else { throw .tooMuchToCombine }
                lookups.batch = try filter(lookups.batch, by: other, of: &keys)
                continue
            }
            if !keys.isTrial { keepBatch(&lookups) }
            let count = lookups.counted + lookups.result.count
            if case .count(let limit) = goal, count >= limit || lookups.candidates.isEmpty {
                return .count(min(limit, count))
            }
            guard takeBatch(&lookups, limits: limits) else {
                return answer(with: lookups.result.items, storing: lookups.result, in: &keys)
            }
        }
        progress.stage = .combining(self, lookups)
        return .nothing
    }

    /// Only a union meets a member twice. The others keep the order of their first source, which is that of a set.
    private func keepBatch(_ lookups: inout Lookups) {
        if kind != .union, case .count = goal {
            lookups.counted += lookups.batch.count
        } else if kind != .union, type == .set, !lookups.batch.isEmpty {
            let end = lookups.result.count
            lookups.result.apply(.splice(end..<end, ItemTree(lookups.batch.map { type.layout.item(name: $0.name) })))
        } else {
            for member in lookups.batch { lookups.result.apply(.put(member)) }
        }
    }

    /// Returns false if no candidates are left.
    private func takeBatch(_ lookups: inout Lookups, limits: CollectionLimits) -> Bool {
        guard let first = lookups.candidates.indices.first else { return false }
        let source = lookups.candidates[first].source
        let most = CollectionLimits.pageBytes
        let taken = lookups.candidates[first].members.takeFirst(limits.batchMembers, maxBytes: most)
        if lookups.candidates[first].members.count == 0 { lookups.candidates.removeFirst() }
        lookups.batch = taken.all
        for place in lookups.batch.indices where type == .sortedSet {
            let earlier = kind == .union ? lookups.result.value(of: lookups.batch[place].name) : nil
            lookups.batch[place].value = merge(lookups.batch[place].value, of: source, into: earlier)
        }
        lookups.unpassed = lookups.filters
        return true
    }

    private func answer(with items: ItemTree, storing result: CollectionValue, in keys: inout some CollectionKeys)
        -> CollectionAnswer
    {
        switch goal {
        case .members: return .members(Members(layout: type.layout, items: items))
        case .count(let limit): return .count(min(limit, items.count))
        case .store:
            keys.store(result, at: keys.count - 1)
            return .count(result.count)
        }
    }

    /// Merges sets in pairs, so that no member is copied once for each source.
    private func merge(_ sets: [Members]) -> ItemTree {
        var trees = sets.map(\.items)[...]
        let minuend = kind == .difference ? trees.popFirst() : nil
        while trees.count > 1, let one = trees.popFirst(), let other = trees.popFirst() {
            trees.append(one.merged(with: other, as: kind == .difference ? .union : kind))
        }
        let merged = trees.first ?? ItemTree()
        return minuend?.merged(with: merged, as: .difference) ?? merged
    }

    private func read(_ sources: ArraySlice<Source>, of keys: inout some CollectionKeys, limits: CollectionLimits)
        throws(CollectionRefusal) -> [Members]
    {
        var bytes = 0
        return try sources.map { source throws(CollectionRefusal) in
            let answer = try keys.ask(.init(source.type, .read(range ?? Selection())), at: source.place)
            bytes += answer.bytes
            guard bytes <= limits.readBytes else { throw .readTooLong }
            return if case .members(let members) = answer { members } else { .empty }
        }
    }

    private func source(at place: Int, of keys: inout some CollectionKeys) throws(CollectionRefusal) -> Source {
        let counting = range.map(CollectionOperation.Action.countSelected) ?? .count
        for type in range == nil ? [type, .set] : [type] {
            if case .count(let count) = keys.perform(.init(type, counting), at: place) {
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
    private func merge(_ value: [UInt8], of source: Source, into earlier: [UInt8]?) -> [UInt8] {
        guard type == .sortedSet else { return [] }
        var number = source.type == .set ? 1 : Score(bytes: value).number
        if source.place < weights.count { number *= weights[source.place] }
        if number.isNaN, kind == .union { number = 0 }
        if let old = earlier.map({ Score(bytes: $0).number }) {
            switch aggregate {
            case .sum: number += old
            case .min: number = .minimum(number, old)
            case .max: number = .maximum(number, old)
            }
        }
        return (Score(number) ?? .zero).bytes
    }
}
