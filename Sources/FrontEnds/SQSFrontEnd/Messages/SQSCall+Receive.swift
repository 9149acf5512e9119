// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclineFormats
import SynclineLoopSupport
import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica
import SynclineServices

extension SQSCall {
    /// The bytes after which a receive takes no further message.
    private static let receiveBytes = UInt64(QueueAnswer.maxBytes)
    static let receiveCounts: ClosedRange<UInt64> = 1...10

    func receive(_ parameters: Parameters) throws {
        let queue = try parameters.queue()
        let count = try parameters.number("MaxNumberOfMessages", Self.receiveCounts) ?? 1
        let lease = try parameters.number("VisibilityTimeout", QueueAttribute.timeouts).map(QueueAttribute.lease) ?? 0
        let wait = try parameters.number("WaitTimeSeconds", QueueAttribute.waits)
        let selection = try MessageSelection(parameters, isFIFO: queue.isFIFO)
        let hasAttempt = try queue.isFIFO && parameters.text("ReceiveRequestAttemptId") ?? "" != ""
        let attempt = hasAttempt ? try parameters.id("ReceiveRequestAttemptId") : nil
        try withProfile(of: queue, to: .read) { [self] profile in
            var receive = Receive(queue: queue, count: count, maxBytes: Self.receiveBytes, leaseMilliseconds: lease)
            receive.waitMilliseconds = (wait ?? profile.waitSeconds) * 1_000
            receive.terms = .sqs(attempt: attempt ?? "")
            let places = receive.waitMilliseconds > 0 ? try takePlaces() : []
            submit(.receive(receive)) { [self] result in
                withExtendedLifetime(places) {}
                // The node is stopping, if anybody still listens. A worker then simply asks again.
                guard result.problem?.kind != .cancelled else { return answer([]) }
                guard case .received(let messages) = try result.succeeded() else { throw Problem.unanswered }
                try deliver(messages, of: queue, selection)
            }
        }
    }

    private func takePlaces() throws -> [Budget.Part] {
        do { return try services.longRequests.take(for: login) } catch {
            throw SQSError(error).turned(into: .throttled)
        }
    }

    private func deliver(_ messages: [ReceivedMessage], of queue: Name, _ selection: MessageSelection) throws {
        guard let lease = messages.first?.delivery.leaseMilliseconds else { return answer([]) }
        var receipts: [Receipt] { messages.map(\.delivery.receipt) }
        guard !signal.isFired, !login.ended.isFired else {
            return cluster.giveBack(receipts, of: queue) { [self] in
                attempt { if login.ended.isFired { throw Problem.loginEnded } else { answer([]) } }
            }
        }
        let mark = services.configuration.clusterMark
        let fields = Fields(("Messages", .array(messages.map { selection.show($0, at: site, mark: mark) })))
        guard lease == QueueAttribute.shortestLease else { return answer(fields) }
        // The next receive must find them. If this fails, their leases end by themselves.
        submit(.settle(Settle(queue: queue, receipts: receipts, settlement: .hold(milliseconds: 0)))) { _ in
            self.answer(fields)
        }
    }
}
