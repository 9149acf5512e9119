// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import SynclineServices

enum ConsumerOperations {
    private static let name = QueueOperations.name
    private static let id = Field("id", .name(1...QueueLimits.nameBytes)).means(
        "The consumer's id, which the caller chooses."
    )
    private static let ttl = Field("TTL ms", .number(QueueLimits.ttlMilliseconds)).optional
        .means("The time without renewal after which the consumer ends. The node's settings give the default.")
    private static let credit = Field("CREDIT n", .number(1...QueueLimits.credit))
        .or(OpenConsumer(id: "", ttlMilliseconds: 0).credit).means(
            "The maximum number of messages in flight to the consumer."
        )
    private static let label = Field("LABEL text", .text(0...QueueLimits.labelBytes)).or("")
        .means("A text that the consumer's view shows.")
    private static let receipts = Field("receipt", json: "receipts", FieldType.receipt.list(0...QueueLimits.receipts))
        .means("The receipts of the deliveries that the consumer still has. The list may be empty.")
    private static let path = "/v1/queues/{name}/consumers"

    static let all: [QueueDefinition] = [
        QueueDefinition("openConsumer", "Opens a consumer, whose deliveries return at once when it ends.")
            .note("Opening it again with the same settings is harmless.")
            .command("QUEUE.CONSUMER OPEN", "write").route(.post, path, status: 201)
            .takes([name, id, ttl, credit, label]) {
                let ttl = try $0[ttl] ?? $0.defaultTTL
                let consumer = try OpenConsumer(id: $0[id], ttlMilliseconds: ttl, credit: $0[credit], label: $0[label])
                return try .openConsumer($0[name], consumer)
            }
            .answers(.pair(.name("consumer"), .number("ttl_ms"), bare: true)) {
                if case .consumerOpened(let id, let ttl) = $0 { (id, ttl) } else { nil }
            },
        QueueDefinition("renewConsumer", "Renews a consumer and returns the milliseconds that it has left.")
            .command("QUEUE.CONSUMER RENEW", "write").route(.post, "\(path)/{id}/renew").free
            .takes([name, id]) { try .renewConsumer($0[name], $0[id]) }
            .answers(.single(.number("ttl_ms"))) { if case .consumerRenewed(let ttl) = $0 { ttl } else { nil } },
        QueueDefinition("closeConsumer", "Ends a consumer and returns how many deliveries that gave back.")
            .command("QUEUE.CONSUMER CLOSE", "write").route(.delete, "\(path)/{id}").free
            .takes([name, id]) { try .closeConsumer($0[name], $0[id]) }
            .answers(.single(.number("returned"))) { if case .consumerClosed(let count) = $0 { count } else { nil } },
        QueueDefinition("resumeConsumer", "Keeps the named deliveries after a lost connection and returns the others.")
            .command("QUEUE.CONSUMER RESUME", "write").route(.post, "\(path)/{id}/resume").free
            .body(.receipts)
            .takes([name, id, receipts]) { try .resumeConsumer($0[name], $0[id], $0[receipts]) }
            .answersRESP(resumed(SettleOutcome.view.list)) {
                if case .consumerResumed(let all, let returned) = $0 { (all.done, returned, all) } else { nil }
            }
            .answersHTTP(resumed(SettleOperations.results)) { result, given in
                guard case .consumerResumed(let all, let returned) = result else { return nil }
                return (all.done, returned, Array(zip(try given[receipts], all)))
            },
        QueueDefinition("getConsumer", "Shows a consumer and how much it has in flight.")
            .command("QUEUE.CONSUMER INFO", "write").route(.get, "\(path)/{id}")
            .takes([name, id]) { try .consumer($0[name], $0[id]) }
            .answers(ConsumerView.view) { if case .consumer(let view) = $0 { view } else { nil } }
            .absent(when: "the consumer does not exist") { try Problem(refused: .noConsumer($0[id])) },
    ]

    private static func resumed<Results>(_ results: ReplyFormat<Results>) -> ReplyFormat<(UInt64, UInt64, Results)> {
        .triple(.number("kept"), .number("returned"), .named("results", results))
    }
}
