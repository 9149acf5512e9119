// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore
@testable import SynclineCollectionCore

@Suite("Cutting a transaction into pieces")
struct TransactionPieceTests {
    private static let size = EntrySize(keys: 2, operations: 3, members: 3, bytes: 1_000)
    private static let names = (0..<40).map { Array("member \($0 % 30)".utf8) }

    private static func collection(_ type: CollectionType) -> CollectionValue {
        var value = CollectionValue(type)
        let actions: [CollectionOperation.Action] =
            switch type {
            case .hash: [.put(names.map { Member(name: $0, value: $0) }, replaces: true)]
            case .set: [.put(names.map { Member(name: $0) }, replaces: false)]
            case .sortedSet: [.score(names.map { Member(name: $0, value: Score.zero.bytes) }, [])]
            case .list: [.push(names, atHead: true, creates: true)]
            case .stream:
                names.map { .append(fields: $0, id: .next(now: 1), trims: nil, creates: true) }
                    + [.remove(Selection(isReversed: true, limit: 1), returnsMembers: false)]
            }
        for action in actions {
            for edit in CollectionOperation(type, action).evaluate(on: value).edits { value.apply(edit) }
        }
        return value
    }

    private func results(in state: CacheState, of id: TransactionID) -> [CacheCollection?] {
        (state.transactions.tables.prepared[id]?.pieces ?? []).flatMap(\.changes).map {
            if case .edit(let edit) = $0.effect { edit.result } else { nil }
        }
    }

    /// Returns the outcomes, or nil if the pieces' answers cannot be joined.
    private func carryOut(_ steps: [TransactionStep], on state: inout CacheState) -> [StepOutcome]? {
        let id = TransactionID(origin: 1, number: 1)
        let places = Array(steps.indices)
        var pieces = TransactionPieces(size: Self.size, cutsSteps: true)
        var outcomes = steps.map { _ in StepOutcome([], .zero) }
        var effects = CacheEffects()
        while !pieces.hasEnded(places) {
            let (cut, number) = pieces.next(of: steps, at: places)
            #expect(EntrySize(of: cut).fits(Self.size) || cut.flatMap(\.operations).count == 1)
            let piece = TransactionPiece(decider: .system, number: number, isLast: pieces.hasEnded(places))
            let entry = CacheCommand.commit(.piece(id, piece, TransactionPart(cut)))
            let answer = state.apply(entry, index: LogIndex(number + 1), stamp: 1, into: &effects).commitAnswer
            guard case .done(let done) = answer, pieces.join(done, to: &outcomes, of: steps) else { return nil }
        }
        var loaded = state
        var writer = ByteWriter()
        writer.put(state.transactions)
        var reader = ByteReader(writer.bytes)
        #expect(throws: Never.self) { try loaded.decodeTransactions(&reader) }
        #expect(results(in: loaded, of: id) == results(in: state, of: id), "The loop would have to apply the edits.")
        while state.transactions.preparedCount > 0 {
            _ = state.apply(.commit(.finish(id, isCommitted: true)), index: LogIndex(999), stamp: 1, into: &effects)
        }
        #expect(state.transactions.growth == 0)
        return outcomes
    }

    @Test("a draft keeps many operations in their order, and its copy gets none of the later ones")
    func longDraft() {
        let pushes = (0..<100 as Range<UInt8>).map {
            CacheOperation.collection(CollectionOperation(.list, .push([[$0]], atHead: false, creates: true)))
        }
        var draft = KeyDraft()
        var copies: [KeyDraft] = []
        for push in pushes {
            _ = draft.carryOut(push, valueBytes: .max, today: 0)
            copies.append(draft)
        }
        #expect(copies.map(\.operations) == pushes.indices.map { Array(pushes[...$0]) })
    }

    @Test("pieces give the answers and the values of one entry", arguments: CollectionType.allCases)
    func sameAsWhole(copied: CollectionType) throws {
        let members = Self.names.map { Member(name: $0, value: Score.zero.bytes) }
        func on(_ type: CollectionType, _ actions: CollectionOperation.Action...) -> [CacheOperation] {
            actions.map { .collection(CollectionOperation(type, $0)) }
        }
        let steps = [
            TransactionStep(CacheKey("a"), if: .absent),
            TransactionStep(CacheKey("b"), [.setCollection(Self.collection(copied), expiry: .after(9))]),
            TransactionStep(
                CacheKey("c"),
                on(
                    .hash,
                    .put(members, replaces: true),
                    .delete(Self.names.suffix(15)),
                    .values(of: Self.names),
                    .lengths(of: Self.names)
                )
            ),
            TransactionStep(CacheKey("d"), if: .absent, on(.list, .push(Self.names, atHead: true, creates: true))),
            TransactionStep(CacheKey("e"), on(.sortedSet, .score(members, .countsChanged))),
            TransactionStep(CacheKey("f"), Array(repeating: .add(1), count: 9) + on(.hash, .delete(Self.names))),
        ]
        var whole = CacheState(isWrittenBack: false)
        var effects = CacheEffects()
        let answer = whole.apply(.commit(.commit(TransactionPart(steps))), index: LogIndex(1), stamp: 1, into: &effects)
        var cut = CacheState(isWrittenBack: false)
        let joined = carryOut(steps, on: &cut)
        let outcomes = try #require(joined)
        let versions = outcomes.map { StepOutcome($0.answers, CacheVersion(index: min(1, $0.version.index))) }
        #expect(answer.commitAnswer == .done(versions))
        for (step, outcome) in zip(steps, outcomes) {
            var expected = whole.current(step.key)
            expected?.version = outcome.version
            #expect(cut.current(step.key) == expected, "\(step.key)")
        }
    }

