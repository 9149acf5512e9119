// SPDX-License-Identifier: Apache-2.0

import SynclinePrimitives
import Testing

@testable import SynclineCacheCore

@Suite("Batches at their home")
struct BatchHomeTests {
    private static func set(_ value: [UInt8], for life: ExpiryChange = .never) -> CacheOperation {
        .set(value: value, expiry: life, condition: .always, wantsOld: false)
    }

    /// Returns a home in which x is 1, and node 2 has a copy of it.
    private func withCopy() throws -> BatchHome {
        var world = BatchHome()
        world.batch(1, [("x", .add(1))])
        try world.commit()
        world.request(.read(CacheKey("x"), number: 1), from: 2)
        #expect(world.heard() == "1 ran [1]; read 1")
        return world
    }

    @Test("the batches of a turn build on each other, share an entry, and leave the store alone until it is applied")
    func groupCommit() throws {
        var world = BatchHome()
        for number in 1...3 { world.batch(UInt64(number), [("x", .add(1))]) }
        world.endTurn()
        world.batch(4, [("x", .add(1))])
        #expect(world.heard() == "" && world.state.store.count == 0)
        try world.commit()
        #expect(world.heard() == "1 ran [1]; 2 ran [2]; 3 ran [3]; 4 ran [4]")
        #expect(world.entryBytes.count == 2 && world.value("x") == "4" && !world.home.hasBatches)
        #expect(world.state.digest == world.follower.digest)
    }

    @Test("a transaction has the owners of all keys that it reads asked at once, and waits for them")
    func recalls() throws {
        var world = BatchHome()
        let keys = ["a", "b", "c"].map { CacheKey($0) }
        for key in keys { world.request(.read(key, number: 1), from: 2) }
        _ = world.heard()
        let id = RequestID(origin: 1, number: 1)
        let call = TransactionCall(
            id: id,
            from: NodeID(1),
            .share(TransactionID(origin: 1, number: 1), keys, waits: true)
        )
        world.step { $0.receive(call, known: nil, $1, into: &$2) }
        #expect(world.heard() == "ask 2; ask 2; ask 2" && world.home.transactions.groups[id]?.taken == 0)
        world.acknowledge()
        #expect(world.heard() == "" && world.home.transactions.groups[id]?.isHeld == true)
    }

    @Test("a batch waits for the copies of what it has changed, and so do those that depend on it, but no others")
    func invalidations() throws {
        var world = try withCopy()
        world.batch(2, [("x", .add(1))])
        world.batch(3, [("x", .get), ("y", .get)])
        world.batch(4, [("y", .add(1))])
        world.batch(5, [("z", .add(1))])
        try world.commit()
        #expect(world.heard() == "ask 2; 5 ran [1]")
        world.acknowledge()
        #expect(world.heard() == "2 ran [2]; 3 ran []; 4 ran [1]")
    }

    @Test("an invalidation is repeated, and ends with its node's membership")
    func silentHolder() throws {
        var world = try withCopy()
        world.batch(2, [("x", .add(1))])
        try world.commit()
        world.now = .zero + .milliseconds(300)
        world.step { $0.tick($1, into: &$2) }
        #expect(world.heard() == "ask 2; ask 2")
        let view = CacheView(version: 2, members: [BatchHome.members[0]])
        world.step { home, context, effects in
            home.learn(view, context.now, &effects)
            home.tick(context, into: &effects)
        }
        #expect(world.heard() == "2 ran [2]")
    }

    @Test("a read and a plain write of an uncommitted key take their places among the batches, and stall none")
    func readsAndWrites() throws {
        var world = BatchHome()
        world.batch(1, [("x", .add(1))])
        world.request(.read(CacheKey("x"), number: 1), from: 2)
        world.write(2, "x", .add(1))
        world.batch(3, [("x", .add(1))])
        #expect(world.heard() == "ask 2" && world.runs == 2)
        world.acknowledge()
        try world.commit()
        #expect(world.heard() == "1 ran [1]; read 1; 2 wrote count(2); 3 ran [3]" && world.entryBytes.count == 1)
    }

    @Test("other work waits until the key is committed, and later batches wait behind it")
    func turns() throws {
        var world = BatchHome()
        world.batch(1, [("x", .add(1))])
        world.write(2, "x", .add(1), token: 7)
        world.batch(3, [("y", .add(1)), ("x", .add(1))])
        for _ in 0..<3 { try world.commit() }
        #expect(world.heard() == "1 ran [1]; 2 wrote count(2); 3 ran [1, 3]" && world.value("y") == "1")
    }

