// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore

/// A coordinator of two shards, whose calls and requests a test answers by hand.
private struct Desk {
    /// Each key is in the shard of its position.
    static let keys = (0..<2).map { shard in
        (0...).lazy.map { CacheKey("k\($0)") }.first { CacheKey.shard(hash: $0.hash, count: 2).rawValue == shard }!
    }
    static let both = CacheTransaction(keys.map { TransactionStep($0, [.add(1)]) })
    static let done = TransactionAnswer.done([StepOutcome([.count(1)], CacheVersion(index: 9))])

    var coordinator: TransactionCoordinator
    var effects = TransactionEffects()
    var now = Instant.zero

    init(configure: (inout TransactionConfiguration) -> Void = { _ in }) {
        var configuration = TransactionConfiguration(origin: 1, shardCount: 2)
        configure(&configuration)
        coordinator = TransactionCoordinator(configuration: configuration)
    }

    mutating func begin(_ task: TransactionTask) {
        coordinator.begin(task, token: 0, deadline: now + .milliseconds(5_000), now: now, into: &effects)
    }

    mutating func pass(_ milliseconds: UInt64) {
        now = now + .milliseconds(milliseconds)
        coordinator.tick(now: now, into: &effects)
    }

    var results: [TransactionResult] { effects.completed.map(\.result) }

    /// Names the requests that wait for an answer, each with its shard.
    var sent: String {
        effects.send.map { _, shard, request, _ in
            var word = String("\(request)".prefix { $0 != "(" })
            if case .hold(_, _, waits: true, _) = request { word = "wait" }
            if case .share(_, _, waits: true) = request { word = "queue" }
            return "\(word) \(shard.rawValue)"
        }.joined(separator: ", ")
    }

    mutating func answer(_ answers: TransactionAnswer...) { for answer in answers { reply(.answer(answer)) } }

    mutating func reply(_ reply: TransactionReply) {
        coordinator.answered(effects.send.removeFirst().token, reply, now: now, into: &effects)
    }

    mutating func complete(_ result: CacheCallResult) {
        coordinator.completed(effects.calls.removeFirst().call.token, result, now: now, into: &effects)
    }

    mutating func read(versions: UInt64...) { for version in versions { complete(.read(line(version), .shared)) } }

    var write: WritePayload? {
        if case .write(let payload, _)? = effects.calls.first?.call.kind { payload } else { nil }
    }
}

private func line(_ version: UInt64) -> LineData {
    LineData(value: Array("\(version)".utf8), version: CacheVersion(index: version), remaining: 500)
}

@Suite("The coordinator of a loop's commits")
struct CommitCoordinatorTests {
    private let key = Desk.keys[0]

    @Test("shards are prepared in parallel, and a crowd makes the commit give all back and hold its keys")
    func crowd() {
        var desk = Desk()
        desk.begin(.commit(Desk.both, .replicated))
        #expect(desk.sent == "hold 0, prepare 1")
        let first = desk.effects.send[0].request.id
        desk.answer(.crowded, Desk.done)
        #expect(desk.sent == "finish 1, release 0, hold 0, hold 1" && desk.effects.send[2].request.id > first)
        desk.answer(.ended, .ended, .held([]), .held([]))
        #expect(desk.sent == "prepare 1")
        desk.answer(Desk.done)
        #expect(desk.sent == "decide 0" && desk.results.isEmpty)
        desk.answer(Desk.done)
        let outcome = StepOutcome([.count(1)], CacheVersion(index: 9))
        #expect(desk.results == [.committed([outcome, outcome])] && desk.sent == "" && desk.coordinator.isIdle)
    }

    /// Returns the hold of a prefix that both shards have closed.
    private func closedPrefix(_ desk: inout Desk) throws -> TransactionHold {
        func lent() throws -> TransactionHold {
            guard case .held(let hold, _)? = desk.effects.completed.popLast()?.result else { throw NoHold() }
            return hold
        }
        desk.begin(.lockPrefix(KeyPrefix(nil, in: .zero)))
        #expect(desk.sent == "lockPrefix 0, renew 1")
        desk.answer(.held([]), .ended)
        desk.begin(.closePrefix(try lent()))
        #expect(desk.sent == "lockPrefix 0, lockPrefix 1")
        for _ in 0..<2 { desk.answer(.shared(HoldStamp(epoch: .none, number: 1), [])) }
        return try lent()
    }

    private struct NoHold: Error {}

