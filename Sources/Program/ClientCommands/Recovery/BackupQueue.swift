// SPDX-License-Identifier: Apache-2.0
import SynclineClient
import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica
import SynclineStorage

/// Reads one queue of a backup, and turns its messages into new publishes.
struct BackupQueue {
    /// With it each message gets a deduplication id, which is the same in every run.
    var idPrefix: String?
    /// Nil unless the backup has the queue.
    private(set) var settings: QueueOptions?
    private(set) var hasLabels = false
    private(set) var messages = 0
    private(set) var bytes = 0
    /// The messages that are left out.
    private(set) var expired = 0
    private(set) var dead = 0
    private let name: Name
    private let includesDead: Bool
    private var shards: BackupShards

    init(name: String, path: String, includesDead: Bool) throws {
        self.name = Name(name)
        self.includesDead = includesDead
        shards = try BackupShards(path: path)
    }

    var header: BackupHeader { shards.header }

    /// Goes through the whole file. A batch has one message of an ordering key at most, because publishes that are sent
    /// together may overtake each other.
    mutating func read(into take: ([OutgoingMessage]) async throws -> Void) async throws {
        while let shard = try shards.next() {
            let lanes = lanes(in: shard.state)
            while !lanes.isEmpty, let bodies = try shards.nextBodies() {
                var batch: [OutgoingMessage] = []
                var keys: Set<String> = []
                for body in bodies {
                    guard let message = try message(body, of: lanes, in: shard) else { continue }
                    if batch.count == QueuePublish.batch || message.key.map(keys.contains) == true {
                        try await take(exchange(&batch, with: []))
                        keys = []
                    }
                    if let key = message.key { keys.insert(key) }
                    batch.append(message)
                }
                try await take(batch)
            }
        }
    }

    /// Also notes the settings, which the first lane has.
    private mutating func lanes(in state: ShardState) -> [Name] {
        LaneMap(queue: name, lanes: QueueLimits.lanes).names.filter { lane in
            guard case .queue(let view?) = state.queues.query(.queue(lane), stamp: state.stamp) else { return false }
            if lane == name {
                settings = QueueOptions(view.settings)
                if case .queue(let described?) = state.queues.query(.described(lane), stamp: state.stamp) {
                    hasLabels = !described.labels.entries.isEmpty
                }
            }
            return true
        }
    }

    /// Returns nil if the message is of another queue, or is left out.
    private mutating func message(_ body: BackupRecord.Body, of lanes: [Name], in shard: BackupShards.Shard) throws
        -> OutgoingMessage?
    {
        let views = lanes.lazy.compactMap { lane -> MessageView? in
            let answer = shard.state.queues.query(
                .message(lane, MessageID(rawValue: body.id)),
                stamp: shard.state.stamp
            )
            return if case .message(let view) = answer { view } else { nil }
        }
        guard let view = views.first else { return nil }
        guard view.state != .dead || includesDead else {
            dead += 1
            return nil
        }
        // A dead letter does not expire.
        let expiry = view.state == .dead ? nil : view.expires
        let life = expiry.flatMap(shard.time)
        guard expiry == nil || life != nil else {
            expired += 1
            return nil
        }
        guard let stored = try? StoredMessage(bytes: body.bytes).unpacked() else {
            throw BackupError("message \(body.id) of the backup cannot be understood", "use a newer syncline")
        }
        messages += 1
        bytes += stored.storedBytes
        // One that waits for a retry holds back its key. As a new message with a delay it would be overtaken.
        let holdsKey = view.deliveries > 0 && !stored.key.text.isEmpty
        let delay = view.state == .delayed && !holdsKey ? view.due.flatMap(shard.time) : nil
        return OutgoingMessage(
            body: stored.body,
            key: stored.key.text.isEmpty ? nil : stored.key.text,
            schedule: delay.map { .after(.milliseconds($0)) } ?? .immediately,
            priority: Int(stored.priority),
            ttl: life.map { .milliseconds($0) },
            id: idPrefix.map { "\($0)-\(String(header.id, radix: 16))-\(shard.id.rawValue)-\(body.id)" },
            headers: stored.headers.map { QueueHeader(name: $0.name, value: $0.value) },
            tenant: stored.tenant.text.isEmpty ? nil : stored.tenant.text
        )
    }
}

extension QueueOptions {
    fileprivate init(_ settings: QueueSettings) {
        self.init()
        lanes = Int(clamping: settings.lanes)
        lease = .milliseconds(settings.leaseMilliseconds)
        maxAttempts = Int(clamping: settings.maxAttempts)
        deadLetter = settings.deadLetter.text.isEmpty ? nil : settings.deadLetter.text
        maxLength = Int(clamping: settings.maxLength)
        maxBytes = Int(clamping: settings.maxBytes)
        overflow = settings.overflow == .reject ? .reject : .dropOldest
        ttl = .milliseconds(settings.ttlMilliseconds)
        dedupWindow = .milliseconds(settings.dedupMilliseconds)
        // Nodes from before this setting refuse its name.
        perKey = settings.perKey == 0 ? nil : Int(clamping: settings.perKey)
    }
}
