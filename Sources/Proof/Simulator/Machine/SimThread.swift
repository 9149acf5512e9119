// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclinePrimitives
import SynclineStorage

/// A thread of a simulated process. Its work runs in events of the world, one at a time, hence unchecked.
final class SimThread: TimedWorkQueue, @unchecked Sendable {
    enum Role {
        /// An event loop, whose time moves on within an event when it reads the clock or syncs.
        case loop
        /// The thread of the log or the journal, each of whose jobs first waits as long as a sync takes.
        case writer
        case helper
    }

    /// The source of the inputs that come from the node itself. Peers have the numbers from 0 on.
    static let ownSource = -1

    let process: SimProcess
    private let role: Role
    /// What has come from sockets and timers. The inputs of one source keep their order.
    private var inputs = CircularBuffer<(source: Int, body: () -> Void)>()
    private var tasks = CircularBuffer<() -> Void>()
    private var isAwake = false
    private(set) var busyUntil = WorldTime.zero
    /// The time of the present job's syncs, which only this thread's clock shows, and its part before the job.
    private var syncTime = Interval.zero
    private var waited = Interval.zero
    private var lastReading = Instant.zero

    private var world: Simulation { process.world }

    init(_ role: Role, of process: SimProcess) {
        self.role = role
        self.process = process
    }

    func post(source: Int = ownSource, _ body: @escaping () -> Void) {
        guard process.isAlive else { return }
        inputs.append((source, body))
        wake()
    }

    func submit(_ work: @escaping @Sendable () -> Void) {
        guard process.isAlive else { return }
        tasks.append(work)
        wake()
    }

    func submit(after delay: Interval, _ work: @escaping @Sendable () -> Void) {
        guard delay > .zero else { return submit(work) }
        if process.isAlive { world.after(delay) { self.submit(work) } }
    }

    private func wake() {
        guard !isAwake, !inputs.isEmpty || !tasks.isEmpty, process.node.condition == .running else { return }
        isAwake = true
        let start: WorldTime
        switch role {
        case .loop: start = max(busyUntil, world.eventTime + world.swarm.turnDelay)
        case .helper: start = max(busyUntil, world.now + world.drawHelperDelay())
        case .writer:
            waited = world.drawSyncTime(of: process.node)
            start = max(busyUntil, world.now) + waited
        }
        world.queue.schedule(.run(self), at: start)
    }

    func run() {
        guard process.isAlive, process.node.condition == .running else { return isAwake = false }
        if world.now >= busyUntil {
            enter {
                for _ in 0..<min(inputs.count, world.swarm.turnInputs) where process.isAlive {
                    inputs.removeFirst().body()
                }
                for _ in 0..<(role == .loop ? 64 : 1) {
                    guard process.isAlive, let task = tasks.popFirst() else { return }
                    task()
                }
            }
        }
        isAwake = false
        wake()
    }

    /// Runs `body` as this thread.
    func enter(_ body: () -> Void) {
        process.current = self
        body()
        process.current = nil
        busyUntil = world.now + (max(syncTime, waited) - waited)
        syncTime = .zero
        world.now = world.eventTime
        if !process.isAlive { world.bury(process) }
    }

    /// The thread takes up no work before that time, as if one job lasted so long.
    func keepBusy(until time: WorldTime) { busyUntil = max(busyUntil, time) }

    func noteSync() {
        let time = world.drawSyncTime(of: process.node)
        if role == .loop { world.now = world.now + time } else { syncTime = syncTime + time }
    }

    func readClock() -> NodeClock.Reading {
        guard role == .loop else { return process.node.readClocks(at: world.now + syncTime) }
        world.now = world.now + world.drawWorkTime()
        var reading = process.node.readClocks(at: world.now)
        // A clock's rate may have changed in a moment that this loop had already passed.
        reading.now = max(reading.now, lastReading)
        lastReading = reading.now
        return reading
    }

    /// What has piled up in many sockets is read in the order in which an event loop happens to look at them.
    func resume() {
        var waiting = Array(exchange(&inputs, with: []))
        while !waiting.isEmpty {
            let source = waiting[Int(world.random.below(UInt64(waiting.count)))].source
            if let next = waiting.firstIndex(where: { $0.source == source }) { inputs.append(waiting.remove(at: next)) }
        }
        wake()
    }

    func dropWork() {
        _ = exchange(&inputs, with: [])
        _ = exchange(&tasks, with: [])
    }
}

extension Simulation {
    fileprivate func drawSyncTime(of node: SimNode) -> Interval {
        random.interval(from: swarm.syncMin, to: swarm.syncMax) + node.syncDelay
    }

    fileprivate func drawHelperDelay() -> Interval {
        random.interval(from: .microseconds(50), to: .milliseconds(random.chance(1, in: 20) ? 300 : 20))
    }

    /// Now and then the work between two readings of the clock is longer than a turn may be.
    fileprivate func drawWorkTime() -> Interval {
        swarm.hasLongTurns && random.chance(1, in: 5_000) ? .milliseconds(9) : Interval(nanoseconds: 500)
    }
}
