// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The surroundings of a place, where a place is the score of a sorted set's member. The trigonometry is the caller's.
package protocol Surroundings: Sendable, Equatable {
    /// Returns the same around another place.
    func moved(to center: Score) -> any Surroundings
    /// Ranges of scores that do not overlap, and that have all its places, in the order of an unsorted answer.
    var ranges: [Selection] { get }
    /// Returns the distance from the center, or nil for a place outside.
    func distance(to place: Score) -> Double?
}

extension Surroundings {
    fileprivate func equals(_ other: any Surroundings) -> Bool { self == other as? Self }
}

private struct AnySurroundings: Sendable, Equatable {
    var base: any Surroundings

    static func == (one: Self, other: Self) -> Bool { one.base.equals(other.base) }
}

/// A search of the first key for the members within some surroundings. A second key is replaced by the result.
///
/// A member of its answer has the distance as its score, and its own score before its name.
package struct NearbySearch: Sendable, Equatable {
    package enum Goal: Sendable { case members, storePlaces, storeDistances }

    private var surroundings: AnySurroundings
    /// The member that is the center, if the surroundings have none yet.
    package var center: [UInt8]?
    package var goal = Goal.members
    package var isSorted = true
    package var isFarthestFirst = false
    package var limit = Int.max
    /// Whether any members will do for the limit, and not only the nearest or farthest.
    package var takesAny = false
    /// Whether it comes from `GEORADIUS` or its kin, whose keyspace event has another name.
    package var isByRadiusCommand = false

    /// The members that are yet to be looked at, and those that were found, by their distances.
    private var candidates: [Members] = []
    private var found = ItemTree()
    /// What is to be stored, once the search is over.
    private var result: CollectionValue?

    package init(in surroundings: any Surroundings) { self.surroundings = AnySurroundings(base: surroundings) }

    var bytes: Int { found.bytes + (result?.bytes ?? 0) }

    mutating func begin(on keys: inout some CollectionKeys) throws(CollectionRefusal) {
        guard try keys.ask(.init(.sortedSet, .count), at: 0) != .count(0) else { return }
        if let center {
            guard case .values(let scores) = try keys.ask(.init(.sortedSet, .values(of: [center])), at: 0),
                let score = scores[0]
            else { throw .noCenter }
            surroundings.base = surroundings.base.moved(to: Score(bytes: score))
        }
        for range in surroundings.base.ranges {
            if case .members(let members) = try keys.ask(.init(.sortedSet, .read(range)), at: 0) {
                candidates.append(members)
            }
        }
        candidates = keys.isTrial ? [] : candidates.reversed()
    }

    /// Returns nil while there is more to do.
    mutating func advance(on keys: inout some CollectionKeys, limits: CollectionLimits) -> CollectionAnswer? {
        var work = 0
        while work < limits.batchMembers, !takesAny || found.count < limit, var members = candidates.popLast() {
            let batch = members.takeFirst(limits.batchMembers, maxBytes: CollectionLimits.pageBytes)
            if members.count > 0 { candidates.append(members) }
            work += batch.count
            batch.forEach { name, score in consider(name, at: Score(bytes: score)) }
        }
        if work >= limits.batchMembers { return nil }
        var chosen = Members(layout: .scored, items: found, isReversed: isFarthestFirst)
        guard goal != .members else { return .members(chosen) }
        candidates = []
        var stored = result.take() ?? CollectionValue(.sortedSet)
        chosen.takeFirst(limits.batchMembers, maxBytes: CollectionLimits.pageBytes).forEach { place, distance in
            let score = goal == .storeDistances ? Array(distance) : Array(place.prefix(8))
            stored.apply(.put(Member(name: Array(place.dropFirst(8)), value: score)))
        }
        found = chosen.items
        guard found.count == 0 else {
            result = stored
            return nil
        }
        keys.store(stored, at: 1)
        return .count(stored.count)
    }

    private mutating func consider(_ name: Bytes, at place: Score) {
        guard !takesAny || found.count < limit, let distance = surroundings.base.distance(to: place).flatMap(Score.init)
        else {
            return
        }
        let item = distance.bytes + place.bytes + name
        guard isSorted else { return item.withUnsafeBytes { found.append($0) } }
        found.replace(item, isPrefix: false, rest: [])
        if found.count > limit { found.remove(isFarthestFirst ? 0..<1 : limit..<limit + 1) }
    }
}
