// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineStorage

/// One shard's way to Redis, from when this node begins to lead the shard until it does no longer: the fence first,
/// then reads of what the state does not hold, and writes of what Redis does not have.
///
/// Confined to the shard's loop.
final class ShardBackingStore {
    enum Fence {
        case raising
        case raised
        case failed(until: Instant)
    }

    unowned let owner: LoopBackingStore
    let shard: ShardID
    /// The Raft term.
    let epoch: UInt64
    var queue: WriteBackQueue
    var fence = Fence.failed(until: .zero)
    private var fenceBackoff = Interval.zero
    /// The fence was raised before in this leadership.
    private var hasServed = false
    /// Reads that wait for the fence.
    private var fills: [CacheFill] = []
    /// The mark that was proposed to the log and is not applied yet.
    var said: SaidMark?
    /// Redis has lost data, and that is not on its way to the log yet.
    private var isLossUnsaid = false
    /// Changes of the backing store whose keys the queue knows of.
    var knownChanges: UInt64 = 0
    /// Both the state and Redis have these versions. The oldest comes first.
    var clean = CircularBuffer<CacheKeyVersion>()
    var releasing: (entries: [CacheKeyVersion], at: Instant)?
    var clearing = Clearing.no
    var isFailing = false

    enum Clearing {
        case no
        case underWay
        /// A wait until it is tried or proposed again.
        case waiting(until: Instant)
    }

    struct SaidMark {
        var mark: BackingStoreMark
        /// Redis may have lost data.
        var isChange: Bool
        /// How many changes the log knew of before.
        var after: UInt64
        var at: Instant

        func isApplied(_ state: CacheState) -> Bool {
            state.backingStore == mark && (!isChange || state.backingStoreChanges > after)
        }
    }

    init(_ owner: LoopBackingStore, _ shard: ShardID, epoch: UInt64) {
        self.owner = owner
        self.shard = shard
        self.epoch = epoch
        queue = WriteBackQueue(seed: owner.loop.context.directory.random.next())
    }

    var redis: any BackingStore { owner.redis }

    // MARK: The fence

    func raise(_ now: Instant) {
        if case .raising = fence { return }
        fence = .raising
        redis.raiseFence(shard, epoch: epoch) { [loop = owner.loop, shard, epoch] result in
            loop.later(shard, epoch) { $0.raised(result) }
        }
    }

    private func raised(_ result: Result<BackingStoreFence, BackingStoreError>) {
        let now = owner.loop.clock.now()
        switch result {
        case .success(let met):
            fence = .raised
            fenceBackoff = .zero
            let known = owner.state(shard)?.backingStore ?? BackingStoreMark()
            let mark = BackingStoreMark(epoch: epoch, runID: Array(met.dataID.utf8))
            switch known.meeting(mark, previous: met.previous, hasServed: hasServed) {
            case _ where isLossUnsaid, .changed:
                queue.backingStoreWasLost()
                if hasServed { owner.step(shard, .lost) }
                isLossUnsaid = false
                say(mark, isChange: true, now)
            case .raised where said == nil: say(mark, isChange: false, now)
            case .raised, .known: break
            }
            hasServed = true
            for fill in exchange(&fills, with: []) { fetch(fill) }
            owner.pump(shard)
        case .failure(let error):
            fenceBackoff = min(max(fenceBackoff * 2, .milliseconds(50)), .milliseconds(1_000))
            fence = .failed(until: now + fenceBackoff)
            if case .fenced(let other) = error {
                owner.log.error(
                    "Redis is fenced by a later epoch: a later leader's, or that of another cluster with this id",
                    metadata: ["shard": "\(shard.rawValue)", "epoch": "\(epoch)", "fence": "\(other)"]
                )
            }
            noteFailure("\(error)")
            for fill in exchange(&fills, with: []) { answer(fill, .unreachable) }
        }
    }

    func say(_ mark: BackingStoreMark, isChange: Bool, _ now: Instant) {
        said = SaidMark(mark: mark, isChange: isChange, after: owner.state(shard)?.backingStoreChanges ?? 0, at: now)
        owner.step(shard, isChange ? .changed(mark) : .fenced(mark))
    }

    /// Redis lost data, or may have: everything that is held is written anew, and all that was read of it forgotten.
    func lost() {
        queue.backingStoreWasLost()
        owner.step(shard, .lost)
        // Raising the fence removes the evidence, and its answer may be lost on the way.
        isLossUnsaid = true
        fence = .failed(until: .zero)
        raise(owner.loop.clock.now())
    }

    // MARK: Reading

    func fill(_ fill: CacheFill) {
        switch fence {
        case .raised: fetch(fill)
        case .raising: fills.append(fill)
        case .failed(let until):
            let now = owner.loop.clock.now()
            guard now >= until else { return answer(fill, .unreachable) }
            fills.append(fill)
            raise(now)
        }
    }

    private func fetch(_ fill: CacheFill) {
        let begun = owner.loop.clock.now()
        redis.fetch(shard, fill.key) { [loop = owner.loop, shard, epoch] result in
            loop.later(shard, epoch) { $0.fetched(fill, result, begun) }
        }
    }

    private func fetched(_ fill: CacheFill, _ result: Result<BackingStoreEntry?, BackingStoreError>, _ begun: Instant) {
        owner.fetched(result, owner.loop.clock.now().since(begun))
        switch result {
        case .success(let entry):
            let data = entry.map { LineData(value: $0.value, version: $0.version, remaining: $0.remaining) }
            answer(fill, .found(data))
        case .failure(let error):
            if error == .lost, case .raised = fence { lost() }
            noteFailure("\(error)")
            answer(fill, .unreachable)
        }
    }

    private func answer(_ fill: CacheFill, _ fetch: BackingStoreFetch) { owner.step(shard, .fetched(fill, fetch)) }

    func noteFailure(_ reason: String) {
        guard !isFailing else { return }
        isFailing = true
        owner.log.warning("Redis is unavailable", metadata: ["shard": "\(shard.rawValue)", "reason": "\(reason)"])
    }
}
