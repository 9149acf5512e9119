// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineServices

extension SQSCall {
    private typealias Entry = (receipt: Receipt, settlement: Settlement)

    private static let invalidReceipt = SQSError(
        .invalidReceipt,
        "The ReceiptHandle is not a valid receipt handle of this queue."
    )

    /// In a FIFO queue, a late deletion would let the group go on while another consumer still has the message.
    func delete(_ parameters: Parameters, isBatch: Bool) throws {
        try settle(parameters, isBatch: isBatch) { queue, _ in queue.isFIFO ? .ack : .remove }
    }

    func changeVisibility(_ parameters: Parameters, isBatch: Bool) throws {
        try settle(parameters, isBatch: isBatch) { _, entry in
            guard let seconds = try entry.number("VisibilityTimeout", QueueAttribute.timeouts) else {
                throw SQSError.missing("VisibilityTimeout")
            }
            return .hold(milliseconds: seconds * 1_000)
        }
    }

    private func settle(_ parameters: Parameters, isBatch: Bool, _ settlement: (Name, Parameters) throws -> Settlement)
        throws
    {
        let queue = try parameters.queue()
        let batch: Batch<Entry> = try Batch(parameters, isBatch: isBatch).map { _, entry in
            let (handle, settlement) = try (entry.required("ReceiptHandle"), settlement(queue, entry))
            guard let receipt = Receipt(handle) else { throw Self.invalidReceipt }
            return (receipt, settlement)
        }
        guard batch.items.isEmpty else { return try settle(batch, in: queue, batch.items.map { _ in nil }) }
        // Nothing else would check the grant and the queue.
        try withProfile(of: queue, to: .read) { _ in try self.settle(batch, in: queue, []) }
    }

    /// A command has one settlement, so entries with different timeouts go one group after the other.
    private func settle(_ batch: Batch<Entry>, in queue: Name, _ outcomes: [Result<SettleOutcome, Problem>?]) throws {
        guard let first = outcomes.firstIndex(where: { $0 == nil }) else {
            return answer(try batch.map { try Self.judge(outcomes[$0]?.get(), of: $1.settlement) }.answer)
        }
        let settlement = batch.items[first].settlement
        let places = batch.items.indices.filter { batch.items[$0].settlement == settlement }
        submit(.settle(Settle(queue: queue, receipts: places.map { batch.items[$0].receipt }, settlement: settlement)))
        { result in
            var outcomes = outcomes
            if case .queue(.settled(let found)) = result, found.count == places.count {
                for (place, outcome) in zip(places, found) { outcomes[place] = .success(outcome) }
            } else {
                // Once a part is done, only the entries can say which.
                let problem = result.problem ?? .unanswered
                guard first > 0 else { throw problem }
                outcomes = outcomes.map { $0 ?? .failure(problem) }
            }
            try self.settle(batch, in: queue, outcomes)
        }
    }

    private static func judge(_ outcome: SettleOutcome?, of settlement: Settlement) throws -> Fields {
        switch (outcome, settlement) {
        case (.done, _), (.gone, .ack), (.gone, .remove), (.stale, .remove): return []
        case (.gone, _), (.stale, _):
            let reason =
                outcome == .stale
                ? "The receipt handle has expired"
                : "Message does not exist or is not available for visibility timeout change"
            throw SQSError(
                .invalidValue,
                "The value for parameter ReceiptHandle is invalid. Reason: \(reason).",
                cause: .stale
            )
        case (.foreign, _), (.forged, _), (nil, _): throw invalidReceipt
        }
    }
}
