// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineTestSupport
import Testing

@Suite("Store against a dictionary")
struct StoreModelTests {
    /// Some keys share a hash, so that runs of equal ones are searched, split and mended.
    static let keys: [CacheKey] = [
        StoreKeys.plain(200), StoreKeys.colliding(40), StoreKeys.colliding(7, group: 5), [CacheKey("")],
        (0..<60).map { StoreKeys.key(hash: $0) },
        (0..<60).map { CacheKey("key:\($0)", in: 1) }, [CacheKey("key:1", in: 15)],
        (0..<20).map { (number: Int) -> CacheKey in
            let length: Int = CacheLimits.keyBytes - number / 2 * 400
            return CacheKey(String(repeating: "k", count: length), in: number % 2)
        },
    ].flatMap { $0 }
    static let policies = StorePolicies("volatile-lru,key:1=allkeys-lru") ?? .none

    /// One random change of both; returns what each says it did.
    static func change(
        _ store: inout CacheStore,
        _ model: inout StoreModel,
        _ random: inout SeededRandom,
        step: UInt64
    ) -> (Bool, Bool) {
        let key = keys[Int(random.below(UInt64(keys.count)))]
        let held = model.entries[key]?.version ?? .zero
        // Mostly newer than all before, at times one that is held already, an older one, or one with unlogged writes.
        let fresh = CacheVersion(index: step, minor: random.chance(1, in: 4) ? UInt32(random.below(3)) : 0)
        let version = random.chance(1, in: 6) ? CacheVersion(index: held.index) : fresh
        switch random.below(10) {
        case 0...4:
            // Values of more than 512 bytes lie outside their slabs.
            let length = random.chance(1, in: 3) ? 510 + random.below(6) : random.below(40)
            let effect = CacheEffect.store(
                Array(repeating: UInt8(truncatingIfNeeded: step), count: Int(length)),
                expiresAt: random.chance(1, in: 3) ? random.below(1_000) : 0
            )
            return (
                store.apply(effect, to: key, hash: key.hash, at: version), model.apply(effect, to: key, at: version)
            )
        case 5, 6:
            return (
                store.apply(.remove, to: key, hash: key.hash, at: version), model.apply(.remove, to: key, at: version)
            )
        case 7:
            let flushed = random.chance(1, in: 5) ? version : held
            return (store.markFlushed(key, hash: key.hash, version: flushed), model.markFlushed(key, flushed))
        case 8: return (store.release(key, hash: key.hash, version: held), model.release(key, held))
        default:
            return (store.apply(.none, to: key, hash: key.hash, at: version), model.apply(.none, to: key, at: version))
        }
    }

    static func expectSame(_ store: CacheStore, _ model: StoreModel) {
        #expect(store.count == model.live)
        #expect(store.entryCount == model.entries.count)
        #expect(store.tombstoneCount == model.entries.count - model.live)
        #expect(store.floor == CacheVersion(index: model.floor))
        #expect(store.dirtyCount == model.dirty)
        #expect(store.bytes - store.entryCount * CacheEntry.overhead == model.payload())
        #expect(store.dirtyBytes - store.dirtyCount * CacheEntry.overhead == model.payload { $0.isDirty })
        let all = store.all
        #expect(all.map(\.key) == model.ordered)
        let expiring = all.filter { $0.value != nil && $0.expiresAt != 0 }
        #expect(store.expiringCount == expiring.count)
        for database in CacheDatabase.all {
            let (figures, live) = (
                store.figures(of: database), all.filter { $0.key.database == database && $0.value != nil }
            )
            #expect(figures.count == live.count)
            #expect(figures.expirySum == live.reduce(0) { $0 + UInt128($1.expiresAt) })
            #expect(store.scan(cursor: 0, count: .max, now: 0, in: database).keys == live.map(\.key))
        }
        let evictable = all.filter { $0.expiresAt != 0 || $0.key.name.starts(with: "key:1".utf8) }
        let costs = evictable.map { entry -> Int in
            entry.key.bytes.count + (entry.value ?? []).count + CacheEntry.overhead
        }
        #expect(store.evictableBytes == (model.isWrittenBack ? 0 : costs.reduce(0, +)))
        for entry in all {
            let held = StoreModel.Entry(
                value: entry.value,
                version: entry.version,
                expiresAt: entry.expiresAt,
                isDirty: entry.isDirty
            )
            #expect(held == model.entries[entry.key])
        }
    }

