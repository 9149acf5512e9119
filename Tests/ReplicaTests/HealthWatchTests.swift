// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import Testing

@Suite("Whether a node is fit to lead")
struct HealthWatchTests {
    /// Returns what three nodes conclude after ten seconds with these links and delays.
    private func hindrances(links: [(Int, Int)], delays: [UInt64] = [0, 0, 0], isLoaded: Bool = false) -> [HealthWatch
        .Hindrance?]
    {
        var watches = (0..<3).map { HealthWatch(node: NodeID($0)) }
        for (one, other) in links + links.map({ ($1, $0) }) {
            watches[one].connected(NodeID(UInt64(other)))
        }
        for step in 0..<100 as Range<UInt64> {
            for node in watches.indices {
                let now = Instant.zero + .milliseconds(step * 100)
                for peer in watches[node].tick(delay: .milliseconds(delays[node]), isLoaded: isLoaded, now: now) {
                    let report = watches[node].report
                    watches[Int(peer.rawValue)].heard(report, from: NodeID(UInt64(node)))
                }
            }
        }
        return watches.map(\.hindrance)
    }

    @Test("both ends of a broken link are hindered, but nobody is by a dead node")
    func links() {
        #expect(hindrances(links: [(0, 2), (1, 2)]) == [.cutOff(from: NodeID(1)), .cutOff(from: NodeID(0)), nil])
        #expect(hindrances(links: [(0, 1)]) == [nil, nil, nil])
    }

    @Test("one slow node is hindered, but none of a cluster that is slow throughout")
    func delays() {
        let all = [(0, 1), (0, 2), (1, 2)]
        #expect(hindrances(links: all, delays: [900, 10, 10]) == [.slow(milliseconds: 900), nil, nil])
        #expect(hindrances(links: all, delays: [900, 400, 300]) == [nil, nil, nil])
    }

    @Test("beside slow peers a node is hindered from 2 s on, unless load or their own delays explain that")
    func slowPeers() {
        let all = [(0, 1), (0, 2), (1, 2)]
        #expect(hindrances(links: all, delays: [2_100, 800, 800]) == [.slow(milliseconds: 2_100), nil, nil])
        #expect(hindrances(links: all, delays: [1_900, 400, 400]) == [nil, nil, nil])
        #expect(hindrances(links: all, delays: [3_000, 1_100, 1_100]) == [nil, nil, nil])
        #expect(hindrances(links: all, delays: [2_100, 800, 800], isLoaded: true) == [nil, nil, nil])
    }

    @Test("a node that has recovered is a better leader than one that is slow now, and fit after a minute")
    func recovery() {
        var watch = HealthWatch(node: NodeID(0))
        watch.connected(NodeID(1))
        watch.heard(.vacant, from: NodeID(1))
        let states = (0...70 as ClosedRange<UInt64>).map { second in
            let now = Instant.zero + .milliseconds(second * 1_000)
            _ = watch.tick(delay: .milliseconds(second <= 10 ? 900 : 0), isLoaded: false, now: now)
            return watch.hindrance
        }
        #expect([19, 20, 69, 70].map { states[$0] } == [.slow(milliseconds: 900), .recovering, .recovering, nil])
        #expect(HealthWatch.Hindrance.recovering.reluctance < HealthWatch.Hindrance.distant.reluctance)
    }

    @Test("under load a node is hindered only by delays that its backlog does not explain")
    func load() {
        let all = [(0, 1), (0, 2), (1, 2)]
        #expect(hindrances(links: all, delays: [900, 10, 10], isLoaded: true) == [nil, nil, nil])
        #expect(hindrances(links: all, delays: [3_000, 10, 10], isLoaded: true)[0] == .slow(milliseconds: 3_000))
    }
}
