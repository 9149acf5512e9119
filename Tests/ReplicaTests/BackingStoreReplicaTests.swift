// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineReplica
import Testing

/// A shard whose cache has Redis as its memory, with a home that serves one node.
private struct BackingStoreShard {
    static let member = CacheMember(node: SoloReplica.node, incarnation: 1)
    static let key = CacheKey("k")

    var solo: SoloReplica
    var number: UInt64 = 0

    init() throws {
        solo = try SoloReplica { $0.limits.isCacheWrittenBack = true }
        let view = CacheView(version: 1, members: [Self.member])
        solo.step(.cache(.membership(view, own: Self.member, leaseEnd: .distantFuture)))
        for _ in 0..<100 where solo.replica.leadership.home.phase == .idle { solo.pass(milliseconds: 10) }
        request(.synchronised(view: view))
        try #require(solo.replica.leadership.home.phase == .active)
    }

    @discardableResult
    mutating func request(_ request: HomeRequest) -> ReplicaEffects {
        solo.step(.cache(.request(from: Self.member, solo.replica.leadership.home.epoch, request)))
    }

    mutating func write(_ operation: CacheOperation, _ key: CacheKey = key) -> ReplicaEffects {
        number += 1
        let id = RequestID(origin: 4, number: number)
        return request(
            .write(key, CacheWrite(id: id, floor: 0, operation: operation, durability: .through, held: .nothing))
        )
    }

    mutating func set(_ text: String, _ key: CacheKey = key) -> ReplicaEffects {
        write(.set(value: Array(text.utf8), expiry: .never, condition: .always, wantsOld: false), key)
    }

    @discardableResult
    mutating func backingStore(_ input: BackingStoreInput) -> ReplicaEffects { solo.step(.cache(.backingStore(input))) }

    var version: CacheVersion? { entry?.version }
    var entry: CacheEntry? { solo.replica.state.cache.store.entry(Self.key, hash: Self.key.hash) }
}

extension ReplicaEffects {
    fileprivate var written: [CacheAnswer] {
        cacheNotices.compactMap { if case .written(_, _, _, let answer, _, _, _) = $0.notice { answer } else { nil } }
    }

    fileprivate var answers: [RoutedReply] { replies.map(\.reply) }
}

@Suite("A replica with Redis as the cache's memory")
struct BackingStoreReplicaTests {
    private static let done = RoutedReply.answer(.cache(.done))

    @Test("who asks for a write to be stored is answered when Redis has it, or a later one")
    func stored() throws {
        var shard = try BackingStoreShard()
        let effects = shard.set("1")
        #expect(effects.written == [.done] && effects.dirtyKeys == [BackingStoreShard.key])
        let first = try #require(shard.version)
        #expect(shard.solo.ask(.cache(.stored(BackingStoreShard.key, first))).replies.isEmpty)
        _ = shard.set("2")
        let second = try #require(shard.version)
        #expect(shard.backingStore(.stored([CacheKeyVersion(CacheKey("other"), second)])).replies.isEmpty)
        #expect(shard.backingStore(.stored([CacheKeyVersion(BackingStoreShard.key, second)])).answers == [Self.done])
        #expect(shard.entry?.isDirty == false)
        #expect(shard.solo.ask(.cache(.stored(BackingStoreShard.key, second))).answers == [Self.done])
    }

    @Test("a home whose machine stood still serves nobody before its node has another lease")
    func paused() throws {
        var shard = try BackingStoreShard()
        #expect(shard.set("1").written == [.done])
        shard.solo.step(.paused)
        #expect(shard.solo.replica.leadership.home.phase == .idle)
        #expect(shard.request(.read(BackingStoreShard.key, number: 1)).cacheNotices.isEmpty)
        shard.solo.pass(milliseconds: 1_000)
        #expect(shard.solo.replica.leadership.home.phase == .idle)
    }

    @Test("on a full disk a write is refused because of the disk, and a removal is carried out")
    func fullDisk() throws {
        var shard = try BackingStoreShard()
        #expect(shard.set("1").written == [.done])
        shard.solo.fillDisk()
        let reasons = shard.set("2").cacheNotices.map { envelope -> String in
            if case .refused(_, _, _, .busy(let reason)) = envelope.notice { reason } else { "\(envelope.notice)" }
        }
        #expect(reasons.count == 1 && reasons[0].contains("its disk is full"), "\(reasons)")
        #expect(shard.write(.remove(condition: .always, wantsOld: false)).written == [.count(1)])
    }

    @Test("a write waits for a disk that has just filled, and is carried out when there is room")
    func passingShortage() throws {
        var shard = try BackingStoreShard()
        shard.solo.step(.storageShort(.space))
        #expect(shard.set("1").cacheNotices.isEmpty && shard.version == nil)
        shard.solo.step(.storageShort(nil))
        #expect(shard.solo.pass(milliseconds: 10).written == [.done])
    }

    @Test("who waits for Redis too long is told to ask again")
    func waits() throws {
        var shard = try BackingStoreShard()
        _ = shard.set("1")
        let version = try #require(shard.version)
        #expect(shard.solo.ask(.cache(.stored(BackingStoreShard.key, version))).replies.isEmpty)
        #expect(shard.solo.pass(milliseconds: 4_000).replies.isEmpty)
        #expect(shard.solo.pass(milliseconds: 2_000).answers == [.interrupted])
    }

