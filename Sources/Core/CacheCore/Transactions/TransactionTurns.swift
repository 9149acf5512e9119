// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Jobs of one loop that share a key take turns in the order of their arrival, so that only nodes contend at a home. A
/// job joins the queues of all its keys at once, so the oldest job never waits.
struct TransactionTurns: Sendable {
    private struct Place: Sendable {
        let keys: [CacheKey]
        /// The number of queues in which it is not the first.
        var behind: Int
    }

    private var queues = LookupTable<CacheKey, [UInt64]>()
    private var places = LookupTable<UInt64, Place>()

    /// Returns whether it is the job's turn at once. The keys must be distinct.
    mutating func join(_ job: UInt64, _ keys: [CacheKey]) -> Bool {
        var behind = 0
        for key in keys {
            let keysBefore = queues.count
            queues[key, default: []].append(job)
            if queues.count == keysBefore { behind += 1 }
        }
        places[job] = Place(keys: keys, behind: behind)
        return behind == 0
    }

    /// Returns the jobs whose turn it is now.
    mutating func leave(_ job: UInt64) -> [UInt64] {
        var next: [UInt64] = []
        for key in places.removeValue(forKey: job)?.keys ?? [] {
            guard var queue = queues.removeValue(forKey: key) else { continue }
            let wasFirst = queue.first == job
            if let position = queue.firstIndex(of: job) { queue.remove(at: position) }
            guard let first = queue.first else { continue }
            queues[key] = queue
            guard wasFirst else { continue }
            places[first]?.behind -= 1
            if places[first]?.behind == 0 { next.append(first) }
        }
        return next
    }
}
