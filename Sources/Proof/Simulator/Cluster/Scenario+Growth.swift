// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclinePrimitives
import SynclineQueueCore

/// In these scenarios the members change.
extension Scenario {
    static let growing: [Scenario] = [
        growth("membership", "nodes and copies come and go under all kinds of fault") { swarm, growth, random in
            swarm.nodes = [1, 2, 3, 3, 3, 4, 4, 5][Int(random.below(8))]
            growth.replicas = [[3], [3], [3], [3, 5], [1, 2, 3], [2, 1]][Int(random.below(6))]
            swarm.faults = swarm.faults.filter { _ in random.chance(1, in: 2) }
            swarm.faults += FaultKind.changes.filter { $0 != .upgradeNode && random.chance(3, in: 4) }
            swarm.faults += [.moveShard, .moveShard]
            swarm.calmMax = .milliseconds(400 << random.below(3))
            swarm.chaos = .milliseconds(20_000)
            growth.script = [.joinNode, .joinNode]
        },
        growth("growth", "three nodes become nine, and then three") { swarm, growth, random in
            swarm.nodes = 3
            swarm.shards = 3 + Int(random.below(4))
            swarm.faults += [.killDriver, .killLearner, .killInJoint, .isolateOutgoing, .changeAddress, .oldMap]
            swarm.calmMin = .milliseconds(1_000)
            swarm.calmMax = .milliseconds(5_000)
            (growth.spare, growth.peak, growth.replaceAfter) = (6, 9, .zero)
            growth.script = Array(repeating: .joinNode, count: 6) + Array(repeating: .leaveNode, count: 6)
            growth.scriptGap = .milliseconds(100 << random.below(5))
        },
        growth("hundred", "a hundred nodes with light load see twenty joins, leaves and deaths") {
            swarm,
            growth,
            random in
            swarm.lightenForHundred(&random)
            let changes: [FaultKind] = [.joinNode, .joinNode, .leaveNode, .leaveNode, .removeNode, .wipeNode]
            growth.spare = 20
            growth.script = (0..<20).map { _ in changes[Int(random.below(UInt64(changes.count)))] }
            growth.scriptGap = .milliseconds(400 << random.below(3))
            (growth.reportInterval, growth.learnerPatience) = (.milliseconds(1_000), .milliseconds(10_000))
            (growth.timing.answering, growth.timing.silence) = (.milliseconds(3_000), .milliseconds(4_000))
        },
        growth("rolling-upgrade", "nodes of 0.14.0 are replaced one by one, and then the cluster grows") {
            swarm,
            growth,
            random in
            swarm.nodes = [2, 3, 3, 3, 4, 5][Int(random.below(6))]
            swarm.calmMin = .milliseconds(1_000)
            swarm.calmMax = .milliseconds(5_000)
            growth.origin = .previousRelease
            // One step may go back, which takes two more.
            growth.script = Array(repeating: .upgradeNode, count: swarm.nodes + 2) + [.joinNode, .leaveNode]
        },
        Scenario("late-founder", "all workloads run while one founder has not come yet") { swarm, random in
            let bases = ["mix", "commits", "commands", "collections", "sqs", "tokens", "blocking-pops"]
            swarm = drawn(from: bases, &random) { $0.nodes >= 3 && !$0.faults.contains(where: \.costsNode) }
            swarm.hasLateFounder = true
        },
        Scenario("old-log", "disks begin with a release's logs and snapshots, under all kinds of fault") {
            swarm,
            random in
            swarm = drawn(from: ["mix"], &random) { !$0.hasRedis && !$0.faults.contains(where: \.costsNode) }
            swarm.hasOldLogs = true
            // Only the application can do without the history, and the snapshots were taken with default limits.
            (swarm.modelClients, swarm.hasListWorkers, swarm.hasSweeps) = (0, false, false)
            (swarm.waitersPerLock, swarm.holdsPerSession) = (Swarm().waitersPerLock, Swarm().holdsPerSession)
            swarm.queues.limits = QueueLimits()
            (swarm.chaos, swarm.calmMax) = (.milliseconds(6_000), .milliseconds(200 << random.below(3)))
        },
        growth("zones", "uneven zones are lost and come back, while nodes join, leave and change zones") {
            swarm,
            growth,
            random in
            // Each letter is a node's zone, and a dash is a node without one.
            let layouts = ["aabbcc", "aaabbc", "aaaabbc", "abbccc", "aaabb", "aaabcd", "aabb--"]
            growth.zones = layouts[Int(random.below(UInt64(layouts.count)))].map { Zone(String($0)) }
            (swarm.nodes, swarm.shards) = (growth.zones.count, 4 + Int(random.below(5)))
            growth.replicas = [[3], [3], [3], [3, 5]][Int(random.below(4))]
            swarm.faults = swarm.faults.filter { _ in random.chance(1, in: 4) }
            swarm.faults += [.loseZone, .changeZone, .joinNode, .leaveNode, .removeNode, .moveShard, .killDriver]
            (swarm.calmMin, swarm.calmMax) = (.milliseconds(1_000), .milliseconds(5_000))
            swarm.chaos = .milliseconds(20_000)
            (growth.spare, growth.script, growth.scriptGap) = (2, [.loseZone], .milliseconds(6_000))
        },
        Scenario("founding", "empty directories found one cluster, whatever network and DNS do") { swarm, random in
            let quorum = [1, 2, 2, 2, 3, 3, 4][Int(random.below(7))]
            swarm.bootstrapQuorum = quorum
            swarm.nodes = random.chance(2, in: 3) ? 2 * quorum - 1 : quorum + Int(random.below(UInt64(quorum)))
            swarm.faults = [.partition, .partition, .changeAddress, .kill, .powerCut]
            swarm.chaos = .milliseconds(5_000)
            swarm.calmMax = .milliseconds(50 << random.below(4))
            swarm.latencyMax = .milliseconds(20 << random.below(4))
        },
    ]