    @Test("a hold does not wait for its own earlier request, which a change of leader may have repeated")
    func repeatedHold() {
        var world = LoneHome()
        let (id, rival) = (TransactionID(origin: 1, number: 1), TransactionID(origin: 3, number: 1))
        let keys = [CacheKey("a"), CacheKey("b")].sorted().map { HeldKey($0, isWritten: true) }
        world.send(.hold(rival, [keys[1]], waits: true, reads: false))
        for _ in 0..<2 { world.send(.hold(id, keys, waits: true, reads: false)) }
        world.send(.release(rival))
        #expect(world.home.transactions.groups.values.map(\.isHeld) == [true])
    }

    @Test("a home keeps all pieces of a hold, until a commit takes them over or they end", arguments: 0..<3)
    func heldPieces(ending: Int) {
        var world = LoneHome()
        let id = TransactionID(origin: 1, number: 1)
        let keys = [CacheKey("a"), CacheKey("b")].sorted()
        for key in keys { world.send(.hold(id, [HeldKey(key, isWritten: false)], waits: true, reads: true)) }
        for key in keys {
            world.send(
                .commit(TransactionID(origin: 3, number: world.calls), [TransactionStep(key, [.add(1)])], waits: true)
            )
        }
        world.stamp += 1_500
        world.step { home, context, _ in home.renewHold(id, now: context.now) }
        world.stamp += 1_500
        world.tick()
        #expect(world.unapplied.isEmpty && world.state.store.count == 0)
        switch ending {
        case 0: world.send(.commit(id, keys.map { TransactionStep($0, if: .absent, [.add(1)]) }, waits: false))
        case 1: world.send(.release(id))
        default: world.stamp += 500
        }
        world.tick()
        world.settle()
        #expect(keys.allSatisfy { world.state.current($0)?.value == Array((ending == 0 ? "2" : "1").utf8) })
        #expect(!world.home.hasGroups && world.home.transactions.holds.isEmpty)
    }

    @Test(
        "keys that lapse while they are held expire after the commit, unless the hold was lost",
        arguments: [false, true]
    )
    func lapsedInHold(isLost: Bool) {
        var world = LoneHome()
        let id = TransactionID(origin: 1, number: 1)
        let changes: [[CacheOperation]] = [
            [.expire(.after(900), condition: .always, wantsValue: false)], [.append([2])], [],
        ]
        let steps = changes.indices.map { number in
            world.set(number, .after(100))
            var step = TransactionStep(
                CacheKey("k\(number)"),
                if: .version(CacheVersion(index: world.index)),
                changes[number]
            )
            step.defersExpiry = true
            return step
        }
        let ordered = steps.sorted { $0.key < $1.key }
        func pass() {
            world.stamp += 200
            world.tick()
            world.settle()
        }
        world.send(.hold(id, ordered.map { HeldKey($0.key, isWritten: false) }, waits: true, reads: true))
        pass()
        if isLost { world.send(.release(id)) }
        world.send(.commit(id, ordered, waits: false))
        #expect(world.state.current(steps[1].key)?.value == (isLost ? nil : [1, 2]))
        pass()
        #expect(steps.map { world.state.holds($0.key) } == [!isLost, false, false])
    }

    @Test("an entry of the log is refused the reads that earlier releases refused, although a client is not")
    func loggedRead() {
        let long = [UInt8](repeating: 0, count: 4 << 20)
        var hash = CollectionValue(.hash)
        let put = CollectionOperation(.hash, .put([Member(name: [1], value: long)], replaces: true))
        for edit in put.evaluate(on: hash).edits { hash.apply(edit) }
        let read = CollectionOperation(.hash, .values(of: Array(repeating: [1], count: 17)))
        #expect(read.evaluate(on: hash).answer.bytes > 64 << 20)
        let logged = read.change(of: CacheCollection(hash), expiresAt: 0).answer
        #expect(logged == .collection(.refused(.readTooLong), isChange: false))
    }

    @Test("a command of which only a later part is refused fails its transaction")
    func refusedInPart() {
        let elements = Self.names + [Array(repeating: 0, count: CollectionLimits().memberBytes + 1)]
        let push = CollectionOperation(.list, .push(elements, atHead: false, creates: true))
        var state = CacheState(isWrittenBack: false)
        #expect(carryOut([TransactionStep(CacheKey("a"), [.collection(push)])], on: &state) == nil)
    }

    @Test(
        "a slice is taken only behind the members that precede it",
        arguments: [CollectionType.set, .sortedSet, .stream]
    )
    func foreignSlice(type: CollectionType) {
        let whole = Self.collection(type)
        let again = CollectionOperation(type, .extend(whole.slice(from: 5, maxMembers: 3, maxBytes: 1_000)))
        #expect(again.evaluate(on: whole).answer == .refused(.invalid))
    }
}
