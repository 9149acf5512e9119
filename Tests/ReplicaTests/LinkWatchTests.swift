// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineReplica

@Suite("Whether a node's links let it serve")
struct LinkWatchTests {
    /// Runs three nodes for ten seconds, and returns the last hindrance that each has had at any time.
    ///
    /// - Parameter kernelsRoundTrip: that of links which carry 10 MB/s, or nil for idle ones.
    /// - Parameter delay: the tenths of a second that a message between two nodes takes, by the tenth of its sending.
    private func hindrances(
        redis: [PulseState.Redis] = [.untried, .untried, .untried],
        kernelsRoundTrip: Interval? = nil,
        broken: Set<Int> = [],
        delay: (Set<Int>, Int) -> Int = { _, _ in 0 }
    ) -> [HealthWatch.Hindrance?] {
        let ids = (0..<3).map { NodeID($0) }
        var watches = ids.map { own in
            var watch = LinkWatch()
            watch.lacksLink = broken.contains(Int(own.rawValue))
            for peer in ids where peer != own && broken != [Int(own.rawValue), Int(peer.rawValue)] {
                watch.connected(peer)
            }
            return watch
        }
        var found: [HealthWatch.Hindrance?] = [nil, nil, nil]
        var flying: [(due: Int, from: Int, to: Int, pulse: Pulse)] = []
        for step in 0..<100 {
            let now = Instant.zero + .milliseconds(UInt64(step) * 100)
            func send(_ pulse: Pulse, from: Int, to: Int) {
                flying.append((step + delay([from, to], step), from, to, pulse))
            }
            for node in watches.indices {
                var state = PulseState()
                state.redis = redis[node]
                for (peer, pulse) in watches[node].tick(state, now: now) {
                    send(pulse, from: node, to: Int(peer.rawValue))
                }
                found[node] = watches[node].hindrance ?? found[node]
            }
            while let place = flying.firstIndex(where: { $0.due <= step }) {
                let (_, from, to, pulse) = flying.remove(at: place)
                let traffic = kernelsRoundTrip.map { Self.load(at: now, roundTrip: $0) } ?? LinkTraffic()
                if let answer = watches[to].heard(pulse, from: ids[from], traffic: traffic, now: now) {
                    send(answer, from: to, to: from)
                }
            }
        }
        return found
    }

    private static func load(at now: Instant, roundTrip: Interval = .zero) -> LinkTraffic {
        var traffic = LinkTraffic()
        traffic.bytes = Int(now.nanoseconds / 100)
        traffic.roundTrip = roundTrip
        return traffic
    }

    @Test("late pulses on a loaded link count only if the kernel finds it long too")
    func backlog() {
        let delay = { (ends: Set<Int>, step: Int) in ends.contains(2) && step > 30 ? 3 : 0 }
        #expect(hindrances(kernelsRoundTrip: .milliseconds(1), delay: delay) == [nil, nil, nil])
        #expect(hindrances(kernelsRoundTrip: .milliseconds(600), delay: delay) == [nil, nil, .distant])
    }

    @Test("a node that is loaded by its leader does not blame an idle link for its late pulses and echoes")
    func idleLinkOfLoadedNode() {
        var watch = LinkWatch()
        var answer = Pulse()
        var now = Instant.zero
        for peer in [NodeID(1), NodeID(2)] { watch.connected(peer) }
        for _ in 0..<8 {
            let sent = exchange(&now, with: now + .milliseconds(1_500))
            answer.pong = sent.nanoseconds
            _ = watch.heard(answer, from: NodeID(1), traffic: Self.load(at: now), now: now)
            _ = watch.heard(answer, from: NodeID(2), now: now)
            watch.echoEnded(from: NodeID(2), asked: sent, now: now)
            _ = watch.tick(PulseState(), now: now)
            #expect(watch.hindrance == nil)
        }
    }

