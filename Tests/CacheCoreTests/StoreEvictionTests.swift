// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore

extension LoneHome {
    /// Each key from 100 to 999 costs 100 bytes.
    fileprivate mutating func fill(_ keys: Range<Int>, _ expiry: (Int) -> ExpiryChange = { _ in .never }) {
        for key in keys { set(key, expiry(key), bytes: 96 - CacheEntry.overhead) }
    }

    fileprivate mutating func squeeze(to bytes: Int) {
        maxBytes = bytes
        tick()
        settle()
    }

    fileprivate func gone(_ keys: Range<Int>) -> [Int] { keys.filter { !state.holds(CacheKey("k\($0)")) } }

    /// Lets the home's own node and further ones tell their settings.
    fileprivate mutating func hear(_ others: [(policies: String, bytes: Int)]) throws {
        let terms = try ([(state.store.policies.text, maxBytes)] + others).map {
            StoreTerms(policies: try #require(StorePolicies($0)), bytes: $1)
        }
        let view = CacheView(
            version: 2,
            members: terms.indices.map { CacheMember(node: NodeID(UInt64($0 + 1)), incarnation: 1) }
        )
        for (member, terms) in zip(view.members, terms) {
            var writer = ByteWriter()
            writer.put(HomeRequest.synchronised(view: view, policies: terms.policies.digest, terms: terms))
            var reader = ByteReader(writer.bytes)
            let request: HomeRequest = try reader.read()
            step { $0.receive(member, request, $1, into: &$2) }
        }
    }

    /// Whether a new key of this cost is taken, alone and in a transaction.
    fileprivate func admits(_ cost: Int) -> Bool {
        let (key, value) = (CacheKey("n"), [UInt8](repeating: 1, count: cost - 1 - CacheEntry.overhead))
        let set = CacheOperation.set(value: value, expiry: .never, condition: .always, wantsOld: false)
        var home = home
        let (admission, demand) = home.room.judge(WritePayload(set), key, state.store.absent, context)
        let inTransaction = home.room.demand(of: [TransactionStep(key, [set])], context)
        #expect(inTransaction == demand)
        return admission != .refused(.outOfMemory)
    }
}

@Suite("Eviction from the store")
struct StoreEvictionTests {
    @Test("the longest prefix of a name decides in every database, and volatile policies spare keys without an end")
    func policies() throws {
        let policies = try #require(StorePolicies("a=noeviction, Volatile-LRU, ab = allkeys-lru,a=b=volatile-ttl"))
        let rows: [(String, Bool, StorePolicy)] = [
            ("", true, .volatileLRU), ("b", false, .noEviction), ("ac", true, .noEviction), ("abc", false, .allKeysLRU),
            ("a=b", true, .volatileTTL), ("a=b", false, .noEviction),
        ]
        for (name, expires, expected) in rows {
            for key in [CacheKey(name), CacheKey(name, in: 3)] {
                #expect(key.bytes.withUnsafeBytes { policies.policy(of: $0, expires: expires) } == expected, "\(name)")
            }
        }
        #expect(policies.standard == .volatileLRU)
        for text in ["lru", "a=", "a*=noeviction", "noeviction,allkeys-lru", "a=noeviction,a=noeviction"] {
            #expect(StorePolicies(text) == nil, "\(text)")
        }
    }

    @Test("a digest tells policies apart, whatever their order")
    func digests() {
        func digests(_ texts: String...) -> Set<UInt64?> { Set(texts.map { StorePolicies($0)?.digest }) }
        #expect(digests("", "noeviction", "a=noeviction") == [0])
        #expect(digests("a=allkeys-lru,b=volatile-ttl", "b=volatile-ttl,noeviction,a=allkeys-lru").count == 1)
        #expect(digests("", "allkeys-lru", "volatile-lru", "a=allkeys-lru", "allkeys-lru,a=noeviction").count == 5)
    }

    @Test("the oldest keys go in one entry before the store is full, but reported uses protect, unlike mere reads")
    func leastRecentlyUsed() {
        var world = LoneHome(policies: "allkeys-lru")
        world.fill(100..<200)
        for request in [HomeRequest.uses([KeyTag(CacheKey("k100").hash)]), .read(CacheKey("k102"), number: 1)] {
            world.step { $0.receive(LoneHome.member, request, $1, into: &$2) }
        }
        world.squeeze(to: 10_200)
        #expect(world.index == 100)
        world.squeeze(to: 10_100)
        #expect(world.gone(100..<200) == [101, 102, 103] && world.index == 101 && world.home.statistics.evictions == 3)
    }

    @Test("volatile-ttl takes the keys that end first, and gives its share beside another policy")
    func soonestEnd() {
        var world = LoneHome(policies: "volatile-ttl,k2=allkeys-lru")
        world.fill(140..<250) { $0 < 150 ? .never : .after(Int64(1_000 - $0)) }
        world.squeeze(to: 11_000)
        #expect(world.gone(140..<250) == [198, 199, 200, 201])
    }

    @Test("few keys that may go are found among more than one step looks at")
    func sparse() {
        var (store, evictor) = (CacheStore(policies: StorePolicies("volatile-lru") ?? .none), StoreEvictor())
        for key in StoreKeys.plain(StoreEvictor.maxVisits * 3 / 2) { store.put(key, [], 1) }
        // The steps follow the hashes, so the first must end before this key.
        let last = (0..<100).map { CacheKey("last\($0)", in: 15) }.sorted { $0.hash > $1.hash }[0]
        store.put(last, [], 1, expiresAt: 9)
        let steps = (0..<2).map { _ in evictor.choose(from: store, need: 1, at: 1) { _ in true }.map(\.key) }
        #expect(steps == [[], [last]])
    }

