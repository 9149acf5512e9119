// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore

@Suite("Listings and flushes, which concern all keys of a home")
struct WholeShardTests {
    private static let set = CacheOperation.set(value: [49], expiry: .never, condition: .always, wantsOld: false)

    /// Returns a home in which x is 1, and node 2 has a copy of it.
    private func withCopy() throws -> BatchHome {
        var world = BatchHome()
        world.batch(1, [("x", .add(1))])
        try world.commit()
        world.request(.read(CacheKey("x"), number: 1), from: 2)
        #expect(world.heard() == "1 ran [1]; read 1")
        return world
    }

    @Test("a listing shows uncommitted keys, and is answered behind all earlier requests and before all later ones")
    func order() throws {
        var world = try withCopy()
        world.batch(2, [("x", .delete), ("a", .add(1))])
        world.batch(3, [("b", .add(1))])
        world.listing(4)
        world.batch(5, [("c", .add(1))])
        world.write(6, "d", .add(1))
        try world.commit()
        #expect(world.heard() == "ask 2; 3 ran [1]")
        world.acknowledge()
        #expect(world.heard() == "2 ran [1, 1]; 4 ran [2, 2]; 5 ran [1]; 6 wrote count(1)")
        #expect(!world.home.barrier.isInUse)
    }

    @Test("a listing waits until an earlier write is applied, and until no node has a copy from before it")
    func settling() throws {
        var world = try withCopy()
        world.write(2, "x", .delete)
        world.listing(3)
        try world.commit()
        #expect(world.heard() == "ask 2")
        world.acknowledge()
        #expect(world.heard() == "2 wrote count(1); 3 ran [0, 0]")
    }

    @Test("an entry that is no write set waits for one round of listings, and the next round waits for it")
    func turns() throws {
        var world = try withCopy()
        world.listing(2, then: [("x", .add(1))])
        world.write(3, "y", Self.set, durability: .volatile)
        world.listing(4)
        try world.commit()
        #expect(world.heard() == "ask 2" && world.value("y") == nil)
        world.acknowledge()
        #expect(world.heard() == "2 ran [1, 1, 2]")
        try world.commit()
        #expect(world.heard() == "3 wrote done; 4 ran [2, 2]")
    }

    /// Returns a home that the flushes have emptied, and at which a batch and a read wait.
    private func emptied(by flushes: [UInt64]) throws -> BatchHome {
        var world = try withCopy()
        world.step { home, context, effects in
            for flush in flushes { _ = home.beginFlush(flush, context) }
            home.removeAll(by: [.clearing(.all)], context, into: &effects)
        }
        world.synchronise()
        world.batch(2, [("x", .add(5))])
        try world.commit()
        world.request(.read(CacheKey("y"), number: 2), from: 2)
        try world.commit()
        #expect(world.heard() == "" && world.home.phase == .active && world.value("x") == nil)
        return world
    }

    @Test("an emptied shard stays closed until all its flushes are over, and a late request begins none again")
    func closing() throws {
        var world = try emptied(by: [7, 8])
        world.step { $0.endFlush(7, $1, into: &$2) }
        #expect(world.heard() == "")
        world.step { $0.endFlush(8, $1, into: &$2) }
        try world.commit()
        #expect(world.heard() == "read ; 2 ran [5]")
        world.step { home, context, _ in _ = home.beginFlush(7, context) }
        #expect(!world.home.flushes.refusesPrepares)
    }

    @Test("it opens by itself if the node of the flush says no more")
    func lapse() throws {
        var world = try emptied(by: [7])
        world.now = .zero + HomeConfiguration().flushTime
        world.step { $0.tick($1, into: &$2) }
        try world.commit()
        #expect(world.heard() == "read ; 2 ran [5]")
    }
}