    @Test("a listed prefix is confirmed between the last piece and the decision", arguments: [true, false])
    func prefix(hasStood: Bool) throws {
        var desk = Desk()
        var commit = CacheTransaction([Desk.both.steps[1]])
        commit.prefix = try closedPrefix(&desk)
        desk.begin(.commit(commit, .replicated))
        desk.effects.send.removeAll { $0.request == .renew($0.request.id) }
        #expect(desk.sent == "piece 1")
        desk.answer(Desk.done)
        #expect(desk.sent == "confirm 0, confirm 1")
        desk.answer(.confirmed, hasStood ? .confirmed : .crowded)
        #expect(desk.sent == (hasStood ? "decide 1" : "finish 1") && desk.coordinator.prefixCount == 0)
        #expect(desk.results == (hasStood ? [] : [TransactionCoordinator.lostPrefix]))
    }

    @Test("a prefix is kept while its caller lists, and is given back when the caller's time is up")
    func lentPrefix() throws {
        var desk = Desk()
        var commit = CacheTransaction([])
        commit.prefix = try closedPrefix(&desk)
        desk.pass(300)
        #expect(desk.sent == "renew 0, renew 1")
        desk.effects.send = []
        desk.pass(5_000)
        #expect(desk.sent == "release 0, release 1" && desk.coordinator.isIdle)
        desk.begin(.commit(commit, .replicated))
        #expect(desk.results == [TransactionCoordinator.lostPrefix])
    }

    @Test("a commit that meets a prefix lock waits for its end without any key")
    func locked() {
        var desk = Desk()
        desk.begin(.commit(Desk.both, .replicated))
        desk.answer(.held([]), .crowded, .ended, .held([]), .crowded)
        #expect(desk.sent == "wait 1")
        desk.answer(.locked(Desk.keys[1]))
        #expect(desk.sent == "release 0, release 1, awaitUnlock 1")
        desk.answer(.ended, .ended, .ended)
        #expect(desk.sent == "hold 0, hold 1" && desk.results.isEmpty)
    }

    @Test("a hold asks all shards at once, waits in the lowest crowded one without the higher ones, and asks again")
    func crowdedHold() {
        var desk = Desk { $0.shardCount = 4 }
        let keys = (0..<4).map { shard in
            (0...).lazy.map { CacheKey("k\($0)") }.first { CacheKey.shard(hash: $0.hash, count: 4).rawValue == shard }!
        }
        desk.begin(.hold(keys))
        #expect(desk.sent == "hold 0, hold 1, hold 2, hold 3")
        desk.answer(.held([line(0)]), .crowded, .held([line(9)]), .crowded)
        #expect(desk.sent == "release 2, wait 1")
        desk.answer(.ended, .held([line(1)]))
        #expect(desk.sent == "hold 2, hold 3")
        desk.answer(.held([line(2)]), .crowded)
        #expect(desk.sent == "wait 3" && desk.results.isEmpty)
        desk.answer(.held([line(3)]))
        #expect(desk.results == [.held(TransactionHold(number: 1), [0, 1, 2, 3].map(line))])
        desk.pass(5_000)
        #expect(desk.sent == "release 0, release 1, release 2, release 3")
    }

    @Test("a hold whose values are too large for one answer begins anew in pieces")
    func largeValues() {
        var desk = Desk()
        let second = (0...).lazy.map { CacheKey("j\($0)") }.first {
            CacheKey.shard(hash: $0.hash, count: 2).rawValue == 0
        }!
        desk.begin(.hold(Desk.keys + [second]))
        desk.answer(.refused(.tooLarge), .held([line(1)]))
        #expect(desk.sent == "release 0, release 1, wait 0")
        desk.answer(.ended, .ended, .refused(.tooLarge))
        for _ in 0..<3 {
            desk.effects.send.removeAll { $0.request == .renew($0.request.id) }
            desk.answer(.held([line(2)]))
        }
        #expect(desk.results == [.held(TransactionHold(number: 1), [2, 2, 2].map(line))])
    }

    @Test("a hold in pieces reads no more than a consistent read, and gives its keys back", arguments: [0, 1])
    func largestHold(excess: Int) {
        var desk = Desk {
            $0.entry.keys = 1
            $0.consistentReadBytes = 2 * line(1).bytes - excess
        }
        desk.begin(.hold(Desk.keys))
        for _ in Desk.keys {
            desk.effects.send.removeAll { $0.request == .renew($0.request.id) }
            desk.answer(.held([line(1)]))
        }
        let held = TransactionResult.held(TransactionHold(number: 1), [line(1), line(1)])
        #expect(desk.results == [excess == 0 ? held : .refused(.tooLarge)])
        #expect(desk.sent == (excess == 0 ? "" : "release 0, release 1"))
    }

