// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
package import SynclinePrimitives
import SynclineQueueCore
import SynclineServices

/// The operations that concern a queue as a whole.
package enum QueueOperations {
    package static let name = Field("name", .queue()).means("The queue's name, which contains no `#`.")
    private static let (prefix, pageSize) = (CommonFields.prefix, CommonFields.pageSize)
    private static let after = Field("AFTER name", .name(0...QueueLimits.nameBytes)).or("")
        .means("The `next` of the previous page. After the last page that is empty in RESP and null in JSON.")
    private static let side = Field("side", .word(QueueSide.self)).means(
        "The side of the queue. Each is paused by itself."
    )
    private static let count = Field("COUNT n", .number()).or(0)
        .means("The maximum number of dead letters to move; 0 moves all that are there.")
    private static let rate = Field("RATE n", .number(0...QueueLimits.redriveRate)).or(0)
        .means("The maximum number to move in a second; 0 sets no limit.")
    private static let target = Field("TO queue", .queue(mayBeEmpty: true)).or("")
        .means("The queue to which they move; empty sends each back to where it died.")
    private static let cause = Field("CAUSE", .word(DeadCause.self)).optional
        .means("The cause that a dead letter must have to be moved.")

    private static let letter = Field("ID id", .messageID).optional.means("The id of the only dead letter to move.")
    private static let next = ReplyFormat<Name>(
        schema: .nullable(.text()),
        json: { $0.byteCount == 0 ? .null : $0.json },
        write: Name.view.write
    )

    static let all: [QueueDefinition] = [
        QueueDefinition("listQueues", "Lists the queues in the order of their names, page by page.")
            .command("QUEUE.LIST", "readonly").route(.get, "/v1/queues").everywhere
            .takes([prefix, after, pageSize]) { try .list(prefix: $0[prefix], after: $0[after], limit: $0[pageSize]) }
            .answers(.pair(.named("next", next), .named("queues", QueueView.view.list))) {
                if case .list(let views, let next) = $0 { (next, views) } else { nil }
            },
        QueueDefinition("getQueue", "Shows the depth, ages, totals and settings of a queue.")
            .command("QUEUE.STATS", "readonly").route(.get, "/v1/queues/{name}")
            .takes([name]) { try .stats($0[name]) }
            .answers(QueueView.view) { if case .stats(let view) = $0 { view } else { nil } }
            .absent(when: "the queue does not exist") { try Problem(refused: .noQueue($0[name])) },
        QueueDefinition("declareQueue", "Creates a queue, or confirms that it exists with these settings.")
            .note("A declaration that names no lanes accepts the lanes that the queue has.")
            .command("QUEUE.DECLARE", "write").route(.put, "/v1/queues/{name}", status: 201)
            .takes([name] + QueueSetting.all) {
                var settings = QueueSettings()
                settings.lanes = 0
                try QueueSetting.change($0)(&settings)
                return try .declare($0[name], settings)
            }
            .answersHTTP(.pair(.name("name"), .flag("created"))) {
                if case .declared(let created) = $0 { (try $1[name], created) } else { nil }
            } finish: {
                .json($0.1 ? 201 : 200, $1)
            }
            .status(200, "The queue already exists with these settings.")
            .status(409, "The queue exists with other settings, which the problem lists. Nothing was changed."),
        QueueDefinition("updateQueue", "Changes the settings that are named and leaves the others.")
            .command("QUEUE.UPDATE", "write").route(.patch, "/v1/queues/{name}")
            .takes([name] + QueueSetting.all.map(\.withoutDefault)) { try .update($0[name], QueueSetting.change($0)) }
            .answersHTTP(.pair(.name("name"), .named("settings", QueueSettings.view))) {
                if case .updated(let settings) = $0 { (try $1[name], settings) } else { nil }
            },
        QueueDefinition("deleteQueue", "Deletes a queue and returns how many messages were in it.")
            .command("QUEUE.DELETE", "write").route(.delete, "/v1/queues/{name}")
            .takes([name]) { try .delete($0[name]) }
            .answers(.single(.number("messages_removed"))) { if case .deleted(let count) = $0 { count } else { nil } },
        QueueDefinition("purgeQueue", "Removes the messages in all states and returns how many there were.")
            .note("Their deduplication ids are free again.")
            .command("QUEUE.PURGE", "write").route(.post, "/v1/queues/{name}/purge").everywhere
            .takes([name]) { try .purge($0[name]) }
            .answers(.single(.number("messages_removed"))) { if case .purged(let count) = $0 { count } else { nil } },
        QueueDefinition("pauseQueue", "Refuses publishes, or delivers nothing, until the queue is resumed.")
            .command("QUEUE.PAUSE", "write admin").route(.post, "/v1/queues/{name}/pause")
            .takes([name, side]) { try .pause($0[name], $0[side]) }
            .answersHTTP(paused) { try ($1[name], $1[side], true) },
        QueueDefinition("resumeQueue", "Ends a pause.")
            .command("QUEUE.RESUME", "write admin").route(.post, "/v1/queues/{name}/resume")
            .takes([name, side]) { try .resume($0[name], $0[side]) }
            .answersHTTP(paused) { try ($1[name], $1[side], false) },
        QueueDefinition("redriveQueue", "Sends dead letters back and returns how many have moved and are left.")
            .command("QUEUE.REDRIVE", "write").route(.post, "/v1/queues/{name}/redrive").everywhere
            .takes([name, count, rate, target, cause, letter]) {
                let redrive = try Redrive(
                    queue: $0[name],
                    count: $0[count],
                    rate: $0[rate],
                    target: $0[target],
                    cause: $0[cause]
                )
                return try $0[letter].map { .redriveMessage(redrive, $0) } ?? .redrive(redrive)
            }
            .answers(progress) { if case .redrive(let moved, let left) = $0 { (moved, left) } else { nil } },
        QueueDefinition("cancelRedrive", "Stops a redrive. The messages that it has moved stay where they are.")
            .command("QUEUE.REDRIVECANCEL", "write").route(.delete, "/v1/queues/{name}/redrive")
            .takes([name]) { try .cancelRedrive($0[name]) }
            .answers(progress) { if case .redrive(let moved, let left) = $0 { (moved, left) } else { nil } },
    ]

    private static let paused = ReplyFormat.triple(.name("name"), .named("side", QueueSide.view), .flag("paused"))
    private static let progress = ReplyFormat.pair(.number("moved"), .number("left"))
}

extension FieldType<Name> {
    /// A queue's name. A number sign would reach into one lane of another queue.
    static func queue(mayBeEmpty: Bool = false) -> Self {
        name((mayBeEmpty ? 0 : 1)...QueueLimits.nameBytes).map { name, field in
            guard name.text.utf8.contains(UInt8(ascii: "#")) else { return name }
            throw BadRequest.notAllowed(field, reason: "a queue's name must not contain '#'")
        }
    }
}
