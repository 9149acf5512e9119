// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import Testing

/// A shard whose home serves its own node and one other.
private struct Shard {
    static let members = [SoloReplica.node, NodeID(2)].map { CacheMember(node: $0, incarnation: 1) }

    var solo: SoloReplica

    init(_ configure: (inout ReplicaConfiguration) -> Void = { _ in }) throws {
        solo = try SoloReplica(configure: configure)
        let view = CacheView(version: 1, members: Self.members)
        solo.step(.cache(.membership(view, own: Self.members[0], leaseEnd: .distantFuture)))
        for _ in 0..<100 { solo.pass(milliseconds: 10) }
        turn([(0, .synchronised(view: view)), (1, .synchronised(view: view))])
        try #require(solo.replica.leadership.home.phase == .active)
        try #require(solo.replica.state.rules == .newest)
    }

    var applied: UInt64 { solo.replica.state.applied.rawValue }

    func value(_ key: String) -> String? {
        solo.replica.state.cache.current(CacheKey(key))?.value.map { String(decoding: $0, as: UTF8.self) }
    }

    /// Hands over the requests of these nodes in one turn, and returns the notices that follow.
    @discardableResult
    mutating func turn(_ requests: [(node: Int, request: HomeRequest)]) -> [CacheNotice] {
        let epoch = solo.replica.leadership.home.epoch
        let inputs = requests.map { ReplicaInput.cache(.request(from: Self.members[$0.node], epoch, $0.request)) }
        return solo.turn(inputs).cacheNotices.map(\.notice)
    }
}

private func write(
    _ key: String,
    _ operation: CacheOperation,
    _ number: UInt64,
    origin: UInt64 = 1,
    floor: UInt64 = 1,
    _ durability: CacheDurability = .replicated
) -> HomeRequest {
    let id = RequestID(origin: origin, number: number)
    return .write(CacheKey(key), CacheWrite(id: id, floor: floor, WritePayload(operation), durability, held: .nothing))
}

private func set(_ text: String, _ expiry: ExpiryChange = .never) -> CacheOperation {
    .set(value: Array(text.utf8), expiry: expiry, condition: .always, wantsOld: false)
}

private func joined(_ writes: [HomeRequest]) -> HomeRequest {
    var effects = RequestorEffects()
    effects.send = writes
    effects.joinSets()
    return effects.send[0]
}

extension CacheNotice {
    fileprivate var words: String {
        switch self {
        case .written(_, let number, let grant, let answer, let version, _, _):
            "\(number): \(answer) at \(version)\(grant.state == .invalid ? "" : ", owned")"
        case .setsDone(let numbers, let version): "\(numbers) at \(version)"
        case .refused(_, let number, _, _): "\(number): refused"
        default: "\(self)"
        }
    }
}

@Suite("Writes of lines that nobody holds")
struct PipelinedWriteTests {
    private let first = joined([write("a", set("1"), 1), write("b", set("2", .after(50)), 2)])

    @Test("the SETs of a turn share an entry, and each node is answered in the form in which it asked")
    func shared() throws {
        var shard = try Shard()
        let index = shard.applied + 1
        let notices = shard.turn([(0, first), (1, write("c", set("3"), 7, origin: 2))])
        #expect(notices.map(\.words).sorted() == ["7: done at \(index)", "[1, 2] at \(index)"])
        #expect(shard.applied == index && ["a", "b", "c"].map(shard.value) == ["1", "2", "3"])
        shard.solo.pass(milliseconds: 100)
        #expect(["a", "b"].map(shard.value) == ["1", nil])
    }

