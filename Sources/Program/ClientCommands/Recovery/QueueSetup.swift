// SPDX-License-Identifier: Apache-2.0
import SynclineClient
import SynclinePrimitives
import SynclineQueueCore

/// All that a queue has beside its messages: its settings, the labels that SQS keeps, and its pauses.
struct QueueSetup {
    /// They say when something happened, and nothing about what the queue does.
    private static let dates: Set = ["CreatedTimestamp", "LastModifiedTimestamp"]
    /// They describe a redrive, which does not go on.
    private static let tasks: Set = ["MoveTask", "CancelledMoveTask"]

    let settings: QueueSettings
    private(set) var labels: [String: String] = [:]
    let isPublishPaused: Bool
    let isConsumePaused: Bool

    init(_ view: QueueView) {
        settings = view.settings
        isPublishPaused = view.isPublishPaused
        isConsumePaused = view.isConsumePaused
        for label in view.labels.entries where !Self.tasks.contains(label.name) { labels[label.name] = label.value }
    }

    init(_ stats: QueueStats, labels: [String: String]) {
        var settings = QueueSettings()
        settings.lanes = UInt64(stats.lanes)
        settings.leaseMilliseconds = UInt64(stats.leaseMilliseconds ?? 0)
        settings.maxAttempts = UInt64(stats.maxAttempts ?? 0)
        settings.deadLetter = Name(stats.deadLetter ?? "")
        settings.maxLength = UInt64(stats.maxLength ?? 0)
        settings.maxBytes = UInt64(stats.maxBytes ?? 0)
        settings.overflow = stats.overflow?.lowercased() == "reject" ? .reject : .dropOldest
        settings.ttlMilliseconds = UInt64(stats.ttlMilliseconds ?? 0)
        settings.dedupMilliseconds = UInt64(stats.dedupMilliseconds ?? 0)
        settings.perKey = stats.otherSettings?["per_key"].flatMap { UInt64($0) } ?? 0
        self.settings = settings
        self.labels = labels
        isPublishPaused = stats.isPublishPaused
        isConsumePaused = stats.isConsumePaused
    }

    var isPaused: Bool { isPublishPaused || isConsumePaused }

    /// Whether it is as a first publish, or the declaration of another queue, makes it.
    var isBare: Bool { settings.isPlain && labels.isEmpty }

    /// Returns the names of what the other queue lacks. It may have more lanes, labels and pauses.
    func lacked(by other: QueueSetup) -> [String] {
        func differs(_ path: KeyPath<QueueSettings, some Equatable>) -> Bool {
            settings[keyPath: path] != other.settings[keyPath: path]
        }
        let found = [
            ("lanes", settings.lanes > other.settings.lanes), ("lease", differs(\.leaseMilliseconds)),
            ("max-attempts", differs(\.maxAttempts)), ("dead-letter", differs(\.deadLetter)),
            ("max-length", differs(\.maxLength)), ("max-bytes", differs(\.maxBytes)), ("overflow", differs(\.overflow)),
            ("ttl", differs(\.ttlMilliseconds)), ("dedup", differs(\.dedupMilliseconds)),
            ("per-key", differs(\.perKey)),
            ("pause", isPublishPaused && !other.isPublishPaused || isConsumePaused && !other.isConsumePaused),
        ]
        let names = labels.keys.filter { !Self.dates.contains($0) && labels[$0] != other.labels[$0] }
        return found.filter(\.1).map(\.0) + names.sorted()
    }

    /// Leaves out the pause of publishing, which has to wait for the messages.
    func apply(to queue: Queue, replacing present: QueueSetup?) async throws {
        var options = QueueOptions()
        options.lanes = Int(clamping: max(settings.lanes, present?.settings.lanes ?? 1))
        options.lease = .milliseconds(settings.leaseMilliseconds)
        options.maxAttempts = Int(clamping: settings.maxAttempts)
        options.deadLetter = settings.deadLetter.text
        options.maxLength = Int(clamping: settings.maxLength)
        options.maxBytes = Int(clamping: settings.maxBytes)
        options.overflow = settings.overflow == .reject ? .reject : .dropOldest
        options.ttl = .milliseconds(settings.ttlMilliseconds)
        options.dedupWindow = .milliseconds(settings.dedupMilliseconds)
        options.perKey = Int(clamping: settings.perKey)
        if present == nil { try await queue.declare(options) } else { try await queue.update(options) }
        if isConsumePaused { try await queue.pause(.consume) }
        if !labels.isEmpty { try await queue.restore(labels: labels) }
    }
}
