// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclinePrimitives
import Testing

private let (a, b) = (CacheKey("a"), CacheKey("b"))

private func set(_ text: String, _ expiry: ExpiryChange = .never) -> CacheOperation {
    .set(value: Array(text.utf8), expiry: expiry, condition: .always, wantsOld: false)
}

private func id(_ number: UInt64, of origin: UInt64 = 1) -> TransactionID {
    TransactionID(origin: origin, number: number)
}

private struct Shard {
    var state = CacheState(isWrittenBack: false)
    var index: UInt64 = 0
    var stamp: UInt64 = 1_000

    @discardableResult
    mutating func apply(_ command: TransactionCommand) -> TransactionAnswer? {
        index += 1
        var effects = CacheEffects()
        return state.apply(.commit(command), index: LogIndex(index), stamp: stamp, into: &effects).commitAnswer
    }

    @discardableResult
    mutating func commit(_ steps: TransactionStep...) -> TransactionAnswer? { apply(.commit(TransactionPart(steps))) }

    @discardableResult
    mutating func prepare(_ number: UInt64, isLast: Bool = false, _ steps: TransactionStep...) -> TransactionAnswer? {
        apply(.piece(id(1), TransactionPiece(decider: .system, number: number, isLast: isLast), TransactionPart(steps)))
    }

    func text(_ key: CacheKey) -> String? { state.current(key)?.value.map { String(decoding: $0, as: UTF8.self) } }
}

