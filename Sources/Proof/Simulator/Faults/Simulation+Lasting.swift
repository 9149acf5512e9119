// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica

/// Faults that an election does not end.
extension Simulation {
    func inflictLasting(_ kind: FaultKind) -> Bool {
        let node = anyLeader()
        switch kind {
        case .forgetLog:
            // What only two lost disks had is lost in any system.
            guard node.isUp, !nodes.contains(where: \.hasForgotten), hasFinalLevel else { return false }
            node.admission = committedMap
            kill(node)
            probes.hit(.logForgotten)
            node.disk = SimDisk(shards: swarm.shards)
            node.diskGeneration += 1
            node.acceptsLoss = true
            node.hasForgotten = true
            // Replacing a disk takes longer than a leader that is cut off goes on.
            node.staysDead = true
            let restart = { [unowned self] in
                node.staysDead = false
                self.restart(node)
            }
            queue.schedule(.deferred(restart), at: now + swarm.electionMax * (swarm.patience + 2))
        case .haltReplica: return haltReplica(on: nemesis.random.chance(1, in: 2) ? node : anyNode())
        case .wrongWallClock:
            guard nodes.count > 2, !nodes.contains(where: { $0.wallError != 0 }) else { return false }
            anyNode().wallError = [-3_600_000, -5_000, 5_000, 3_600_000][Int(nemesis.random.below(4))]
        case .oneLink:
            let other = (node.index + 1 + Int(nemesis.random.below(UInt64(nodes.count - 1)))) % nodes.count
            let both = [(from: node.index, to: other), (from: other, to: node.index)]
            let cuts = Array(both.suffix(1 + Int(nemesis.random.below(2))))
            for (from, to) in cuts { cutLink(from: from, to: to, holding: false) }
            begin(ActiveFault(kind: kind, cuts: cuts), lasting: .milliseconds(8_000))
            expectHandOver(from: [node.index, other], within: .milliseconds(5_000))
            nemesis.quietUntil = now + .milliseconds(12_000)
        case .failingDisk:
            node.syncDelay = nemesis.random.interval(from: .milliseconds(400), to: .milliseconds(2_000))
            begin(ActiveFault(kind: kind, node: node.index), lasting: .milliseconds(16_000))
            expectHandOver(from: [node.index], within: .milliseconds(15_000))
            nemesis.quietUntil = now + swarm.chaos
        default: return false
        }
        return true
    }

    /// A shard that has no majority without the replica needs an operator.
    private func haltReplica(on node: SimNode) -> Bool {
        let shard = Int(nemesis.random.below(UInt64(swarm.shards)))
        let copies = nodes.compactMap { $0.replicas[shard]?.replica }
        guard node.isUp, let host = node.replicas[shard], copies.contains(where: \.isReadyLeader),
            nodes.allSatisfy({ $0.map?.isFormed != false }),
            copies.allSatisfy({ $0.halted == nil && $0.raft.membership.voters.count > 2 && !$0.raft.membership.isJoint }
            )
        else { return false }
        probes.hit(.copyHalted)
        checkers.memberships[shard].broken.append(ReplicaID(node.id, host.replica.configuration.raft.number))
        node.process?.step(.bodiesDamaged("the disk is bad"), in: shard)
        return true
    }

}
