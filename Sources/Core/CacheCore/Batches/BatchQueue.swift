// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The batches that have reached a home and have not run to their end.
///
/// A batch that meets a key which something else has taken is undone. It then waits in that key's queue, and holds
/// nothing meanwhile, so it is part of no deadlock. When its turn comes, the key is reserved until it has run again.
struct BatchQueue: Sendable {
    struct Member: Sendable {
        let batch: CacheBatch
        var sender: CacheMember
        fileprivate(set) var waits = 0
        /// The key in whose queue it waits, and the end of its patience.
        fileprivate var awaited: (key: CacheKey, until: Instant)?
        fileprivate(set) var reserved: CacheKey?
    }

    /// Why the running batch cannot go on.
    enum Obstacle: Sendable {
        case taken(CacheKey)
        /// The key is another shard's, or is about to be.
        case elsewhere
        /// It lists keys, and has to wait at the `ListingBarrier`.
        case unsettled
    }

    /// A batch that has waited so often holds its keys instead, which nothing can overtake.
    static let maxWaits = 3

    private var members = OrderedMap<RequestID, Member>()
    private var runnable: ArraySlice<RequestID> = []
    /// What the running batch has met.
    var obstacle: Obstacle?
    var lapsedKeys: [CacheKey] = []
    var hasListed = false

    var count: Int { members.count }
    var hasRunnable: Bool { !runnable.isEmpty }

    /// Returns whether the batch is here. Its answer then goes to this sender, which may be a later incarnation.
    mutating func has(_ id: RequestID, for sender: CacheMember) -> Bool {
        members.modify(id) { $0.sender = sender } != nil
    }

    mutating func append(_ batch: CacheBatch, from sender: CacheMember) {
        members[batch.id] = Member(batch: batch, sender: sender)
        runnable.append(batch.id)
    }

    /// Returns the batch that is to run, until `removeFirst`.
    var first: Member? { runnable.first.flatMap { members[$0] } }

    mutating func removeFirst() -> Member {
        guard let id = runnable.popFirst(), let member = members.removeValue(forKey: id) else {
            invariantFailure("a batch has ended that was not running")
        }
        if runnable.isEmpty { runnable = [] }
        obstacle = nil
        hasListed = false
        if !lapsedKeys.isEmpty { lapsedKeys = [] }
        return member
    }

    mutating func add(_ member: Member, waitingFor key: CacheKey, until deadline: Instant) {
        var member = member
        member.waits += 1
        member.awaited = (key, deadline)
        member.reserved = nil
        members[member.batch.id] = member
    }

    /// Keeps a batch until `wake`, however long that takes. Its node could not list the keys at one moment.
    mutating func addWaitingToList(_ member: Member) {
        var member = member
        member.reserved = nil
        members[member.batch.id] = member
    }

    mutating func wake(_ id: RequestID) { runnable.append(id) }

    /// Returns false if the batch no longer waits for the key.
    @discardableResult
    mutating func wake(_ id: RequestID, at key: CacheKey, isReserved: Bool) -> Bool {
        guard members[id]?.awaited?.key == key else { return false }
        members.modify(id) {
            $0.awaited = nil
            if isReserved { $0.reserved = key }
        }
        runnable.append(id)
        return true
    }

    mutating func removeLate(now: Instant) -> [Member] {
        let late = members.values.filter { $0.awaited?.until ?? .distantFuture <= now }
        for member in late { members[member.batch.id] = nil }
        return late
    }
}
