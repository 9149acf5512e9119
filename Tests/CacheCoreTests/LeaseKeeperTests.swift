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

    private var open: [(request: LeaseKeeper.Request, due: Instant)] = []
    /// The choice in the latest request.
    private var choice = LeaseChoice.first

    /// Answers a request as a leader that has taken the member in.
    private mutating func grant(_ request: LeaseKeeper.Request, version: UInt64) {
        let view = CacheView(version: version, members: [request.member])
        keeper.answered(request, request.choice.isShort ? .short : .long, view: view, now: now)
    }

    /// Lets time pass while each request is granted after this delay. Returns the milliseconds without hits.
    @discardableResult
    private mutating func pass(_ time: Interval, delay: Interval = .zero) -> Int {
        let end = now + time
        var paused = 0
        while now < end {
            now = now + .milliseconds(10)
            if let request = keeper.tick(now: now) {
                open.append((request, now + delay))
                choice = request.choice
            }
            while let first = open.first, first.due <= now { grant(open.removeFirst().request, version: 1) }
            if now >= keeper.leaseEnd { paused += 10 }
            // The log may have the choice from the moment that it is sent.
            if choice.isShort, open.isEmpty { #expect(keeper.leaseEnd <= now + .milliseconds(600)) }
        }
        return paused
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
        keeper.answered(renewal, .refused, view: keeper.view, now: now)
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

    @Test("it becomes short once that is allowed and the long one has run down, without a pause")
    mutating func short() {
        #expect(pass(.milliseconds(3_000)) == 0 && choice == .first)
        keeper.allowsShortLease = true
        #expect(pass(.milliseconds(3_000)) == 0 && choice == .first.next)
    }

    @Test("slow answers make it long for a while, and cost no line", arguments: [350, 700, 1_400])
    mutating func slowSpell(delay: UInt64) {
        keeper.allowsShortLease = true
        pass(.milliseconds(1_000))
        let paused = pass(.milliseconds(20_000), delay: .milliseconds(delay))
        #expect(paused <= (delay < 400 ? 0 : Int(delay)) && !choice.isShort)
        #expect(pass(LeaseKeeper.slowSpell) == 0 && !choice.isShort)
        #expect(pass(.milliseconds(4_000)) == 0 && choice.isShort)
        #expect(keeper.losses == 0 && keeper.member.incarnation == 7)
    }

    @Test("a short one that lapses pauses the hits, and the node is lost only when a long one would have ended")
    mutating func lapse() throws {
        keeper.allowsShortLease = true
        grant(try ask(), version: 1)
        let start = now
        _ = keeper.tick(now: start + .milliseconds(1_990))
        #expect(keeper.leaseEnd == .zero && keeper.own(now: start + .milliseconds(1_990)) != nil)
        _ = keeper.tick(now: start + .milliseconds(2_000))
        #expect(keeper.losses == 1 && keeper.member.incarnation == 8)
    }

    @Test("a long grant counts as short if the node has chosen again since it asked")
    mutating func outdatedGrant() throws {
        keeper.allowsShortLease = true
        let first = try ask()
        now = now + .milliseconds(200)
        let second = try ask()
        let sent = now
        grant(first, version: 1)
        now = now + .milliseconds(350)
        grant(second, version: 1)
        #expect(keeper.leaseEnd == sent + .milliseconds(600))
        #expect(try ask().choice == .first.next.next)
    }

    @Test("a node that starts as a member that was removed goes on as another")
    mutating func ended() throws {
        keeper.answered(try ask(), .ended, view: CacheView(version: 3, members: []), now: now)
        #expect(try ask().member.incarnation == 8)
    }

    @Test("it is not asked for over a link that could not keep it, nor without bound")
    mutating func limits() {
        let distant = keeper.tick(now: now, roundTrip: .milliseconds(1_600))
        let requests = (0..<20).compactMap { keeper.tick(now: now + .milliseconds($0 * 500)) }
        #expect(distant == nil && requests.count == 8)
    }
}
