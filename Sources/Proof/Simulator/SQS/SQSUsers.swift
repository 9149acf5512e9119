// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica
import SynclineServices

/// Producers and workers that ask the services what the SQS front end asks them. In the end they empty all queues by
/// receives and deletions alone, so a message that they cannot reach keeps the run from coming to rest.
final class SQSUsers {
    struct Job {
        let queue: Name
        let group: Name
        let sent: WorldTime
        var id: QueueMessageID?
        /// Whether a worker has done it, and when its deletion was confirmed.
        var isDone = false
        var deleted: WorldTime?
    }

    static let pairs: [(source: Name, dead: Name)] = [("jobs", "jobs-dead"), ("tasks.fifo", "tasks-dead.fifo")]

    /// The time after healing for which the workers keep their pace. They wait for no answer, so they may ask twice as
    /// much as the narrowest window commits. Then they ask a tenth as often, and the cluster has to recover.
    private static let rush = Interval.milliseconds(20_000)

    unowned let world: Simulation
    var random: SeededRandom
    /// The operator's steps, of which the first is repeated until its outcome is known.
    var steps: [QueueOperation] = []
    /// The node that has still to answer the first step.
    var stepNode: SimProcess?
    /// For each source, when its pair last lost messages by the operator's wish.
    var wiped = LookupTable<Name, WorldTime>()
    var isWiping: Name?
    var endedTasks = LookupTable<UInt64, MoveTask>()
    private var jobs: [Job] = []

    init(in world: Simulation, seed: UInt64) {
        self.world = world
        random = SeededRandom(seed: seed)
        for pair in Self.pairs { steps += [creation(of: pair.dead), creation(of: pair.source, dead: pair.dead)] }
    }

    var isAtRest: Bool { steps.isEmpty }

    func act() {
        world.after(random.interval(from: .milliseconds(5), to: .milliseconds(50))) { [unowned self] in act() }
        let pair = Self.pairs[Int(random.below(2))]
        operate(on: pair)
        guard world.phase == .chaos else {
            // A slow node would never be level with a log that receives keep growing.
            guard world.checkers.witnesses.contains(where: { $0.state.queues.messageCount > 0 }) else { return }
            if world.now.since(world.healedAt) > Self.rush {
                world.probes.hit(.overloadEnded)
                guard random.chance(1, in: 10) else { return }
            }
            return receive(from: random.chance(1, in: 2) ? pair.source : pair.dead)
        }
        switch random.pick(weights: [8, 1, 8, 1]) {
        case 0: send(newJobTo: pair.source)
        case 1: send(newJobTo: pair.dead)
        case 2: receive(from: pair.source)
        default: receive(from: pair.dead)
        }
    }

    /// Asks any node. No answer comes if that is down or dies.
    @discardableResult
    func ask(_ operation: QueueOperation, then: @escaping (QueueResult) -> Void = { _ in }) -> SimProcess? {
        guard let process = world.nodes[Int(random.below(UInt64(world.nodes.count)))].process, process.engine != nil
        else { return nil }
        process.accept(client: Int(random.below(6)), timeout: .milliseconds(2_000)) {
            $0.caller.perform(operation, as: "SQS", completion: process.whileAlive(then))
        }
        return process
    }

    private func later(upTo milliseconds: UInt64, _ body: @escaping () -> Void) {
        world.after(.milliseconds(random.below(milliseconds)), body)
    }

    // MARK: Producers

    private func send(newJobTo queue: Name) {
        jobs.append(
            Job(queue: queue, group: LaneMap.isFIFO(queue) ? Name("group\(random.below(3))") : "", sent: world.now)
        )
        let number = jobs.count - 1
        send(number)
        guard jobs[number].group != "", random.chance(1, in: 4) else { return }
        later(upTo: 1_000) { [unowned self] in if world.phase == .chaos { send(number) } }
    }

    /// The queue's delay and its scope of deduplication are drawn anew, as if they had been changed.
    private func send(_ number: Int) {
        let job = jobs[number]
        var message = PublishMessage(body: SerialOrder.value([number]), key: job.group)
        if job.group != "" { message.dedup = Name(random.chance(1, in: 2) ? "\(number)" : "\(job.group) \(number)") }
        if random.chance(1, in: 10) { message.schedule = .after(milliseconds: Int64(random.below(800))) }
        ask(.publish(Publish(queue: job.queue, messages: [message], declares: false))) { [unowned self] in
            guard case .published(let stored) = $0 else { return }
            let first = exchange(&jobs[number].id, with: stored[0].id)
            world.violations.expect(
                first ?? stored[0].id == stored[0].id || mayBeWiped(job),
                .queueDedup,
                "job \(number) is stored twice"
            )
        }
    }

    private func mayBeWiped(_ job: Job) -> Bool {
        let source = Self.pairs[LaneMap.isFIFO(job.queue) ? 1 : 0].source
        return isWiping == source || wiped[source] ?? .zero >= job.sent
    }

    func checkNoneIsLost() {
        for (number, job) in jobs.enumerated() where job.id != nil {
            world.violations.expect(job.isDone || mayBeWiped(job), .queueReach, "job \(number) is lost")
        }
    }

    // MARK: Workers

    private func receive(from queue: Name) {
        let isChaos = world.phase == .chaos
        var receive = Receive(
            queue: queue,
            count: isChaos ? 1 + random.below(6) : 10,
            waitMilliseconds: isChaos ? random.below(2) * 300 : 0
        )
        receive.terms = .sqs(attempt: LaneMap.isFIFO(queue) ? Name("\(world.now.nanoseconds)") : "")
        guard isChaos, LaneMap.isFIFO(queue), random.chance(1, in: 4) else { return work(receive) }
        // The first answer is lost.
        ask(.receive(receive))
        later(upTo: 300) { [unowned self] in work(receive) }
    }

    private func work(_ receive: Receive) {
        ask(.receive(receive)) { [unowned self, asked = world.now] in
            guard case .received(let messages) = $0 else { return }
            for message in messages {
                let number = SerialOrder.list(message.content.body)[0]
                // A queue that is made anew has forgotten the id, and stores a repeated send.
                world.violations.expect(
                    jobs[number].deleted ?? asked >= asked || jobs[number].group != "" && mayBeWiped(jobs[number]),
                    .queueDelivery,
                    "job \(number) is delivered from \(receive.queue) after its deletion"
                )
                later(upTo: world.phase == .chaos && random.chance(1, in: 8) ? 1_500 : 30) { [unowned self] in
                    settle(number, receipt: message.delivery.receipt, in: receive.queue)
                }
            }
        }
    }

    private func settle(_ number: Int, receipt: Receipt, in queue: Name) {
        guard world.phase != .chaos || random.chance(2, in: 5) else {
            ask(
                .settle(
                    Settle(
                        queue: queue,
                        receipts: [receipt],
                        settlement: .hold(milliseconds: random.chance(1, in: 6) ? 400 : 0)
                    )
                )
            )
            return
        }
        jobs[number].isDone = true
        ask(.settle(Settle(queue: queue, receipts: [receipt], settlement: LaneMap.isFIFO(queue) ? .ack : .remove))) {
            [unowned self] in
            if case .settled([.done]) = $0 { jobs[number].deleted = world.now }
        }
    }
}