    @Test("a large hold goes in ascending pieces, which shrink for large values and are renewed while it waits")
    func holdInPieces() {
        var desk = Desk {
            $0.shardCount = 1
            $0.entry.keys = 2
            $0.piece.keys = 2
        }
        func asked() -> [CacheKey] {
            desk.effects.send.removeAll { $0.request == .renew($0.request.id) }
            return if case .hold(_, let keys, true, true) = desk.effects.send[0].request { keys.map(\.key) } else { [] }
        }
        let keys = ["a", "b", "c", "d"].map { CacheKey($0) }.sorted()
        desk.begin(.hold(keys.reversed()))
        #expect(asked() == [keys[0], keys[1]])
        desk.answer(.held([line(0), line(1)]))
        #expect(asked() == [keys[2], keys[3]])
        desk.pass(300)
        #expect(desk.sent == "wait 0, renew 0")
        desk.answer(.refused(.tooLarge))
        for place in 2...3 {
            #expect(asked() == [keys[place]])
            desk.answer(.held([line(UInt64(place))]))
        }
        #expect(desk.results == [.held(TransactionHold(number: 1), [3, 2, 1, 0].map(line))])
        desk.pass(4_900)
        #expect(desk.sent == "")
        desk.pass(100)
        #expect(desk.sent == "release 0" && desk.coordinator.isIdle)
    }

    @Test("silence before the decision means that nothing was done, and after it the decider alone may say")
    func silence() {
        var (early, late) = (Desk(), Desk())
        early.begin(.commit(Desk.both, .replicated))
        early.answer(.held([]))
        early.reply(.failed(.unknown(reason: "r")))
        #expect(early.results == [.failed(.unavailable(reason: "r"))] && early.sent == "finish 1, release 0")
        late.begin(.commit(Desk.both, .replicated))
        late.answer(.held([]), Desk.done)
        late.reply(.failed(.unknown(reason: "r")))
        #expect(late.results == [.failed(.unknown(reason: "r"))] && late.sent == "release 0")
    }

    @Test("a snapshot needs two equal looks, and beside an older leader the logs confirm what was held")
    func looks() {
        var desk = Desk { $0.window = 1 }
        desk.begin(.consistentRead(Desk.keys + [key]))
        #expect(desk.effects.calls.count == 1)
        desk.read(versions: 1, 2, 3, 2, 3, 2)
        #expect(desk.results == [.read([line(3), line(2), line(3)])])

        desk = Desk()
        desk.begin(.consistentRead(Desk.keys))
        desk.read(versions: 1, 1, 1, 2, 1, 3, 1, 4)
        desk.reply(.failed(.busy(reason: "older")))
        desk.answer(.ended)
        desk.answer(.held([line(1)]), .held([line(5)]))
        #expect(desk.effects.send.map(\.request.steps) == [[TransactionStep(Desk.keys[1], if: line(5).condition)]])
        desk.answer(Desk.done, Desk.done)
        #expect(desk.results == [.read([line(1), line(5)])])
    }

    private func shared(_ version: UInt64) -> TransactionAnswer {
        .shared(HoldStamp(epoch: .none, number: 1), [line(version)])
    }

    @Test("only the keys that keep changing get shared holds, and the others are read once more")
    func quietKeys() {
        var desk = Desk()
        desk.begin(.consistentRead(Desk.keys))
        desk.read(versions: 1, 1, 1, 2, 1, 3, 1, 4)
        #expect(desk.sent == "queue 1")
        desk.answer(shared(5))
        #expect(desk.sent == "confirm 1")
        desk.answer(.confirmed)
        #expect(desk.effects.calls.map(\.key) == [key])
        desk.read(versions: 1)
        #expect(desk.results == [.read([line(1), line(5)])] && desk.sent == "")
    }

    @Test("a reader that meets a crowd goes in order, and one that has lost a hold begins again")
    func busyKeys() {
        var desk = Desk { $0.patience = 1 }
        desk.begin(.consistentRead(Desk.keys))
        desk.read(versions: 1, 1, 2, 2)
        #expect(desk.sent == "share 0, share 1")
        desk.answer(shared(3), .crowded)
        #expect(desk.sent == "release 0, release 1, queue 0")
        desk.answer(.ended, .ended, shared(4), shared(4), .confirmed, .crowded, .ended, .ended)
        #expect(desk.sent == "share 0, share 1" && desk.results.isEmpty)
        desk.answer(shared(6), shared(7), .confirmed, .confirmed)
        #expect(desk.results == [.read([line(6), line(7)])])
    }

