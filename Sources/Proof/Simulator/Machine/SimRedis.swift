// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineEngine
import SynclinePorts
import SynclinePrimitives

/// A Redis that may be out of reach, evict keys and lose all its data. As the real scripts do, it refuses older
/// versions and deposed leaders.
struct SimRedis {
    struct Entry {
        var key: CacheKey
        var shard: ShardID
        var value: [UInt8]
        var version: CacheVersion
        var expiresAt: WorldTime?
    }

    var entries: [Entry] = []
    var fences = OrderedMap<ShardID, UInt64>()
    var isDown = false
    /// The number of times that it has come back empty.
    var losses = 0
    /// The keys that it has evicted or lost.
    var dropped: [CacheKey] = []

    func fetch(_ key: CacheKey, now: WorldTime) -> BackingStoreEntry? {
        guard let entry = entries.first(where: { $0.key == key }), entry.expiresAt.map({ now < $0 }) ?? true else {
            return nil
        }
        return BackingStoreEntry(
            value: entry.value,
            version: entry.version,
            remaining: entry.expiresAt?.since(now).milliseconds
        )
    }

    mutating func store(_ write: BackingStoreWrite, in shard: ShardID, now: WorldTime) {
        guard fetch(write.key, now: now)?.version ?? .zero < write.version else { return }
        entries.removeAll { $0.key == write.key }
        guard let value = write.value else { return }
        let end = write.remaining.map { now + .milliseconds($0) }
        entries.append(Entry(key: write.key, shard: shard, value: value, version: write.version, expiresAt: end))
    }
}

/// One process's connection to the simulated Redis, whose calls keep their order.
final class SimRedisClient: BackingStore, @unchecked Sendable {
    private let process: SimProcess
    private let onLoss: NodeEnvironment.OnLoss
    private var raised = OrderedMap<ShardID, (epoch: UInt64, isLost: Bool)>()
    private var lastArrival = WorldTime.zero
    private(set) var lossCount: UInt64 = 0

    private var world: Simulation { process.world }
    var isConnected: Bool { !world.redis.isDown && !process.node.isCutOffFromRedis }

    init(of process: SimProcess, onLoss: @escaping NodeEnvironment.OnLoss) {
        self.process = process
        self.onLoss = onLoss
    }

    private func call<Value: Sendable>(_ completion: @escaping Completion<Value>, _ body: @escaping () throws -> Value)
    {
        guard process.isAlive else { return }
        lastArrival = max(lastArrival, world.now + world.random.interval(from: .microseconds(50), to: .milliseconds(5)))
        let arrive = { [self] in
            let down = BackingStoreError.down(reason: "the connection is lost")
            let result =
                isConnected ? Result(catching: body).mapError { $0 as? BackingStoreError ?? down } : .failure(down)
            process.loops.first?.thread.post { completion(result) }
        }
        world.queue.schedule(.deferred(arrive), at: lastArrival)
    }

    /// Looks for the fences that it has raised, as the real client does from time to time.
    func checkFences() { if isConnected { for shard in raised.keys { try? checkFence(of: shard) } } }

    private func checkFence(of shard: ShardID, writingIn epoch: UInt64? = nil) throws {
        let stored = world.redis.fences[shard] ?? 0
        if let epoch, stored > epoch { throw BackingStoreError.fenced(by: stored) }
        guard let own = raised[shard], stored < own.epoch else { return }
        if !own.isLost {
            raised[shard]?.isLost = true
            lossCount += 1
            process.loops.first?.thread.post { self.onLoss(BackingStoreLoss(shards: [shard], cause: .emptied)) }
        }
        throw BackingStoreError.lost
    }

    func raiseFence(_ shard: ShardID, epoch: UInt64, completion: @escaping Completion<BackingStoreFence>) {
        call(completion) { [self] in
            let previous = world.redis.fences[shard]
            if let previous, previous > epoch { throw BackingStoreError.fenced(by: previous) }
            world.redis.fences[shard] = epoch
            raised[shard] = (epoch, false)
            return BackingStoreFence(previous: previous, dataID: "\(world.redis.losses)")
        }
    }

    func fetch(_ shard: ShardID, _ key: CacheKey, completion: @escaping Completion<BackingStoreEntry?>) {
        call(completion) { [self] in
            try checkFence(of: shard)
            world.probes.hit(.redisFetched)
            return world.redis.fetch(key, now: world.now)
        }
    }

    func store(
        _ shard: ShardID,
        epoch: UInt64,
        _ writes: [BackingStoreWrite],
        completion: @escaping @Sendable ([Result<Void, BackingStoreError>]) -> Void
    ) {
        let answerEach: Completion<Void> = { result in completion(writes.map { _ in result }) }
        call(answerEach) { [self] in
            try checkFence(of: shard, writingIn: epoch)
            for write in writes { world.redis.store(write, in: shard, now: world.now) }
        }
    }

    func scan(
        _ shard: ShardID,
        cursor: BackingStoreCursor?,
        count: Int,
        in database: CacheDatabase,
        completion: @escaping Completion<BackingStorePage>
    ) {
        call(completion) { [self] in
            let keys = world.redis.entries.filter { $0.shard == shard }.map(\.key).filter {
                $0.database == database && $0.hash >= cursor?.position ?? 0
            }.sorted { $0.hash < $1.hash }
            // Short pages make a walk take several.
            let next = keys.dropFirst(2).first.map { BackingStoreCursor(position: $0.hash, runID: nil) }
            return BackingStorePage(keys: Array(keys.prefix(2)), next: next)
        }
    }

    func removeAll(
        _ shard: ShardID,
        epoch: UInt64,
        through: CacheVersion,
        in databases: DatabaseSet,
        completion: @escaping Completion<UInt64>
    ) {
        call(completion) { [self] in
            try checkFence(of: shard, writingIn: epoch)
            let before = world.redis.entries.count
            world.redis.entries.removeAll {
                $0.shard == shard && $0.version <= through && databases.has($0.key.database)
            }
            return UInt64(before - world.redis.entries.count)
        }
    }

    func stop() -> EventLoopFuture<Void> { process.loops[0].makeSucceededVoidFuture() }
}