    @Test("late echoes count unless the link is loaded, and also after it has broken", arguments: [true, false])
    func echoes(isLoaded: Bool) {
        var watch = LinkWatch()
        var answer = Pulse()
        var now = Instant.zero
        watch.connected(NodeID(1))
        for _ in 0..<5 {
            answer.pong = now.nanoseconds
            _ = watch.heard(answer, from: NodeID(1), traffic: Self.load(at: isLoaded ? now : .zero), now: now)
            watch.echoEnded(from: NodeID(1), asked: now, now: now + .milliseconds(1_500))
            now = now + .milliseconds(1_500)
        }
        watch.connected(NodeID(1))
        _ = watch.heard(Pulse(), from: NodeID(1), now: now)
        _ = watch.tick(PulseState(), now: now)
        #expect(watch.hindrance == (isLoaded ? nil : .distant))
    }

    @Test("each handover that did not help doubles the pause before the next, and one that did causes none")
    func pace() {
        func beginnings(lasting seconds: UInt64) -> [UInt64] {
            var pace = HandoverPace()
            var found: [UInt64] = []
            var isAway = false
            for second: UInt64 in 0..<100 {
                let isWanted = !isAway || second - found[found.count - 1] <= seconds
                let leaves = pace.handsOver(isWanted: isWanted, now: .zero + .milliseconds(second * 1_000))
                if !exchange(&isAway, with: leaves), leaves { found.append(second) }
            }
            return found
        }
        #expect(beginnings(lasting: 0) == [0, 13, 36, 79] && beginnings(lasting: 30) == [0, 34, 68])
    }

    @Test("three late echoes in a row make a link slow for a minute, although its pulses are prompt")
    func congestion() {
        var watch = LinkWatch()
        var leader = Pulse()
        leader.state.served = [.system]
        watch.connected(NodeID(1))
        #expect(watch.dueEchoes(now: .zero).isEmpty)
        _ = watch.heard(leader, from: NodeID(1), now: .zero)
        var now = Instant.zero
        for (round, milliseconds) in [1_500, 1_500, 10, 1_500, 1_500, 1_500, 10 as UInt64].enumerated() {
            #expect(watch.dueEchoes(now: now) == [NodeID(1)])
            watch.echoEnded(from: NodeID(1), asked: now, now: now + .milliseconds(milliseconds))
            now = now + .milliseconds(1_500)
            _ = watch.tick(PulseState(), now: now)
            #expect((watch.hindrance == .distant) == (round >= 5) && watch.lagsBehindLeader == (round == 5))
        }
        _ = watch.tick(PulseState(), now: now + .milliseconds(60_000))
        #expect(watch.hindrance == nil)
    }

    @Test("a leader that does not serve yet is asked for echoes too")
    func waitingLeader() {
        var watch = LinkWatch()
        watch.connected(NodeID(1))
        watch.leaders = [NodeID(1)]
        #expect(watch.dueEchoes(now: .zero) == [NodeID(1)])
        for _ in 0..<3 { watch.echoEnded(from: NodeID(1), asked: .zero, now: .zero + .milliseconds(1_500)) }
        #expect(watch.lagsBehindLeader)
    }

    @Test("a leader that does not serve yet asks for echoes, and tells of a late one for as long as it asks")
    func ownEchoes() {
        var watch = LinkWatch()
        var answer = Pulse()
        answer.pong = 0
        watch.connected(NodeID(1))
        _ = watch.heard(answer, from: NodeID(1), now: .zero)
        watch.isLeading = true
        #expect(watch.dueEchoes(now: .zero) == [NodeID(1)])
        watch.echoEnded(from: NodeID(1), asked: .zero, now: .zero + .milliseconds(1_500))
        let told = [1_500, 2_000].map {
            watch.tick(PulseState(), now: .zero + .milliseconds($0)).map(\.pulse.slowLinks)
        }
        #expect(told == [[1], [0]] && watch.hindrance == nil)
    }

    @Test("a node does not stay out for a leader that has more slow links, and needs a successor", arguments: [1, 2])
    func narrowLeader(slowLinks: Int) {
        var watch = LinkWatch()
        var leader = Pulse()
        leader.state.served = [.system]
        leader.slowLinks = slowLinks
        watch.connected(NodeID(1))
        _ = watch.heard(leader, from: NodeID(1), now: .zero)
        let now = Instant.zero + .milliseconds(1_500)
        for _ in 0..<3 { watch.echoEnded(from: NodeID(1), asked: .zero, now: now) }
        _ = watch.tick(PulseState(), now: now)
        #expect(watch.lagsBehindLeader == (slowLinks == 1) && watch.hasWorseLinks(NodeID(1)) == (slowLinks == 2))
    }

