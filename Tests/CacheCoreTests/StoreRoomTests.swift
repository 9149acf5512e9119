// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore

@Suite("One store for all shards of a node")
struct StoreRoomTests {
    private static let nodes = (1...3).map { NodeID($0) }

    /// Each shard has its bytes, the kept part of them, and the age and size of its next victims.
    private func census(_ shards: [(bytes: Int, kept: Int, offer: (age: UInt64?, bytes: Int)?)]) -> StoreCensus {
        var census = StoreCensus(holders: shards.map { _ in Self.nodes })
        for (shard, figures) in shards.enumerated() {
            var report = StoreReport(
                shard: ShardID(UInt16(shard)),
                index: 5,
                bytes: figures.bytes,
                keptBytes: figures.kept
            )
            report.offer = figures.offer.map { EvictionOffer(age: $0.age, bytes: $0.bytes) }
            census.note(report, isOfLeader: true, now: .zero)
        }
        return census
    }

    @Test("a shard has the room that its fullest node leaves, by the newest figures")
    func room() {
        var census = census([(100, 100, nil), (200, 50, nil), (400, 10, nil)])
        var room = StoreRoom()
        census.note(StoreReport(shard: ShardID(1), index: 4, bytes: 0, keptBytes: 0), isOfLeader: false, now: .zero)
        census.note(admittedBytes: 7, by: ShardID(2))
        census.update(&room, of: .system)
        #expect(room.bytes == 600 && room.keptBytes == 60 && room.admittedBytes == 7)
        census.place([Self.nodes, [Self.nodes[0]], [Self.nodes[1]]])
        census.update(&room, of: .system)
        #expect(room.bytes == 400 && room.keptBytes == 50)
    }

