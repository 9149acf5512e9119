// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives

/// Which connections of a loop keep copies of what (client-side caching): one more level of sharers.
struct TrackerTable {
    /// What the node can no longer vouch for.
    enum Departure: Sendable {
        case key(CacheKey)
        /// A change that concerns those who follow prefixes, or changes that they may have missed.
        case change(ChangedKey), unknownChanges, lateChanges
        /// The shard's home has moved, or begins anew.
        case shard(ShardID, keepsFeed: Bool = false)
        /// The node's lease is lost.
        case everything
    }

    /// Somebody who has to be told. - `keys`: nil: that everything is to go.
    typealias Notice = (tracker: any CacheTracker, keys: [CacheKey]?)

    /// Of one slot; a client with more keys is told to drop everything, which is one message instead of so many.
    static let maxNamedKeys = 4_096

    /// By slot, so that looking for one shard's keys does not pass all others'.
    private var keys: [[CacheKey: [any CacheTracker]]]
    private var keysOf: [ObjectIdentifier: Set<CacheKey>] = [:]
    private(set) var prefixes: [(prefix: [UInt8], tracker: any CacheTracker)] = []
    private var known: [ObjectIdentifier: any CacheTracker] = [:]

    init(slots: Int) { keys = Array(repeating: [:], count: slots) }

    var trackerCount: Int { known.count }

    mutating func track(_ key: CacheKey, _ tracker: any CacheTracker) {
        let id = ObjectIdentifier(tracker)
        known[id] = tracker
        guard keysOf[id, default: []].insert(key).inserted else { return }
        keys[slot(of: key)][key, default: []].append(tracker)
    }

    mutating func trackPrefix(_ prefix: [UInt8], _ tracker: any CacheTracker) {
        known[ObjectIdentifier(tracker)] = tracker
        prefixes.append((prefix, tracker))
    }

    mutating func untrack(_ tracker: any CacheTracker) {
        known[ObjectIdentifier(tracker)] = nil
        prefixes.removeAll { $0.tracker === tracker }
        forgetKeys(of: tracker)
    }

    /// Who has to be told; they keep nothing of it from now on. The caller tells them, since they may come back to this
    /// table.
    mutating func take(_ departure: Departure, slotsOf: (ShardID) -> [Int]) -> [Notice] {
        switch departure {
        case .key(let key):
            let told = keys[slot(of: key)].removeValue(forKey: key) ?? []
            for tracker in told { keysOf[ObjectIdentifier(tracker)]?.remove(key) }
            return told.map { ($0, [key]) }
        case .change(let change):
            let name = change.key.name
            return prefixes.filter { name.starts(with: $0.prefix) }.map { ($0.tracker, [change.key]) }
        case .unknownChanges, .lateChanges: return watchers
        case .shard(let shard, _): return slotsOf(shard).flatMap { take(slot: $0) } + watchers
        case .everything:
            let told = known.values.filter { keysOf[ObjectIdentifier($0)]?.isEmpty == false }
            keys = Array(repeating: [:], count: keys.count)
            keysOf = [:]
            return told.map { ($0, nil) } + watchers
        }
    }

    private mutating func take(slot: Int) -> [Notice] {
        var found: [ObjectIdentifier: [CacheKey]] = [:]
        for (key, trackers) in keys[slot] {
            for tracker in trackers { found[ObjectIdentifier(tracker), default: []].append(key) }
        }
        keys[slot] = [:]
        return found.compactMap { id, keys in
            guard let tracker = known[id] else { return nil }
            guard keys.count <= Self.maxNamedKeys else {
                forgetKeys(of: tracker)
                return (tracker, nil)
            }
            keysOf[id]?.subtract(keys)
            return (tracker, keys)
        }
    }

    /// Who follows prefixes may have a copy of any key, and nobody knows of which.
    private var watchers: [Notice] {
        known.values.filter { tracker in prefixes.contains { $0.tracker === tracker } }.map { ($0, nil) }
    }

    private mutating func forgetKeys(of tracker: any CacheTracker) {
        for key in keysOf.removeValue(forKey: ObjectIdentifier(tracker)) ?? [] {
            let slot = slot(of: key)
            keys[slot][key]?.removeAll { $0 === tracker }
            if keys[slot][key]?.isEmpty == true { keys[slot][key] = nil }
        }
    }

    private func slot(of key: CacheKey) -> Int { KeyLayout.slot(of: key.hash, count: keys.count) }
}
