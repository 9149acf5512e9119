// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import Testing

private let member = CacheMember(node: SoloReplica.node, incarnation: 1)
private let key = CacheKey("k")
private let id = TransactionID(origin: 5, number: 1)
private let other = ShardID(7)
private let steps = [TransactionStep(key, [.add(1)])]
private let prepare = TransactionRequest.prepare(id, decider: other, steps)

extension SoloReplica {
    fileprivate static func serving(_ configure: (inout ReplicaConfiguration) -> Void = { _ in }) throws -> SoloReplica
    {
        var solo = try SoloReplica(configure: configure)
        solo.step(.cache(.membership(CacheView(version: 1, members: [member]), own: member, leaseEnd: .distantFuture)))
        solo.openEpoch()
        return solo
    }

    @discardableResult
    fileprivate mutating func openEpoch() -> ReplicaEffects {
        for _ in 0..<100 where replica.leadership.home.phase == .idle { pass(milliseconds: 1) }
        return tell(.synchronised(view: CacheView()))
    }

    @discardableResult
    fileprivate mutating func tell(_ request: HomeRequest) -> ReplicaEffects {
        step(.cache(.request(from: member, replica.leadership.home.epoch, request)))
    }

    @discardableResult
    fileprivate mutating func commit(_ request: TransactionRequest) -> [String] { ask(.commit(request)).words }

    fileprivate var value: [UInt8]? { replica.state.cache.current(key)?.value }
}

extension ReplicaEffects {
    /// Names each answer by its case, and a refusal by its reason.
    fileprivate var words: [String] {
        replies.map { envelope in
            guard case .answer(let response) = envelope.reply else { return "\(envelope.reply)" }
            if case .cache(.commit(.refused(let refusal))) = response { return "\(refusal)" }
            if case .cache(.commit(let answer)) = response { return String("\(answer)".prefix { $0 != "(" }) }
            return String("\(response)".prefix { $0 != "(" })
        }
    }

    fileprivate var outgoingRequests: [TransactionRequest] { transactionRequests.map(\.request) }

    fileprivate var stamp: HoldStamp? {
        if case .answer(.cache(.commit(.shared(let stamp, _))))? = replies.last?.reply { stamp } else { nil }
    }
}