    static func growth(
        _ name: String,
        _ summary: String,
        _ tune: @escaping @Sendable (inout Swarm, inout GrowthSwarm, inout SeededRandom) -> Void
    ) -> Scenario {
        Scenario(name, summary) { swarm, random in
            // Here nodes are lost by faults that know which of them a shard can do without.
            swarm.faults.removeAll(where: \.costsNode)
            swarm.leaveMinorityDead = false
            swarm.patience = [1, 2, 8, 8][Int(random.below(4))]
            swarm.chaos = .milliseconds(10_000)
            swarm.clients = min(swarm.clients, 3)
            swarm.queues.clients = min(swarm.queues.clients, 2)
            swarm.cache.clients = min(swarm.cache.clients, 3)
            // A slower pace makes a seed cheaper, and leaves faults more time to hit a change.
            (swarm.heartbeat, swarm.longestTick) = (.milliseconds(100), .milliseconds(50))
            swarm.electionMin = .milliseconds(300)
            swarm.electionMax = .milliseconds(400 + 100 * random.below(3))
            swarm.thinkMax = max(swarm.thinkMax, .milliseconds(400))
            swarm.queues.thinkMax = max(swarm.queues.thinkMax, .milliseconds(400))
            swarm.cache.thinkMax = max(swarm.cache.thinkMax, .milliseconds(320))
            var growth = GrowthSwarm.mixed(&random)
            tune(&swarm, &growth, &random)
            swarm.growth = growth
        }
    }
}

extension Swarm {
    /// Slow heartbeats and long leases keep a run of this size cheap.
    fileprivate mutating func lightenForHundred(_ random: inout SeededRandom) {
        (nodes, shards, faults) = (100, 40, [.killDriver, .kill, .changeAddress])
        (calmMin, calmMax) = (.milliseconds(3_000), .milliseconds(10_000))
        (heartbeat, electionMin, electionMax) = (.milliseconds(400), .milliseconds(1_200), .milliseconds(2_000))
        (longestTick, turnInputs, codecEvery) = (.milliseconds(200), .max, 0)
        (clients, thinkMax, sessionTTL) = (2, .milliseconds(1_600), 8_000)
        (queues.clients, queues.thinkMax) = (min(queues.clients, 1), .milliseconds(1_600))
        // Every node then has a requestor for every shard, which costs more than all the rest.
        (cache.clients, cache.thinkMax) = (random.chance(1, in: 8) ? 2 : 0, .milliseconds(800))
        (cache.lease, cache.keeper, cache.renewal) = (
            .milliseconds(12_000), .milliseconds(12_000), .milliseconds(3_000)
        )
        cache.setKeeper(clockSpread: clockSpread)
    }
}
