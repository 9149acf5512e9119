// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The check that a cluster serves while trouble lasts. A majority is healthy and connected, and the other faults stay.
/// Within `bound`, all requests at a node that reaches everybody must then have succeeded for `streak`.
struct ServiceCheck {
    static let streak = Interval.milliseconds(6_000)
    static let bound = Interval.milliseconds(40_000)

    let began: WorldTime
    /// The node that is asked, or nil if there is no such majority.
    let node: SimNode?
    /// The times at which the open requests were made.
    var open: [WorldTime] = []
    var lastFailure: (asked: WorldTime, text: String)
}

extension Simulation {
    /// Is due often after the random faults. Returns true when the check is over.
    func checkService() -> Bool {
        guard let application else { return true }
        guard let check = serviceCheck else {
            if faultScript.steps.isEmpty, now >= nemesis.quietUntil || !isWitnessed { beginServiceCheck() }
            return false
        }
        guard let process = check.node?.process else { return true }
        if (check.open.first ?? now).since(check.lastFailure.asked) >= ServiceCheck.streak {
            probes.hit(.servedInTrouble)
            return true
        }
        violations.expect(
            now.since(check.began) < ServiceCheck.bound,
            .service,
            "node \(process.node.index) reaches a healthy majority and still fails: \(check.lastFailure.text)"
        )
        guard check.open.count < 4 else { return false }
        serviceCheck?.open.append(now)
        application.request(at: process) { [unowned self, asked = now] failure in
            serviceCheck?.open.removeAll { $0 == asked }
            if let failure { noteFailure(failure, asked: asked) }
        }
        return false
    }

    func noteFailure(_ failure: String, asked: WorldTime) {
        guard asked > serviceCheck?.lastFailure.asked ?? .zero else { return }
        noteWorld("a request of \(asked) fails: \(failure)")
        serviceCheck?.lastFailure = (asked, failure)
    }

    func beginServiceCheck() {
        endAllFaults()
        for node in nodes { restart(node) }
        nemesis.quietUntil = WorldTime(nanoseconds: .max)
        nemesis.isFrozen = true
        let kinds = swarm.lastingFaults + (swarm.hasRedis ? [.redisCutOff] : [])
        // The replicas of another history are replaced first.
        for _ in 0..<(isWitnessed && !kinds.isEmpty ? 1 + nemesis.random.below(UInt64(min(3, kinds.count))) : 0) {
            _ = draw(kinds).map(strike)
        }
        // A cluster that can commit has to be able to elect too.
        if isWitnessed, nemesis.random.chance(1, in: 2), case let leader = anyLeader(), leader.condition == .running {
            kill(leader)
            start(leader)
        }
        let node = draw(nodes.filter(mustServe))
        noteWorld("the faults stay, and \(node?.name ?? "no node") must serve")
        serviceCheck = ServiceCheck(
            began: now,
            node: node,
            lastFailure: (now + swarm.settling, "a request has no answer")
        )
    }

    private func mustServe(_ node: SimNode) -> Bool {
        let bearable = swarm.hasWideWindows ? Self.bearableSync : .zero
        let healthy = nodes.filter {
            $0.condition == .running && $0.syncDelay <= bearable && $0.linkDelay == .zero && $0.bandwidth == nil
                && !$0.isDiskFull && !$0.isMemoryFull && !$0.isCutOffFromRedis && !$0.hasForgotten && !$0.isDamaged
        }
        func reaches(_ one: SimNode, _ other: SimNode) -> Bool {
            !network.isCut(from: one.index, to: other.index) && !network.isCut(from: other.index, to: one.index)
        }
        // A node that nobody reaches is as good as dead.
        let others = nodes.filter { other in
            other.condition == .running && nodes.contains { $0 !== other && reaches($0, other) }
        }
        return healthy.contains { $0 === node } && others.allSatisfy { reaches(node, $0) }
            && healthy.count { reaches(node, $0) } > nodes.count / 2
    }
}