    @Test("any series of changes leaves what a dictionary would hold", .tags(.deep), .tiered, arguments: [false, true])
    func model(isWrittenBack: Bool) throws {
        for seed in 0..<8 {
            var random = SeededRandom(seed: UInt64(seed))
            var store = CacheStore(isWrittenBack: isWrittenBack, policies: Self.policies)
            var model = StoreModel(isWrittenBack: isWrittenBack)
            for step in 1...3_000 {
                let (did, should) = Self.change(&store, &model, &random, step: UInt64(step))
                #expect(did == should)
                let key = Self.keys[Int(random.below(UInt64(Self.keys.count)))]
                let current = store.get(key, hash: key.hash)
                let held = model.entries[key]
                #expect(current?.value == held?.value)
                #expect(current?.version == held?.version)
                #expect(current?.expiresAt == held?.expiresAt)
                #expect(store.entry(key, hash: key.hash)?.isDirty == held?.isDirty)
                if step % 300 == 0 {
                    Self.expectSame(store, model)
                    let copy = try CacheStore.decoded(store.encoded, policies: Self.policies)
                    Self.expectSame(copy, model)
                    #expect(copy.digest == store.digest)
                }
                if step == 1_799 {
                    let database = CacheDatabase.all[seed % 2]
                    store.removeAll(in: DatabaseSet(only: database), at: CacheVersion(index: 1_800))
                    (model.entries, model.floor) = (model.entries.filter { $0.key.database != database }, 1_800)
                }
                if step == 2_400, seed == 0 {
                    store.markAllDirty()
                    for key in model.entries.keys where isWrittenBack { model.entries[key]?.isDirty = true }
                }
            }
            store.removeAll(at: CacheVersion(index: 9_000))
            model.entries = [:]
            model.floor = 9_000
            Self.expectSame(store, model)
            #expect(store.isWrittenBack == isWrittenBack)
            var fresh = CacheStore(isWrittenBack: isWrittenBack)
            fresh.removeAll(at: CacheVersion(index: 9_000))
            #expect(fresh.digest == store.digest)
        }
    }

    @Test("buckets of thousands of entries, and of one hash only, are searched as small ones are")
    func crowded() {
        let crowd = StoreKeys.colliding(3_000)
        let hash = crowd[0].hash
        #expect(crowd.allSatisfy { $0.hash == hash })
        var store = CacheStore()
        for (number, key) in crowd.enumerated() {
            store.apply(.store([1], expiresAt: 0), to: key, hash: hash, at: CacheVersion(index: UInt64(number + 1)))
        }
        #expect(store.count == crowd.count)
        for (number, key) in crowd.enumerated() {
            #expect(store.get(key, hash: hash)?.version == CacheVersion(index: UInt64(number + 1)))
            #expect(store.get(key, hash: hash &+ 1) == nil)
            #expect(store.get(key, hash: hash &- 1) == nil)
        }
        // Hashes that all begin with the same bits share a bucket.
        var skewed = CacheStore()
        let keys = (0..<UInt64(2_000)).map { StoreKeys.key(hash: $0 * $0) }
        for (number, key) in keys.enumerated() {
            #expect(key.hash == UInt64(number * number))
            skewed.put(key, [], UInt64(number + 1))
        }
        for (number, key) in keys.enumerated() {
            #expect(skewed.get(key, hash: key.hash)?.version == CacheVersion(index: UInt64(number + 1)))
        }
        #expect(skewed.get(CacheKey("x"), hash: 3) == nil)
    }
}
