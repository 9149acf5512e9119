// SPDX-License-Identifier: Apache-2.0
import SynclineClient
import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica
import SynclineStorage

/// Reads one queue of a backup, and turns its messages into new publishes.
struct BackupQueue {
    /// A message, with the options that describe its death if it is a dead letter.
    typealias Item = (message: OutgoingMessage, death: [String])

    /// With it each message gets a deduplication id, which is the same in every run.
    var idPrefix: String?
    /// Nil unless the backup has the queue.
    private(set) var setup: QueueSetup?
    /// The messages that take room in the queue, and their bytes.
    private(set) var messages = 0
    private(set) var bytes = 0
    /// Those that return in the state dead.
    private(set) var dead = 0
    /// Those that are left out.
    private(set) var expired = 0
    private let name: Name
    private let revivesDead: Bool
    private var shards: BackupShards

    init(name: String, path: String, revivesDead: Bool) throws {
        self.name = Name(name)
        self.revivesDead = revivesDead
        shards = try BackupShards(path: path)
    }

    var header: BackupHeader { shards.header }

    /// Goes through the whole file. A batch has only dead letters or none, and one message of an ordering key at most,
    /// because publishes that are sent together may overtake each other.
    mutating func read(into take: ([Item]) async throws -> Void) async throws {
        while let shard = try shards.next() {
            let lanes = lanes(in: shard.state)
            while !lanes.isEmpty, let bodies = try shards.nextBodies() {
                var batch: [Item] = []
                var keys: Set<String> = []
                for body in bodies {
                    guard let item = try message(body, of: lanes, in: shard) else { continue }
                    if batch.count == QueuePublish.batch || item.message.key.map(keys.contains) == true
                        || batch.last?.death.isEmpty == !item.death.isEmpty
                    {
                        try await take(exchange(&batch, with: []))
                        keys = []
                    }
                    if let key = item.message.key { keys.insert(key) }
                    batch.append(item)
                }
                try await take(batch)
            }
        }
    }

    /// Also notes the setup, which the first lane has.
    private mutating func lanes(in state: ShardState) -> [Name] {
        LaneMap(queue: name, lanes: QueueLimits.lanes).names.filter { lane in
            guard case .queue(let view?) = state.queues.query(.described(lane), stamp: state.stamp) else {
                return false
            }
            if lane == name { setup = QueueSetup(view) }
            return true
        }
    }

    /// Returns nil if the message is of another queue, or is left out.
    private mutating func message(_ body: BackupRecord.Body, of lanes: [Name], in shard: BackupShards.Shard) throws
        -> Item?
    {
        let views = lanes.lazy.compactMap { lane -> MessageView? in
            let answer = shard.state.queues.query(
                .message(lane, MessageID(rawValue: body.id)),
                stamp: shard.state.stamp
            )
            return if case .message(let view) = answer { view } else { nil }
        }
        guard let view = views.first else { return nil }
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
        // A redrive also sets ordinary messages aside in that state, which have no origin.
        let letter = view.deadLetter.flatMap { $0.origin == "" || view.state == .dead && revivesDead ? nil : $0 }
        let isDead = view.state == .dead && letter != nil
        if isDead {
            dead += 1
        } else {
            messages += 1
            bytes += stored.storedBytes
        }
        // One that waits for a retry holds back its key. As a new message with a delay it would be overtaken.
        let holdsKey = view.deliveries > 0 && !stored.key.text.isEmpty
        let delay = view.state == .delayed && !holdsKey ? view.due.flatMap(shard.time) : nil
        let message = OutgoingMessage(
            body: stored.body,
            key: stored.key.text.isEmpty ? nil : stored.key.text,
            schedule: delay.map { .after(.milliseconds($0)) } ?? .immediately,
            priority: Int(stored.priority),
            ttl: life.map { .milliseconds($0) },
            id: idPrefix.map { "\($0)-\(String(header.id, radix: 16))-\(shard.id.rawValue)-\(body.id)" },
            headers: stored.headers.map { QueueHeader(name: $0.name, value: $0.value) },
            tenant: stored.tenant.text.isEmpty ? nil : stored.tenant.text
        )
        guard let letter else { return (message, []) }
        let death = [
            "ORIGIN", letter.origin.text, "CAUSE", letter.cause == .attempts ? "ATTEMPTS" : "REJECTED",
            "REASON", letter.reason, "ATTEMPTS", "\(letter.attempts)",
        ]
        return (message, death + (isDead ? ["DEAD"] : []))
    }
}
