// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclinePrimitives
import SynclineReplica
import Testing

private let member = CacheMember(node: SoloReplica.node, incarnation: 1)
private let view = CacheView(version: 1, members: [member])
private let key = CacheKey("k")

extension CacheOperation {
    fileprivate static let pop = collection(.init(.list, .remove(Selection(limit: 1), returnsMembers: true)))

    fileprivate static func push(_ elements: UInt8...) -> CacheOperation {
        .collection(.init(.list, .push(elements.map { [$0] }, atHead: false, creates: true)))
    }
}

/// A node's requestor and a shard's leader. The test carries their messages, or loses them.
private final class Ends {
    var solo: SoloReplica
    var requestor = CacheRequestor(configuration: RequestorConfiguration(origin: 7))
    var requests: [ReplicaInput] = []
    var notices: [CacheNoticeEnvelope] = []
    var results: [CacheCallResult] = []
    var unclaimed: [PoppedMembers] = []
    var replies: [RoutedReply] = []

    init() throws {
        solo = try SoloReplica()
        step { $0.membership(view, own: member, leaseEnd: .distantFuture, now: $1, into: &$2) }
        lead()
    }

    var list: [UInt8] {
        let answer = solo.replica.state.cache.current(key)?.collection?.answer(.init(.list, .read(Selection())))
        return if case .members(let members) = answer { members.all.flatMap(\.name) } else { [] }
    }

    private func lead() {
        take(solo.step(.cache(.membership(view, own: member, leaseEnd: .distantFuture))))
        take(solo.pass(milliseconds: 10))
        settle()
    }

    /// Begins an epoch that waits for a second member, and returns what removes that.
    func beginEpochBesideDeadNode() -> ReplicaInput {
        let both = CacheView(version: 2, members: [member, CacheMember(node: NodeID(2), incarnation: 1)])
        for own in [nil, member] { take(solo.step(.cache(.membership(both, own: own, leaseEnd: .distantFuture)))) }
        take(solo.pass(milliseconds: 10))
        settle()
        return .cache(.membership(CacheView(version: 3, members: [member]), own: member, leaseEnd: .distantFuture))
    }

    func step(_ body: (inout CacheRequestor, Instant, inout RequestorEffects) -> Void) {
        var effects = RequestorEffects()
        body(&requestor, solo.now, &effects)
        requests += effects.send.map { .cache(.request(from: member, requestor.epoch, $0)) }
        results += effects.completed.map(\.result)
        unclaimed += effects.unclaimed
    }

    func take(_ effects: ReplicaEffects) {
        notices += effects.cacheNotices.filter { $0.to == member }
        replies += effects.replies.map(\.reply)
    }

    func write(_ operation: CacheOperation) {
        step { $0.write(key, call(.write(operation, .replicated, token: 0)), now: $1, into: &$2) }
    }

    func read() { step { $0.read(key, call(.read), now: $1, into: &$2) } }

    private func call(_ kind: CacheCall.Kind) -> CacheCall {
        CacheCall(token: 1, kind: kind, deadline: solo.now + .milliseconds(5_000))
    }

    func pass(milliseconds: UInt64) {
        take(solo.pass(milliseconds: milliseconds))
        step { $0.tick(now: $1, into: &$2) }
    }

    func deliverRequests() { take(solo.turn(exchange(&requests, with: []))) }

    func deliverNotices() {
        for one in exchange(&notices, with: []) {
            step { $0.receive(one.notice, from: member.node, epoch: one.epoch, to: member, now: $1, into: &$2) }
        }
    }

    func settle() {
        while !requests.isEmpty || !notices.isEmpty {
            deliverRequests()
            deliverNotices()
        }
    }

    func flush(number: UInt64) {
        let id = RequestID(origin: 9, number: number)
        let routed = RoutedRequest(
            shard: .system,
            id: id,
            acknowledgedBelow: number,
            request: .cache(.removeAll(.zero))
        )
        take(solo.step(.request(from: member.node, routed)))
        settle()
    }
}

@Suite("What becomes of a request that is late or comes again")
struct OutcomeTests {
    @Test("a FLUSHDB that comes again gets its first answer, or none once that is acknowledged, and removes nothing")
    func repeatedFlush() throws {
        let ends = try Ends()
        for (number, answers, left) in [(1, 1, 0), (1, 2, 1), (2, 3, 0), (1, 3, 1)] as [(UInt64, Int, Int)] {
            ends.write(.push(1))
            ends.settle()
            ends.flush(number: number)
            #expect(ends.replies == Array(repeating: .answer(.cache(.done)), count: answers) && ends.list.count == left)
        }
        #expect(Request.cache(.removeAll(.zero)).isMutation)
    }

    @Test("a FLUSHDB that has timed out does not run when its shard serves again")
    func abandonedFlush() throws {
        let ends = try Ends()
        let removal = ends.beginEpochBesideDeadNode()
        ends.flush(number: 1)
        ends.pass(milliseconds: 4_000)
        ends.write(.push(1))
        ends.take(ends.solo.step(removal))
        for _ in 0..<3 {
            ends.settle()
            ends.pass(milliseconds: 10)
        }
        #expect(ends.list == [1] && ends.replies.isEmpty)
    }

    @Test("a committed write that comes again before an epoch is open is answered with its opening")
    func repeatedWrite() throws {
        let ends = try Ends()
        ends.write(.push(1))
        ends.deliverRequests()
        ends.notices = []
        let removal = ends.beginEpochBesideDeadNode()
        #expect(ends.results.isEmpty)
        ends.take(ends.solo.step(removal))
        ends.take(ends.solo.pass(milliseconds: 10))
        ends.settle()
        #expect(ends.results.count == 1 && ends.list == [1])
    }

    @Test(
        "pops whose time is up are followed: what they took comes back, and none begins later",
        arguments: [true, false]
    )
    func latePops(haveArrived: Bool) throws {
        let ends = try Ends()
        for operation in [.push(1, 2, 3), .pop, .pop] as [CacheOperation] { ends.write(operation) }
        ends.deliverRequests()
        ends.deliverNotices()
        let delayed = ends.requests
        if haveArrived { ends.deliverRequests() }
        for _ in 0..<3 {
            ends.requests = []
            ends.notices = []
            ends.pass(milliseconds: 9_000)
        }
        #expect(ends.results.count { if case .failed(.unknown) = $0 { true } else { false } } == 2)
        ends.requests += delayed
        ends.settle()
        #expect(ends.list == (haveArrived ? [3] : [1, 2, 3]))
        ends.unclaimed.flatMap(\.restorations).forEach(ends.write)
        ends.settle()
        let isIdle = ends.requestor.isIdle
        #expect(ends.list == [1, 2, 3] && isIdle)
    }

    @Test("a read that has waited leaves the time to live as it is, and its copy lapses early")
    func slowRead() throws {
        let ends = try Ends()
        ends.write(.set(value: [1], expiry: .after(10_000), condition: .always, wantsOld: false))
        ends.settle()
        ends.read()
        ends.solo.pass(milliseconds: 2_000)
        ends.settle()
        for (pause, left, isHit) in [(1_000, 7_000, true), (5_000, 2_000, false)] as [(UInt64, UInt64, Bool)] {
            ends.solo.pass(milliseconds: pause)
            ends.read()
            #expect(ends.requests.isEmpty == isHit)
            ends.settle()
            guard case .read(let data, _) = ends.results.last else { throw SoloReplica.UnexpectedReply() }
            #expect(data.remaining == left)
        }
    }
}