    @Test("a batch that waits for too long is declined, and stays so")
    func patience() throws {
        var world = BatchHome()
        world.write(1, "x", .add(1))
        world.batch(2, [("x", .add(1))])
        world.now = .zero + .milliseconds(1_000)
        world.step { $0.tick($1, into: &$2) }
        try world.commit()
        world.batch(2, [("x", .add(1))])
        #expect(world.heard() == "2 declined; 1 wrote count(1); 2 declined" && world.value("x") == "1")
    }

    @Test("a repetition does not run, even if the first run has changed nothing")
    func repetitions() throws {
        var world = BatchHome()
        world.batch(1, [("x", .delete)])
        for _ in 0..<2 { world.batch(2, [("x", .add(1))]) }
        try world.commit()
        world.batch(1, [("x", .delete)])
        #expect(world.heard() == "1 ran [0]; 2 ran [1]; 1 ran [0]" && world.runs == 2 && world.entryBytes.count == 1)
    }

    @Test("an inquiry gets the answer of a batch that has run, and keeps one that has not from ever running")
    func inquiries() throws {
        var world = BatchHome()
        world.batch(1, [("x", .add(1))])
        for number: UInt64 in [1, 2] { world.batch(number, [("x", .add(1))], isInquiry: true) }
        world.batch(2, [("x", .add(1))])
        try world.commit()
        #expect(world.heard() == "2 declined; 2 declined; 1 ran [1]" && world.value("x") == "1")
    }

    @Test("an entry that the log refuses is offered again, and nothing runs meanwhile")
    func refusedEntry() throws {
        var world = BatchHome()
        world.refusesEntries = true
        world.batch(1, [("x", .add(1))])
        world.endTurn()
        world.batch(2, [("x", .add(1))])
        world.refusesEntries = false
        try world.commit()
        #expect(world.heard() == "2 declined; 1 ran [1]" && world.value("x") == "1")
    }

    @Test("expiries are absolute, and a batch that meets a lapsed key removes it")
    func expiry() throws {
        var world = BatchHome()
        world.batch(1, [("x", Self.set([49], for: .after(500)))])
        world.stamp += 100
        world.batch(2, [("x", .add(1))])
        try world.commit()
        #expect(world.follower.current(CacheKey("x"))?.expiresAt == 1_500)
        world.stamp = 1_500
        world.batch(3, [("x", .get)])
        try world.commit()
        #expect(world.follower.store.count == 0)
    }

    @Test("a change of a long string is logged as its changed parts")
    func longString() throws {
        var world = BatchHome()
        world.batch(1, [("x", Self.set(Array(repeating: 7, count: 1 << 18)))])
        try world.commit()
        world.batch(2, (1...7).map { ("x", .setRange(offset: $0 * 30_001, [1])) } + [("x", .append([2, 3]))])
        try world.commit()
        #expect(world.entryBytes[1] < 200 && world.state.digest == world.follower.digest)
        #expect(world.follower.current(CacheKey("x"))?.value?.count { $0 != 7 } == 9)
    }

    @Test("a patch brings back any string", arguments: [0, 1_000, 1_027, 1_500, 2_048, 3_001], [1_024, 1_029, 2_048])
    func patches(oldLength: Int, newLength: Int) throws {
        var random = SeededRandom(seed: UInt64(oldLength + newLength))
        let old = (0..<oldLength).map { _ in UInt8(random.below(256)) }
        var new = Array((old + Array(repeating: 0, count: newLength)).prefix(newLength))
        for place in [0, newLength / 2, newLength - 1] { new[place] &+= 1 }
        var writer = ByteWriter()
        writer.put(try #require(StringPatch(from: old, to: new)))
        var reader = ByteReader(writer.bytes)
        #expect(try StringPatch(decoding: &reader).applied(to: old) == new && writer.bytes.count < 64)
        #expect(StringPatch(from: old, to: new.map { ~$0 }) == nil)
    }

    @Test("a key that gets another's value names that key, which the same write set may remove")
    func renaming() throws {
        var world = BatchHome()
        let value = [UInt8](repeating: 7, count: 1 << 16)
        world.batch(1, [("old", Self.set(value))])
        try world.commit()
        var state = world.state
        let old = try #require(state.current(CacheKey("old")))
        let writes = [
            WriteSet.Write(KeyChange(key: CacheKey("old"), effect: .remove), after: old),
            WriteSet.Write(
                KeyChange(key: CacheKey("new"), effect: .store(value, expiresAt: 0)),
                source: CacheKey("old"),
                after: old
            ),
        ]
        var writer = ByteWriter()
        writer.put(WriteSet(id: .internal, floor: 0, version: CacheVersion(index: 2), writes: writes, response: .done))
        var reader = ByteReader(writer.bytes)
        var effects = CacheEffects()
        state.apply(try WriteSet(decoding: &reader), &effects)
        #expect(writer.bytes.count < 64 && state.store.count == 1 && state.current(CacheKey("new"))?.value == value)
    }
}
