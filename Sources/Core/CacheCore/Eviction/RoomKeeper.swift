// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

enum Admission: Equatable {
    case taken
    /// It fits once the writes before it are applied, or once eviction, a spread or a snapshot has made room.
    case waits
    case refused(CacheRefusal)
}

/// A write that waits for room keeps its line, and a transaction its keys.
struct RoomWaiter: Sendable {
    enum Owner: Sendable {
        case line(CacheKey, gid: UInt64)
        case group(RequestID)
    }

    let owner: Owner
    let demand: StoreDemand
    let deadline: Instant
}

/// Keeps the store within its limit at the fullest node that holds the shard (docs/COHERENCE.md). It says which writes
/// fit, queues those that have to wait, and chooses the keys to evict.
///
/// 1. A write counts from its admission until its entry is applied, and a victim counts as gone once it is chosen.
/// 2. Those that wait are looked at in their order, and the first that has to stay keeps the others waiting.
/// 3. A key is evicted only if the policies of all members give it up.
struct RoomKeeper: Sendable {
    typealias Need = (bytes: Int, minimumAge: UInt64)

    private let configuration: HomeConfiguration
    private(set) var evictor = StoreEvictor()
    private(set) var agreement = StoreAgreement()
    private(set) var admitted = AdmittedBytes()
    private(set) var waiters: ArraySlice<RoomWaiter> = []
    /// The least that the store has held above its limit when a script began by removing.
    private var drainedTo = Int.max

    init(configuration: HomeConfiguration) { self.configuration = configuration }

    /// What was admitted and has no place in the log will never get one.
    mutating func endEpoch(lastPlaced: UInt64) {
        evictor.endAll()
        admitted.place(at: lastPlaced)
        waiters = []
        agreement = StoreAgreement()
    }

    // MARK: The limit

    mutating func note(_ terms: StoreTerms?, digest: UInt64, of member: CacheMember, _ context: HomeContext) {
        agreement.note(terms, digest: digest, of: member, shards: configuration.shardCount, context)
    }

    mutating func keepMembers(of view: CacheView) { agreement.keepMembers(of: view) }

    /// The limit of a node's store, or nil if all nodes have this one's.
    var agreedLimit: Int? {
        agreement.limit.map { min($0, StoreRoom.maxBytes) * configuration.shardCount }
    }

    private func limit(_ context: HomeContext) -> Int {
        let limit = min(agreedLimit ?? context.maxBytes, StoreRoom.maxBytes)
        return configuration.leavesOut(.shareForEachShard) ? limit / configuration.shardCount : limit
    }

    /// Returns what the shard's fullest node holds, and the part of it that eviction will not make room for.
    private mutating func load(_ context: HomeContext, limit: Int) -> (bytes: Int, keptBytes: Int) {
        let bytes = context.store.countedBytes - evictor.pendingBytes + context.room.bytes
        // Nobody counts the keys that all policies give up, so they are trusted for as long as eviction keeps up.
        guard mayEvict(context), agreement.otherPolicies.isEmpty && !isUnheard(context) || bytes - limit <= limit / 4
        else { return (bytes, bytes) }
        return (bytes, context.store.keptBytes + context.room.keptBytes)
    }

    private func mayEvict(_ context: HomeContext) -> Bool {
        context.evicts
            && (agreement.otherPolicies.allSatisfy(\.evicts) || configuration.leavesOut(.evictDespiteDissent))
    }

    /// The first node that gets a lease may be the one with the wrong settings.
    private func isUnheard(_ context: HomeContext) -> Bool { context.hasPeers && agreement.count < 2 }

    // MARK: Admission