@Suite("Commits in a shard's state")
struct TransactionStateTests {
    @Test(
        "from rule set 10 on, an operation beyond a limit fails its commit",
        arguments: [RuleSet.release13, .release14]
    )
    func beyondLimit(rules: RuleSet) {
        var shard = Shard()
        shard.state.follow(rules)
        shard.commit(TransactionStep(a, [.collection(.init(.set, .put([Member(name: [1])], replaces: false)))]))
        let read = CollectionOperation(.set, .sample(count: 9_000, .repeating, seed: 1))
        let answer = shard.commit(TransactionStep(a, [.collection(read), .delete]))
        #expect(
            (answer == .refused(.tooLarge)) == (rules == .release14) && shard.state.holds(a) == (rules == .release14)
        )
    }

    @Test("all steps are carried out if every condition holds, and none otherwise")
    func allOrNothing() {
        var shard = Shard()
        let first = CacheVersion(index: 1)
        let answer = shard.commit(
            TransactionStep(a, if: .absent, [set("x"), .add(1), .get]),
            TransactionStep(b, [.add(2)])
        )
        let answers: [CacheAnswer] = [.done, .refused(.notInteger), .value([120], wasApplied: false)]
        #expect(answer == .done([StepOutcome(answers, first), StepOutcome([.count(2)], first)]))
        #expect(shard.commit(TransactionStep(a, [set("y")]), TransactionStep(b, if: .absent)) == .conflict(b))
        #expect(shard.text(a) == "x")
        let third = shard.commit(TransactionStep(a, [set("y")]), TransactionStep(b, if: .version(first)))
        #expect(third == .done([StepOutcome([.done], CacheVersion(index: 3)), StepOutcome([], first)]))
    }

    @Test("a value that has lapsed is gone for a step that writes, and still there for one that only reads")
    func lapsed() {
        var shard = Shard()
        shard.commit(TransactionStep(a, [set("1", .after(10))]))
        shard.stamp += 10
        #expect(shard.commit(TransactionStep(a, if: .absent)) == .conflict(a))
        #expect(shard.commit(TransactionStep(a, if: .present, [.add(1)])) == .conflict(a))
    }

    @Test("prepared steps count from their finish on, with the version that was answered", arguments: [true, false])
    func prepared(isCommitted: Bool) {
        var shard = Shard()
        let answer = shard.apply(.prepare(id(1), decider: .system, TransactionPart([TransactionStep(a, [set("1")])])))
        #expect(answer == .done([StepOutcome([.done], CacheVersion(index: 1))]))
        #expect(shard.text(a) == nil && shard.state.transactions.isPending(CacheVersion(index: 1)))
        #expect(shard.apply(.finish(id(1), isCommitted: isCommitted)) == .ended)
        #expect(shard.apply(.finish(id(1), isCommitted: true)) == .ended)
        #expect(shard.state.transactions.preparedCount == 0 && shard.text(a) == (isCommitted ? "1" : nil))
        #expect(shard.state.current(a)?.version.index == (isCommitted ? 1 : 0))
    }

    @Test("a commit is decided or abandoned, never both, and a bar lasts an hour")
    func decisions() {
        var shard = Shard()
        func decide(_ id: TransactionID) -> TransactionAnswer? {
            shard.apply(.decide(id, others: [ShardID(1)], TransactionPart([TransactionStep(a, [.add(1)])])))
        }
        #expect(shard.apply(.abandon(id(5))) == .abandoned)
        #expect(decide(id(5)) == .abandoned && decide(id(4)) == .abandoned && shard.text(a) == nil)
        _ = (decide(id(6)), decide(id(5, of: 2)))
        #expect(shard.apply(.abandon(id(6))) == .committed && shard.text(a) == "2")
        shard.apply(.forget([id(6), id(5, of: 2)]))
        #expect(shard.state.transactions.decidedCount == 0)
        shard.stamp += 3_600_000
        shard.apply(.abandon(id(9, of: 3)))
        #expect(decide(id(5)) == .abandoned)
        shard.stamp += 1
        shard.apply(.abandon(id(9, of: 3)))
        #expect(decide(id(5)) != .abandoned)
    }

    @Test("an entry works on the value from Redis that it carries, unless the state has the key")
    func bases() {
        var shard = Shard(state: CacheState(isWrittenBack: true))
        let base = CacheKeyData(b, LineData(value: Array("40".utf8), version: .zero))
        let part = TransactionPart([TransactionStep(a, [set("1")]), TransactionStep(b, [.add(1)])], bases: [base])
        for _ in 0..<2 { shard.apply(.commit(part)) }
        #expect(shard.text(b) == "42")
    }

    @Test("a commit whose answers or results would be too large changes nothing")
    func bounds() {
        var shard = Shard()
        let large = CacheOperation.setRange(offset: UInt64(CacheLimits.valueBytes - 1), [1])
        #expect(shard.commit(TransactionStep(a, [large, .get, .get])) == .refused(.tooLarge))
        #expect(shard.commit(TransactionStep(a, Array(repeating: large, count: 33))) == .refused(.tooLarge))
        #expect(shard.state.store.count == 0)
    }

    @Test("a commit beyond its bounds is refused before anything is sent")
    func validation() {
        func refusal(_ steps: [TransactionStep]) -> TransactionRefusal? { CacheTransaction(steps).validate() }
        let steps = (0...TransactionLimits.keys).map { TransactionStep(CacheKey("\($0)")) }
        #expect(refusal(steps) == .tooLarge && refusal(steps.dropLast()) == nil)
        #expect(refusal([TransactionStep(a), TransactionStep(b), TransactionStep(a)]) == .repeatedKey)
        #expect(refusal([TransactionStep(CacheKey(Array(repeating: 0, count: 4_097)))]) == .keyTooLong)
        #expect(refusal([TransactionStep(a, Array(repeating: .get, count: 65_537))]) == .tooLarge)
        let value = [UInt8](repeating: 0, count: CacheLimits.valueBytes)
        let appends = Array(repeating: CacheOperation.append(value), count: 16)
        #expect(refusal([TransactionStep(a, appends)]) == nil)
        #expect(refusal([TransactionStep(a, appends), TransactionStep(b, [set("1")])]) == .tooLarge)
        #expect(refusal([TransactionStep(a, [.append(value + [0])])]) == .tooLarge)
        let both = CacheTransaction([TransactionStep(a, [.append(value)]), TransactionStep(b, [.append(value)])])
        #expect([1, 1_021].map { both.fitsEntries(of: .largest, in: KeyLayout(slots: $0)) } == [false, true])
    }

    @Test("one collection of any size can get another name")
    func wholeCollection() {
        var list = CollectionValue(.list)
        let push = CollectionOperation(
            .list,
            .push([[UInt8](repeating: 7, count: 4 << 20)], atHead: false, creates: true)
        )
        let edits = push.evaluate(on: nil).edits
        while list.bytes <= TransactionLimits.bytes { for edit in edits { list.apply(edit) } }
        let whole = CacheOperation.setCollection(list, expiry: .never)
        #expect(whole.validateInPieces(key: a) == nil)
        #expect(CacheTransaction([TransactionStep(a, [whole]), TransactionStep(b, [.delete])]).validate() == nil)
        #expect(CacheTransaction([TransactionStep(a, [whole]), TransactionStep(b, [whole])]).validate() == .tooLarge)
    }

    @Test("pieces count from their finish on, one by one, and as the first finish says", arguments: [true, false])
    func pieces(isCommitted: Bool) throws {
        var shard = Shard()
        shard.prepare(0, TransactionStep(a, [set("1", .after(10))]), TransactionStep(b, [set("1", .after(10))]))
        shard.stamp += 50
        let answer = shard.prepare(1, isLast: true, TransactionStep(b, [.add(1)]))
        #expect(answer == .done([StepOutcome([.count(2)], CacheVersion(index: 2))]), "no key expires between pieces")
        shard.apply(.finish(id(1), isCommitted: isCommitted))
        #expect(shard.text(a) == (isCommitted ? "1" : nil) && shard.text(b) == nil)
        var writer = ByteWriter()
        writer.put(shard.state.transactions)
        let digest = shard.state.digest
        var reader = ByteReader(writer.bytes)
        try shard.state.decodeTransactions(&reader)
        #expect(shard.state.digest == digest)
        shard.apply(.finish(id(1), isCommitted: !isCommitted))
        #expect(shard.text(b) == (isCommitted ? "2" : nil) && shard.state.transactions.preparedCount == 0)
    }

    @Test("a piece counts only behind the one before it, and a transaction only with its last")
    func missingPieces() {
        var shard = Shard()
        #expect(shard.prepare(1, TransactionStep(a, [set("1")])) == .abandoned)
        shard.prepare(0, TransactionStep(b, [set("1")]))
        #expect(shard.prepare(2, TransactionStep(b, [set("2")])) == .abandoned)
        #expect(shard.prepare(1, TransactionStep(a, [set("2")])) == .abandoned)
        shard.apply(.finish(id(1), isCommitted: true))
        #expect(shard.prepare(1, isLast: true, TransactionStep(b, [set("2")])) == .abandoned)
        #expect(shard.state.store.count == 0 && shard.state.transactions.preparedCount == 0)
    }
}
