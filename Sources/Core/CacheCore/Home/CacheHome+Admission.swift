// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
import SynclinePrimitives

/// What a write asks of the store.
struct StoreDemand: Sendable, Equatable {
    /// The bytes that it stores, and those that the store releases for them.
    var bytes = 0
    var replaced = 0
    /// The bytes by which the store may exceed its limit for it.
    var overdraft = 0

    var growth: Int { max(0, bytes - replaced) }

    /// Adds the operations of one key.
    /// - Parameter held: The size of the key's value, if it has one.
    mutating func add(
        _ operations: some Sequence<CacheOperation>,
        on key: CacheKey,
        holding held: @autoclosure () -> Int?,
        countsMoves: Bool = false
    ) {
        var length: Int?
        var added = 0
        var replaces = false
        for operation in operations {
            switch operation {
            case .append(let suffix): added += suffix.count
            case .collection(let inner): if inner.addsContent, countsMoves || !inner.isMove { added += inner.bytes }
            case .remove: replaces = replaces || length == nil && added == 0
            default:
                guard operation.storesValue else { continue }
                length = max(length ?? 0, operation.storedBytes)
                replaces = replaces || operation.replacesValue
            }
        }
        guard length != nil || added > 0 else { return }
        let entry = key.bytes.count + CacheEntry.overhead
        let held = held()
        bytes += entry + max(length ?? 0, replaces ? 0 : held ?? 0) + added
        replaced += held.map { entry + $0 } ?? 0
    }

    /// Takes back what `add` has counted for members that the collection has already.
    fileprivate mutating func discount(_ operations: [CacheOperation], on collection: CacheCollection?) {
        guard let collection else { return }
        var overwritten = 0
        for operation in operations {
            switch operation {
            case .collection(let inner): if !inner.isMove { overwritten += inner.replacedBytes(in: collection.value) }
            case .expire: break
            default: return
            }
        }
        bytes -= min(overwritten, collection.cost)
    }
}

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

/// Says which writes the store has room for, at the fullest node that holds the shard.
extension CacheHome {
    /// These two are mutating only so that the home is not copied.
    package mutating func admittedBytes() -> Int { admitted.total }
    package mutating func waitsForRoom() -> Bool { !roomWaiters.isEmpty }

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
        guard steps.first?.mayOverdraw == true, !leavesOut(.noOverdraft) else { return demand }
        // A store whose limit was lowered must be drained too, so the overdraft begins at the least that it has held.
        drainedTo = max(limit, min(drainedTo, load(context, limit: limit).keptBytes))
        demand.overdraft += drainedTo - limit + limit / 4
        return demand
    }

    /// It is mutating only so that the home is not copied.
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

    mutating func awaitRoom(for owner: RoomWaiter.Owner, _ demand: StoreDemand, _ context: HomeContext) {
        roomWaiters.append(RoomWaiter(owner: owner, demand: demand, deadline: context.now + configuration.roomPatience))
    }

    mutating func resumeWaiters(_ context: HomeContext, _ effects: inout HomeEffects) {
        admitted.release(through: lastApplied)
        // One that has to wait again goes to the end, and must not be looked at twice.
        for _ in 0..<roomWaiters.count {
            guard let waiter = roomWaiters.first else { return }
            let isLate = judge(waiter.demand, context) == .waits
            guard !isLate || waiter.deadline <= context.now else { return }
            roomWaiters.removeFirst()
            if roomWaiters.isEmpty { roomWaiters = [] }
            let refusal = isLate ? HomeRefusal.busy(reason: "the store cannot make room as fast as it is written") : nil
            resume(waiter.owner, refusing: refusal, context, &effects)
        }
    }

    private mutating func resume(
        _ owner: RoomWaiter.Owner,
        refusing refusal: HomeRefusal?,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        switch owner {
        case .group(let id):
            guard case .awaitingRoom? = transactions.groups[id]?.stage else { return }
            setStage(id, refusal.map { .failed(TransactionReply($0)) } ?? .gathered)
            advanceGroups(context, &effects)
        case .line(let key, let gid):
            guard let place = directory.find(key), directory[place].lineOperation?.gid == gid else { return }
            guard refusal == nil else { return refused(key, refusal, context, &effects) }
            withLine(place) { home, key, line in
                line.lineOperation?.log = .notNeeded
                home.advance(key, &line, context, &effects)
            }
        }
    }
}
