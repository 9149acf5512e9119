// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineEngine
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica

/// The scenarios whose only faults are those of a `FaultScript`.
extension Scenario {
    static let scripted: [Scenario] = [
        transactions("commits-snapshot", "a node misses commits, gets a snapshot and starts from it") {
            swarm,
            transactions,
            _ in
            swarm.follow(FaultScript.catchUpBySnapshot)
            swarm.snapshotLogBytes = 2048
            swarm.compactionTailEntries = 0
            transactions.ambushGap = .zero
        },
        steady("narrow-leader", "a leader behind narrow links counts as hindered, and the others serve") { swarm, _ in
            swarm.follow(FaultScript.narrowLeader)
            swarm.loadNarrowLinks()
            swarm.shards = 1
        },
        steady("narrow-home", "a leader behind narrow links costs the others their leases, and they serve") {
            swarm,
            _ in
            swarm.follow(FaultScript.narrowHome)
            swarm.loadNarrowLinks()
            swarm.shards = 2
        },
        steady("lost-transfer", "the nodes die when a dead letter is in both shards") { swarm, random in
            swarm.follow(FaultScript.loseAnswerToTransfer)
            swarm.sendDeadLettersApart(&random)
        },
        growth("zone-outage", "a zone stays away until it holds nothing, and returns") { swarm, growth, _ in
            swarm.follow(FaultScript.zoneOutage)
            growth.zones = "aabbcc".map { Zone(String($0)) }
            growth.replaceAfter = .milliseconds(2_000)
            swarm.nodes = growth.zones.count
        },
        growth("downgrade", "a node goes back to the older program while a peer's loop is busy") { swarm, growth, _ in
            swarm.follow(FaultScript.downgradeBesideBusyLoop)
            growth.origin = .previousRelease
            (swarm.nodes, swarm.shards, swarm.loops, swarm.hasUnequalSettings) = (3, 2, 2, false)
        },
    ]
}

extension Swarm {
    fileprivate mutating func follow(_ script: @escaping @Sendable () -> FaultScript) {
        makeFaultScript = script
        faults = []
        chaos = .milliseconds(1_000)
    }

    /// Whatever else is drawn, a leader has more to send than the narrowest links of the mix carry.
    fileprivate mutating func loadNarrowLinks() {
        nodes = 3
        patience = 8
        hasApplication = true
        lastingFaults = []
        heartbeat = Swarm().heartbeat
        electionMin = Swarm().electionMin
        electionMax = Swarm().electionMax
        queues.clients = 3
        queues.thinkMax = .milliseconds(120)
    }
}

extension FaultScript {
    fileprivate static func catchUpBySnapshot() -> FaultScript {
        var ends: [LogIndex] = []
        var missed: Int?
        return FaultScript(steps: [
            .reach(.commitDecided),
            .act { world in
                ends = world.nodes[0].replicas.map { $0?.replica.raft.lastIndex ?? .zero }
                world.kill(world.nodes[0])
            },
            .wait(until: "node 0 has a snapshot to catch up with") { world in
                missed = ends.indices.first { shard in
                    world.nodes.dropFirst().allSatisfy {
                        $0.replicas[shard]?.replica.raft.firstIndex ?? .zero > ends[shard].next
                    }
                }
                return missed != nil
            },
            .act { $0.start($0.nodes[0]) },
            .wait(until: "node 0 has that snapshot on its disk") { world in
                missed.map { world.nodes[0].disk.durable[$0].snapshot > ends[$0] } == true
            },
            .act { $0.killForAWhile($0.nodes[0]) },
            .reach(.snapshotInstalled),
            .reach(.recoveredFromSnapshot),
        ])
    }