    @Test("a leader keeps its shards if the other end of a congested link has more slow links", arguments: [1, 2])
    func narrowFollower(slowLinks: Int) {
        var watch = LinkWatch()
        for (peer, count) in [(NodeID(1), slowLinks), (NodeID(2), 0)] {
            var answer = Pulse()
            answer.pong = 0
            answer.slowLinks = count
            watch.connected(peer)
            _ = watch.heard(answer, from: peer, now: .zero)
        }
        let now = Instant.zero + .milliseconds(1_500)
        for _ in 0..<3 { watch.echoEnded(from: NodeID(1), asked: .zero, now: now) }
        _ = watch.tick(PulseState(), now: now)
        #expect(watch.hindrance == (slowLinks == 1 ? .distant : nil))
    }

    @Test("a node whose own links are congested gives up its lease once it leads nothing", arguments: [0, 1])
    func congestedMember(slowLinksOfLeader: Int) {
        var watch = LinkWatch()
        var leader = Pulse()
        leader.state.served = [.system]
        leader.slowLinks = slowLinksOfLeader
        watch.connected(NodeID(1))
        _ = watch.heard(leader, from: NodeID(1), now: .zero)
        let now = Instant.zero + .milliseconds(1_500)
        for _ in 0..<3 { watch.echoEnded(from: NodeID(1), asked: .zero, now: now) }
        _ = watch.tick(PulseState(), now: now)
        #expect(watch.staysOutOfCache(hasLease: false))
        #expect(watch.staysOutOfCache(hasLease: true) == (slowLinksOfLeader == 0))
        watch.isLeading = true
        #expect(!watch.staysOutOfCache(hasLease: true))
    }

    @Test("a distant node is hindered, and so are both ends of one slow link")
    func distant() {
        #expect(hindrances { ends, step in ends.contains(2) && step > 30 ? 3 : 0 } == [nil, nil, .distant])
        #expect(hindrances { ends, _ in ends == [0, 1] ? 3 : 0 } == [.distant, .distant, nil])
    }

    @Test("a node that lacks a link does not seem better placed than the one that reaches everybody")
    func bridge() {
        let found = hindrances(broken: [1, 2]) { ends, step in ends.contains(1) && step > 30 ? 3 : 0 }
        #expect(found == [nil, .distant, nil])
        #expect(hindrances(broken: [1, 2]) == [nil, nil, nil])
    }

    @Test("nobody is hindered by one pause, or by links that are all slow")
    func alike() {
        #expect(hindrances { ends, step in ends.contains(2) && step > 30 ? max(0, 49 - step) : 0 } == [nil, nil, nil])
        #expect(hindrances { _, step in step > 30 ? 3 : 0 } == [nil, nil, nil])
    }

    @Test("a node without Redis is hindered only if Redis answers another")
    func redis() {
        #expect(hindrances(redis: [.unreachable, .answering, .untried]) == [.cutOffFromRedis, nil, nil])
        #expect(hindrances(redis: [.unreachable, .unreachable, .untried]) == [nil, nil, nil])
    }

    @Test("a shard counts as served from its first sign until a request would have failed")
    func service() {
        var watch = ServiceWatch(shards: 2, patience: .milliseconds(5_000))
        #expect(!watch.isServed(.system, now: .zero) && !watch.hasLease(now: .zero))
        watch.note(served: [.system, ShardID(9)], hasLease: true, now: .zero)
        for (milliseconds, holds) in [(4_999, true), (5_000, false)] as [(UInt64, Bool)] {
            let now = Instant.zero + .milliseconds(milliseconds)
            #expect(watch.isServed(.system, now: now) == holds && watch.hasLease(now: now) == holds)
            #expect(!watch.isServed(ShardID(1), now: now))
        }
    }
}
