// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclinePrimitives

/// A run whose members can change has these settings.
struct GrowthSwarm: Sendable {
    enum Origin {
        /// Every founder has the first map on its disk.
        case seeds
        /// The same, but every founder starts as 0.14.0.
        case previousRelease
        /// The cluster forms when the system shard's leader has met all founders.
        case peers
    }

    var origin = Origin.seeds
    /// The number of nodes that may join.
    var spare = 5
    /// The first is the number of replicas at the start, and an operator may choose any of the others.
    var replicas = [3]
    var replaceAfter = Interval.milliseconds(4_000)
    var movesAtOnce: UInt64 = 2
    var hasWeights = false
    /// The founders' zones in their order. A node that joins or changes its zone draws one of them.
    var zones: [Zone?] = []
    var learnerPatience = Interval.milliseconds(2_000)
    var reportInterval = Interval.milliseconds(400)
    var timing = PlacementDriver.Timing()

    /// The changes that are made in this order, beside the faults that the nemesis draws.
    var script: [FaultKind] = []
    var scriptGap = Interval.milliseconds(1_000)
    /// No node leaves before this many are active and the driver rests, and then nobody takes a leave back.
    var peak: Int?

    /// The settings that give the first map where no member changes.
    static func fixed(nodes: Int) -> GrowthSwarm { GrowthSwarm(replicas: [nodes], replaceAfter: .zero) }

    /// The driver's times are short, so that a run of seconds sees what takes minutes in a real cluster.
    static func mixed(_ random: inout SeededRandom) -> GrowthSwarm {
        var growth = GrowthSwarm()
        growth.origin = random.chance(1, in: 3) ? .peers : .seeds
        growth.replaceAfter = .milliseconds([0, 2_000, 4_000][Int(random.below(3))])
        growth.movesAtOnce = 1 + random.below(3)
        growth.hasWeights = random.chance(1, in: 4)
        growth.learnerPatience = .milliseconds(1_500 + random.below(3_000))
        growth.timing.warmUp = .milliseconds(1_500)
        growth.timing.answering = .milliseconds(1_500)
        growth.timing.silence = .milliseconds(2_500)
        growth.timing.avoidance = .milliseconds(3_000)
        growth.timing.probation = .milliseconds(1_000)
        return growth
    }

    /// Returns the map of feature level 1 that the founders compute from their settings.
    func firstMap(founders: Int, shards: Int) -> ClusterMap {
        var nodes = (0..<founders).map { ClusterNode(name: SimNode.name(at: $0)) }
        for index in nodes.indices { nodes[index].registration.peerAddress = SimNode.address(at: index, moves: 0) }
        for index in nodes.indices where origin == .previousRelease {
            nodes[index].registration.level = ClusterMap.pieceLevel
        }
        // The ring only breaks ties, and a small one is much cheaper.
        let virtualNodes = 4
        guard
            let table = try? PlacementPlanner.initial(
                members: nodes.map { Name($0.name) },
                shards: shards,
                replicas: min(replicas[0], founders),
                virtualNodes: virtualNodes
            )
        else { invariantFailure("the founders have no first table") }
        var map = ClusterMap(
            nodes: nodes,
            placement: table.assignments,
            replicas: replicas[0],
            virtualNodes: virtualNodes
        )
        (map[.replaceAfter], map[.movesIn], map[.movesOut]) = (replaceAfter.milliseconds, movesAtOnce, movesAtOnce)
        return map
    }
}