    @Test("reads without lines are confirmed by shared holds, and without the log", arguments: [UInt64(1), 2])
    func withoutLines(version: UInt64) {
        var desk = Desk()
        var reads = CacheTransaction(Desk.keys.map { TransactionStep($0, if: line(1).condition) })
        reads.lacksLines = true
        desk.begin(.commit(reads, .replicated))
        #expect(desk.sent == "share 0, share 1" && desk.effects.calls.isEmpty)
        desk.answer(shared(1), shared(version))
        #expect(desk.sent == "confirm 0, confirm 1" && desk.results.isEmpty)
        desk.answer(.confirmed, .confirmed)
        let unchanged = StepOutcome([], line(1).version)
        #expect(desk.results == [version == 1 ? .committed([unchanged, unchanged]) : .conflict(Desk.keys[1])])
        #expect(desk.sent == "" && desk.coordinator.isIdle)
    }

    @Test("a commit's patience bounds its preparation, and not its decision")
    func patience() {
        var desk = Desk()
        var commit = Desk.both
        commit.patience = .milliseconds(100)
        desk.begin(.commit(commit, .replicated))
        #expect(desk.effects.send.allSatisfy { $0.timeout == commit.patience })
        desk.answer(.held([]), Desk.done)
        #expect(desk.effects.send.map(\.timeout) == [.milliseconds(5_000)])
    }

    @Test("a snapshot is refused when its values are too large")
    func refusedLooks() {
        var desk = Desk()
        desk.begin(.consistentRead((0..<17).map { CacheKey("\($0)") }))
        let large = LineData(value: Array(repeating: 0, count: CacheLimits.valueBytes), version: .zero)
        for _ in 0..<17 { desk.complete(.read(large, .shared)) }
        #expect(desk.results == [.refused(.tooLarge)])
    }

    @Test("one key needs only single writes")
    func oneKey() {
        var desk = Desk()
        let version = CacheVersion(index: 8)
        desk.begin(.commit(CacheTransaction([TransactionStep(key, [.add(1), .get])]), .replicated))
        #expect(desk.write == WritePayload(earlier: [.add(1)], .get))
        desk.complete(.run([CacheOutcome(.count(1), version), CacheOutcome(.done, version)]))

        desk.begin(.commit(CacheTransaction([TransactionStep(key, if: .present, [.add(1)])]), .replicated))
        desk.read(versions: 4)
        desk.complete(.written(.notDone, version))
        desk.read(versions: 6)
        #expect(
            desk.write?.operation == .set(value: [55], expiry: .keep, condition: line(6).condition, wantsOld: false)
        )
        desk.complete(.written(.done, version))

        desk.begin(.commit(CacheTransaction([TransactionStep(key, if: .absent, [.add(1)])]), .replicated))
        desk.read(versions: 8)
        let expected: [TransactionResult] = [
            .committed([StepOutcome([.count(1), .done], version)]), .committed([StepOutcome([.count(7)], version)]),
            .conflict(key),
        ]
        #expect(desk.results == expected && desk.sent == "")
    }

    @Test("commits that share a key take turns, and a hold that is never ended lasts until its deadline")
    func turns() {
        var desk = Desk { $0.maxJobs = 2 }
        desk.begin(.hold([key]))
        desk.answer(.held([line(1)]))
        desk.pass(1_000)
        desk.begin(.commit(Desk.both, .replicated))
        desk.begin(.consistentRead([key]))
        #expect(desk.sent == "")
        #expect(desk.results.last == .failed(.busy(reason: "too many transactions are under way at this node")))
        desk.pass(4_000)
        #expect(desk.sent == "release 0, hold 0, prepare 1")
    }

    @Test("a commit goes through its hold without waiting, and gives back the shards that it does not need")
    func throughHold() throws {
        var desk = Desk()
        desk.begin(.hold(Desk.keys))
        let id = desk.effects.send[0].request.id
        desk.answer(.held([line(1)]), .held([line(2)]))
        guard case .held(let hold, [line(1), line(2)])? = desk.results.first else { throw CancellationError() }
        let steps = [TransactionStep(key, [.add(1)])]
        desk.begin(.commit(CacheTransaction(steps), .replicated, through: hold))
        #expect(desk.effects.send.map(\.request) == [.commit(id, steps, waits: false)])
        desk.answer(Desk.done)
        #expect(desk.sent == "release 1" && desk.coordinator.isIdle)
    }
}
