// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineClient
import SynclineCommandSupport
import SynclineQueueCore
import SynclineStorage

struct QueueRestore: QueueSubcommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Publish the messages that a queue had in a backup, into the running cluster.",
        discussion: """
            Messages keep their bodies, headers, ordering keys, tenants, priorities, delays and expiry, and dead \
            letters their sources. They get new ids and attempts, and those that were acknowledged after the backup \
            are delivered again. A queue that is missing or has only defaults gets the backup's settings, SQS \
            attributes and tags. After an interruption, run the command again with --append: within the queue's dedup \
            window, no message is stored twice.
            """
    )

    enum SettingsChoice: String, CaseIterable, ExpressibleByArgument {
        case keep, backup
    }

    /// Each id is remembered for the dedup window, and the queue's producers need their share of those.
    private static let maxIdentifiedMessages = 500_000

    @OptionGroup var target: QueueArguments

    @Argument(help: "The backup.", completion: .file())
    var file: String

    @Flag(help: "Whether to add the messages to a queue that is not empty. It may then have some of them twice.")
    var append = false

    @Option(help: "The settings that hold if the queue has others than in the backup: its own, or the backup's.")
    var settings: SettingsChoice?

    @Flag(help: "Whether to publish the messages that were in the dead state as new ones, which are delivered again.")
    var dead = false

    @Flag(help: "Whether to write nothing, and say what would happen.")
    var dryRun = false

    func run(queue: Queue) async throws {
        var whole = try BackupQueue(name: name, path: file, revivesDead: dead)
        try await whole.read { _ in }
        guard let old = whole.setup else {
            throw BackupError("the backup has no queue '\(name.visible)'", "check the name, or use an older backup")
        }
        let before = try await queue.stats()
        var present: QueueSetup?
        if let before { present = QueueSetup(before, labels: old.labels.isEmpty ? [:] : try await queue.labels()) }
        let isSetUp = try present.map { try replaces($0, with: old) } ?? true
        if let before, let present {
            try requireRoom(for: whole, in: before, limitedBy: isSetUp ? old.settings : present.settings)
        }
        var report = QueueRecoveryReport(of: whole, isDeclared: isSetUp, dryRun: dryRun)
        if !dryRun {
            if isSetUp { try await old.apply(to: queue, replacing: present) }
            report = try await publish(to: queue, total: report.messages, before: before, isDeclared: isSetUp)
            if isSetUp, old.isPublishPaused { try await queue.pause(.publish) }
        }
        connection.report(report.text, report)
        if isSetUp, old.isPaused { Console.note("warning: the backup's queue is paused; see: syncline queue resume") }
        guard append || report.duplicates == 0 else {
            throw BackupError(
                "the queue has dropped \(counted(report.duplicates, "message")) as duplicates of an earlier restore",
                "to get them again, delete the queue or wait until its dedup window has passed"
            )
        }
    }

    /// Returns whether the queue is to get the backup's setup. Only the caller knows whether another was meant.
    private func replaces(_ present: QueueSetup, with old: QueueSetup) throws -> Bool {
        let lacked = old.lacked(by: present)
        guard !lacked.isEmpty, settings != .keep else { return false }
        guard settings == .backup || present.isBare && !old.isPaused else {
            throw BackupError(
                "the queue differs from the backup's in: \(lacked.joined(separator: ", ").visible)",
                "choose with --settings keep or --settings backup"
            )
        }
        return true
    }

    /// A full queue would drop its own messages, or take only a part.
    private func requireRoom(for backup: BackupQueue, in queue: QueueStats, limitedBy limits: QueueSettings) throws {
        let held = queue.ready + queue.inFlight + queue.delayed
        guard held == 0 || append else {
            throw BackupError(
                "the queue has \(counted(held, "message")), which may be among those of the backup",
                "add the backup's messages to them with --append, or purge the queue first"
            )
        }
        let lanes = max(queue.lanes, Int(clamping: limits.lanes))
        for (limit, needed, flag) in [
            (limits.maxLength, held + backup.messages, "--max-length"),
            (limits.maxBytes, queue.bytes + backup.bytes, "--max-bytes"),
        ] where limit > 0 && (needed + lanes - 1) / lanes > limit {
            throw BackupError(
                "the messages do not fit into the queue",
                "raise \(flag) with: syncline queue update, and add --settings keep"
            )
        }
    }

    private func publish(to queue: Queue, total: Int, before: QueueStats?, isDeclared: Bool) async throws
        -> QueueRecoveryReport
    {
        var backup = try BackupQueue(name: name, path: file, revivesDead: dead)
        // What a purge has removed must not pass for a duplicate.
        if total <= Self.maxIdentifiedMessages { backup.idPrefix = "restore-\(before?.purgedTotal ?? 0)" }
        var stored = 0
        defer { Console.status("") }
        do {
            try await backup.read { batch in
                let results =
                    batch.first?.death.isEmpty == false
                    ? await queue.restore(letters: batch)
                    : await queue.publish(contentsOf: batch.map(\.message)).map { $0.map { _ in } }
                for result in results {
                    try result.get()
                    stored += 1
                }
                Console.status("\(stored) of \(counted(total, "message"))")
            }
        } catch {
            Console.error("the restore ended after \(stored) of \(counted(total, "message")); go on with --append")
            throw error
        }
        var report = QueueRecoveryReport(of: backup, isDeclared: isDeclared, dryRun: false)
        let after = try await queue.stats()
        // One lane can be full while all together have room.
        if case let dropped = (after?.droppedTotal ?? 0) - (before?.droppedTotal ?? 0), dropped > 0 {
            throw BackupError(
                "the queue was full, and has dropped \(counted(dropped, "message")) during the restore",
                "raise its limits, purge it, and run this command again with --settings keep"
            )
        }
        let duplicates = (after?.duplicatesTotal ?? 0) - (before?.duplicatesTotal ?? 0)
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
        messages = backup.messages + backup.dead
        expired = backup.expired
        dead = backup.dead
    }

    var text: String {
        let done =
            dryRun
            ? "\(counted(messages, "message")) would be restored" : counted(messages, "message", were: "restored")
        let details = [
            ("stored by an earlier run", duplicates), ("expired since the backup", expired),
            ("in the dead state", dead),
        ]
        return "\(done) from the backup of \(taken)" + details.filter { $1 > 0 }.map { "\n\($0): \($1)" }.joined()
            + (declared ? "\nthe queue \(dryRun ? "would be" : "was") declared with the backup's settings" : "")
    }
}
