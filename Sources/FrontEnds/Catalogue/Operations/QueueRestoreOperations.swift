// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclinePrimitives
import SynclineQueueCore
import SynclineRESP
import SynclineServices

/// The operations by which `syncline queue restore` brings back what a declaration and a publish cannot say.
enum QueueRestoreOperations {
    private static let name = QueueOperations.name
    private static let labels = Field("LABEL k v", json: "labels", .headers)
        .means("The labels, of which one command takes \(QueueLimits.headers).")

    private static let message = PublishOperations.parts.filter(\.info.isInRESP)
    private static let origin = Field("ORIGIN queue", .name(1...QueueLimits.nameBytes))
        .means("The queue in which the message died, to which a redrive sends it. `#n` after it names a lane.")
    private static let cause = Field("CAUSE", .word(DeadCause.self)).or(.attempts).means("The cause of its death.")
    private static let reason = Field("REASON text", .text(0...QueueLimits.reasonBytes)).or("")
        .means("The reason that the last nack or reject gave.")
    private static let attempts = Field("ATTEMPTS n", .number()).or(0).means("The attempts that had failed by then.")
    private static let isDead = Field("DEAD", .flag()).or(false)
        .means("Whether it is in the state dead. Otherwise it is delivered, as in a dead-letter queue.")

    private static let pairs = ReplyFormat<[MessageHeader]>.headers.of { (labels: QueueLabels) in
        labels.entries.map { MessageHeader(name: $0.name, value: Array($0.value.utf8)) }
    }

    static let all: [QueueDefinition] = [
        QueueDefinition(
            "getQueueLabels",
            "Shows a queue's labels, which are the attributes and tags that only SQS has."
        )
        .command("QUEUE.LABELS", "readonly")
        .takes([name]) { try .describe($0[name]) }
        .answersRESP(pairs) { if case .stats(let view) = $0 { view?.labels } else { nil } }
        .null(when: "the queue does not exist"),
        QueueDefinition("restoreQueueLabels", "Sets labels of a queue as a backup has them, and leaves the others.")
            .note("It does not check the values as SQS does, so use `SetQueueAttributes` for any other purpose.")
            .command("QUEUE.RESTORELABELS", "write")
            .takes([name, labels]) { given in
                var amendment = QueueAmendment()
                for label in try given[labels] {
                    amendment.labels[label.name] = String(decoding: label.value, as: UTF8.self)
                }
                return try .amend(given[name], amendment)
            },
        QueueDefinition("restoreLetter", "Stores a message as a dead letter of a backup, and returns its id.")
            .note("The queue must exist. A duplicate gets the id of the message that was stored first.")
            .command("QUEUE.RESTORELETTER", "write")
            .takes([name] + message + [origin, cause, reason, attempts, isDead]) { given in
                let letter = try DeadLetter(
                    cause: given[cause],
                    reason: given[reason],
                    origin: given[origin],
                    attempts: given[attempts],
                    died: 0
                )
                let publish = try Publish(queue: given[name], messages: [PublishOperations.message(given)])
                return try .restoreLetter(LetterRestore(publish: publish, letter: letter, isDead: given[isDead]))
            }
            .answersRESP(QueueMessageID.view) { if case .published(let all) = $0 { all.first?.id } else { nil } },
    ]
}
