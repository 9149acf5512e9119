// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineClient
import SynclineCommandSupport
import SynclineStorage

struct QueueRestore: QueueSubcommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Publish the messages that a queue had in a backup, into the running cluster.",
        discussion: """
            Messages keep their bodies, headers, ordering keys, tenants, priorities, delays and expiry. They get new \
            ids and attempts, and those that were acknowledged after the backup are delivered again. A missing queue \
            is declared with the backup's settings. After an interruption, run the command again with --append: \
            within the queue's dedup window, no message is stored twice.
            """
    )

    /// Each id is remembered for the dedup window, and the queue's producers need their share of those.
    private static let maxIdentifiedMessages = 500_000

    @OptionGroup var target: QueueArguments

    @Argument(help: "The backup.", completion: .file())
    var file: String

    @Flag(help: "Whether to add the messages to a queue that is not empty. It may then have some of them twice.")
    var append = false

    @Flag(help: "Whether to publish the messages that were in the dead state too, as new ones.")
    var dead = false

    @Flag(help: "Whether to write nothing, and say what would happen.")
    var dryRun = false

    func run(queue: Queue) async throws {
        var whole = try BackupQueue(name: name, path: file, includesDead: dead)
        try await whole.read { _ in }
        guard let settings = whole.settings else {
            throw BackupError("the backup has no queue '\(name.visible)'", "check the name, or use an older backup")
        }
        let before = try await queue.stats()
        if let before { try requireRoom(for: whole, in: before) }
        var report = QueueRecoveryReport(of: whole, isDeclared: before == nil, dryRun: dryRun)
        if !dryRun {
            if before == nil { try await queue.declare(settings) }
            report = try await publish(to: queue, total: whole.messages, before: before)
        }
        connection.report(report.text, report)
        if whole.hasLabels, before == nil {
            Console.note("warning: the attributes and tags that only SQS has are not restored, so set them again")
        }
        guard append || report.duplicates == 0 else {
            throw BackupError(
                "the queue has dropped \(counted(report.duplicates, "message")) as duplicates of an earlier restore",
                "to get them again, delete the queue or wait until its dedup window has passed"
            )
        }
    }

    /// A full queue would drop its own messages, or take only a part.
    private func requireRoom(for backup: BackupQueue, in queue: QueueStats) throws {
        let held = queue.ready + queue.inFlight + queue.delayed
        guard held == 0 || append else {
            throw BackupError(
                "the queue has \(counted(held, "message")), which may be among those of the backup",
                "add the backup's messages to them with --append, or purge the queue first"
            )
        }
        for (limit, needed, flag) in [
            (queue.maxLength ?? 0, held + backup.messages, "--max-length"),
            (queue.maxBytes ?? 0, queue.bytes + backup.bytes, "--max-bytes"),
        ] where limit > 0 && (needed + queue.lanes - 1) / queue.lanes > limit {
            throw BackupError("the messages do not fit into the queue", "raise \(flag) with: syncline queue update")
        }
    }

    private func publish(to queue: Queue, total: Int, before: QueueStats?) async throws -> QueueRecoveryReport {
        var backup = try BackupQueue(name: name, path: file, includesDead: dead)
        // What a purge has removed must not pass for a duplicate.
        if total <= Self.maxIdentifiedMessages { backup.idPrefix = "restore-\(before?.purgedTotal ?? 0)" }
        var stored = 0
        defer { Console.status("") }
        do {
            try await backup.read { batch in
                for result in await queue.publish(contentsOf: batch) {
                    _ = try result.get()
                    stored += 1
                }
                Console.status("\(stored) of \(counted(total, "message"))")
            }
        } catch {
            Console.error("the restore ended after \(stored) of \(counted(total, "message")); go on with --append")
            throw error
        }
        var report = QueueRecoveryReport(of: backup, isDeclared: before == nil, dryRun: false)
        let duplicates = (try await queue.stats()?.duplicatesTotal ?? 0) - (before?.duplicatesTotal ?? 0)
        report.duplicates = min(max(0, duplicates), stored)
        report.messages -= report.duplicates
        return report
    }
}

private struct QueueRecoveryReport: SnakeCaseReport {
    let taken: String
    let dryRun: Bool
    let declared: Bool
    var messages: Int
    var duplicates = 0
    let expired: Int
    let dead: Int

    init(of backup: BackupQueue, isDeclared: Bool, dryRun: Bool) {
        taken = dateText(Int64(backup.header.time) * 1_000)
        self.dryRun = dryRun
        declared = isDeclared
        messages = backup.messages
        expired = backup.expired
        dead = backup.dead
    }

    var text: String {
        let done =
            dryRun
            ? "\(counted(messages, "message")) would be restored" : counted(messages, "message", were: "restored")
        let details = [
            ("stored by an earlier run", duplicates), ("expired since the backup", expired),
            ("dead, and left out without --dead", dead),
        ]
        return "\(done) from the backup of \(taken)" + details.filter { $1 > 0 }.map { "\n\($0): \($1)" }.joined()
            + (declared ? "\nthe queue \(dryRun ? "would be" : "was") declared with the backup's settings" : "")
    }
}
