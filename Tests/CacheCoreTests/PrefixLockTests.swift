// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore

private func prefix(_ pattern: String, in database: Int = 0) -> KeyPrefix {
    KeyPrefix(KeyPattern(Array(pattern.utf8)), in: CacheDatabase.all[database])
}

private func id(_ number: UInt64) -> TransactionID { TransactionID(origin: 1, number: number) }

private func adding(to key: String) -> [TransactionStep] { [TransactionStep(CacheKey(key), [.add(1)])] }

extension LoneHome {
    /// The answer to the request with this number, if there is one yet.
    fileprivate func answer(to call: UInt64) -> TransactionAnswer? {
        if case .answer(let answer)? = replies.last(where: { $0.id.number == call })?.reply { answer } else { nil }
    }

    fileprivate func stamp(of call: UInt64) -> HoldStamp? {
        if case .shared(let stamp, _)? = answer(to: call) { stamp } else { nil }
    }

    fileprivate mutating func confirm(_ stamp: HoldStamp, for id: TransactionID) -> Bool {
        var hasStood = false
        step { hasStood = $0.endShare(id, stamp: stamp, $1, into: &$2) }
        return hasStood
    }

    fileprivate mutating func request(increment key: String) {
        let id = RequestID(origin: 3, number: index + 1)
        let write = CacheWrite(id: id, floor: 0, WritePayload(.add(1)), .replicated, held: .nothing)
        step { $0.receive(Self.member, .write(CacheKey(key), write), $1, into: &$2) }
    }
}

@Suite("Locks on the prefixes that transactions list")
struct PrefixLockTests {
    @Test("a prefix has all keys that its pattern may match", arguments: ["a:*", "a:?1", "a:[xy]1", #"a:\x1"#])
    func patterns(pattern: String) {
        #expect(prefix(pattern).contains(CacheKey("a:x1")) && !prefix(pattern).contains(CacheKey("ab")))
        let other = CacheKey(Array("a:x1".utf8), in: CacheDatabase.all[2])
        #expect(!prefix(pattern).contains(other) && prefix("b*").union(prefix(pattern, in: 2)).contains(other))
    }

    @Test("a prefix has no key that its listing may not show", arguments: ["*", "t*", "other*", "tenant:a*"])
    func shown(pattern: String) {
        let own = KeyPrefix(KeyPattern(Array(pattern.utf8)), in: .zero, shown: Array("tenant:".utf8))
        #expect(own == prefix(pattern == "tenant:a*" ? pattern : "tenant:*"))
    }

    @Test("a lock is granted when the earlier writes of its keys are applied, and later ones wait for its end")
    func writers() throws {
        var world = LoneHome()
        world.request(increment: "a1")
        world.send(.lockPrefix(id(1), prefix("a*"), closes: true), settles: false)
        #expect(world.answer(to: 1) == nil)
        world.settle()
        let stamp = try #require(world.stamp(of: 1))
        for key in ["a2", "b"] { world.request(increment: key) }
        world.send(.commit(id(2), adding(to: "a3"), waits: true))
        world.send(.prepare(id(3), decider: ShardID(1), adding(to: "a4")))
        #expect(["a2", "a3", "b"].map { world.state.store.holds(CacheKey($0)) } == [false, false, true])
        #expect(world.answer(to: 2) == nil && world.answer(to: 3) == .crowded && world.resumedCount == 0)
        world.send(.hold(id(4), [HeldKey(CacheKey("a5"), isWritten: true)], waits: true, reads: false))
        for key in ["a5", "b"] { world.send(.awaitUnlock(id(4), CacheKey(key))) }
        #expect((4...6).map { world.answer(to: $0) } == [.locked(CacheKey("a5")), nil, .ended])
        let hasStood = world.confirm(stamp, for: id(9))
        #expect(hasStood && world.resumedCount == 1)
    }

    @Test("a lock waits for a prepared write of its keys")
    func prepared() {
        var world = LoneHome()
        world.send(.prepare(id(1), decider: ShardID(1), adding(to: "a1")))
        world.send(.lockPrefix(id(2), prefix("b*"), closes: true))
        world.send(.lockPrefix(id(3), prefix("a*"), closes: true))
        #expect(world.stamp(of: 2) != nil && world.answer(to: 3) == nil)
        world.apply(.commit(.finish(id(1), isCommitted: true)))
        #expect(world.stamp(of: 3) != nil)
    }

    @Test("only the transaction's own pieces may have written under the prefix", arguments: [2, 3] as [UInt64])
    func pieces(writer: UInt64) throws {
        var world = LoneHome()
        world.send(.lockPrefix(id(1), prefix("a*"), closes: true))
        let piece = TransactionPiece(decider: ShardID(0), number: 0, isLast: true)
        world.send(.piece(id(writer), piece, adding(to: "a1"), waits: true))
        let hasStood = try world.confirm(#require(world.stamp(of: 1)), for: id(2))
        #expect(hasStood == (writer == 2))
    }

    @Test("a lock is lost with its epoch, and when it is not renewed", arguments: [true, false])
    func loss(isLapsed: Bool) throws {
        var world = LoneHome()
        world.send(.lockPrefix(id(1), prefix("*"), closes: true))
        if isLapsed { world.stamp += 2_000 } else { world.lead() }
        world.tick()
        let hasStood = try world.confirm(#require(world.stamp(of: 1)), for: id(2))
        #expect(!hasStood)
    }

    @Test("locks that overlap take turns, with the writers that have waited between them")
    func turns() {
        var world = LoneHome()
        world.send(.lockPrefix(id(1), prefix("a*"), closes: true))
        world.send(.lockPrefix(id(2), prefix("ab*"), closes: true))
        world.send(.lockPrefix(id(3), prefix("a*", in: 1), closes: false))
        #expect(world.answer(to: 2) == nil && world.answer(to: 3) == .held([]))
        world.request(increment: "ab")
        world.stamp += 30
        world.send(.release(id(1)))
        #expect(world.answer(to: 2) == nil && world.resumedCount == 1)
        world.stamp += 30
        world.tick()
        #expect(world.stamp(of: 2) != nil)
    }
}