    mutating func judge(_ payload: WritePayload, _ key: CacheKey, _ current: CacheCurrent, _ context: HomeContext)
        -> (admission: Admission, demand: StoreDemand)
    {
        var demand = StoreDemand()
        if let refusal = payload.operation.validate(key: key) { return (.refused(refusal), demand) }
        let held = context.store.isWrittenBack ? nil : current.collection?.cost ?? current.value?.count
        if payload.earlier.isEmpty {
            demand.add(CollectionOfOne(payload.operation), on: key, holding: held)
        } else {
            for operation in payload.earlier {
                if let refusal = operation.validate(key: key) { return (.refused(refusal), demand) }
            }
            demand.add(payload.operations, on: key, holding: held)
        }
        let admission = judge(&demand, of: [TransactionStep(key, payload.operations)], context)
        return (admission, demand)
    }

    /// Before a refusal it looks for the members that the steps only overwrite, which takes a search for each.
    @inline(__always)
    mutating func judge(
        _ demand: inout StoreDemand,
        of steps: @autoclosure () -> [TransactionStep],
        _ context: HomeContext
    )
        -> Admission
    {
        let admission = judge(demand, context)
        guard case .refused(.outOfMemory) = admission else { return admission }
        for step in steps() { demand.discount(step.operations, on: context.store.current(step.key)?.collection) }
        return judge(demand, context)
    }

    mutating func demand(of steps: [TransactionStep], _ context: HomeContext) -> StoreDemand {
        var demand = StoreDemand()
        for step in steps {
            demand.add(
                step.operations,
                on: step.key,
                holding: context.store.isWrittenBack ? nil : context.store.valueCost(of: step.key),
                countsMoves: step.mayOverdraw
            )
        }
        let limit = limit(context)
        demand.overdraft = min(limit, steps.first?.credit ?? 0)
        guard steps.first?.mayOverdraw == true, !configuration.leavesOut(.noOverdraft) else { return demand }
        // A store whose limit was lowered must be drained too, so the overdraft begins at the least that it has held.
        drainedTo = max(limit, min(drainedTo, load(context, limit: limit).keptBytes))
        demand.overdraft += drainedTo - limit + limit / 4
        return demand
    }

    /// It is mutating only so that the keeper is not copied.
    mutating func judge(_ demand: StoreDemand, _ context: HomeContext) -> Admission {
        if context.awaitsDisk, demand.bytes > 0 { return .waits }
        if context.store.isWrittenBack {
            // One alone passes, or a large value could never be written where the bound is small.
            let dirty = context.store.dirtyBytes
            return demand.bytes > 0 && dirty > 0 && dirty + demand.bytes > context.maxDirtyBytes
                ? .refused(.tooDirty) : .taken
        }
        guard case let growth = demand.growth, growth > 0 else { return .taken }
        let limit = limit(context)
        let (bytes, stored) = load(context, limit: limit)
        let prepared = max(0, context.transactions.growth) + context.room.preparedBytes
        let kept = stored + prepared
        let ceiling = limit + demand.overdraft
        // The leaders at the shard's other two nodes may have admitted as much.
        let coming = (admitted.total + context.room.admittedBytes) * (context.hasPeers ? 3 : 1)
        if context.room.isSpreading, demand.bytes <= ceiling {
            return bytes + prepared + coming + growth <= ceiling + limit / 4 ? .taken : .waits
        }
        guard max(demand.bytes, kept + growth) <= ceiling else { return .refused(.outOfMemory) }
        guard kept + coming + growth <= ceiling else { return .waits }
        return bytes + coming + growth > ceiling + limit / 4 && (coming > 0 || bytes > ceiling) ? .waits : .taken
    }

    mutating func admit(_ bytes: Int) { admitted.add(bytes) }

    mutating func notePlaced(through index: UInt64) { admitted.place(at: index) }

    mutating func noteApplied(through index: UInt64) { admitted.release(through: index) }

    mutating func wait(for owner: RoomWaiter.Owner, _ demand: StoreDemand, _ context: HomeContext) {
        waiters.append(RoomWaiter(owner: owner, demand: demand, deadline: context.now + configuration.roomPatience))
    }

