// SPDX-License-Identifier: Apache-2.0

/// When a message may first be delivered.
public enum MessageSchedule: Sendable, Hashable {
    case immediately
    /// The message is due this long after its publish: at most 366 days, counted in whole milliseconds.
    case after(Duration)
    /// The message is due at this time, in milliseconds since 1970, or immediately if the time has passed. The clock of
    /// the node that accepts the message decides.
    case at(unixMilliseconds: Int64)
}

/// A name and a value that travel with a message, separately from its body.
public struct QueueHeader: Sendable, Hashable {
    /// The name has at least one byte of UTF-8. All headers of a message together have at most 64 KiB.
    public var name: String
    /// The value may be any bytes and is delivered unchanged.
    public var value: [UInt8]

    public init(name: String, value: [UInt8]) {
        self.name = name
        self.value = value
    }

    /// Creates a header whose value is the text in UTF-8.
    public init(name: String, value: String) { self.init(name: name, value: Array(value.utf8)) }

    /// The value as text, or nil if it is not UTF-8.
    public var text: String? { String(validating: value, as: UTF8.self) }
}

/// What became of a message that was offered to a queue.
public struct Publication: Sendable, Hashable {
    /// The message's id or, for a duplicate, that of the first message.
    public let id: String
    /// Whether the message was not stored, because another one has its ``OutgoingMessage/id``. The client's own
    /// repetition after a lost answer does not make a duplicate.
    public let isDuplicate: Bool

    public init(id: String, isDuplicate: Bool = false) {
        self.id = id
        self.isDuplicate = isDuplicate
    }
}

/// A message to be published.
public struct OutgoingMessage: Sendable, Hashable {
    /// The body may be any bytes, or none, and is delivered unchanged. The cluster's default limit is 1 MiB.
    public var body: [UInt8]
    /// Messages with the same key are delivered one at a time, in publishing order. Without a key there is no order.
    public var key: String?
    /// When the message becomes ready for delivery.
    public var schedule = MessageSchedule.immediately
    /// The priority, from 0 to 9. Among ready messages, higher priorities are delivered first.
    public var priority = 0
    /// The message is dropped if nobody receives it within this time (at most 366 days). Nil uses the queue's setting.
    public var ttl: Duration?
    /// Your own id, of at most 512 bytes. A second message with the same id within the queue's dedup window is not
    /// stored, and its publish returns the id of the first. ``Queue/offer(_:)`` says when that has happened.
    public var id: String?
    public var headers: [QueueHeader] = []
    /// The tenant's name, of at most 128 bytes. Tenants share a queue fairly, however much each publishes.
    public var tenant: String?
    /// The publish fails with ``SynclineError/Code/fenced`` unless this grant has the lock's latest token. The token is
    /// checked just before the message is stored.
    public var lock: LockGrant?

    public init(
        body: [UInt8],
        key: String? = nil,
        schedule: MessageSchedule = .immediately,
        priority: Int = 0,
        ttl: Duration? = nil,
        id: String? = nil,
        headers: [QueueHeader] = [],
        tenant: String? = nil,
        lock: LockGrant? = nil
    ) {
        self.body = body
        self.key = key
        self.schedule = schedule
        self.priority = priority
        self.ttl = ttl
        self.id = id
        self.headers = headers
        self.tenant = tenant
        self.lock = lock
    }

    /// Creates a message whose body is text.
    public init(_ text: String, key: String? = nil) { self.init(body: Array(text.utf8), key: key) }
}
