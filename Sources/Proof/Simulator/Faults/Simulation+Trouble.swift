// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineEngine
import SynclinePrimitives
import SynclineReplica
import SynclineSimFiles

/// Machines, links and a Redis that work badly for a while.
extension Simulation {
    /// The slowest sync of a disk that counts as healthy.
    static let bearableSync = Interval.milliseconds(400)

    func inflictTrouble(_ kind: FaultKind) -> Bool {
        let node = nemesis.random.chance(1, in: 2) ? anyLeader() : anyNode()
        switch kind {
        case .slowDisk: node.syncDelay = nemesis.random.interval(from: .milliseconds(20), to: .milliseconds(2_000))
        case .slowDisks:
            let delay = nemesis.random.interval(from: .milliseconds(100), to: Self.bearableSync)
            for node in nodes { node.syncDelay = delay }
        case .fullDisk:
            node.isDiskFull = true
            node.disk.files.fill(leaving: Int(nemesis.random.below(3)) * 4_096)
        case .fullMemory: node.isMemoryFull = true
        case .slowLinks: node.linkDelay = nemesis.random.interval(from: .milliseconds(100), to: .milliseconds(1_500))
        case .narrowLinks: node.bandwidth = swarm.heartbeatBandwidth + (2 << 10) << Int(nemesis.random.below(5))
        case .drain: node.process?.engine?.context.setDrained(true)
        case .redisCutOff: node.isCutOffFromRedis = true
        case .redisDown: redis.isDown = true
        case .clocksBehind:
            // A cluster that has never known the right date cannot tell that its clocks are behind.
            guard nodes.allSatisfy({ $0.wallError == 0 }), checkers.witnesses.allSatisfy({ !$0.state.calendar.isEmpty })
            else { return false }
            rebootAll(wallError: -30 * 86_400_000)
        default: return false
        }
        begin(ActiveFault(kind: kind, node: node.index))
        return true
    }

    func endTrouble(_ kind: FaultKind, at node: SimNode) {
        switch kind {
        case .pause, .pauseLeader, .hostPause: resume(node)
        case .slowDisk, .failingDisk: node.syncDelay = .zero
        case .slowDisks: for node in nodes { node.syncDelay = .zero }
        case .fullDisk:
            node.isDiskFull = false
            node.disk.files.fill(leaving: nil)
        case .fullMemory: node.isMemoryFull = false
        case .slowLinks: node.linkDelay = .zero
        case .narrowLinks: node.bandwidth = nil
        case .drain: node.process?.engine?.context.setDrained(false)
        case .redisCutOff: node.isCutOffFromRedis = false
        case .redisDown: redis.isDown = false
        case .clocksBehind: rebootAll(wallError: 0)
        case .oldMap:
            node.failsToStoreMap = false
            if node.isUp { killForAWhile(node) }
        default: break
        }
    }

    private func rebootAll(wallError: Int64) {
        for node in nodes {
            kill(node, by: .powerCut(drawTear()))
            node.wallError = wallError
            queue.schedule(.restart(node: node.index), at: now + .milliseconds(100))
        }
    }

    /// What clients were told of the dropped keys is void, but no node may keep a value that another has seen gone.
    func dropKeysOfRedis(all: Bool) -> Bool {
        let dropped = redis.entries.map(\.key).filter { _ in all || nemesis.random.chance(1, in: 2) }
        redis.entries.removeAll { dropped.contains($0.key) }
        redis.dropped += dropped
        for (number, key) in checkers.cache.keys.enumerated() where dropped.contains(key.key) {
            checkers.cache.losesOwner(of: number)
        }
        if all {
            redis.fences.removeAll()
            redis.losses += 1
        }
        return all || !dropped.isEmpty
    }

    func inflictPause(_ kind: FaultKind, on node: SimNode) -> Bool {
        guard node.condition == .running else { return false }
        pause(node)
        if kind == .hostPause { node.clockStoppedAt = now }
        begin(ActiveFault(kind: kind, node: node.index))
        return true
    }

    /// The node's first loop has a new lease, of which the others have not heard yet.
    func springPause(of node: SimNode) {
        guard exchange(&nemesis.awaitsLease, with: false), phase == .chaos, now >= nemesis.quietUntil else { return }
        queue.schedule(.deferred { [unowned self] in _ = inflictPause(.hostPause, on: node) }, at: eventTime)
    }

    func handOver(_ shard: Int, from leader: SimNode) { leader.process?.step(.transferLeadership(to: nil), in: shard) }
}
