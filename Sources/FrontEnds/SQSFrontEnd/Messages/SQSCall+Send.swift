// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineServices

extension SQSCall {
    func sendMessages(_ parameters: Parameters, isBatch: Bool) throws {
        let queue = try parameters.queue()
        let (isFIFO, sender) = (queue.isFIFO, login.kind == .principal ? login.name : nil)
        let batch = try Batch(parameters, isBatch: isBatch).map {
            try OutgoingMessage($1, isFIFO: isFIFO, sender: sender, trace: site.trace)
        }
        guard !isFIFO || batch.items.allSatisfy(\.hasGroup) else { throw SQSError.missing("MessageGroupId") }
        guard !isBatch || batch.items.reduce(0, { $0 + $1.byteCount }) <= OutgoingMessage.maxBytes else {
            throw SQSError(
                .batchTooLong,
                "Batch requests cannot be longer than \(OutgoingMessage.maxBytes) bytes."
            )
        }
        func takesAll(_ profile: QueueProfile) -> Bool {
            batch.items.allSatisfy { $0.byteCount <= profile.messageBytes && !$0.lacksDedup(in: profile) }
        }
        try withProfile(of: queue, to: .write, acceptable: takesAll) { try self.publish(batch, to: queue, $0) }
    }

    private func publish(_ all: Batch<OutgoingMessage>, to queue: Name, _ profile: QueueProfile) throws {
        guard !all.items.contains(where: { $0.lacksDedup(in: profile) }) else {
            throw SQSError(
                .invalidValue,
                "The queue should either have ContentBasedDeduplication enabled "
                    + "or MessageDeduplicationId provided explicitly."
            )
        }
        let batch = try all.map { _, message in
            if message.byteCount <= profile.messageBytes { return message }
            throw SQSError.invalid(
                "MessageBody",
                mustBe: "at most \(profile.messageBytes) bytes, with the message's attributes"
            ).led(by: "Message must be shorter than \(profile.messageBytes) bytes")
        }
        let confirm: @Sendable (ServiceResult) throws -> Void = { [self] result in
            guard case .published(let stored) = try result.succeeded(), stored.count == batch.items.count else {
                throw Problem.unanswered
            }
            let confirmations = try batch.map { place, message in
                let uuid = stored[place].id.uuid(in: queue, shardCount: services.configuration.shardCount)
                return message.confirmation(uuid, mark: services.configuration.clusterMark)
            }
            answer(confirmations.answer)
        }
        guard !batch.items.isEmpty else { return try confirm(.queue(.published([]))) }
        submit(
            .publish(Publish(queue: queue, messages: batch.items.map { $0.stored(in: profile) }, declares: false)),
            then: confirm
        )
    }
}
