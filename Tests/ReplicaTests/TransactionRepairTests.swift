// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
import SynclinePrimitives
import SynclineRaftCore
import Testing

@testable import SynclineCacheCore
@testable import SynclineReplica

/// The logs of four shards. A key's first letter names its shard.
private struct Logs {
    var commands: [[ShardCommand]] = Array(repeating: [], count: 4)
    var number: UInt64 = 0

    init(rules: RuleSet = .newest) { raise(to: rules) }

    mutating func raise(to rules: RuleSet) { for shard in commands.indices { commands[shard].append(.rules(rules)) } }

    var ends: [Int] { commands.map(\.count) }

    static func shard(_ key: String) -> Int { Int(key.utf8.first! - UInt8(ascii: "a")) }

    mutating func transact(_ steps: KeyValuePairs<String, CacheOperation?>, origin: UInt64 = 1) {
        number += 1
        let id = TransactionID(origin: origin, number: number)
        let shards = commands.indices.filter { shard in steps.contains { Self.shard($0.key) == shard } }
        let names = shards.map { ShardID(UInt16($0)) }
        for shard in shards {
            let own = steps.filter { Self.shard($0.key) == shard }.sorted { $0.key < $1.key }
            let part = TransactionPart(own.map { TransactionStep(CacheKey($0.key), $0.value.map { [$0] } ?? []) })
            let entries: [TransactionCommand] =
                if shards.count == 1 {
                    [.commit(part)]
                } else if shard == shards[0] {
                    [.decide(id, others: Array(names.dropFirst()), part), .forget([id])]
                } else {
                    [.prepare(id, decider: names[0], part), .finish(id, isCommitted: true)]
                }
            commands[shard] += entries.map { .cache(.commit($0)) }
        }
    }

    /// Restores a backup whose shards end after so many entries. Each state of today passes through a snapshot.
    func restore(_ ends: [Int], repairs: Bool = true) throws -> Restored {
        var (repair, effects) = (TransactionRepair(), ShardEffects())
        var states = try commands.indices.map { number in
            let shard = ShardID(UInt16(number))
            var state = ShardState(shard: shard, limits: ShardLimits())
            for command in commands[number].prefix(ends[number]) {
                let payload = CommandEnvelope(stamp: 1_000, request: .internal, command: command).encoded()
                let entry = Entry(term: Term(1), index: state.applied.next, kind: .command, payload: payload)
                _ = try state.apply(entry, into: &effects)
            }
            if state.rules >= .previous {
                let bytes = state.encoded()
                state = try ShardState(decoding: bytes, shard: shard, limits: ShardLimits())
                #expect(state.encoded() == bytes)
            }
            repair.add(state.cache, stamp: state.stamp)
            return state
        }
        let point = try #require(RestorePoint(time: 1_800_000_000))
        let plan = repair.plan(after: point.index)
        for shard in states.indices {
            states[shard].restore(at: point)
            for entry in point.entries(repairs ? plan.commands[shard] : []) {
                _ = try states[shard].apply(entry, into: &effects)
            }
        }
        return Restored(states: states, plan: plan)
    }
}

private struct Restored {
    var states: [ShardState]
    var plan: TransactionRepair.Plan

    func current(_ key: String) -> CacheCurrent? { states[Logs.shard(key)].cache.current(CacheKey(key)) }

    func values(_ keys: String...) -> [String?] {
        keys.map { current($0)?.value.map { String(decoding: $0, as: UTF8.self) } }
    }
}

private func set(_ text: String, ttl: Int64? = nil) -> CacheOperation {
    .set(value: Array(text.utf8), expiry: ttl.map { .after($0) } ?? .never, condition: .always, wantsOld: false)
}

@Suite("Transactions in a backup without a quorum")
struct TransactionRepairTests {
    @Test("money is neither made nor lost, wherever the shards end", arguments: 0..<40 as Range<UInt64>)
    func transfers(seed: UInt64) throws {
        var (logs, random) = (Logs(), SeededRandom(seed: seed))
        let accounts = ["a", "b", "c", "d"].flatMap { shard in (0..<4).map { shard + "\($0)" } }
        for _ in 0..<40 {
            let chosen = accounts.shuffled(using: &random)
            let amount = Int64.random(in: 1...1_000_000, using: &random)
            let origin = UInt64.random(in: 1...3, using: &random)
            logs.transact(
                [chosen[0]: .add(-2 * amount), chosen[1]: .add(amount), chosen[2]: .add(amount)],
                origin: origin
            )
        }
        let ends = logs.ends.map { $0 - Int.random(in: 0...16, using: &random) }
        func total(_ restored: Restored) -> Int { accounts.reduce(0) { $0 + Int(restored.values($1)[0] ?? "0")! } }
        let restored = try logs.restore(ends)
        #expect(total(restored) == 0 && restored.plan.isCertain && restored.plan.undone < 40)
        #expect(restored.states.allSatisfy { $0.cache.transactions.preparedCount == 0 })
        #expect(total(try logs.restore(ends, repairs: false)) != 0)
    }

    @Test("only a transaction that a shard lacks is undone, with those that used its keys")
    func undone() throws {
        var logs = Logs()
        logs.transact(["a1": set("old", ttl: 5_000), "b1": set("old")])
        let lagging = logs.ends[1]
        logs.transact(["a1": set("new"), "a2": set("new"), "b1": set("new")])
        logs.transact(["a1": nil, "a3": set("copy")])
        logs.transact(["a3": nil, "c1": set("copy")])
        logs.transact(["a4": set("kept"), "d1": set("kept")])
        var ends = logs.ends
        ends[1] = lagging
        let restored = try logs.restore(ends)
        #expect(restored.values("a1", "b1", "a2", "a3", "c1") == ["old", "old", nil, nil, nil])
        #expect(restored.values("a4", "d1") == ["kept", "kept"] && restored.current("a1")?.expiresAt == 6_000)
        #expect(restored.plan.undone == 3 && restored.plan.isCertain)
    }

