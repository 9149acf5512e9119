// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica
import SynclineServices

/// An operator who changes, purges and deletes the queues and runs move tasks, one step at a time.
extension SQSUsers {
    private static let longRetention: UInt64 = 86_400_000

    func operate(on pair: (source: Name, dead: Name)) {
        guard steps.isEmpty else { return takeStep() }
        if let source = isWiping.take() { wiped[source] = world.now }
        checkAllAreCounted()
        guard world.phase == .chaos, random.chance(1, in: 12) else { return }
        let any = random.chance(1, in: 2) ? pair.source : pair.dead
        let kind = random.pick(weights: [1, 2, 1, 1, 4, 4, 2, 2, 8, 1])
        if kind <= 3 { isWiping = pair.source }
        switch kind {
        case 0: steps = [.purge(any)]
        case 1: steps = [.delete(pair.dead), creation(of: pair.dead)]
        case 2: steps = [.delete(pair.source), creation(of: pair.source, dead: pair.dead)]
        case 3: steps = [retention(500 + random.below(2_000), of: any), retention(Self.longRetention, of: any)]
        case 4:
            var amendment = QueueAmendment()
            amendment.maxAttempts = random.below(3)
            amendment.deadLetter = amendment.maxAttempts == 0 ? "" : pair.dead
            steps = [.amend(pair.source, amendment)]
        case 5: steps = [.update(any) { [length = random.below(2) * 8] in $0.maxLength = length }]
        case 6: steps = [.update(any) { [lanes = 1 + random.below(4)] in $0.lanes = max($0.lanes, lanes) }]
        case 7: steps = [.update(any) { [most = random.below(4)] in $0.perKey = most }]
        case 8: startTask(from: pair.dead, to: random.chance(1, in: 2) ? pair.source : "")
        default: ask(.cancelRedrive(pair.dead))
        }
    }

    func creation(of queue: Name, dead: Name = "") -> QueueOperation {
        var settings = QueueSettings()
        settings.lanes = 1 + random.below(3)
        settings.leaseMilliseconds = 500 + random.below(1_000)
        settings.ttlMilliseconds = Self.longRetention
        settings.deadLetter = dead
        settings.maxAttempts = dead == "" ? 0 : 1 + random.below(2)
        settings.perKey = 10
        return .create(queue, settings, QueueLabels())
    }

    private func retention(_ milliseconds: UInt64, of queue: Name) -> QueueOperation {
        var amendment = QueueAmendment()
        amendment.ttlMilliseconds = milliseconds
        return .amend(queue, amendment)
    }

    private func takeStep() {
        guard stepNode?.isAlive != true else { return }
        stepNode = ask(steps[0]) { [unowned self] result in
            stepNode = nil
            if case .failed(let response) = result, response.queueRefusal == nil { return }
            steps.removeFirst()
        }
    }

    private func startTask(from queue: Name, to target: Name) {
        var redrive = Redrive(queue: queue, rate: random.below(2) * 20, target: target)
        if random.chance(3, in: 4) { redrive.terms = MoveTerms(started: world.now.nanoseconds) }
        ask(.redrive(redrive))
        ask(.moveTasks(queue)) { [unowned self, before = endedTasks] in
            guard case .moveTasks(let tasks) = $0 else { return }
            for task in tasks {
                world.violations.expect(
                    before[task.started] ?? task == task,
                    .queueRules,
                    "a move task has changed after its end: \(task)"
                )
                if task.status != .running, task.status != .cancelling { endedTasks[task.started] = task }
            }
        }
    }

    /// A client counts and reaches the lanes that the first one announces, and dead letters only on their way out.
    private func checkAllAreCounted() {
        var lanes: [QueueView] = []
        for witness in world.checkers.witnesses {
            guard
                case .queues(let views, _) = witness.state.queues.query(
                    .queues(prefix: "", after: "", limit: 100),
                    stamp: 0
                )
            else { continue }
            lanes += views
            for view in views where view.depth.dead > 0 && view.settings.deadLetter == "" {
                world.violations.expect(
                    witness.state.queues.transfers[view.name] != nil
                        || witness.state.queues.nextDue ?? .max <= witness.state.queues.stamp,
                    .queueReach,
                    "\(view.name) keeps dead letters that no receive gets"
                )
            }
        }
        for view in lanes where view.depth.total > 0 {

            guard let (queue, number) = LaneMap.parse(view.name) else { continue }
            let announced = lanes.first { $0.name == queue }?.settings.lanes ?? 0
            world.violations.expect(
                number < announced,
                .queueReach,
                "\(view.name) has messages, but its queue has \(announced) lanes"
            )
        }
    }
}