    @Test("a write is refused only if the keys that must stay leave no room, or if a node has other policies")
    func admission() {
        var world = LoneHome(policies: "allkeys-lru,k1=noeviction")
        world.fill(197..<206)
        world.squeeze(to: 1_000)
        #expect(world.admits(700) && !world.admits(701))
        let other = CacheMember(node: NodeID(2), incarnation: 1)
        for (version, members) in [(2, [LoneHome.member, other]), (3, [LoneHome.member])] {
            let view = CacheView(version: UInt64(version), members: members)
            world.step { $0.learn(view, $1.now, &$2) }
            world.step { $0.receive(other, .synchronised(view: view), $1, into: &$2) }
            world.squeeze(to: 850)
            #expect(world.home.dissenter == (version == 2 ? other.node : nil))
            #expect(world.admits(100) == (version == 3) && world.gone(197..<206) == (version == 2 ? [] : [200]))
        }
    }

    @Test(
        "a value that nearly fills the store displaces the others, and goes when it is the oldest",
        arguments: [30_000, 49_600]
    )
    func largeValue(bytes: Int) {
        var world = LoneHome(policies: "allkeys-lru")
        world.maxBytes = 50_000
        world.fill(100..<150)
        #expect(world.admits(50_000) && !world.admits(50_001))
        world.set(0, .never, bytes: bytes)
        #expect(world.gone(0..<1).isEmpty && world.state.store.bytes <= 50_000)
        world.fill(200..<500)
        #expect(world.gone(0..<1) == [0] && world.gone(250..<500).isEmpty)
    }

    @Test("newer keys of a small database outlast the older keys of a large one")
    func databases() {
        var store = CacheStore(policies: StorePolicies("allkeys-lru") ?? .none)
        for key in StoreKeys.plain(2_000) { store.put(key, [], 1) }
        for number in 0..<500 { store.put(CacheKey("s\(number)", in: 1), [], 9) }
        var evictor = StoreEvictor()
        let victims = (0..<40).flatMap { _ in evictor.choose(from: store, need: 1, at: 9) { _ in true } }
        #expect(victims.count == 40 && victims.allSatisfy { $0.key.database == .zero })
    }

    @Test(
        "the middle limit of the nodes holds, and a home that has heard nobody waits",
        arguments: [(500, [], 0), (500, [5_000], 0), (500, [5_000, 5_000], 0), (5_000, [950, 950], 1)]
            as [(Int, [Int], Int)]
    )
    func limits(own: Int, others: [Int], evicted: Int) throws {
        var world = LoneHome(policies: "allkeys-lru")
        world.fill(100..<110)
        world.hasPeers = true
        world.maxBytes = own
        try world.hear(others.map { ("allkeys-lru", $0) })
        world.squeeze(to: own)
        #expect(world.gone(100..<110).count == evicted && (world.home.dissenter == nil) == others.isEmpty)
    }

    @Test("while policies differ, keys that all give up go, and writes are taken until there are no more")
    func rollingPolicy() throws {
        var world = LoneHome(policies: "allkeys-lru")
        world.maxBytes = 1_050
        try world.hear([("allkeys-lru,k1=noeviction", 1_050)])
        world.fill(195..<230)
        #expect(world.gone(195..<230) == Array(200..<225) && world.admits(100))
        world.fill(100..<110)
        #expect(world.gone(100..<110).isEmpty && !world.admits(100))
    }

    @Test("a read is no use by itself when all nodes report their uses")
    func look() throws {
        var world = LoneHome(policies: "allkeys-lru")
        try world.hear([])
        world.fill(100..<101)
        world.step { $0.receive(LoneHome.member, .read(CacheKey("k100"), number: 1), $1, into: &$2) }
        #expect(
            world.home.statistics.reads == 1
                && world.home.room.evictor.uses.age(of: KeyTag(CacheKey("k100").hash), at: 1) == nil
        )
    }

    @Test("victims that the log did not take are chosen again, and those that wait for it count as gone")
    func fullLog() {
        var world = LoneHome(policies: "allkeys-lru")
        world.fill(100..<110)
        world.maxBytes = 950
        for isLogFull in [true, false, false] {
            world.isLogFull = isLogFull
            world.tick()
        }
        world.settle()
        #expect(
            world.gone(100..<110) == [100] && world.home.directory.isEmpty && world.home.room.evictor.pendingBytes == 0
        )
        world.apply(.evict([CacheKeyVersion(CacheKey("k101"), CacheVersion(index: 1))]))
        #expect(world.gone(100..<110) == [100], "only the version that was chosen goes")
    }

    @Test("waiting victims, a node's hits and a home's memory of them are bounded")
    func bounds() {
        var evictor = StoreEvictor()
        var hits = RecentHits(isWanted: true)
        let keys = StoreKeys.plain(StoreEvictor.maxPending)
        for (time, key) in keys.enumerated() {
            if key == keys.last { #expect(!evictor.isSaturated) }
            evictor.begin(key, bytes: 0)
            evictor.uses.note(KeyTag(key.hash), at: UInt64(time), keys: 256)
            for _ in 0..<2 { hits.note(key.hash) }
        }
        #expect(evictor.isSaturated)
        let ages = keys.compactMap { evictor.uses.age(of: KeyTag($0.hash), at: UInt64(keys.count)) }
        #expect(ages.count == 256 && ages.suffix(50).elementsEqual((1...50).reversed()))
        let tags = hits.take().map(\.bits)
        #expect(
            (2_000...RecentHits.capacity).contains(tags.count) && Set(tags).count == tags.count && hits.tags.isEmpty
        )
    }
}