    @Test("the shards with the oldest keys share the excess, and a silent leader's is left to the others")
    func orders() {
        var census = census([(4_000, 0, (900, 1)), (4_000, 0, (1_000, 1)), (4_000, 0, (10, 1))])
        #expect(census.orders(limit: 13_000).isEmpty)
        // The excess is 5,600 bytes and two reserves of 100.
        #expect(
            census.orders(limit: 6_400).values == [
                StoreOrder(floor: 1_101, minimumAge: 500), StoreOrder(floor: 1_099, minimumAge: 450), StoreOrder(),
            ]
        )
        var report = StoreReport(shard: ShardID(2), index: 6, bytes: 4_000, keptBytes: 0)
        report.offer = EvictionOffer(age: 10, bytes: 1)
        let later = Instant.zero + StoreCensus.reportInterval * 3
        census.note(report, isOfLeader: true, now: later)
        census.expire(now: later)
        #expect(census.orders(limit: 6_400).values.map { $0.floor < 4_000 } == [false, false, true])
    }

    @Test("one large key is enough for a small excess")
    func largeVictims() {
        let orders = census([(4_000, 0, (900, 1_000)), (4_000, 0, (1_000, 1_000))]).orders(limit: 8_000)
        #expect(orders.values.map { $0.floor < 4_000 } == [false, true])
    }

    @Test("a home evicts as far as it is ordered to, and spares keys that are much younger than those of others")
    func ordered() {
        var world = LoneHome(policies: "allkeys-lru")
        world.room.bytes = 10_000
        world.maxBytes = 1_000
        for key in 100..<110 {
            world.set(key, .never, bytes: 96 - CacheEntry.overhead)
            world.stamp += 1_000
        }
        for (order, left) in [(nil, 10), (StoreOrder(floor: 800), 8), (StoreOrder(floor: 0, minimumAge: 7_000), 3)] {
            world.room.order = order
            world.tick()
            world.settle()
            #expect(world.state.store.count == left && world.state.holds(CacheKey("k109")))
        }
    }

    @Test(
        "writes count when they are admitted, and wait until it is known whether they fit",
        arguments: ["", "allkeys-lru"]
    )
    func admitted(policies: String) {
        var world = LoneHome(policies: policies)
        world.maxBytes = 10_000
        for number in 1...9 as ClosedRange<UInt64> {
            let id = RequestID(origin: 1, number: number)
            let write = CacheWrite(
                id: id,
                floor: 1,
                WritePayload(.setRange(offset: 3_000, [1])),
                .replicated,
                held: .nothing
            )
            world.step { $0.receive(LoneHome.member, .write(CacheKey("k\(number)"), write), $1, into: &$2) }
        }
        #expect(world.unapplied.count == 3 && world.home.room.waiters.count == 6)
        world.settle()
        #expect(world.state.store.count == 3 && world.home.room.waiters.isEmpty && world.home.room.admitted.total == 0)
        #expect(world.home.statistics.evictions == (policies.isEmpty ? 0 : 6))
    }

    @Test("while the keys spread, writes add a quarter and then wait", arguments: ["", "allkeys-lru"])
    func spreading(policies: String) {
        var world = LoneHome(policies: policies)
        world.maxBytes = 10_000
        world.room.isSpreading = true
        for key in 100..<112 { world.set(key, .never, bytes: 996 - CacheEntry.overhead) }
        func admission(_ bytes: Int) -> Admission { world.home.room.judge(StoreDemand(bytes: bytes), world.context) }
        #expect(world.state.store.count == 12)
        #expect([500, 501, 10_001].map(admission) == [.taken, .waits, .refused(.outOfMemory)])
        world.room.isSpreading = false
        world.tick()
        world.settle()
        #expect(admission(500) == (policies.isEmpty ? .refused(.outOfMemory) : .taken))
        #expect(world.state.store.count == (policies.isEmpty ? 12 : 9))
    }

    @Test("a full store counts on a spreading only while that makes progress and other nodes have room")
    func stuckSpreading() {
        var census = StoreCensus(holders: [[NodeID(1)], [NodeID(2)]])
        var room = StoreRoom()
        func look(at seconds: UInt64, bytes: [Int], slotsLeft: Int?) -> [Bool] {
            let now = Instant.zero + .milliseconds(seconds * 1_000)
            for (shard, size) in bytes.enumerated() {
                let report = StoreReport(shard: ShardID(UInt16(shard)), index: seconds, bytes: size, keptBytes: size)
                census.note(report, isOfLeader: true, now: now)
            }
            let pausesClients = census.watchSpread(slotsLeft: slotsLeft, limit: 1_000, now: now)
            census.update(&room, of: .system)
            return [room.isSpreading, pausesClients]
        }
        #expect(look(at: 0, bytes: [400, 0], slotsLeft: 5) == [true, false])
        #expect(look(at: 100, bytes: [1_200, 0], slotsLeft: 5) == [true, true])
        #expect(look(at: 111, bytes: [1_200, 0], slotsLeft: 5) == [false, false])
        #expect(look(at: 112, bytes: [1_050, 150], slotsLeft: 4) == [true, false])
        #expect(look(at: 113, bytes: [1_050, 900], slotsLeft: 3) == [false, false])
        #expect(look(at: 114, bytes: [1_050, 0], slotsLeft: nil) == [false, false])
    }

    @Test(
        "a script that begins by removing may add a quarter, also to a store whose limit was lowered",
        arguments: [1_000, 400]
    )
    func overdraft(limit: Int) {
        var world = LoneHome()
        world.set(100, .never, bytes: 996 - CacheEntry.overhead)
        world.maxBytes = limit
        func admits(_ bytes: Int, mayOverdraw: Bool = true) -> Bool {
            var step = TransactionStep(CacheKey("k100"), [.append(Array(repeating: 0, count: bytes))])
            step.mayOverdraw = mayOverdraw
            let context = world.context
            let demand = world.home.room.demand(of: [step], context)
            return world.home.room.judge(demand, context) == .taken
        }
        #expect(admits(limit / 4) && !admits(limit / 4 + 1) && !admits(1, mayOverdraw: false))
        world.write(100, .append(Array(repeating: 0, count: limit / 4)))
        #expect(!admits(1))
    }

    @Test("what a transaction frees elsewhere counts as room, up to the limit", arguments: [300, 5_000])
    func credit(freed: Int) {
        var world = LoneHome()
        world.set(100, .never, bytes: 996 - CacheEntry.overhead)
        world.maxBytes = 1_000
        let verdicts = [0, 1].map { more in
            var step = TransactionStep(
                CacheKey("k100"),
                [.append(Array(repeating: 0, count: min(freed, 1_000) + more))]
            )
            step.credit = freed
            let context = world.context
            let demand = world.home.room.demand(of: [step], context)
            return world.home.room.judge(demand, context)
        }
        #expect(verdicts == [.taken, .refused(.outOfMemory)])
    }

    @Test("members that are only overwritten need no room")
    func overwritten() {
        var world = LoneHome()
        world.maxBytes = 3_000
        let text = [UInt8](repeating: 0, count: 1_000)
        func put(_ name: UInt8, _ value: [UInt8]) -> CacheOperation {
            .collection(.init(.hash, .put([Member(name: [name], value: value)], replaces: true)))
        }
        func admits(_ key: CacheKey, _ operation: CacheOperation) -> Bool {
            let current = world.home.current(key, world.context)
            return world.home.room.judge(WritePayload(operation), key, current, world.context).admission == .taken
        }
        world.write(1, put(1, text))
        world.write(2, .collection(.init(.list, .push([[], text], atHead: false, creates: true))))
        #expect(
            [put(1, text), put(2, text), put(1, text + text)].map { admits(CacheKey("k1"), $0) } == [
                true, false, false,
            ]
        )
        #expect(
            [-1, 0].map { admits(CacheKey("k2"), .collection(.init(.list, .replace(at: $0, with: text)))) } == [
                true, false,
            ]
        )
    }

    @Test("a prepared transaction takes room, and keys are evicted for it only when it has committed")
    func prepared() {
        var world = LoneHome(policies: "allkeys-lru")
        world.maxBytes = 1_000
        world.set(100, .never, bytes: 500)
        let id = TransactionID(origin: 1, number: 1)
        let step = TransactionStep(CacheKey("k101"), [.append(Array(repeating: 0, count: 500))])
        world.apply(.commit(.prepare(id, decider: ShardID(1), TransactionPart([step]))))
        world.tick()
        world.settle()
        #expect(world.state.holds(CacheKey("k100")))
        #expect(world.home.room.judge(StoreDemand(bytes: 500), world.context) == .refused(.outOfMemory))
        world.apply(.commit(.finish(id, isCommitted: true)))
        #expect(world.state.store.count == 1 && world.home.statistics.evictions == 1)
    }

    @Test("an entry's age is known to within an eighth, in bounded memory")
    func timeline() {
        var timeline = LogTimeline()
        for index in 1...50_000 as ClosedRange<UInt64> { timeline.note(index: index, stamp: index * index / 10) }
        for index in [1, 9_000, 40_000, 49_990] as [UInt64] {
            let age = Double(timeline.now - index * index / 10)
            #expect(abs(Double(timeline.age(ofEntry: index)) - age) <= age / 8)
        }
    }
}
