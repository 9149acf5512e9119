// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineTestSupport
import Testing

@testable import SynclinePlacementCore

/// The published figures: how even 150 virtual nodes are, and how many keys a change of members moves.
///
/// A plain ring's evenness is luck: a node's part of the circle has a relative standard deviation of 8 % (1/√150).
/// Of 1,000 clusters with different node names, the busiest node was above 1.25 times the mean in none with 3 nodes, in
/// 3 with 5, in 11 with 10 and in 90 with 50. The bounded load holds the bar for every set of names.
@Suite("Distribution", .tags(.slow), .tiered)
struct DistributionTests {
    /// Debug builds are too slow for the full number.
    #if DEBUG
        private static let keyCount = 200_000
    #else
        private static let keyCount = 1_000_000
    #endif

    /// Of the busiest node's keys to the mean, and of the keys that moved to the ideal K/N.
    private static let bar = 1.25

    private struct Outcome {
        var owners: [UInt16]
        var loads: [Int]

        var busiest: Double { Double(loads.max() ?? 0) * Double(loads.count) / Double(owners.count) }

        /// Besides the bar, `capacities` rounds up to whole keys.
        var rounding: Double { Double(loads.count) / Double(owners.count) }
    }

    /// Spread as `HashRing.position(of:)` spreads names (`names()` checks that), without the cost of making a million.
    private static let keys: [UInt64] = {
        var random = SeededRandom(seed: 2_026)
        return (0..<keyCount).map { _ in random.next() }
    }()

    private func ring(_ nodes: Int, prefix: String = "node-") throws -> HashRing {
        try HashRing(members: (0..<nodes).map { HashRing.Member(name: Name("\(prefix)\($0)")) })
    }

    private func plain(_ ring: HashRing) -> Outcome {
        var loads = ring.members.map { _ in 0 }
        let owners = Self.keys.map { key in
            let owner = ring.points[ring.pointIndex(at: key)].owner
            loads[Int(owner)] += 1
            return owner
        }
        return Outcome(owners: owners, loads: loads)
    }

    private func bounded(_ ring: HashRing, slackPerMille: Int = HashRing.defaultSlackPerMille) throws -> Outcome {
        let assignment = try ring.assign(Self.keys, slackPerMille: slackPerMille)
        return Outcome(owners: assignment.owners, loads: assignment.loads)
    }

    /// Keys whose node differs, against the ideal: K/N of the larger ring, whichever way the change went.
    private func moved(_ small: HashRing, _ before: Outcome, _ large: HashRing, _ after: Outcome) -> Double {
        let places = small.members.map { member in UInt16(large.members.firstIndex { $0.id == member.id } ?? 0) }
        var moved = 0
        for index in before.owners.indices where places[Int(before.owners[index])] != after.owners[index] { moved += 1 }
        return Double(moved) * Double(large.members.count) / Double(before.owners.count)
    }

    /// One ring, one node more and one node less; plain and bounded.
    @Test("busiest share and keys moved are within 1.25", arguments: [3, 5, 10, 50])
    func figures(nodes: Int) throws {
        let middle = try ring(nodes)
        let (plainMiddle, boundedMiddle) = (plain(middle), try bounded(middle))
        #expect(plainMiddle.busiest <= Self.bar)
        #expect(boundedMiddle.busiest <= Self.bar + boundedMiddle.rounding)

        var joined = middle
        try joined.add(Name("node-\(nodes)"))
        let plainJoined = plain(joined)
        #expect(moved(middle, plainMiddle, joined, plainJoined) <= Self.bar)
        #expect(moved(middle, boundedMiddle, joined, try bounded(joined)) <= Self.bar)
        let joiner = joined.members.firstIndex { $0.name == Name("node-\(nodes)") }
        let taken = Double(joiner.map { plainJoined.loads[$0] } ?? 0) * Double(nodes + 1) / Double(Self.keyCount)
        #expect(moved(middle, plainMiddle, joined, plainJoined) == taken, "only the keys that the new node took moved")

        // A plain ring moves the keys of the node that leaves: at worst those of the busiest.
        var left = middle
        let busiest = middle.members[plainMiddle.loads.firstIndex(of: plainMiddle.loads.max() ?? 0) ?? 0]
        try left.remove(busiest.name)
        let plainLeft = moved(left, plain(left), middle, plainMiddle)
        #expect(abs(plainLeft - plainMiddle.busiest) < 1e-9 && plainLeft <= Self.bar)
        #expect(moved(left, try bounded(left), middle, boundedMiddle) <= Self.bar)
    }

    @Test("where the plain ring breaks the bar, the bounded load holds it and moves few keys more")
    func unluckyNames() throws {
        let unlucky = try ring(50, prefix: "c30-node-")
        let plainShares = unlucky.shares().map { $0 * 50 }
        #expect(abs((plainShares.max() ?? 0) - 1.353) < 0.001)
        #expect(plain(unlucky).busiest > Self.bar)
        let before = try bounded(unlucky)
        #expect(before.busiest <= Self.bar + before.rounding)
        var joined = unlucky
        try joined.add("c30-node-50")
        #expect(moved(unlucky, before, joined, try bounded(joined)) <= Self.bar)
    }

    @Test("a tight bound of 1.05 holds too, and costs more moves", arguments: [3, 10])
    func tightBound(nodes: Int) throws {
        let small = try ring(nodes)
        let before = try bounded(small, slackPerMille: 50)
        #expect(before.busiest <= 1.05 + before.rounding)
        var large = small
        try large.add(Name("node-\(nodes)"))
        #expect(moved(small, before, large, try bounded(large, slackPerMille: 50)) <= Self.bar)
    }

    @Test("few sets of ten names break the bar on a plain ring")
    func luck() throws {
        let worst = try (0..<200).map { set in
            (try ring(10, prefix: "c\(set)-node-").shares().max() ?? 0) * 10
        }
        let broken = worst.count { $0 > Self.bar }
        #expect(broken <= 5 && worst.sorted()[100] < 1.15)
    }

    @Test("names spread as evenly as random points do")
    func names() throws {
        let ring = try ring(10)
        var loads = ring.members.map { _ in 0 }
        for number in 0..<30_000 {
            if let owner = ring.owner(at: HashRing.position(of: Name("orders/\(number)"))) { loads[owner] += 1 }
        }
        for (load, share) in zip(loads, ring.shares()) { #expect(abs(Double(load) / 30_000 - share) < 0.01) }
    }
}
