// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineCacheCore
import SynclineLockCore
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineStorage
import SynclineTelemetry

/// What the front ends ask of the cache.
extension LoopCache: CachePort {
    /// The hits of one read share a tick, since all loops would otherwise write the same word for each.
    func hitTime() -> Instant {
        hitTick = cache.nextTick()
        return loop.leaseTime()
    }

    var sharesLines: Bool { loop.context.loops.count > 1 }

    var today: UInt64 { UInt64(clamping: loop.context.date.microseconds / 1_000) }

    var countedHits: Int { Int(counts.hits) }

    func discount(hits: Int) { counts.hits -= UInt64(hits) }

    func stamp(ofHit key: UnsafeRawBufferPointer, at now: Instant) -> HitStamp? {
        let hash = CacheKey.hash(of: key)
        return stripe(hash).requestor.withLock { requestor in
            guard let slot = requestor.hit(hash, key, now: now) else { return nil }
            return HitStamp(version: requestor.lines.version(slot), exists: requestor.lines.exists(slot))
        }
    }

    func withHit(_ key: UnsafeRawBufferPointer, at now: Instant, isUse: Bool, _ body: (CacheHit) -> Void) -> Bool {
        withLine(key, isCollection: false, at: now, isUse: isUse, body)
    }

    func withCollectionHit(
        _ key: UnsafeRawBufferPointer,
        at now: Instant,
        isUse: Bool,
        _ body: (CacheHit) -> Void
    ) -> Bool {
        hasMetCollection && withLine(key, isCollection: true, at: now, isUse: isUse, body)
    }

    @inline(__always)
    private func withLine(
        _ key: UnsafeRawBufferPointer,
        isCollection: Bool,
        at now: Instant,
        isUse: Bool,
        _ body: (CacheHit) -> Void
    ) -> Bool {
        let hash = CacheKey.hash(of: key)
        let tick = hitTick
        let isHit = stripe(hash).requestor.withLock { requestor in
            guard let slot = requestor.hit(hash, key, now: now) else { return false }
            let line = requestor.lines.contents(slot)
            guard line.flags.contains(.collection) == isCollection else {
                hasMetCollection = true
                return false
            }
            let end = line.expiresAt
            body(
                CacheHit(
                    value: line.value,
                    exists: line.exists,
                    version: line.version,
                    state: line.state,
                    remaining: end == 0 ? nil : Expiry.left(until: end, at: now.milliseconds)
                )
            )
            requestor.touch(slot, hash, tick: tick, isUse: isUse)
            return true
        }
        if isHit { counts.hits += 1 }
        return isHit
    }

    func noteUses(of keys: @autoclosure () -> [CacheKey]) {
        guard cache.needsUses else { return }
        for key in keys() { stripe(key.hash).requestor.withLock { $0.noteUse(key.hash) } }
    }

    func setHit(
        _ key: UnsafeRawBufferPointer,
        _ value: UnsafeRawBufferPointer,
        _ durability: CacheDurability?
    ) -> Bool {
        let mode = cache.durability(durability, of: key)
        guard mode == .volatile, !loop.context.seals.lacksPrefix else { return false }
        let hash = CacheKey.hash(of: key)
        let now = loop.leaseTime()
        let tick = cache.nextTick()
        let isDone = stripe(hash).requestor.withLock { requestor in
            requestor.setSilently(hash, key, value, now: now, tick: tick)
        }
        guard isDone else { return false }
        counts.writes += 1
        counts.ownedWrites += 1
        if cache.trackers.load(ordering: .relaxed) > 0 { tracking.tellOfWrite(CacheKey(Array(key))) }
        return true
    }

    func read(_ key: CacheKey, _ options: CacheReadOptions, completion: @escaping (CacheReadResult) -> Void) {
        if let refusal = refusal(of: CollectionOfOne(key)) { return completion(.failed(refusal)) }
        // Not only GET comes here: the line may be there, and this is then a hit like any other.
        if let read = held(key) { return completion(.found(read)) }
        counts.misses += 1
        let begun = clock.now()
        call(key, .read, until: begun + (options.timeout ?? loop.router.configuration.requestTimeout)) { result in
            self.loop.context.metrics.cache.fillTime.observe(self.clock.now().since(begun).nanoseconds)
            switch result {
            case .read(let data, let state):
                completion(.found(CacheRead(data, state)))
            case .failed(let failure):
                if options.allowsStale { return self.readStale(key, failure, completion) }
                completion(.failed(CacheFailure(failure)))
            case .written, .run: invariantFailure("a read was answered as a write")
            }
        }
    }

