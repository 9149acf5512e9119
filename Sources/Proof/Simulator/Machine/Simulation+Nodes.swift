// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineCacheCore
import SynclineEngine
import SynclinePrimitives
import SynclineReplica
import SynclineSimFiles
import SynclineStorage
import SynclineTelemetry

/// Processes start, die, stop and go on.
extension Simulation {
    func start(_ node: SimNode) {
        invariant(node.condition == .down, "a node that runs is started")
        let process = SimProcess(of: node, in: self)
        node.process = process
        node.incarnation += 1
        node.condition = .running
        node.records = node.disk.durable.map(\.replica)
        trace.note(1, UInt64(node.index), now.nanoseconds)
        note(node.index, "starts")
        do { try process.start() } catch { if process.isAlive { return refuseStart(of: process, error) } }
        guard process.isAlive else { return bury(process) }
        node.acceptsLoss = false
        supervise(process)
        application?.watchLocks(at: process)
        for other in nodes where other !== node && other.isUp { requestConnection(node.index, other.index) }
    }

    /// Only damage keeps a node out for good. A start that a full or failing disk has stopped is tried again.
    private func refuseStart(of process: SimProcess, _ error: any Error) {
        let node = process.node
        note(node.index, "refuses to start: \(error)")
        kill(node)
        if process.hasHadDiskError || node.isDiskFull { return scheduleRestart(node) }
        violations.expect(node.isDamaged, .durability, "node \(node.index) cannot start from a sound disk: \(error)")
        probes.hit(.damageDetected)
        node.condition = .lost
    }

    func restart(_ node: SimNode) {
        guard node.condition == .down, !node.staysDead, !nemesis.isFrozen else { return }
        start(node)
    }

    /// Does what the program around an engine, or its operator, does when the engine asks to end.
    private func supervise(_ process: SimProcess) {
        guard let context = process.engine?.context else { return }
        after(.milliseconds(100)) { [unowned self] in supervise(process) }
        let node = process.node
        guard node.condition == .running else { return }
        node.hasForgotten = context.directory.hasForgotten
        process.redis?.checkFences()
        changeAccess(at: process)
        if context.departure.isRemoved {
            end(node)
        } else if let refusal = context.departure.refusal ?? process.refusal {
            violations.expect(node.diskGeneration > 0, .identity, "node \(node.index) is turned away: \(refusal)")
            probes.hit(.olderDirectoryRefused)
            node.acceptsLoss = true
            node.hasForgotten = true
            killForAWhile(node)
        } else if context.departure.isDrained, !process.isDone {
            finishLeaving(process)
        }
    }

    /// Half of the nodes do not get to give their lease back, so the map has to wait for its end.
    private func finishLeaving(_ process: SimProcess) {
        note(process.node.index, "holds nothing any more")
        process.isDone = true
        process.accept(client: 0, timeout: swarm.requestTimeout) { [unowned self] connection in
            losesLines(process)
            if let member = connection.port.cache.lease.retire(), random.chance(1, in: 2) {
                connection.port.submit(.cache(.leave(member)), to: .system, timeout: nil) { _ in }
            }
            connection.port.upkeep?.membership.isDone = true
        }
    }

    /// The node has learned that it was removed, and it never starts again.
    private func end(_ node: SimNode) {
        probes.hit(.nodeEnded)
        note(node.index, "learns that it was removed")
        kill(node)
        node.condition = .gone
        present.removeAll { $0 == node.index }
    }

    // MARK: Dying

    /// Ends the node's process at once. Nobody starts it again.
    func kill(_ node: SimNode, by accident: SimProcess.Accident = .kill) {
        guard let process = node.process else { return }
        process.death = accident
        trace.note(2, UInt64(node.index), now.nanoseconds)
        note(node.index, "dies: \(accident)")
        losesLines(process)
        if let metrics = process.engine?.context.metrics {
            if metrics.raft.snapshotsInstalled.value > 0 { probes.hit(.snapshotInstalled) }
            if metrics.queues.blockReads.value > 0 { probes.hit(.bodyReadFromDisk) }
        }
        node.process = nil
        node.condition = .down
        node.incarnation += 1
        node.diedAt = now
        node.clockStoppedAt = nil
        node.tripwire = nil
        for host in node.hosted { node.host(nil, shard: host.shard) }
        process.dismantle()
        node.disk.files.closeAll()
        if case .powerCut(let tear) = accident { cutPower(of: node, tear) }
        for other in nodes where other !== node { breakConnection(node.index, other.index) }
        loseOperations(on: node)
        loseCacheCalls(on: node)
    }

    /// A process has died within one of its own events.
    func bury(_ process: SimProcess) {
        guard process.node.process === process, let accident = process.death else { return }
        kill(process.node, by: accident)
        scheduleRestart(process.node)
    }

    private func cutPower(of node: SimNode, _ tear: Tear) {
        node.disk = node.disk.afterPowerCut(tear, &diskRandom)
        let synced = node.disk.end?.sequence
        node.disk.readOn()
        if node.disk.end?.sequence != synced { probes.hit(.unsyncedRecordSurvived) }
        node.boots &+= 1
        // A machine that starts again has a clock with another origin.
        let origin = Instant(nanoseconds: 1_000_000 + random.below(1_000_000_000))
        node.clock = SimClock(permille: node.clock.permille, origin: origin, at: now)
    }

    // MARK: Stopping

    func pause(_ node: SimNode) {
        guard node.condition == .running else { return }
        note(node.index, "is stopped")
        node.condition = .paused
        for other in nodes where other !== node { scheduleIdleCheck(network.pair(node.index, other.index)) }
    }

    func resume(_ node: SimNode) {
        guard node.condition == .paused, let process = node.process else { return }
        trace.note(3, UInt64(node.index), now.nanoseconds)
        note(node.index, "goes on")
        node.condition = .running
        if let stop = node.clockStoppedAt.take() {
            node.clock.goOn(from: stop, at: now)
            process.pausesBeforeResume = process.engine?.context.pauses.load(ordering: .relaxed)
        }
        // Any of the threads may be the first to run.
        let first = Int(random.below(UInt64(process.threads.count)))
        for thread in process.threads[first...] + process.threads[..<first] { thread.resume() }
    }
}