@Suite("A leader's part in commits")
struct TransactionReplicaTests {
    @Test("keys that stay prepared make the leader ask the decider until it answers, and they wait in every epoch")
    func outcome() throws {
        var solo = try SoloReplica.serving()
        #expect(solo.commit(prepare) == ["done"])
        #expect(
            solo.pass(milliseconds: 499).outgoingRequests.isEmpty
                && solo.pass(milliseconds: 1).outgoingRequests == [.outcome(id)]
        )
        solo.step(.cache(.outgoing(other, .outcome(id), .failed(.unknown(reason: "")))))
        #expect(solo.pass(milliseconds: 1).outgoingRequests == [.outcome(id)])
        solo.step(.cache(.backingStore(.lost)))
        solo.openEpoch()
        #expect(solo.tell(.read(key, number: 1)).cacheNotices.isEmpty)
        #expect(solo.step(.cache(.outgoing(other, .outcome(id), .answer(.committed)))).cacheNotices.count == 1)
        #expect(
            solo.value == [49] && solo.replica.leadership.resolver.isIdle && !solo.replica.leadership.home.hasGroups
        )
    }

    @Test("a decision is told to the others at once, and is kept until all have confirmed it")
    func decision() throws {
        var solo = try SoloReplica.serving()
        let finish = TransactionRequest.finish(id, isCommitted: true)
        #expect(
            solo.ask(.commit(.decide(id, others: [other, ShardID(8)], steps))).outgoingRequests == [finish, finish]
        )
        solo.step(.cache(.outgoing(other, finish, .answer(.ended))))
        solo.step(.cache(.outgoing(ShardID(8), finish, .failed(.busy(reason: "")))))
        #expect(solo.pass(milliseconds: 10).outgoingRequests == [finish] && solo.commit(.outcome(id)) == ["committed"])
        solo.step(.cache(.outgoing(ShardID(8), finish, .answer(.ended))))
        for _ in 0..<2 { solo.pass(milliseconds: 10) }
        #expect(solo.replica.state.cache.transactions.decidedCount == 0 && solo.replica.leadership.resolver.isIdle)
    }

    @Test("a request waits for the next epoch, which answers from the log what the one before had left open")
    func epochs() throws {
        var solo = try SoloReplica.serving()
        solo.tell(.read(key, number: 1))
        #expect(solo.commit(.commit(id, steps, waits: true)).isEmpty && solo.value == [49])
        solo.step(.cache(.backingStore(.lost)))
        #expect(solo.openEpoch().words == ["done"] && solo.value == [49])
    }

    @Test("a prepare waits for keys whose finish is on its way, and not for others")
    func finishing() throws {
        var solo = try SoloReplica.serving()
        let next = TransactionRequest.prepare(TransactionID(origin: 5, number: 2), decider: other, steps)
        #expect(solo.commit(prepare) == ["done"] && solo.commit(next) == ["crowded"])
        _ = solo.askWithoutDisk(.commit(.finish(id, isCommitted: true)))
        #expect(solo.commit(next) == ["ended", "done"])
    }

    @Test("a hold ends after its time, and a home takes only so many requests")
    func holds() throws {
        var solo = try SoloReplica.serving { $0.home.maxGroups = 2 }
        #expect(solo.commit(.hold(id, [HeldKey(key, isWritten: true)], waits: true, reads: true)) == ["held"])
        let next = TransactionRequest.commit(TransactionID(origin: 6, number: 1), steps, waits: true)
        #expect(solo.commit(next).isEmpty && solo.commit(next) == ["busy"])
        #expect(solo.pass(milliseconds: 1_999).words.isEmpty && solo.pass(milliseconds: 1).words == ["done"])
    }

    @Test("the commits that wait at a leader have 64 MiB together, and those that were given up do not count")
    func waitingBytes() throws {
        var solo = try SoloReplica.serving()
        let value = [UInt8](repeating: 0, count: 7 << 20)
        let large = [TransactionStep(key, [.set(value: value, expiry: .never, condition: .always, wantsOld: false)])]
        func request(_ number: UInt64) -> TransactionRequest {
            .commit(TransactionID(origin: 6, number: number), large, waits: true)
        }
        solo.commit(prepare)
        for number in UInt64(1)...9 { #expect(solo.commit(request(number)).isEmpty) }
        #expect(solo.commit(request(10)) == ["busy"])
        solo.pass(milliseconds: 3_000)
        #expect(solo.commit(request(11)).isEmpty)
    }

    @Test("a count and a scan wait for the commits that were prepared before them, and not for later ones")
    func listings() throws {
        var solo = try SoloReplica.serving()
        solo.commit(prepare)
        #expect(
            solo.ask(.cache(.count(.zero))).replies.isEmpty
                && solo.ask(.cache(.scan(cursor: 0, count: 9))).replies.isEmpty
        )
        let later = [TransactionStep(CacheKey("b"), [.add(1)])]
        #expect(solo.commit(.prepare(TransactionID(origin: 5, number: 2), decider: other, later)) == ["done"])
        let replies = solo.ask(.commit(.finish(id, isCommitted: true))).replies.map(\.reply)
        #expect(replies.contains(.answer(.cache(.figures(KeyFigures(count: 1), ShardTally(keys: 1))))))
        #expect(replies.contains(.answer(.cache(.page([key], next: 0)))))
    }

    @Test("only so many counts wait for a commit, and those that were given up make room")
    func waitingListings() throws {
        var solo = try SoloReplica.serving()
        solo.commit(prepare)
        let answered = (0..<4_096).count { _ in !solo.ask(.cache(.count(.zero))).replies.isEmpty }
        #expect(answered == 0)
        #expect(solo.ask(.cache(.count(.zero))).words == ["busy"])
        solo.pass(milliseconds: 3_000)
        #expect(solo.ask(.cache(.count(.zero))).replies.isEmpty)
        #expect(solo.commit(.finish(id, isCommitted: true)).sorted() == ["cache", "ended"])
    }

    @Test("a leader that is deposed sends away the counts and commits that wait for a prepared one")
    func deposed() throws {
        var solo = try SoloReplica.serving()
        solo.commit(prepare)
        #expect(solo.ask(.cache(.count(.zero))).replies.isEmpty)
        #expect(solo.commit(.commit(TransactionID(origin: 6, number: 1), steps, waits: true)).isEmpty)
        let heartbeat = Heartbeat(term: Term(9), commit: .zero, round: 1)
        #expect(solo.step(.message(from: NodeID(2), .heartbeat(heartbeat))).words == ["interrupted", "interrupted"])
    }

    @Test("FLUSHALL waits for what is prepared, and nothing more is prepared meanwhile")
    func removeAll() throws {
        var solo = try SoloReplica.serving()
        solo.commit(prepare)
        solo.acknowledges = false
        solo.ask(.cache(.removeAll(.zero)))
        let next = TransactionID(origin: 5, number: 2)
        #expect(solo.commit(.prepare(next, decider: other, [TransactionStep(CacheKey("b"))])) == ["crowded"])
        #expect(solo.commit(.finish(id, isCommitted: true)) == ["ended"] && solo.value == [49])
        solo.pass(milliseconds: 1)
        #expect(solo.openEpoch().words == ["cache"] && solo.value == nil)
    }

    @Test("a full disk or store refuses what stores, and takes what ends a commit")
    func full() throws {
        var solo = try SoloReplica.serving { $0.maxCacheBytes = 100 }
        let large = [TransactionStep(key, [.append(Array(repeating: 0, count: 101))])]
        #expect(solo.commit(.commit(id, large, waits: true)) == ["outOfMemory"] && solo.commit(prepare) == ["done"])
        solo.step(.storageShort(.memoryLimit(largest: .store)))
        #expect(solo.commit(.finish(id, isCommitted: false)) == ["ended"] && solo.commit(prepare) == ["busy"])
        #expect(solo.commit(.outcome(id)) == ["abandoned"] && !solo.replica.leadership.home.hasGroups)
    }

    @Test("with Redis a commit asks for the values that it needs, and mode through waits for the finish too")
    func backingStore() throws {
        var solo = try SoloReplica.serving { $0.limits.isCacheWrittenBack = true }
        var fill = try #require(solo.ask(.commit(.commit(id, steps, waits: true))).cacheFills.first)
        #expect(solo.step(.cache(.backingStore(.fetched(fill, .unreachable)))).words == ["backingStoreDown"])
        fill = try #require(solo.ask(.commit(prepare)).cacheFills.first)
        let found = LineData(value: [52], version: .zero)
        #expect(solo.step(.cache(.backingStore(.fetched(fill, .found(found))))).words == ["done"])
        let version = CacheVersion(index: solo.replica.state.applied.rawValue)
        #expect(solo.ask(.cache(.stored(key, version))).words.isEmpty && solo.pass(milliseconds: 10).words.isEmpty)
        #expect(solo.ask(.commit(.finish(id, isCommitted: true))).dirtyKeys == [key] && solo.value == [53])
        #expect(solo.step(.cache(.backingStore(.stored([CacheKeyVersion(key, version)])))).words == ["cache"])
    }

    @Test("a restored shard can still finish a commit that its snapshot has prepared")
    func snapshots() throws {
        var limits = ShardLimits()
        limits.isCacheWrittenBack = true
        var solo = try SoloReplica.serving { $0.limits = limits }
        let set = CacheOperation.set(value: [48], expiry: .never, condition: .always, wantsOld: false)
        solo.commit(.commit(id, [TransactionStep(key, [set])], waits: true))
        solo.commit(prepare)
        var state = try ShardState(decoding: solo.replica.state.encoded(), shard: .system, limits: limits)
        #expect(state.digest == solo.replica.state.digest)
        let point = try #require(RestorePoint(time: 1_800_000_000))
        state.restore(at: point)
        var (cache, effects) = (state.cache, CacheEffects())
        _ = cache.apply(.commit(.finish(id, isCommitted: true)), index: point.index.next, stamp: 0, into: &effects)
        #expect(cache.current(key)?.value == [49])
    }

    private func share(_ number: UInt64, waits: Bool = false) -> TransactionRequest {
        .share(TransactionID(origin: 5, number: number), [key], waits: waits)
    }

    @Test("readers share a key, a waiting writer goes before new readers, and those get the key together")
    func sharedHolds() throws {
        var solo = try SoloReplica.serving()
        let stamp = try #require(solo.ask(.commit(share(1))).stamp)
        #expect(solo.commit(share(2)) == ["shared"])
        #expect(solo.commit(.commit(TransactionID(origin: 6, number: 1), steps, waits: true)).isEmpty)
        #expect(solo.commit(share(3)) == ["crowded"])
        #expect(solo.commit(share(4, waits: true)).isEmpty && solo.commit(share(5, waits: true)).isEmpty)
        #expect(solo.commit(.confirm(id, stamp)) == ["confirmed"] && solo.value == nil)
        #expect(solo.commit(.release(TransactionID(origin: 5, number: 2))) == ["ended", "done", "shared", "shared"])
    }

    @Test("a shared hold that has ended is not confirmed, even if a repetition has taken it again")
    func lostShare() throws {
        var solo = try SoloReplica.serving()
        let stamp = try #require(solo.ask(.commit(share(1))).stamp)
        solo.pass(milliseconds: 2_000)
        #expect(solo.commit(share(1)) == ["shared"] && solo.commit(.confirm(id, stamp)) == ["crowded"])
        #expect(!solo.replica.leadership.home.hasGroups)
    }

    private func servingTrio() throws -> (Trio, leader: Int) {
        var trio = try Trio()
        let leader = try trio.leader
        trio.step(
            leader,
            .cache(.membership(CacheView(version: 1, members: [member]), own: member, leaseEnd: .distantFuture))
        )
        trio.pass(100)
        trio.step(
            leader,
            .cache(
                .request(from: member, trio.replicas[leader].leadership.home.epoch, .synchronised(view: CacheView()))
            )
        )
        return (trio, leader)
    }

    @Test("a home that cannot show that it still leads confirms no shared hold", arguments: [false, true])
    func deposedHome(isCutOff: Bool) throws {
        var (trio, leader) = try servingTrio()
        let request = RoutedRequest(shard: .system, id: id, acknowledgedBelow: 0, request: .commit(share(1)))
        trio.step(leader, .request(from: member.node, request))
        let stamp = try #require(trio.effects[leader].stamp)
        trio.isLost = { _, _ in isCutOff }
        try trio.ask(.commit(.confirm(id, stamp)))
        #expect(trio.answers == (isCutOff ? 1 : 2))
    }

    @Test("a follower leaves a peek to the leader while the key is prepared, in its unapplied log, or has an expiry")
    func peeks() throws {
        var (trio, leader) = try servingTrio()
        func peeked() -> [[UInt8]??] {
            [leader, (leader + 1) % 3].map { trio.replicas[$0].peek(key, now: trio.now).map(\.value) }
        }
        try trio.ask(.commit(prepare))
        trio.pass(300)
        #expect(peeked() == [[49], nil])
        trio.isLost = { [leader] _, place in place == leader }
        try trio.ask(.commit(.finish(id, isCommitted: false)))
        #expect(peeked() == [.some(nil), .some(nil)])
        trio.isLost = { _, _ in false }
        trio.pass(500)
        trio.isLost = { [leader] _, place in place == leader }
        let set = CacheOperation.set(value: [7], expiry: .after(9_000), condition: .always, wantsOld: false)
        try trio.ask(.commit(.commit(id, [TransactionStep(key, [set])], waits: true)))
        #expect(peeked() == [.some(nil), nil])
        trio.isLost = { _, _ in false }
        trio.pass(800)
        #expect(peeked() == [[7], nil])
    }
}