    /// From this node's replica of the backing store, marked as what it is.
    private func readStale(
        _ key: CacheKey,
        _ failure: CacheCallFailure,
        _ completion: @escaping (CacheReadResult) -> Void
    ) {
        guard let state = loop.trusted(layout.shard(of: key.hash))?.replica.state.cache, state.serves(key),
            let current = state.current(key)
        else {
            return completion(.failed(CacheFailure(failure)))
        }
        counts.staleReads += 1
        let data = LineData(value: current.value, version: current.version, collection: current.collection?.line)
        var read = CacheRead(data, .invalid)
        read.isStale = true
        completion(.found(read))
    }

    func write(
        _ key: CacheKey,
        _ operation: CacheOperation,
        _ options: CacheWriteOptions,
        completion: @escaping (CacheWriteResult) -> Void
    ) {
        if let refusal = operation.validate(key: key) {
            return completion(.answered(.refused(refusal), version: .zero))
        }
        if let refusal = refusal(of: CollectionOfOne(key)) { return completion(.failed(refusal)) }
        if let obstacle = obstacle(to: operation) { return completion(.failed(obstacle)) }
        // A write whose condition fails leaves no new version to tell of it.
        if cache.needsUses, operation.needsCurrent { noteUses(of: [key]) }
        guard let lock = options.lock else { return write(key, operation, options, token: 0, completion) }
        let deadline = clock.now() + (options.timeout ?? loop.router.configuration.requestTimeout)
        write(key, operation, options, under: lock, until: deadline, completion)
    }

    /// The node checks the lock, and the key itself remembers the highest token that it was written with.
    private func write(
        _ key: CacheKey,
        _ operation: CacheOperation,
        _ options: CacheWriteOptions,
        under lock: CacheLockGuard,
        until deadline: Instant,
        _ completion: @escaping (CacheWriteResult) -> Void
    ) {
        let shard = layout.shard(of: key.hash)
        let witness = loop.isUpgraded ? FenceWitness(shard: shard, losses: fenceLosses[shard] ?? 1) : nil
        let check = LockQuery.check(namespace: lock.namespace, name: lock.name, token: lock.token)
        let written = { [self] (result: CacheWriteResult) in
            guard case .answered(.fenceUnknown(let losses), _) = result else { return completion(result) }
            if let losses { fenceLosses[shard] = losses }
            guard clock.now() < deadline else {
                return completion(.failed(.busy(reason: "the key's shard keeps forgetting fencing tokens")))
            }
            write(key, operation, options, under: lock, until: deadline, completion)
        }
        loop.submit(.lockQuery(check, .readIndex), timeout: options.timeout) { response in
            switch response {
            case .lock(.check(true)): self.write(key, operation, options, token: lock.token, witness: witness, written)
            case .lock(.check(false)): completion(.answered(.refused(.fenced), version: .zero))
            case .busy(let reason): completion(.failed(.busy(reason: reason)))
            case .unavailable(_, let reason): completion(.failed(.unavailable(reason: reason)))
            default: completion(.failed(.unavailable(reason: "the lock's shard did not answer")))
            }
        }
    }

    private func write(
        _ key: CacheKey,
        _ operation: CacheOperation,
        _ options: CacheWriteOptions,
        token: UInt64,
        witness: FenceWitness? = nil,
        _ completion: @escaping (CacheWriteResult) -> Void
    ) {
        let shard = layout.shard(of: key.hash)
        let durability = operation.isOfCollection ? .replicated : cache.durability(options.durability, of: key)
        counts.writes += 1
        let begun = clock.now()
        let deadline = begun + (options.timeout ?? loop.router.configuration.requestTimeout)
        // With the cluster as backing store, what is committed is in the backing store.
        let mustBeStored = durability == .through && loop.backingStore != nil
        let kind = CacheCall.Kind.write(
            WritePayload(operation, token: token, events: options.events, witness: witness),
            durability
        )
        let slot = layout.slot(of: key.hash)
        if durability.isLogged, !mustBeStored, owner(shard) === loop, !routes.mustWait(slot) {
            let writer = GatheredWriter(begun: begun, ticket: routes.beginWrite(in: slot), completion: completion)
            return gather(key, shard, kind, deadline, writer)
        }
        call(key, kind, until: deadline) { result in
            self.loop.context.metrics.cache.writeTime.observe(self.clock.now().since(begun).nanoseconds)
            switch result {
            case .written(let answer, let version):
                guard mustBeStored, answer.isCarriedOut else {
                    return completion(.answered(answer, version: version))
                }
                self.awaitStore(key, shard, answer, version, deadline, completion)
            case .failed(let failure): completion(.failed(CacheFailure(failure)))
            case .read, .run: invariantFailure("a write was answered as something else")
            }
        }
    }

