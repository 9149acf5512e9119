// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import NIOPosix
import Synchronization
import SynclineBackingStore
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives
import SynclineTestSupport

/// The memory under test, with its answers to wait for.
final class TestBackingStore: Sendable {
    static let cluster: UInt64 = 0x00c0_ffee_0000_0001

    let memory: RedisBackingStore
    private let noted: Losses

    init(
        _ url: String,
        cluster: UInt64 = TestBackingStore.cluster,
        _ change: (inout RedisConfiguration) -> Void = { _ in }
    ) throws {
        var configuration = RedisConfiguration(seed: 7)
        // Two cores run many tests at once: only those of deadlines have short ones.
        configuration.commandTimeout = .milliseconds(10_000)
        configuration.handshakeTimeout = .milliseconds(10_000)
        configuration.backoffMax = .milliseconds(100)
        change(&configuration)
        let noted = Losses()
        self.noted = noted
        memory = try RedisBackingStore(
            RedisAddress(url),
            cluster: cluster,
            configuration: configuration,
            eventLoop: MultiThreadedEventLoopGroup.singleton.next(),
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() },
            onLoss: { noted.add($0) }
        )
    }

    deinit { _ = memory.stop() }

    /// Connected to the server, or all servers of the cluster.
    static func connected(
        _ url: String,
        cluster: UInt64 = TestBackingStore.cluster,
        _ change: (inout RedisConfiguration) -> Void = { _ in }
    ) async throws -> TestBackingStore {
        let memory = try TestBackingStore(url, cluster: cluster, change)
        try await eventually("it connects: \(memory.state)") { memory.state.isConnected }
        return memory
    }

    var state: BackingStoreState { memory.state }

    var losses: [BackingStoreLoss] { noted.all }

    func raise(_ shard: ShardID, _ epoch: UInt64) async -> Result<BackingStoreFence, BackingStoreError> {
        await withCheckedContinuation { continuation in
            memory.raiseFence(shard, epoch: epoch) { continuation.resume(returning: $0) }
        }
    }

    func fetch(_ shard: ShardID, _ key: CacheKey) async -> Result<BackingStoreEntry?, BackingStoreError> {
        await withCheckedContinuation { continuation in
            memory.fetch(shard, key) { continuation.resume(returning: $0) }
        }
    }

    func fetch(_ shard: ShardID, _ key: String) async -> Result<BackingStoreEntry?, BackingStoreError> {
        await fetch(shard, CacheKey(key))
    }

    func store(_ shard: ShardID, _ epoch: UInt64, _ writes: [BackingStoreWrite]) async -> [Result<
        Void, BackingStoreError
    >] {
        await withCheckedContinuation { continuation in
            memory.store(shard, epoch: epoch, writes) { continuation.resume(returning: $0) }
        }
    }

    /// One write; nil: it succeeded.
    func store(_ shard: ShardID, _ epoch: UInt64, _ write: BackingStoreWrite) async -> BackingStoreError? {
        switch await store(shard, epoch, [write])[0] {
        case .success: nil
        case .failure(let error): error
        }
    }

    func scan(_ shard: ShardID, _ cursor: BackingStoreCursor?, _ count: Int) async -> Result<
        BackingStorePage, BackingStoreError
    > {
        await withCheckedContinuation { continuation in
            memory.scan(shard, cursor: cursor, count: count) { continuation.resume(returning: $0) }
        }
    }

    func count(_ shards: [ShardID]) async -> Result<[UInt64], BackingStoreError> {
        var counts: [UInt64] = []
        for shard in shards {
            var (count, cursor): (UInt64, BackingStoreCursor?) = (0, nil)
            repeat {
                switch await scan(shard, cursor, 512) {
                case .failure(let error): return .failure(error)
                case .success(let page): (count, cursor) = (count + UInt64(page.keys.count), page.next)
                }
            } while cursor != nil
            counts.append(count)
        }
        return .success(counts)
    }

    func removeAll(_ shard: ShardID, _ epoch: UInt64, _ through: CacheVersion) async -> Result<
        UInt64, BackingStoreError
    > {
        await withCheckedContinuation { continuation in
            memory.removeAll(shard, epoch: epoch, through: through) { continuation.resume(returning: $0) }
        }
    }
}

private final class Losses: Sendable {
    private let noted = Mutex<[BackingStoreLoss]>([])

    var all: [BackingStoreLoss] { noted.withLock { $0 } }

    func add(_ loss: BackingStoreLoss) { noted.withLock { $0.append(loss) } }
}

extension BackingStoreWrite {
    /// A value of text, or a deletion.
    init(_ key: String, _ version: UInt64, _ text: String?, remaining: UInt64? = nil) {
        self.init(
            key: CacheKey(key),
            version: CacheVersion(index: version),
            value: text.map { Array($0.utf8) },
            remaining: remaining
        )
    }
}

extension BackingStoreEntry {
    init(_ text: String, _ version: UInt64) {
        self.init(value: Array(text.utf8), version: CacheVersion(index: version))
    }
}

extension Result where Failure == BackingStoreError {
    var error: BackingStoreError? {
        if case .failure(let error) = self { return error }
        return nil
    }
}

extension BackingStoreError {
    var isDown: Bool {
        if case .down = self { return true }
        return false
    }
}
