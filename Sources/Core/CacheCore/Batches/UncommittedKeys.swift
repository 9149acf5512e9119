// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The keys of the requests that a home has run and not yet answered, with their newest values. Later requests run on
/// those values without waiting for the log, while the store has only what is committed.
///
/// A request is *released*, and only then answered, when
///
/// 1. its write set has been applied,
/// 2. the nodes have dropped their copies of what it has changed, and
/// 3. every earlier request that has used one of its keys has been released. A listing uses all keys.
///
/// The third rule also holds between a reader and a later writer. Otherwise the writer's client could tell somebody to
/// read a value that is older than one which the reader has seen. A key stays here until its last user is released.
struct UncommittedKeys: Sendable {
    private struct Use: KeyRecord {
        /// The number of the latest request that has used the key.
        var last: UInt64 = 0
        /// It is nil while the key has only been read.
        var value: CacheCurrent?

        static var vacant: Use { Use() }
    }

    struct Request: Sendable {
        let id: RequestID
        var sender: CacheMember
        let answer: CacheNotice
        let writes: [WriteSet.Write]
        /// They are nil if nobody wanted them when it ran.
        private let events: [ChangedKey]?
        /// Whether the log has taken its write set.
        fileprivate var isLogged = false
        /// The answers to the reads that have seen its keys.
        fileprivate(set) var reads: [(to: CacheMember, notice: CacheNotice)] = []
        fileprivate var places: [Slot] = []
        /// The number of things that it waits for, and the requests that wait for it.
        fileprivate var awaited = 1
        fileprivate var dependents: [UInt64] = []

        init(id: RequestID, sender: CacheMember, answer: CacheNotice, writes: [WriteSet.Write], events: [ChangedKey]?) {
            self.events = events
            self.id = id
            self.sender = sender
            self.answer = answer
            self.writes = writes
        }

        var changes: [ChangedKey] {
            events ?? writes.filter(\.change.effect.isChange).map { ChangedKey($0.change.key) }
        }
    }

    /// The copies of one key that a request waits to see dropped or shared.
    private struct PendingInvalidation: Sendable {
        let key: CacheKey
        let request: UInt64
        var notices: Notices
    }

    private var uses = KeyTable<Use>()
    private var requests = OrderedMap<UInt64, Request>()
    private var numbers = LookupTable<RequestID, UInt64>()
    private var invalidations = OrderedMap<UInt64, PendingInvalidation>()
    private(set) var lastNumber: UInt64 = 0
    private var released: ArraySlice<UInt64> = []
    /// The latest request that has listed keys, until it is released.
    private var listing: UInt64?

    var requestCount: Int { requests.count }
    var keyCount: Int { uses.count }
    var hasListing: Bool { listing != nil }
    var hasReleased: Bool { !released.isEmpty }
    var loggedWrites: [WriteSet.Write] { requests.flatMap { $0.value.isLogged ? $0.value.writes : [] } }
    /// The changes that the log has taken, of which the subscribers have not been told.
    var loggedChanges: [ChangedKey] { requests.flatMap { $0.value.isLogged ? $0.value.changes : [] } }
    var hasLogged: Bool { requests.contains { $0.value.isLogged } }
    var oldestNumber: UInt64 { requests.first?.key ?? lastNumber + 1 }

    func contains(_ key: CacheKey) -> Bool { uses.find(key) != nil }

    /// Returns nil if the store has the key's newest value.
    func value(of key: CacheKey) -> CacheCurrent? { uses.find(key).flatMap { uses[$0].value } }

    func visitChanges(in database: CacheDatabase, _ body: (CacheKey, CacheCurrent) -> Void) {
        for place in uses.places where uses.key(place).database == database {
            if let value = uses[place].value { body(uses.key(place), value) }
        }
    }

    /// Returns whether the request has run. Its answer then goes to this sender, which may be a later incarnation.
    mutating func hasRun(_ id: RequestID, for sender: CacheMember) -> Bool {
        guard !requests.isEmpty, let number = numbers[id] else { return false }
        requests.modify(number) { $0.sender = sender }
        return true
    }

    // MARK: Requests

