// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore

@Suite("Expiry at the home")
struct ExpiryTests {
    @Test("a key has one timer however often it is written, and ends at the time that was set last")
    func oneTimer() {
        var world = LoneHome()
        for life: Int64 in [500, 900, 300, 700] {
            for key in 0..<50 { world.set(key, .after(life + Int64(key * 7 % 50))) }
        }
        for key in 0..<10 { world.set(key, .after(100)) }
        #expect(world.home.expiries.timers.count == 50)
        for (stamp, left): (UInt64, Int) in [(1_099, 50), (1_100, 40), (1_699, 40), (1_750, 0)] {
            world.stamp = stamp
            world.tick()
            world.settle()
            #expect(world.state.store.count == left && world.home.expiries.timers.count == left)
        }
    }

    @Test("a timer goes with its key or its time to live", arguments: [false, true])
    func timersGo(isWrittenBack: Bool) {
        var world = LoneHome(isWrittenBack: isWrittenBack)
        for key in 0..<4 { world.set(key, .after(1_000)) }
        let last = CacheKeyVersion(CacheKey("k3"), CacheVersion(index: world.index))
        world.set(0, .never)
        world.write(1, .remove(condition: .always, wantsOld: false))
        #expect(world.home.expiries.timers.count == 2)
        world.apply(.flushed([last]))
        world.apply(.released([last]))
        #expect(world.home.expiries.timers.count == (isWrittenBack ? 1 : 2))
        world.step { $0.removeAll(by: [.clearing(.zero)], $1, into: &$2) }
        world.settle()
        #expect(world.home.expiries.timers.count == 0)
    }

    @Test("keys that end at once share entries, and only one entry's worth waits in the log")
    func massExpiry() {
        var world = LoneHome()
        let limit = world.home.configuration.maxRemovals
        for key in 0..<2 * limit + 1 { world.set(key, .after(10)) }
        #expect(!world.home.isBehind(now: world.context.now))
        world.stamp += 10
        for count in [limit, limit, 1] {
            #expect(world.home.isBehind(now: world.context.now))
            for _ in 0..<3 { world.tick() }
            #expect(world.unapplied.map(\.command.keys.count) == [count])
            world.settle()
        }
        #expect(world.state.store.count == 0 && world.home.directory.isEmpty)
        #expect(!world.home.isBehind(now: world.context.now))
    }

    @Test("removals that the log did not take are proposed again")
    func refusedRemovals() {
        var world = LoneHome()
        for key in 0..<world.home.configuration.maxRemovals { world.set(key, .after(10)) }
        for isLogFull in [true, false] {
            world.isLogFull = isLogFull
            world.stamp += 1_000
            world.tick()
        }
        world.settle()
        #expect(world.state.store.count == 0)
    }

    @Test("a new epoch finds the expiring keys in slices, and hands on the timers of the last one to be freed")
    func slices() {
        var world = LoneHome()
        let count = world.home.configuration.maxSlice * 3 / 2
        for key in 0..<count { world.set(key, .after(10)) }
        world.lead()
        #expect(world.home.discarded.map { ($0 as? ExpiryTimers)?.count } == [count])
        #expect(world.home.expiries.timers.count < count && world.home.isBehind(now: world.context.now))
        world.tick()
        #expect(world.home.expiries.timers.count == count && !world.home.isBehind(now: world.context.now))
    }

    @Test("FLUSHALL hands on the old store and history to be freed")
    func discardedStore() {
        var world = LoneHome()
        for key in 0..<3 { world.set(key, .never) }
        world.state.beginHistory(after: LogIndex(8), hasGap: false)
        var changes = CacheEffects()
        _ = world.state.apply(.removeAll(.zero), index: LogIndex(9), stamp: world.stamp, into: &changes)
        #expect(world.state.store.count == 0 && changes.discarded.map { ($0 as? CacheStore)?.count } == [3, nil])
        #expect(changes.discarded.last is TransactionHistory)
    }

    @Test("a key gets its timer only when its end is near, and ends on time, also after another database's FLUSHDB")
    func horizon() {
        var world = LoneHome()
        for (key, life) in [(0, 100_000), (1, 10), (1, 200_000), (2, 900_000)] { world.set(key, .after(Int64(life))) }
        #expect(world.home.expiries.timers.count == 1)
        world.step { $0.removeAll(by: [.clearing(DatabaseSet(rawValue: 2))], $1, into: &$2) }
        world.settle()
        world.step { $0.receive(LoneHome.member, .synchronised(view: CacheView()), $1, into: &$2) }
        for (stamp, timers, keys) in [
            (1_000, 1, 3), (100_999, 2, 3), (101_000, 1, 2), (201_000, 0, 1), (901_000, 0, 0),
        ] {
            world.stamp = UInt64(stamp)
            world.tick()
            world.settle()
            #expect([world.home.expiries.timers.count, world.state.store.count] == [timers, keys], "at \(stamp)")
        }
    }
}