    @Test("a key that is gone has not the version of its next value")
    func versionOfAbsence() throws {
        var shard = try Shard()
        let payload = WritePayload(earlier: [set("1")], .remove(condition: .always, wantsOld: false))
        let removal = CacheWrite(id: RequestID(origin: 2, number: 1), floor: 1, payload, .replicated, held: .nothing)
        shard.turn([(1, .write(CacheKey("a"), removal))])
        let loaded = try ShardState(decoding: shard.solo.replica.state.encoded(), shard: .system, limits: ShardLimits())
        #expect(loaded.digest == shard.solo.replica.state.digest)
        let absent = try #require(loaded.cache.current(CacheKey("a"))).version
        shard.turn([(0, write("a", set("2"), 1))])
        let stored = try #require(shard.solo.replica.state.cache.current(CacheKey("a"))).version
        #expect(absent < stored)
    }

    @Test("a repeated SET gets its first answer, also beside a new one")
    func repeated() throws {
        var shard = try Shard()
        let index = shard.applied + 1
        #expect(shard.turn([(0, first), (0, first)]).map(\.words) == ["[1, 2] at \(index)"])
        shard.turn([(1, write("a", set("other"), 1, origin: 2))])
        let notices = shard.turn([(0, joined([write("a", set("1"), 1), write("c", set("3"), 3)]))])
        #expect(notices.map(\.words) == ["1: done at \(index)", "3: done at \(index + 2)"])
        #expect(shard.value("a") == "other")
    }

    @Test("an entry skips a SET that its sender has given up, and carries out the others")
    func givenUp() throws {
        var shard = try Shard()
        let index = shard.applied + 1
        let notices = shard.turn([(0, joined([write("b", set("2"), 2, floor: 2), write("a", set("1"), 1)]))])
        #expect(notices.map(\.words) == ["[2] at \(index)"] && ["a", "b"].map(shard.value) == [nil, "2"])
        #expect(shard.turn([(1, .read(CacheKey("a"), number: 1))]).count == 1)
    }

    @Test("a node's second write of a key does not overtake its first")
    func ownOrder() throws {
        var shard = try Shard()
        shard.turn([(1, write("a", set("first"), 1)), (1, write("a", set("second"), 2))])
        #expect(shard.value("a") == "second")
    }

    @Test("each SET has its own refusal")
    func refusals() throws {
        var shard = try Shard { $0.maxCacheBytes = 200 }
        let large = set(String(repeating: "x", count: 201))
        let notices = shard.turn([(0, joined([write("a", large, 1), write("b", set("2"), 2)]))]).map(\.words)
        #expect(notices.count == 2 && notices[0].contains("outOfMemory") && notices[1].hasPrefix("[2] at"))
        shard.solo.fillDisk()
        let later = joined([write("b", set("3"), 3), write("c", set(""), 4)])
        #expect(shard.turn([(0, later)]).map(\.words).contains("4: refused") && shard.value("c") == nil)
    }

    @Test("an entry ends at its limit")
    func fullEntry() throws {
        var shard = try Shard()
        let before = shard.applied
        shard.turn((0...UInt64(CacheCommand.maxBatch)).map { (0, write("k\($0)", set("1"), $0 + 1)) })
        #expect(shard.applied == before + 2 && shard.solo.replica.state.cache.store.count == CacheCommand.maxBatch + 1)
    }

    @Test("a key has so many pipelined writes and so many that wait, and a further one is refused")
    func crowded() throws {
        var shard = try Shard { $0.home.maxQueue = 2 }
        let notices = shard.turn((1...5).map { (Int($0 % 2), write("n", .add(1), $0, origin: $0)) })
        #expect(notices.first?.words == "5: refused" && notices.count == 5 && shard.value("n") == "4")
    }

    @Test(
        "a second logged write makes an owner only soon after the first",
        arguments: [3, 4] as [UInt64],
        [false, true]
    )
    func ownership(_ between: UInt64, _ isLogged: Bool) throws {
        var shard = try Shard { $0.home.ownershipWindow = 4 }
        for number in 0...between { shard.turn([(0, joined([write("k\(number)", set("1"), number + 1)]))]) }
        let notices = shard.turn([(0, write("k0", set("2"), 9, isLogged ? .replicated : .volatile))])
        #expect(notices.map { $0.words.hasSuffix("owned") } == [between == 3 || !isLogged])
    }
}