    /// A follower's loop says that its disk is full, when the leader has become a program that cannot read that.
    fileprivate static func downgradeBesideBusyLoop() -> FaultScript {
        var leader = 0
        var since = WorldTime.zero
        func loop(_ world: Simulation) -> ShardLoop? { world.nodes[1 - leader].process?.engine?.context.loops[1] }
        return FaultScript(steps: [
            .act { world in
                world.kill(world.nodes[2])
                for node in world.nodes.prefix(2) { world.replaceProgram(of: node, by: PeerVersion.newest) }
            },
            .wait(until: "an upgraded node leads shard 1") { world in
                guard let found = world.nodes.first(where: { $0.leads(1) }) else { return false }
                (leader, since) = (found.index, world.now)
                loop(world)?.post(.step(ShardID(1), .storageShort(.space)))
                world.nodes[1 - leader].process?.loops[1].thread.keepBusy(until: since + .milliseconds(3_000))
                return true
            },
            .wait(until: "it has sent heartbeats") { $0.now >= since + .milliseconds(250) },
            .act { $0.replaceProgram(of: $0.nodes[leader], by: PeerVersion.previous) },
            .wait(until: "the loop has answered") { $0.now >= since + .milliseconds(4_000) },
            .act { world in
                loop(world)?.post(.step(ShardID(1), .storageShort(nil)))
                for node in [world.nodes[leader], world.nodes[2]] {
                    world.replaceProgram(of: node, by: PeerVersion.newest)
                }
            },
            .wait(until: "all nodes are up") { $0.nodes.prefix(3).allSatisfy(\.isUp) },
        ])
    }

    fileprivate static func narrowLeader() -> FaultScript {
        FaultScript(
            steps: [.reach(.orderReceived), .act { $0.narrowLinks(of: $0.anyLeader()) }, .reach(.nodeHindered)]
                + serveBesideNarrowLinks
        )
    }

    /// The others are suspected when the leader's links are congested, and before it can have found that out.
    fileprivate static func narrowHome() -> FaultScript {
        var congested = WorldTime.zero
        return FaultScript(
            steps: [
                .reach(.orderReceived),
                // The system shard also moves to a node without a lease, so it must be the other.
                .wait(until: "the leader of shard 1 has narrow links") { world in
                    congested = world.now + .milliseconds(2_000)
                    return world.nodes.first { $0.leads(1) }.map(world.narrowLinks) != nil
                },
                .wait(until: "they are congested") { $0.now >= congested },
                .act { for node in $0.nodes where node.bandwidth == nil { node.process?.haveSuspected() } },
            ] + serveBesideNarrowLinks
        )
    }

    private static var serveBesideNarrowLinks: [Step] {
        [
            .act { $0.beginServiceCheck() },
            .reach(.servedInTrouble),
            .act { for node in $0.nodes { node.bandwidth = nil } },
        ]
    }

    fileprivate static func loseAnswerToTransfer() -> FaultScript {
        var stored: UInt64 = 0
        return FaultScript(steps: [
            // A node that leads both shards may have logged the answer already, and then the next letter is hit.
            .wait(until: "a transfer is repeated") { world in
                if exchange(&stored, with: world.probes[.deadLetterTransferred]) != stored {
                    for node in world.nodes { world.killForAWhile(node) }
                }
                return world.probes[.transferRepeated] > 0
            }
        ])
    }

    fileprivate static func zoneOutage() -> FaultScript {
        FaultScript(steps: [
            .wait(until: "the shards are spread over the zones") { world in
                world.committedMap.map { $0.nodes.allSatisfy { $0.zone != nil } && world.isPlanned($0) } == true
            },
            .act { for node in $0.nodes.suffix(2) { $0.kill(node) } },
            .wait(until: "the lost zone is down and holds nothing") { world in
                guard let map = world.committedMap else { return false }
                return world.nodes.suffix(2).allSatisfy { map.node($0.id)?.state == .down && map.holdsNothing($0.id) }
            },
            .act { for node in $0.nodes.suffix(2) { $0.start(node) } },
            .reach(.zoneAwaited),
            .reach(.zoneReturned),
            .reach(.shardSpread),
        ])
    }
}

extension Simulation {
    fileprivate func narrowLinks(of node: SimNode) { node.bandwidth = swarm.heartbeatBandwidth + (2 << 10) }
}

extension SimProcess {
    fileprivate func haveSuspected() {
        guard let member = keeper?.member else { return }
        engine?.context.loops[0].post(
            .perform { _ = $0.submit(.cache(.suspect(member)), to: .system, timeout: nil) { _ in } }
        )
    }
}