    /// Returns the request's number. It waits for one thing, which is its entry or else the end of its own step.
    mutating func add(_ request: consuming Request, keys: Int) -> UInt64 {
        invariant(numbers[request.id] == nil, "a request has run twice")
        lastNumber += 1
        numbers[request.id] = lastNumber
        request.places.reserveCapacity(keys)
        requests[lastNumber] = consume request
        if let listing { follow(listing, by: lastNumber) }
        return lastNumber
    }

    mutating func noteListing(by number: UInt64) {
        // The previous listing stands for all before it.
        for earlier in requests.keys where earlier > listing ?? 0 && earlier < number { follow(earlier, by: number) }
        listing = number
    }

    private mutating func follow(_ earlier: UInt64, by number: UInt64) {
        let isNew = requests.modify(earlier) {
            guard $0.dependents.last != number else { return false }
            $0.dependents.append(number)
            return true
        }
        if isNew == true { beginWait(of: number) }
    }

    /// - Parameter value: What the request has made of the key, or nil if it has only read it.
    mutating func use(_ key: CacheKey, by number: UInt64, leaving value: consuming CacheCurrent?) {
        if case .none = value, PlantedBatchBug.readKeysForgotten.isPlanted, !contains(key) { return }
        guard let place = uses.insertVacant(key) ?? uses.find(key) else { invariantFailure("a key has no place") }
        let earlier = exchange(&uses[place].last, with: number)
        invariant(earlier < number, "a request has used a key twice")
        if case .some = value { uses[place].value = value }
        if earlier != 0, !PlantedBatchBug.dependenciesIgnored.isPlanted { follow(earlier, by: number) }
        requests.modify(number) { $0.places.append(place) }
    }

    /// Keeps the answer to a read until all that it has seen is released.
    mutating func delay(_ notices: [(to: CacheMember, notice: CacheNotice)], behind key: CacheKey) {
        guard let place = uses.find(key) else { invariantFailure("a committed key has delayed a read") }
        requests.modify(uses[place].last) { $0.reads += notices }
    }

    mutating func noteLogged(_ number: UInt64) { requests.modify(number) { $0.isLogged = true } }

    mutating func beginWait(of number: UInt64) { requests.modify(number) { $0.awaited += 1 } }

    mutating func endWait(of number: UInt64) {
        let left = requests.modify(number) {
            $0.awaited -= 1
            return $0.awaited
        }
        invariant(left ?? -1 >= 0, "a request has waited after its release")
        if left == 0 { released.append(number) }
    }

    /// Returns the next request that may be answered. `freed` is shown the keys that nobody uses any more.
    mutating func takeReleased(freed: (CacheKey) -> Void) -> Request? {
        guard let number = released.popFirst(), let request = requests.removeValue(forKey: number) else { return nil }
        if released.isEmpty { released = [] }
        if listing == number { listing = nil }
        _ = numbers.removeValue(forKey: request.id)
        for place in request.places where uses[place].last == number {
            freed(uses.key(place))
            uses.remove(place)
        }
        for dependent in request.dependents { endWait(of: dependent) }
        return request
    }

    // MARK: Invalidations

    mutating func awaitInvalidation(_ gid: UInt64, of key: CacheKey, _ notices: Notices, by request: UInt64) {
        invalidations[gid] = PendingInvalidation(key: key, request: request, notices: notices)
        beginWait(of: request)
    }

    /// Returns the key, or nil if no request waits for this acknowledgement.
    mutating func acknowledge(invalidation gid: UInt64, from member: CacheMember) -> CacheKey? {
        guard !invalidations.isEmpty, var pending = invalidations[gid],
            let place = pending.notices.targets.firstIndex(of: member)
        else { return nil }
        pending.notices.targets.remove(at: place)
        update(pending, gid)
        return pending.key
    }

    mutating func repeatInvalidations(
        to members: EpochMembers,
        _ now: Instant,
        _ statistics: inout HomeStatistics,
        _ effects: inout HomeEffects
    ) {
        for (gid, known) in invalidations {
            var pending = known
            members.remind(&pending.notices, now, &statistics, &effects)
            update(pending, gid)
        }
    }

    private mutating func update(_ pending: PendingInvalidation, _ gid: UInt64) {
        invalidations[gid] = pending.notices.targets.isEmpty ? nil : pending
        if pending.notices.targets.isEmpty { endWait(of: pending.request) }
    }
}
