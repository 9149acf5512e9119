// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica
import SynclineServices

struct OrderLedger {
    struct Order {
        let key: Name
        /// The last order of its key that was confirmed before this one was sent.
        let predecessor: Int?
        var isConfirmed = false
        var isReceived = false
        var ackedAt: WorldTime?
    }

    static let lanes = 3

    let queue: Name
    var isDeclared = false
    var all: [Order] = []
    /// The numbers of receives that have begun, and that have ended.
    var receives = (begun: 0, ended: 0)

    var whatIsMissing: String? {
        all.firstIndex { $0.isConfirmed && !$0.isReceived }.map { "order \($0) was confirmed and never delivered" }
    }
}

/// A confirmed order is delivered, after the earlier ones of its key, and never after its ack.
extension Application {
    func perform(_ operation: QueueOperation, in job: Job, then: @escaping (QueueResult) -> Void) {
        job.caller.perform(operation, as: "QUEUE", completion: job.process.whileAlive(then))
    }

    private func declareQueue(_ job: Job) {
        var settings = QueueSettings()
        settings.lanes = UInt64(OrderLedger.lanes)
        settings.leaseMilliseconds = 1_000
        settings.maxAttempts = 0
        perform(.declare(orders.queue, settings), in: job) { [unowned self] in
            if case .declared = $0 { orders.isDeclared = true }
            job.end(.queue($0))
        }
    }

    func publishOrder(_ job: Job) {
        guard orders.isDeclared else { return declareQueue(job) }
        let numbers = orders.all.count...orders.all.count + Int(random.below(2))
        let messages = numbers.map { number in
            let key = Name("customer\(random.below(8))")
            orders.all.append(.init(key: key, predecessor: orders.all.lastIndex { $0.key == key && $0.isConfirmed }))
            return PublishMessage(body: SerialOrder.value([number]), key: key)
        }
        perform(.publish(Publish(queue: orders.queue, messages: messages)), in: job) { [unowned self] in
            if case .published = $0 { for number in numbers { orders.all[number].isConfirmed = true } }
            job.end(.queue($0))
        }
    }

    func receiveOrders(_ job: Job) {
        guard orders.isDeclared else { return declareQueue(job) }
        let asked = world.now
        let wait = world.phase == .chaos ? random.below(2) * 300 : 0
        let mustFind = isCalm && orders.receives.begun == orders.receives.ended && hasFreeOrder
        orders.receives.begun += 1
        let number = orders.receives.begun
        perform(.receive(Receive(queue: orders.queue, count: 8, waitMilliseconds: wait)), in: job) {
            [unowned self] result in
            orders.receives.ended += 1
            if mustFind, isCalm, number == orders.receives.begun, case .received(let messages) = result {
                world.violations.expect(!messages.isEmpty, .queueReach, "the only receive has missed a ready order")
            }
            guard case .received(let messages) = result, !messages.isEmpty else { return job.end(.queue(result)) }
            let numbers = messages.flatMap { SerialOrder.list($0.content.body) }
            for number in numbers { checkDelivery(of: number, askedAt: asked) }
            let ack = Settle(queue: orders.queue, receipts: messages.map(\.delivery.receipt), settlement: .ack)
            perform(.settle(ack), in: job) { [unowned self] in
                if case .settled(let outcomes) = $0 {
                    for case (let number, .done) in zip(numbers, outcomes) { orders.all[number].ackedAt = world.now }
                }
                job.end(.queue($0))
            }
        }
    }

    private var hasFreeOrder: Bool {
        let lanes = LaneMap(queue: orders.queue, lanes: OrderLedger.lanes)
        return world.checkers.witnesses.contains { witness in
            (0..<lanes.lanes).contains { lane in
                guard case .queue(let view?) = witness.state.queues.query(.queue(lanes.name(of: lane)), stamp: 0) else {
                    return false
                }
                return view.depth.ready > 0 && view.depth.inFlight == 0
            }
        }
    }

    func checkDelivery(of number: Int, askedAt asked: WorldTime) {
        let order = orders.all[number]
        world.probes.hit(.orderReceived)
        world.violations.expect(
            order.ackedAt ?? asked >= asked,
            .queueDelivery,
            "order \(number) is delivered after its ack"
        )
        if let earlier = order.predecessor {
            world.violations.expect(
                orders.all[earlier].isReceived,
                .queueOrder,
                "order \(number) has overtaken order \(earlier)"
            )
        }
        orders.all[number].isReceived = true
    }
}
