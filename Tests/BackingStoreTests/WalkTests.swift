// SPDX-License-Identifier: Apache-2.0
import SynclineBackingStore
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives
import SynclineTestSupport
import Testing

@Suite("Walks over keys in a real Redis")
struct WalkTests {
    private func filled(_ redis: RedisProcess) async throws -> TestBackingStore {
        let memory = try await TestBackingStore.connected(redis.url)
        for (shard, count) in [(1, 700), (11, 30), (2, 1)] as [(UInt16, UInt64)] {
            _ = await memory.raise(ShardID(shard), 1)
            let writes = (1...count).map { BackingStoreWrite("key-\(shard)-\($0)", $0, "x") }
            #expect(await memory.store(ShardID(shard), 1, writes).allSatisfy { $0.error == nil })
        }
        return memory
    }

    private func walk(_ memory: TestBackingStore, _ shard: ShardID) async throws -> Set<CacheKey> {
        var keys: Set<CacheKey> = []
        var cursor: BackingStoreCursor?
        repeat {
            let page = try await memory.scan(shard, cursor, 50).get()
            keys.formUnion(page.keys)
            cursor = page.next
        } while cursor != nil
        return keys
    }

    @Test("a scan names every key of its shard, and none of another shard or cluster")
    func scan() async throws {
        let redis = try await RedisProcess.start()
        let memory = try await filled(redis)
        let other = try await TestBackingStore.connected(redis.url, cluster: 9)
        _ = await other.raise(ShardID(1), 1)
        #expect(await other.store(ShardID(1), 1, BackingStoreWrite("not ours", 1, "x")) == nil)
        #expect(try await walk(memory, ShardID(1)) == Set((1...700).map { CacheKey("key-1-\($0)") }))
        #expect(try await walk(memory, ShardID(11)).count == 30)
        #expect(try await walk(memory, ShardID(7)).isEmpty)
        #expect(try await walk(other, ShardID(1)) == [CacheKey("not ours")])
    }

    @Test("a scan begins anew at another server than that of its cursor")
    func cursors() async throws {
        let redis = try await RedisProcess.start()
        let memory = try await filled(redis)
        let cursor = try #require(try await memory.scan(ShardID(1), nil, 300).get().next)
        #expect(try await memory.scan(ShardID(1), cursor, .max).get().keys.count < 700)
        let other = BackingStoreCursor(position: cursor.position, runID: "another")
        #expect(await memory.scan(ShardID(1), other, .max).map(\.keys.count) == .success(700))
        #expect(await memory.scan(ShardID(1), nil, -5).error == nil)
        #expect(await memory.scan(ShardID(1), nil, .max).map(\.keys.count) == .success(700))
    }

    @Test("a walk finds the keys of its own shard and no others")
    func count() async throws {
        let redis = try await RedisProcess.start()
        let memory = try await filled(redis)
        #expect(await memory.count([ShardID(1), ShardID(2), ShardID(5), ShardID(11)]) == .success([700, 1, 0, 30]))
        #expect(await memory.count([]) == .success([]))
    }

    @Test("emptying a shard spares later versions, other shards and the fence")
    func removeAll() async throws {
        let redis = try await RedisProcess.start()
        let memory = try await filled(redis)
        #expect(await memory.removeAll(ShardID(1), 1, CacheVersion(index: 650)) == .success(650))
        #expect(await memory.count([ShardID(1), ShardID(2), ShardID(11)]) == .success([50, 1, 30]))
        #expect(await memory.fetch(ShardID(1), "key-1-651") == .success(BackingStoreEntry("x", 651)))
        #expect(await memory.fetch(ShardID(1), "key-1-650") == .success(nil))
        #expect(await memory.removeAll(ShardID(1), 1, CacheVersion(index: .max, minor: .max)) == .success(50))
        #expect(await memory.store(ShardID(1), 1, BackingStoreWrite("new", 1, "x")) == nil)
        #expect(await memory.removeAll(ShardID(7), 1, .zero).error == .lost, "nobody raised its fence")
    }

    @Test("a deposed home cannot empty a shard")
    func deposed() async throws {
        let redis = try await RedisProcess.start()
        let memory = try await filled(redis)
        let next = try await TestBackingStore.connected(redis.url)
        #expect(await next.raise(ShardID(1), 2).map(\.previous) == .success(1))
        #expect(await memory.removeAll(ShardID(1), 1, CacheVersion(index: .max)).error == .fenced(by: 2))
        #expect(await next.count([ShardID(1)]) == .success([700]))
    }
}