    @Test("the edits of a collection are undone in reverse, with the single writes that followed them")
    func edits() throws {
        func push(_ element: UInt8) -> CacheOperation {
            .collection(CollectionOperation(.list, .push([[element]], atHead: true, creates: true)))
        }
        let pop = CacheOperation.collection(
            CollectionOperation(.list, .remove(Selection(isReversed: true, limit: 1), returnsMembers: true))
        )
        var logs = Logs()
        for element: UInt8 in 1...3 { logs.transact(["a1": push(element), "a2": push(element), "b1": push(element)]) }
        let before = try logs.restore(logs.ends)
        let lagging = logs.ends[1]
        logs.transact(["a1": pop, "a2": pop, "a3": push(1), "b1": push(1)])
        logs.transact(["a1": push(4)])
        logs.transact(["a1": pop])
        logs.transact(["a2": set("text")])
        var ends = logs.ends
        ends[1] = lagging
        let restored = try logs.restore(ends)
        for key in ["a1", "a2", "a3", "b1"] {
            #expect(restored.current(key)?.collection == before.current(key)?.collection)
        }
        #expect(restored.current("a1")?.collection?.count == 3 && restored.plan.isCertain)
        // With only its last entry missing, the prepared edit comes out of the snapshot and is finished.
        ends[1] = lagging + 1
        #expect(try logs.restore(ends).current("b1")?.collection?.count == 4)
    }

    @Test("a prepared part is finished, although its decider has forgotten the decision")
    func finished() throws {
        var logs = Logs()
        logs.transact(["a1": set("new"), "b1": set("new")])
        let restored = try logs.restore([3, 2, 1, 1])
        #expect(restored.values("a1", "b1") == ["new", "new"] && restored.plan.undone == 0 && restored.plan.isCertain)
        // The decider has no record of it any more, so a later repair would take it for one that the decider lacks.
        #expect(restored.states.allSatisfy { $0.cache.history?.records.isEmpty == true })
    }

    @Test("the history is bounded, what it has forgotten stays, and a shard that lags beyond it is reported")
    func bounded() throws {
        var logs = Logs()
        logs.transact(["a1": set("kept"), "b1": set("kept")])
        let large = String(repeating: "x", count: TransactionHistory.maxBytes / 4)
        for _ in 0..<6 { logs.transact(["a2": set(large), "c1": set("new")]) }
        let whole = try logs.restore(logs.ends)
        #expect(whole.values("a1", "b1") == ["kept", "kept"] && whole.plan.undone == 0 && whole.plan.isCertain)
        var ends = logs.ends
        ends[1] = 1
        #expect(try !logs.restore(ends).plan.isCertain)
        ends = logs.ends
        ends[2] -= 2
        #expect(try logs.restore(ends).plan.isCertain)
    }

    @Test("a transaction from before a shard's history is not taken for one that it lacks")
    func upgraded() throws {
        var logs = Logs(rules: .secondRelease)
        logs.commands[0].append(.rules(.release7))
        logs.transact(["a1": set("kept"), "b1": set("kept")])
        #expect(try !logs.restore(logs.ends).plan.isCertain)
        logs.raise(to: .release7)
        logs.transact(["a2": set("old"), "b2": set("old")])
        var ends = logs.ends
        logs.transact(["a2": set("new"), "b2": set("new")])
        ends[0] = logs.ends[0]
        let restored = try logs.restore(ends)
        #expect(restored.values("a1", "b1", "a2", "b2") == ["kept", "kept", "old", "old"])
        // Nothing shows that the second shard has the first transaction.
        #expect(!restored.plan.isCertain)
    }

    @Test("a cluster whose transactions all ended before its upgrade is restored without a doubt")
    func upgradedAtRest() throws {
        var logs = Logs(rules: .secondRelease)
        logs.transact(["a1": set("kept"), "b1": set("kept")])
        logs.raise(to: .release7)
        logs.transact(["a2": set("kept"), "b2": set("kept")])
        #expect(try logs.restore(logs.ends).plan.isCertain)
    }

    @Test("a missing transaction is reported although the shard has forgotten a later one of its origin")
    func overtaken() throws {
        var logs = Logs()
        logs.transact(["b1": set(String(repeating: "x", count: TransactionHistory.maxBytes))])
        logs.number = 8
        logs.transact(["b1": set("new"), "c1": set("new")])
        let lagging = logs.ends[1]
        logs.number = 4
        logs.transact(["a1": set("new"), "b2": set("new")])
        var ends = logs.ends
        #expect(try logs.restore(ends).plan.isCertain)
        ends[1] = lagging
        #expect(try !logs.restore(ends).plan.isCertain)
    }

    @Test("a shard that has met too many origins does not call a transaction missing")
    func origins() {
        var history = TransactionHistory(after: 0, hasGap: false)
        for origin in 0...UInt64(TransactionHistory.maxOrigins) {
            history.append(.init(id: TransactionID(origin: origin, number: 1), partners: [.system], undo: []))
        }
        history.forgetAll()
        #expect(history.absence(of: TransactionID(origin: 0, number: 1)) == .unknown)
    }
}
