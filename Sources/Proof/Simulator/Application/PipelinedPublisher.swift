// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica
import SynclineServices

/// A client that publishes to one lane without waiting for the answers. What is confirmed is stored in its order.
final class PipelinedPublisher {
    private static let queue: Name = "pipelined"

    private unowned let users: RedisUsers
    private var process: SimProcess?
    private var isDeclared: Bool = false
    /// The ids of the confirmed publishes of its present connection, by their order.
    private var ids = OrderedMap<Int, MessageID>()
    private var sent: Int = 0

    init(among users: RedisUsers) { self.users = users }

    private var world: Simulation { users.world }

    func act() {
        world.after(users.random.interval(from: .microseconds(200), to: .milliseconds(20))) { [unowned self] in
            guard world.isWitnessed else { return }
            guard world.phase == .chaos else { return purge() }
            act()
            if process?.isAlive != true || users.random.chance(1, in: 200) {
                process = users.anyProcess()
                ids = OrderedMap()
            }
            guard world.hasFinalLevel, let process else { return }
            if isDeclared { publish(at: process) } else { declare(at: process) }
        }
    }

    private func perform(_ operation: QueueOperation, at process: SimProcess, then: @escaping (QueueResult) -> Void) {
        process.accept(client: 0, timeout: .milliseconds(5_000)) {
            $0.caller.perform(operation, as: "QUEUE", completion: process.whileAlive(then))
        }
    }

    private func declare(at process: SimProcess) {
        var settings = QueueSettings()
        settings.lanes = 1
        perform(.declare(Self.queue, settings), at: process) { [unowned self] in
            if case .declared = $0 { isDeclared = true }
        }
    }

    private func publish(at process: SimProcess) {
        sent += 1
        let message = PublishMessage(body: SerialOrder.value([sent]), key: "")
        perform(.publish(Publish(queue: Self.queue, messages: [message])), at: process) {
            [unowned self, number = sent] result in
            guard process === self.process, case .published(let stored) = result else { return }
            judge(stored[0].id.id, of: number)
        }
    }

    /// A run ends only with empty queues, and a publish without an outcome may be stored late.
    private func purge() {
        world.after(.milliseconds(500)) { [unowned self] in purge() }
        let hasMessages = world.checkers.witnesses.contains { $0.state.queues.messageCount > 0 }
        if hasMessages, let process = users.anyProcess() { perform(.purge(Self.queue), at: process) { _ in } }
    }

    private func judge(_ id: MessageID, of number: Int) {
        if let other = ids.first(where: { ($0.key < number) != ($0.value < id) }) {
            world.violations.report(.queueOrder, "publishes \(other.key) and \(number) are stored in the wrong order")
        }
        ids[number] = id
    }
}
