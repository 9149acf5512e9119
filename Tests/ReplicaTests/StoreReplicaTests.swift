// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import Testing

private struct Shard {
    static let member = CacheMember(node: SoloReplica.node, incarnation: 1)

    var solo: SoloReplica
    private var number: UInt64 = 0

    init(_ configure: (inout ReplicaConfiguration) -> Void = { _ in }) throws {
        solo = try SoloReplica(configure: configure)
        let view = CacheView(version: 1, members: [Self.member])
        solo.step(.cache(.membership(view, own: Self.member, leaseEnd: .distantFuture)))
        for _ in 0..<100 { solo.pass(milliseconds: 10) }
        _ = synchronise()
    }

    mutating func tell(_ request: HomeRequest) -> ReplicaEffects {
        solo.step(.cache(.request(from: Self.member, solo.replica.leadership.home.epoch, request)))
    }

    mutating func synchronise() -> ReplicaEffects {
        tell(.synchronised(view: CacheView(), policies: solo.replica.configuration.limits.cachePolicies.digest))
    }

    @discardableResult
    mutating func set(_ name: UInt8, in database: Int = 0, bytes: Int = 1) -> ReplicaEffects {
        number += 1
        let set = CacheOperation.set(
            value: Array(repeating: 1, count: bytes),
            expiry: .never,
            condition: .always,
            wantsOld: false
        )
        let write = CacheWrite(
            id: RequestID(origin: 1, number: number),
            floor: number,
            WritePayload(set),
            .replicated,
            held: .nothing
        )
        return tell(.write(CacheKey([name], in: CacheDatabase.all[database]), write))
    }
}

@Suite("A leader's store")
struct StoreReplicaTests {
    @Test("a FLUSHDB that comes during another database's is answered only when its own is empty")
    func concurrentFlushes() throws {
        var shard = try Shard()
        for database in 0..<4 { shard.set(1, in: database) }
        shard.solo.acknowledges = false
        for bits: UInt16 in [2, 4, 10] { shard.solo.ask(.cache(.removeAll(DatabaseSet(rawValue: bits)))) }
        for (answered, counts) in [([1], [1, 0, 1, 1]), ([2, 3], [1, 0, 0, 0])] as [([UInt64], [UInt64])] {
            #expect(shard.synchronise().replies.map(\.id.number) == answered)
            for (database, count) in zip(CacheDatabase.all, counts) {
                let figures = CacheInformation.figures(KeyFigures(count: count), ShardTally(keys: count))
                #expect(try shard.solo.answer(.cache(.count(database))) == .cache(figures))
            }
            shard.solo.pass(milliseconds: 10)
        }
    }

    @Test("queries of other databases come back from their bytes", arguments: [0, 15])
    func queries(number: Int) throws {
        let database = CacheDatabase.all[number]
        for query in [
            CacheQuery.count(database), .scan(cursor: 7, count: 9, in: database), .removeAll(.init(only: database)),
        ] {
            var writer = ByteWriter()
            writer.put(query)
            var reader = ByteReader(writer.bytes)
            #expect(try CacheQuery(decoding: &reader) == query)
        }
    }

    @Test("a full store evicts by its policy")
    func eviction() throws {
        let policies = try #require(StorePolicies("allkeys-lru"))
        var shard = try Shard { ($0.maxCacheBytes, $0.limits.cachePolicies) = (120, policies) }
        for name: UInt8 in 1...3 { shard.set(name) }
        shard.solo.pass(milliseconds: 10)
        let held = (1...3).filter { shard.solo.replica.state.cache.holds(CacheKey([$0])) }
        #expect(held == [2, 3])
    }

    @Test(
        "the log's copy of the values goes at once if the store grows much, and else when the writes have ended",
        arguments: [(4, nil), (8, 5), (12, 0)] as [(UInt8, Int?)]
    )
    func secondCopy(values: UInt8, second: Int?) throws {
        var shard = try Shard { $0.raft.compactionTailEntries = 100 }
        for name in 0..<values { shard.set(name, bytes: 100_000) }
        var stored = shard.solo
        let begun = (0..<20).first { _ in shard.solo.pass(milliseconds: 1_100).snapshotJob != nil }
        #expect(begun == second)
        try stored.storeSnapshot()
        #expect(stored.replica.raft.logBytes < 100_000)
    }

    @Test("a small store has a short log", arguments: [1 << 20, 64 << 20])
    func shortLog(limit: Int) throws {
        var shard = try Shard { $0.maxCacheBytes = limit }
        let hasBegun = (0..<8).contains { shard.set($0, bytes: 100_000).snapshotJob != nil }
        #expect(hasBegun == (limit == 1 << 20))
    }
}
