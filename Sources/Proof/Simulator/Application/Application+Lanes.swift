// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica
import SynclineServices

/// What has to ask all lanes of the orders' queue, and joins their answers.
extension Application {
    /// The list has the queue once, and pages of its messages have none twice and none that was acked before.
    func inspectOrders(_ job: Job) {
        let queue = orders.queue
        perform(.list(prefix: queue.text, after: "", limit: 8), in: job) { [unowned self] in
            guard case .list(let views, _) = $0, queue == orders.queue else { return }
            world.violations.expect(views.map(\.name) == [queue], .queueReach, "the list for \(queue) is \(views)")
        }
        readPage(of: queue, after: [], job)
    }

    private func readPage(of queue: Name, after earlier: [QueueMessageID], _ job: Job) {
        perform(.peek(queue, .ready, after: earlier.last, limit: 2), in: job) { [unowned self, asked = world.now] in
            guard case .messages(let page) = $0, let first = page.first, queue == orders.queue else { return }
            for message in page {
                let acked = SerialOrder.list(message.content?.body).first.flatMap { orders.all[$0].ackedAt }
                world.violations.expect(
                    !earlier.contains(message.id) && acked ?? asked >= asked,
                    .queueDelivery,
                    "a page shows \(message.id) again, or after its ack"
                )
            }
            perform(.message(queue, first.id), in: job) { [unowned self] in
                guard case .message(let found?) = $0, let body = found.content?.body else { return }
                world.violations.expect(body == first.content?.body ?? body, .queueBodies, "\(first.id) has two bodies")
            }
            if earlier.count < 4 { readPage(of: queue, after: earlier + page.map(\.id), job) }
        }
    }

    /// A consumer takes orders, reconnects, and closes without settling them. No shard may know it afterwards.
    func borrowOrders(_ job: Job) {
        let queue = orders.queue
        lastBorrower = max(jobs, lastBorrower + 1)
        let id = Name("borrower\(lastBorrower)")
        perform(.openConsumer(queue, OpenConsumer(id: id, ttlMilliseconds: 2_000)), in: job) { [unowned self] in
            guard case .consumerOpened = $0 else { return }
            var receive = Receive(queue: queue, count: 2)
            receive.consumer = id
            perform(.receive(receive), in: job) { [unowned self, asked = world.now] in
                guard case .received(let messages) = $0, queue == orders.queue else { return }
                for number in messages.flatMap({ SerialOrder.list($0.content.body) }) {
                    checkDelivery(of: number, askedAt: asked)
                }
                perform(.renewConsumer(queue, id), in: job) { _ in }
                perform(.resumeConsumer(queue, id, messages.map(\.delivery.receipt)), in: job) { [unowned self] in
                    guard case .consumerResumed(let outcomes, _) = $0 else { return }
                    world.violations.expect(!outcomes.contains(.foreign), .queueReceipts, "\(id) has lost a receipt")
                    close(consumer: id, of: queue, job)
                }
            }
        }
    }

    private func close(consumer id: Name, of queue: Name, _ job: Job) {
        perform(.closeConsumer(queue, id), in: job) { [unowned self] in
            guard case .consumerClosed = $0 else { return }
            perform(.consumer(queue, id), in: job) { [unowned self] in
                guard case .consumer(let view) = $0, queue == orders.queue else { return }
                world.violations.expect(view == nil, .queueRules, "\(id) is closed, and a shard still knows it")
            }
        }
    }
}
