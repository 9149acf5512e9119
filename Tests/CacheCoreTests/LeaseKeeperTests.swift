// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import Testing

@Suite("A node's own lease")
struct LeaseKeeperTests {
    private var now = Instant(nanoseconds: 5_000_000_000)
    private var keeper = LeaseKeeper(
        node: NodeID(1),
        incarnation: 7,
        duration: .milliseconds(2_000),
        interval: .milliseconds(500)
    )

    /// Answers a request as a leader that has taken the member in.
    private mutating func grant(_ request: LeaseKeeper.Request, version: UInt64) {
        keeper.answered(
            request,
            isGranted: true,
            view: CacheView(version: version, members: [request.member]),
            now: now
        )
    }

    private mutating func ask() throws -> LeaseKeeper.Request {
        let request = keeper.tick(now: now)
        return try #require(request)
    }

    @Test(
        "a silent leader is replaced before the leases that it has granted run out",
        arguments: [100, 300, 600, 5_000]
    )
    func patience(electionMax: UInt64) {
        let (electionMax, lease) = (Interval.milliseconds(electionMax), Interval.milliseconds(2_045))
        let patience = LeaseKeeper.patience(withLeases: lease, electionMax: electionMax)
        #expect(patience == 1 || electionMax * patience + LeaseKeeper.interval < lease)
        #expect(electionMax * (patience + 1) + LeaseKeeper.interval + .milliseconds(250) > lease)
    }

    @Test("a member that was refused a renewal has no lease and asks for none until its probation ends")
    mutating func probation() throws {
        grant(try ask(), version: 1)
        now = now + keeper.interval
        let renewal = try ask()
        keeper.answered(renewal, isGranted: false, view: keeper.view, now: now)
        now = now + keeper.duration
        let early = keeper.tick(now: now)
        #expect(early == nil && keeper.own(now: now) == nil)
        keeper.endProbation()
        grant(try ask(), version: 2)
        #expect(keeper.own(now: now) != nil)
    }

    @Test("given up, it is over at once, and the node comes back as another")
    mutating func givenUp() throws {
        let first = try ask()
        grant(first, version: 1)
        #expect(keeper.own(now: now) == first.member)
        keeper.giveUp()
        #expect(keeper.own(now: now) == nil && keeper.leaseEnd == .zero && keeper.losses == 1)
        let second = try ask()
        #expect(second.member.incarnation > first.member.incarnation)
        grant(second, version: 2)
        #expect(keeper.own(now: now) == second.member)
    }

    @Test("an answer to what was asked before it was given up grants nothing")
    mutating func lateAnswer() throws {
        let first = try ask()
        keeper.giveUp()
        grant(first, version: 1)
        #expect(keeper.own(now: now) == nil && keeper.leaseEnd == .zero)
        // Where nothing was asked and nothing granted, there is nothing to give up.
        let member = keeper.member
        keeper.giveUp()
        #expect(keeper.member == member && keeper.losses == 0)
    }

    @Test("it is kept without a gap although each answer takes most of its length")
    mutating func slowAnswers() {
        var open: [Int: LeaseKeeper.Request] = [:]
        for step in 0..<100 {
            now = now + .milliseconds(100)
            open[step] = keeper.tick(now: now)
            if let request = open[step - 14] { grant(request, version: 1) }
            #expect((keeper.own(now: now) != nil) == (step >= 14))
        }
    }

    @Test("it is not asked for over a link that could not keep it, nor without bound")
    mutating func limits() {
        let distant = keeper.tick(now: now, roundTrip: .milliseconds(1_600))
        let requests = (0..<20).compactMap { keeper.tick(now: now + .milliseconds($0 * 500)) }
        #expect(distant == nil && requests.count == 8)
    }
}