    /// Takes out the first that waits if it can be judged now, or with a refusal if its time is up.
    mutating func nextWaiter(_ context: HomeContext) -> (owner: RoomWaiter.Owner, refusal: HomeRefusal?)? {
        guard let waiter = waiters.first else { return nil }
        let isLate = judge(waiter.demand, context) == .waits
        guard !isLate || waiter.deadline <= context.now else { return nil }
        waiters.removeFirst()
        if waiters.isEmpty { waiters = [] }
        return (waiter.owner, isLate ? .busy(reason: "the store cannot make room as fast as it is written") : nil)
    }

    // MARK: Eviction

    mutating func noteUse(_ tag: KeyTag, _ context: HomeContext) {
        if context.evicts { evictor.uses.note(tag, at: context.stamp, keys: context.store.count) }
    }

    mutating func shrinkUses(_ context: HomeContext) { evictor.uses.shrink(toKeys: context.store.count) }

    mutating func noteTime(_ context: HomeContext) { evictor.timeline.note(index: context.index, stamp: context.stamp) }

    private static var searchPause: Interval { .milliseconds(50) }

    private func isEvicting(_ context: HomeContext) -> Bool {
        mayEvict(context) && !isUnheard(context) && !context.room.isSpreading
    }

    private var sparedPolicies: [StorePolicies] {
        configuration.leavesOut(.evictDespiteDissent) ? [] : agreement.otherPolicies
    }

    func isOfferDue(_ context: HomeContext) -> Bool {
        let isStale = context.room.order != nil || evictor.offer == nil
        let lifetime = isStale ? Self.searchPause : StoreCensus.reportInterval
        return isEvicting(context) && context.now >= evictor.offeredAt + lifetime
    }

    mutating func renewOffer(_ context: HomeContext, isFree: (CacheKey) -> Bool) {
        evictor.offeredAt = context.now
        evictor.renewOffer(from: context.store, at: context.index, sparing: sparedPolicies, isFree: isFree)
    }

    /// Returns what has to be freed now, if anything. It is mutating only so that the keeper is not copied.
    mutating func dueEviction(_ context: HomeContext) -> Need? {
        guard isEvicting(context), context.now >= evictor.restsUntil, !evictor.isSaturated else { return nil }
        let need = need(context, limit: limit(context))
        return need.bytes > 0 ? need : nil
    }

    /// A shard that has all the keys that its fullest node may evict needs no order.
    private func need(_ context: HomeContext, limit: Int) -> Need {
        let own = context.store.countedBytes - evictor.pendingBytes
        let evictable = own - context.store.keptBytes
        guard context.room.bytes > context.room.keptBytes else {
            return (
                StoreEvictor.excess(evictable: evictable, kept: own - evictable + context.room.bytes, limit: limit), 0
            )
        }
        return context.room.order.map { (min(evictable, own - min(own, $0.floor)), $0.minimumAge) } ?? (0, 0)
    }

    mutating func chooseVictims(for need: Need, _ context: HomeContext, isFree: (CacheKey) -> Bool)
        -> [(key: CacheKey, version: CacheVersion, bytes: Int)]
    {
        let limit = limit(context)
        let victims = evictor.choose(
            from: context.store,
            need: need.bytes,
            // A value that nearly fills the store stays while it fits.
            largest: load(context, limit: limit).bytes > limit ? .max : limit / 2,
            minimumAge: need.minimumAge,
            at: context.index,
            sparing: sparedPolicies,
            isFree: isFree
        )
        // The policies may have no key in common, and the search must not follow each entry then.
        if victims.isEmpty, !sparedPolicies.isEmpty { evictor.restsUntil = context.now + Self.searchPause }
        if !victims.isEmpty { evictor.offeredAt = .zero }
        return victims
    }

    mutating func beginEviction(of key: CacheKey, bytes: Int) { evictor.begin(key, bytes: bytes) }

    /// The key is removed, or stays after all.
    mutating func endEviction(of key: CacheKey) {
        evictor.end(key)
        invariant(evictor.pendingBytes >= 0, "more evictions have ended than begun")
    }
}
