// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineStorage

/// What the state holds goes to Redis, and what Redis has may leave the state.
extension ShardBackingStore {
    /// The state as it is when this leader begins, or after Redis lost data: by versions, hence by age.
    func rescan(_ state: CacheState, _ now: Instant) {
        knownChanges = state.backingStoreChanges
        var dirty: [CacheKeyVersion] = []
        var flushed: [CacheKeyVersion] = []
        state.store.forEach { entry in
            let version = CacheKeyVersion(entry.key, entry.version)
            if entry.isDirty { dirty.append(version) } else { flushed.append(version) }
        }
        dirty.sort { $0.version < $1.version }
        flushed.sort { $0.version < $1.version }
        for entry in dirty { queue.note(entry.key, now) }
        clean = CircularBuffer(flushed)
    }

    /// Does what can be done now. Called after every change, and on each tick.
    func pump(_ state: CacheState, _ now: Instant) {
        if state.backingStoreChanges != knownChanges { rescan(state, now) }
        if let said {
            if said.isApplied(state) {
                self.said = nil
            } else if now.since(said.at) >= .milliseconds(1_000) {
                say(said.mark, isChange: said.isChange, now)
            }
        }
        switch fence {
        case .failed(let until):
            if now >= until { raise(now) }
        case .raising: break
        case .raised:
            queue.hold(state.clearings.pending, asOf: state.clearings.latest)
            if clear(state, now) { push(state.store, now) }
        }
        let store = state.store
        clean.append(contentsOf: queue.settle { store.entry($0, hash: $0.hash) })
        while case let batch = queue.takeConfirmed(now), !batch.isEmpty { owner.step(shard, .stored(batch)) }
        release(store, now)
    }

    private func push(_ store: CacheStore, _ now: Instant) {
        let entries = queue.take(now) { store.entry($0, hash: $0.hash) }
        guard !entries.isEmpty else { return }
        let stamp = owner.stamp(shard, now)
        let writes = entries.map { entry in
            BackingStoreWrite(
                key: entry.key,
                version: entry.version,
                value: entry.value,
                remaining: entry.expiresAt == 0 ? nil : Expiry.time(of: Expiry.left(until: entry.expiresAt, at: stamp))
            )
        }
        // Each on its own, so that a slow one does not hold up the next write of another key.
        for write in writes {
            redis.store(shard, epoch: epoch, [write]) { [loop = owner.loop, shard, epoch] results in
                loop.later(shard, epoch) { $0.stored(write, results.first, now) }
            }
        }
    }

    private func stored(_ write: BackingStoreWrite, _ result: Result<Void, BackingStoreError>?, _ begun: Instant) {
        let now = owner.loop.clock.now()
        let current = owner.state(shard)?.store.entry(write.key, hash: write.key.hash)
        var failure: WriteBackQueue.Failure?
        if case .failure(let error)? = result { failure = WriteBackQueue.Failure(error) }
        owner.stored(failure, now.since(begun))
        let isQuarantined = queue.finished(write.key, write.version, failure, current: current, now)
        if isQuarantined {
            owner.log.error(
                "Redis refuses a value; it is kept and retried from time to time",
                metadata: ["shard": "\(shard.rawValue)", "reason": "\(queue.reason(write.key) ?? "")"]
            )
        }
        if case .failure(let error)? = result {
            noteFailure("\(error)")
            if error == .lost, case .raised = fence { lost() }
            if case .fenced = error { fence = .failed(until: now + .milliseconds(500)) }
        } else if isFailing {
            isFailing = false
            owner.log.notice("Redis accepts writes again", metadata: ["shard": "\(shard.rawValue)"])
        }
        owner.pumpLater(shard)
    }

    // MARK: Releasing

    /// Above its bound the state releases what Redis has, oldest first.
    private func release(_ store: CacheStore, _ now: Instant) {
        if let batch = releasing {
            let isOpen = batch.entries.contains { entry in
                let held = store.entry(entry.key, hash: entry.key.hash)
                return held?.version == entry.version && held?.isDirty == false
            }
            guard isOpen else { return releasing = nil }
            if now.since(batch.at) >= .milliseconds(1_000) {
                releasing = (batch.entries, now)
                owner.step(shard, .released(batch.entries))
            }
            return
        }
        if clean.count > 2 * store.entryCount + 1_024 {
            clean = CircularBuffer(clean.filter { store.entry($0.key, hash: $0.key.hash)?.version == $0.version })
        }
        var excess = store.bytes - owner.storeLimit
        var batch: [CacheKeyVersion] = []
        while excess > 0, batch.count < CacheCommand.maxBatch, let next = clean.popFirst() {
            guard let held = store.entry(next.key, hash: next.key.hash), held.version == next.version, !held.isDirty
            else {
                continue
            }
            batch.append(next)
            excess -= next.key.bytes.count + (held.value?.count ?? 0) + CacheEntry.overhead
        }
        guard !batch.isEmpty else { return }
        releasing = (batch, now)
        owner.step(shard, .released(batch))
    }

    /// After a flush: once nothing of before is under way any more, Redis is emptied too. Until then, and ever after,
    /// what it has of before counts as absent.
    /// - Returns: Whether writes may be sent now.
    private func clear(_ state: CacheState, _ now: Instant) -> Bool {
        guard state.isBackingStoreToClear, let (index, databases) = state.clearings.oldest else {
            clearing = .no
            return true
        }
        switch clearing {
        case .underWay: return true
        case .waiting(let until): guard now >= until else { return true }
        case .no: break
        }
        guard queue.inFlightCount == 0 else { return false }
        clearing = .underWay
        let through = CacheVersion(index: index, minor: .max)
        redis.removeAll(shard, epoch: epoch, through: through, in: databases) {
            [loop = owner.loop, shard, epoch] result in
            loop.later(shard, epoch) { $0.cleared(result.map { _ in CacheVersion(index: through.index) }) }
        }
        return true
    }

    private func cleared(_ result: Result<CacheVersion, BackingStoreError>) {
        clearing = .waiting(until: owner.loop.clock.now() + .milliseconds(500))
        switch result {
        case .success(let version): owner.step(shard, .cleared(version))
        case .failure(let error):
            noteFailure("\(error)")
            if error == .lost, case .raised = fence { lost() }
        }
    }
}

extension WriteBackQueue.Failure {
    init(_ error: BackingStoreError) {
        switch error {
        case .outOfMemory: self = .full
        case .refused, .tooLarge: self = .entry("\(error)")
        case .down, .busy, .fenced, .lost, .readOnly, .loading, .misconfigured: self = .server("\(error)")
        }
    }
}
