// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore

/// The scenarios with faults that only long operation brings out.
extension Scenario {
    static let lasting: [Scenario] = [
        Scenario("copied-disks", "copies of a member's directory are booted again and again") { swarm, _ in
            swarm.copiesDisks = true
        },
        steady("forgotten-log", "nodes come back with empty disks while others are away") { swarm, _ in
            swarm.faults = [.forgetLog, .forgetLog, .killLeader, .isolateNode, .isolateLeader]
            (swarm.calmMax, swarm.thinkMax) = (.milliseconds(800), .milliseconds(100))
        },
        growth("halted-copies", "copies halt and are replaced while leaders die") { swarm, growth, random in
            swarm.nodes = 3 + Int(random.below(3))
            growth.replicas = [3]
            swarm.faults = [.haltReplica, .haltReplica, .killLeader, .connectionReset, .transferLeadership, .moveShard]
            swarm.calmMax = .milliseconds(400 << random.below(3))
        },
        steady("time", "cluster time goes on through new leaders, outages and one wrong wall clock") { swarm, random in
            swarm.faults = [.transferLeadership, .killLeader, .clusterPowerCut, .isolateLeader]
            if random.chance(1, in: 2) { swarm.faults.append(.wrongWallClock) }
            swarm.checksTime = true
            // Most shards are idle most of the time.
            swarm.thinkMax = .milliseconds(200 << random.below(6))
            (swarm.queues.thinkMax, swarm.cache.thinkMax) = (swarm.thinkMax, swarm.thinkMax)
        },
        steady("hand-overs", "sessions that nobody renews end although their shards are handed around") { swarm, _ in
            (swarm.faults, swarm.checksHandOvers) = ([.transferLeadership], true)
            (swarm.shards, swarm.sessionTTL, swarm.workload.abandon) = (1, 4_000, 10)
            swarm.calmMax = .milliseconds(2_000)
        },
        steady("one-link", "one link is down for long, and the nodes that reach everybody lead") { swarm, _ in
            swarm.faults = [.oneLink]
            swarm.cache.crowd()
        },
        steady("failing-disk", "a node whose disk stays slow gives its shards away") { swarm, _ in
            swarm.faults = [.failingDisk]
        },
        steady("narrow-links", "one node's links carry less than its load, and the others serve") { swarm, _ in
            swarm.nodes = 3
            swarm.faults = []
            swarm.patience = 8
            swarm.chaos = .milliseconds(1_000)
            swarm.hasApplication = true
            swarm.lastingFaults = [.narrowLinks]
            swarm.settling = .milliseconds(12_000)
        },
        steady("application", "pipelines, LOCK.TAKE, lanes and the log's length, in calm or with new leaders") {
            swarm,
            random in
            swarm.faults = random.chance(1, in: 2) ? [] : [.loss, .connectionReset, .transferLeadership, .killLeader]
            swarm.calmMax = .milliseconds(300)
            swarm.hasApplication = true
            swarm.isApplicationStrict = true
            swarm.ioThreads = Int(random.below(3))
            swarm.maxUncommittedBytes = Swarm().maxUncommittedBytes
            swarm.snapshotLogBytes = Swarm().snapshotLogBytes
            // Only short segments bring the log to its bound.
            swarm.segmentBytes = 8 << 10
            swarm.makeSlowDisksBearable()
        },
        steady("blocking-pops", "workers wait for jobs in lists, give up and go, in calm or while nodes die") {
            swarm,
            random in
            swarm.faults =
                random.chance(1, in: 2)
                ? [] : [.loss, .connectionReset, .transferLeadership, .kill, .pause, .slowDisks]
            swarm.hasListWorkers = true
            swarm.clients = 1
            swarm.queues.clients = 0
            swarm.cache.clients = 0
            swarm.cache.limitBytes = max(swarm.cache.limitBytes, 2 << 10)
            swarm.ioThreads = Int(random.below(3))
            swarm.maxUncommittedBytes = Swarm().maxUncommittedBytes
        },
        steady("commands", "clients with a model send all of Redis' commands, in calm or under short faults") {
            $0.sendAllCommands(&$1)
        },
        steady("groups-and-events", "the same, beside a consumer group and subscribers of keyspace events") {
            swarm,
            random in
            swarm.sendAllCommands(&random)
            swarm.hasGroupsAndEvents = true
        },
        steady("event-hand-overs", "subscribers miss nothing and stay while the shards are handed around") {
            swarm,
            random in
            swarm.sendAllCommands(&random)
            (swarm.faults, swarm.hasGroupsAndEvents) = ([.transferLeadership], true)
        },
        steady("turns", "blocked clients and pipelined publishes keep their order") { swarm, random in
            swarm.sendAllCommands(&random)
            swarm.modelThinkMax = .milliseconds(40)
            swarm.faults = random.chance(1, in: 2) ? [] : [.loss, .connectionReset, .transferLeadership, .killLeader]
            swarm.chaos = .milliseconds(8_000)
            swarm.hasTurns = true
        },
        steady("commands-in-pieces", "the commands, and transactions go in tiny pieces") { swarm, random in
            swarm.sendAllCommands(&random)
            swarm.useTinyPieces(&random)
        },
        steady("dead-waits", "nodes die while receives with long leases wait at them") { swarm, _ in
            (swarm.faults, swarm.checksDeadWaits) = ([.kill], true)
            (swarm.calmMin, swarm.calmMax) = (.milliseconds(3_000), .milliseconds(7_000))
            (swarm.clients, swarm.queues.clients) = (1, 4)
            (swarm.queues.workload.waits, swarm.queues.workload.withConsumer) = (100, 0)
            swarm.queues.workload.publish = 10
            for queue in swarm.queues.settings.indices { swarm.queues.settings[queue].leaseMilliseconds = 8_000 }
        },
    ]

    /// Clocks and links are as good as real ones, so that the checkers can hold the cluster to times.
    static func steady(
        _ name: String,
        _ summary: String,
        _ tune: @escaping @Sendable (inout Swarm, inout SeededRandom) -> Void
    ) -> Scenario {
        Scenario(name, summary) { swarm, random in
            (swarm.nodes, swarm.clockSpread) = (max(3, swarm.nodes), 1)
            swarm.hasUnequalSettings = false
            (swarm.latencyMax, swarm.leaveMinorityDead) = (min(swarm.latencyMax, .milliseconds(2)), false)
            tune(&swarm, &random)
        }
    }
}

extension Swarm {
    fileprivate mutating func sendAllCommands(_ random: inout SeededRandom) {
        let short: [FaultKind] = [
            .connectionReset, .transferLeadership, .kill, .pause, .slowLinks, .slowDisk, .delay, .duplication,
        ]
        faults = random.chance(1, in: 3) ? [] : short.filter { _ in random.chance(1, in: 2) }
        faultMax = .milliseconds(1_500)
        if !faults.isEmpty { chaos = .milliseconds(15_000) }
        calmMax = .milliseconds(1_000)
        modelClients = faults.isEmpty ? 1 : 2
        modelThinkMax = .milliseconds(10)
        clients = 1
        queues.clients = 0
        cache.clients = 0
        ioThreads = Int(random.below(3))
    }
}
