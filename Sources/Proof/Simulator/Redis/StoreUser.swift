// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineRedisCommands
import SynclineReplica
import SynclineServices

/// A client that fills the store with pages, then with jobs that may not be evicted, and then works some jobs off.
/// Nothing may be evicted or refused while there is room, and the workers' scripts must get through.
final class StoreUser {
    static let limit = 64 << 10

    private static let value = String(repeating: "7", count: 1_000)
    /// The size from which the store counts as full, since some writes are under way.
    private static let fullBytes = limit - limit / 8
    private static let take = """
        local job = redis.call('RPOP', KEYS[1])
        return redis.call('SET', KEYS[2], job .. job .. job)
        """

    private unowned let world: Simulation
    private var random: SeededRandom
    private var lastFull: WorldTime?
    private(set) var hasFinished = false

    init(in world: Simulation, seed: UInt64) {
        self.world = world
        random = SeededRandom(seed: seed)
    }

    private var stores: [CacheStore] { world.checkers.witnesses.map(\.state.cache.store) }

    /// Nodes join during the pause, while the store is three quarters full.
    func begin(page: Int = 0) {
        guard page < 100 else { return push() }
        send(["SET", "p\(page)", Self.value], after: .milliseconds(page == 46 ? 4_000 : 5)) { [unowned self] problem in
            world.violations.expect(problem?.kind != .oom, .eviction, "a page is refused beside others")
            begin(page: page + 1)
        }
    }

    private func push() {
        send(["RPUSH", "njobs", Self.value]) { [unowned self] problem in
            let kept = stores.reduce(0) { $0 + $1.bytes - $1.evictableBytes }
            world.violations.expect(kept <= Self.limit + Self.limit / 8, .eviction, "jobs fill \(kept) bytes")
            guard problem?.kind == .oom else { return push() }
            world.violations.expect(kept >= Self.fullBytes, .eviction, "a job is refused beside \(kept) bytes of jobs")
            work(jobs: 3)
        }
    }

    private func work(jobs: Int) {
        guard jobs > 0 else {
            world.probes.hit(.storeDrained)
            return hasFinished = true
        }
        send(["EVAL", Self.take, "2", "njobs", "nreserved\(jobs)"]) { [unowned self] problem in
            world.violations.expect(problem?.kind != .oom, .eviction, "a full store cannot be worked off")
            work(jobs: jobs - 1)
        }
    }

    /// The observer has applied an entry of the cache.
    func observe(_ outcome: Witness.Outcome) {
        if stores.reduce(0, { $0 + $1.bytes }) >= Self.fullBytes { lastFull = world.now }
        guard let key = outcome.evicted.first?.key else { return }
        // A fault may keep a leader from learning that the others have made room.
        let isDue = lastFull.map { !world.swarm.faults.isEmpty || world.now.since($0) < .milliseconds(1_000) }
        world.violations.expect(isDue == true, .eviction, "\(key) is evicted from a store with room")
    }

    private func send(
        _ words: [String],
        after pause: Interval = .milliseconds(5),
        then next: @escaping (Problem?) -> Void
    ) {
        world.after(pause) { [unowned self] in
            guard world.isWitnessed else { return hasFinished = true }
            guard world.hasFinalLevel, let process = world.nodes[Int(random.below(UInt64(world.nodes.count)))].process
            else { return send(words, after: .milliseconds(50), then: next) }
            let call = RedisCall(at: process, seed: random.next())
            call.batches = [
                RedisBatch(
                    [call.context.step(words, in: .zero, from: .connection)].compactMap { $0 },
                    from: .connection
                )
            ]
            call.send(client: 0, timeout: .milliseconds(1_000)) {
                next($0.results[0].flatMap { ServiceResult.cache($0).problem })
            }
        }
    }
}
