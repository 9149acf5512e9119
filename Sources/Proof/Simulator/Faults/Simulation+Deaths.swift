// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineSimFiles

/// Faults that end processes or harm disks. What a majority has synced always stays intact: whatever is lost beyond
/// that would be lost in any system, and what is lost although it stays intact is a bug.
extension Simulation {
    func inflictDeath(_ kind: FaultKind) -> Bool {
        let running = nodes.filter(\.isUp)
        guard let node = kind == .killLeader ? anyLeader() : draw(running), node.isUp else { return false }
        switch kind {
        case .clusterPowerCut: for node in running { crash(node, by: .powerCut(drawTear())) }
        case .powerCut: crash(node, by: .powerCut(nemesis.random.chance(1, in: 2) ? .prefix : .everything))
        case .tornWrite: crash(node, by: .powerCut(drawTear()))
        case .diskError: node.tripwire = (nemesis.random.below(30), .diskError)
        case .kill: crash(node, by: .kill)
        default: killForAWhile(node)
        }
        return true
    }

    func drawTear() -> Tear { draw(Tear.allCases) ?? .everything }

    /// The process dies within one of its next file calls, or soon if it makes too few. Some die again as they recover.
    private func crash(_ node: SimNode, by accident: SimProcess.Accident, within calls: UInt64 = 6) {
        node.tripwire = (nemesis.random.below(calls), accident)
        after(.milliseconds(50)) { [unowned self, incarnation = node.incarnation] in
            guard phase == .chaos, !nemesis.isFrozen else { return }
            if node.incarnation == incarnation {
                kill(node, by: accident)
                scheduleRestart(node)
            }
            guard !node.isUp, !swarm.checksDeadWaits, nemesis.random.chance(1, in: 4) else { return }
            node.tripwire = (nemesis.random.below(50), .powerCut(drawTear()))
        }
    }

    /// The node has begun a snapshot, which faults at random times would seldom meet.
    func springCrash(of node: SimNode) {
        guard phase == .chaos, now >= nemesis.quietUntil, nemesis.random.chance(1, in: 60) else { return }
        if swarm.faults.contains(.diskError), nemesis.random.chance(1, in: 2) {
            node.tripwire = (nemesis.random.below(8), .diskError)
        } else if swarm.faults.contains(.powerCut) {
            crash(node, by: .powerCut(drawTear()), within: 24)
        }
    }

    func killForAWhile(_ node: SimNode) {
        kill(node)
        scheduleRestart(node)
    }

    func scheduleRestart(_ node: SimNode) {
        let wait = nemesis.random.interval(from: .milliseconds(20), to: .milliseconds(2_500))
        queue.schedule(.restart(node: node.index), at: now + wait)
    }

}