    /// Mode `through`: the write is committed, and is answered when Redis has it too.
    func awaitStore(
        _ key: CacheKey,
        _ shard: ShardID,
        _ answer: CacheAnswer,
        _ version: CacheVersion,
        _ deadline: Instant,
        _ completion: @escaping (CacheWriteResult) -> Void
    ) {
        let left = max(deadline.since(clock.now()), .milliseconds(1))
        loop.submit(.cache(.stored(key, version)), to: shard, timeout: left) { response in
            if case .cache(.done) = response { return completion(.answered(answer, version: version)) }
            let reason = "the write is committed in the cluster, but Redis did not confirm it in time"
            completion(.failed(.unknown(reason: reason)))
        }
    }

    /// To the requestor, on the shard's loop.
    func call(
        _ key: CacheKey,
        at shard: ShardID,
        _ kind: CacheCall.Kind,
        until deadline: Instant,
        completion: @escaping (CacheCallResult) -> Void
    ) {
        let token = callers.insert(completion)
        let owner = owner(shard)
        guard owner !== loop else { return begin(key, shard, CacheCall(token: token, kind: kind, deadline: deadline)) }
        let home = loop
        home.handOver(to: owner) { loop in
            let remote = loop.cache.callers.insert { result in
                loop.handOver(to: home) { $0.cache.callers.remove(token)?(result) }
            }
            let call = CacheCall(token: remote, kind: kind, deadline: deadline)
            if !home.hasShards, case .write(_, let durability) = kind, durability.isLogged {
                loop.cache.gather(key, shard, call)
            } else {
                loop.cache.begin(key, shard, call)
            }
        }
    }

    private func begin(_ key: CacheKey, _ shard: ShardID, _ call: CacheCall) {
        let now = clock.now()
        step(cache.stripes[Int(shard.rawValue)]) { requestor, effects in
            switch call.kind {
            case .read: requestor.read(key, call, now: now, into: &effects)
            case .write:
                requestor.dateOrigin = today &- now.milliseconds
                requestor.write(key, call, now: now, into: &effects)
            }
        }
    }

    /// Returns why this node must not serve the keys now.
    func refusal(of keys: @autoclosure () -> some Sequence<CacheKey>) -> CacheFailure? {
        loop.context.seals.refusal(of: Array(keys()))
    }

    func track(_ key: CacheKey, _ tracker: any CacheTracker) { tracking.track(key, tracker) }

    func track(prefixes: [[UInt8]], _ tracker: any CacheTracker, ready: @escaping () -> Void) {
        tracking.track(prefixes: prefixes, tracker, ready: ready)
    }

    func untrack(_ tracker: any CacheTracker) { tracking.untrack(tracker) }

    var confirmingReplicas: Int { (loop.map.shards.lazy.map(\.voters.count).min() ?? 1) / 2 }
}

extension CacheFailure {
    init(_ failure: CacheCallFailure) {
        switch failure {
        case .busy(let reason): self = .busy(reason: reason)
        case .unavailable(let reason): self = .unavailable(reason: reason)
        case .backingStoreDown(let reason): self = .backingStoreDown(reason: reason)
        case .unknown(let reason): self = .unknown(reason: reason)
        }
    }

    init(_ response: Response) {
        switch response {
        case .busy(let reason): self = .busy(reason: reason)
        case .unavailable(.notDone, let reason): self = .unavailable(reason: reason)
        case .unavailable(.unknown, let reason): self = .unknown(reason: reason)
        case .lock, .queue, .cache, .access, .cluster, .several:
            self = .unavailable(reason: "an answer of another service arrived")
        }
    }
}