    @Test("a key that is not held is fetched once, and what Redis says counts; unreachable is an error, not absent")
    func fetched() throws {
        var shard = try BackingStoreShard()
        let asked = shard.request(.read(BackingStoreShard.key, number: 1))
        let fill = try #require(asked.cacheFills.first)
        #expect(asked.cacheNotices.isEmpty)
        let refused = shard.backingStore(.fetched(fill, .unreachable)).cacheNotices.map(\.notice)
        #expect(
            refused == [
                .refused(
                    BackingStoreShard.key,
                    number: 1,
                    isWrite: false,
                    .backingStoreDown(reason: "the backing store does not answer")
                )
            ]
        )
        let again = try #require(shard.write(.add(1)).cacheFills.first)
        var late = again
        late.epoch.round += 1
        #expect(shard.backingStore(.fetched(late, .found(nil))).cacheNotices.isEmpty)
        let data = LineData(value: Array("41".utf8), version: CacheVersion(index: 1))
        #expect(shard.backingStore(.fetched(again, .found(data))).written == [.count(42)])
    }

    @Test("what is released is fetched again, and is counted and scanned in Redis")
    func released() throws {
        var shard = try BackingStoreShard()
        _ = shard.set("5")
        _ = shard.set("1", CacheKey("held"))
        let version = CacheKeyVersion(BackingStoreShard.key, try #require(shard.version))
        shard.backingStore(.released([version]))
        #expect(shard.entry != nil)
        shard.backingStore(.stored([version]))
        shard.backingStore(.released([version]))
        #expect(shard.entry == nil)
        let count = try #require(shard.solo.ask(.cache(.count(.zero))).backingStoreWalks.first)
        #expect(shard.backingStore(.walked(count, .count(1))).answers == [.answer(.cache(.count(2)))])
        let page = shard.solo.ask(.cache(.scan(cursor: 0, count: 10))).answers
        #expect(page == [.answer(.cache(.page([CacheKey("held")], next: CacheQuery.backingStoreCursor)))])
        let walk = try #require(
            shard.solo.ask(.cache(.scan(cursor: CacheQuery.backingStoreCursor, count: 10))).backingStoreWalks.first
        )
        let found = shard.backingStore(.walked(walk, .page([CacheKey("held"), BackingStoreShard.key], next: 0))).answers
        #expect(found == [.answer(.cache(.page([BackingStoreShard.key], next: 0)))])
        #expect(shard.write(.add(1)).cacheFills.count == 1)
    }

    @Test("a scan names a key that only Redis had, although it is written again before the scan gets there")
    func scanOfRewrittenKey() throws {
        var shard = try BackingStoreShard()
        _ = shard.set("5")
        let version = CacheKeyVersion(BackingStoreShard.key, try #require(shard.version))
        shard.backingStore(.stored([version]))
        shard.backingStore(.released([version]))
        let held = shard.solo.ask(.cache(.scan(cursor: 0, count: 10))).answers
        #expect(held == [.answer(.cache(.page([], next: CacheQuery.backingStoreCursor)))])
        _ = shard.set("6")
        let walk = try #require(
            shard.solo.ask(.cache(.scan(cursor: CacheQuery.backingStoreCursor, count: 10))).backingStoreWalks.first
        )
        let found = shard.backingStore(.walked(walk, .page([BackingStoreShard.key], next: 0))).answers
        #expect(found == [.answer(.cache(.page([BackingStoreShard.key], next: 0)))])
    }

    @Test("when Redis lost data all lines are taken back, and everything that is held is dirty again")
    func lost() throws {
        var shard = try BackingStoreShard()
        _ = shard.set("5")
        shard.backingStore(.stored([CacheKeyVersion(BackingStoreShard.key, try #require(shard.version))]))
        let epoch = shard.solo.replica.leadership.home.epoch
        shard.backingStore(.lost)
        #expect(shard.solo.replica.leadership.home.phase == .idle)
        let begun = shard.solo.pass(milliseconds: 20).cacheNotices.map(\.epoch)
        #expect(!begun.isEmpty && begun.allSatisfy { $0 != epoch })
        shard.backingStore(.changed(BackingStoreMark(epoch: 1, runID: [1])))
        #expect(shard.entry?.isDirty == true)
    }

    @Test("above the bound of what may wait a write is refused, whatever is held beside it")
    func dirtyBound() throws {
        var solo = try SoloReplica {
            $0.limits.isCacheWrittenBack = true
            $0.maxDirtyCacheBytes = 200
            $0.maxCacheBytes = 1
        }
        let view = CacheView(version: 1, members: [BackingStoreShard.member])
        solo.step(.cache(.membership(view, own: BackingStoreShard.member, leaseEnd: .distantFuture)))
        for _ in 0..<100 where solo.replica.leadership.home.phase == .idle { solo.pass(milliseconds: 10) }
        var shard = try BackingStoreShard()
        shard.solo = solo
        shard.request(.synchronised(view: view))
        let value = String(repeating: "x", count: 100)
        #expect(shard.set(value).written == [.done])
        #expect(shard.set(value, CacheKey("b")).written == [.refused(.tooDirty)])
        shard.backingStore(.stored([CacheKeyVersion(BackingStoreShard.key, try #require(shard.version))]))
        #expect(shard.set(value, CacheKey("b")).written == [.done])
    }
}
