// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// When a message may first be delivered.
package enum Schedule: Sendable, Equatable {
    case immediately
    /// After this many milliseconds of cluster time; negative is refused.
    case after(milliseconds: Int64)
    /// At this stamp of cluster time in milliseconds; at once when that has passed.
    case at(stamp: UInt64)
}

package struct MessageHeader: Sendable, Equatable {
    package var name: String
    package var value: [UInt8]

    package init(name: String, value: [UInt8]) {
        self.name = name
        self.value = value
    }
}

/// A message as it is published. It stands whole in the log, and only there; the state keeps an index entry.
package struct PublishMessage: Sendable, Equatable {
    /// Any bytes, passed on unchanged.
    package var body: [UInt8]
    package var headers: [MessageHeader]
    /// Messages of one key are delivered one at a time and in order. Empty for none.
    package var key: Name
    /// Tenants share a queue fairly. Empty for the common one.
    package var tenant: Name
    /// 0 to 9; higher goes first.
    package var priority: UInt8
    package var schedule: Schedule
    /// Lifetime from the publish on; zero takes the queue's.
    package var ttlMilliseconds: UInt64
    /// Application id: a second message with it within the queue's window is not stored. Empty for none.
    package var dedup: Name

    package init(
        body: [UInt8],
        headers: [MessageHeader] = [],
        key: Name = "",
        tenant: Name = "",
        priority: UInt8 = 0,
        schedule: Schedule = .immediately,
        ttlMilliseconds: UInt64 = 0,
        dedup: Name = ""
    ) {
        self.body = body
        self.headers = headers
        self.key = key
        self.tenant = tenant
        self.priority = priority
        self.schedule = schedule
        self.ttlMilliseconds = ttlMilliseconds
        self.dedup = dedup
    }

    /// What counts against a queue's limit of bytes.
    package var storedBytes: Int {
        headers.reduce(body.count + key.byteCount) { $0 + $1.name.utf8.count + $1.value.count }
    }
}

/// A publish that counts only while its publisher holds a lock. The lock may live in another shard, so whoever
/// proposes the command has asked there; the verdict travels with it so that every replica gives the same answer.
package struct LockGuard: Sendable, Equatable {
    package var namespace: Name
    package var name: Name
    package var token: UInt64
    /// The token was found to be out of date.
    package var isStale: Bool

    package init(namespace: Name, name: Name, token: UInt64, isStale: Bool = false) {
        self.namespace = namespace
        self.name = name
        self.token = token
        self.isStale = isStale
    }
}

/// Names a publish across retries that are new requests: the publisher's own id and a number that rises by one with
/// each of its publishes to the queue.
package struct ProducerSequence: Sendable, Equatable {
    package var producer: Name
    /// From 1 on.
    package var sequence: UInt64

    package init(producer: Name, sequence: UInt64) {
        self.producer = producer
        self.sequence = sequence
    }
}

/// All messages are stored or none.
package struct Publish: Sendable, Equatable {
    package var queue: Name
    package var messages: MessageList
    package var producer: ProducerSequence?
    package var guardedBy: LockGuard?
    /// Declares an unknown queue with defaults.
    package var declares: Bool
    /// The number of lanes that the sender chose this lane by; another number is refused. Zero is not checked.
    package var lanes: UInt64
    /// Whether each message is a client's publish of its own, so that some may be stored and others refused. The router
    /// sees to that, and no other node learns of it.
    package var isRun = false

    /// Makes a run, unless there is only one message.
    package init(queue: Name, run messages: MessageList) {
        (self.queue, self.messages, declares, lanes, isRun) = (queue, messages, true, 0, messages.count > 1)
    }

    package init(
        queue: Name,
        messages: [PublishMessage],
        producer: ProducerSequence? = nil,
        guardedBy: LockGuard? = nil,
        declares: Bool = true,
        lanes: UInt64 = 0
    ) {
        self.queue = queue
        self.messages = MessageList(messages)
        self.producer = producer
        self.guardedBy = guardedBy
        self.declares = declares
        self.lanes = lanes
    }

    /// Returns a publish of only these of its messages, which is no run.
    package func part(_ places: some Collection<Int>) -> Publish {
        var part = self
        (part.messages, part.isRun) = (MessageList(places.map { messages[$0] }), false)
        return part
    }
}

package struct Receive: Sendable, Equatable {
    package var queue: Name
    /// The session that owns the deliveries; empty for none, then only the lease brings them back.
    package var consumer: Name
    /// 1 to `QueueLimits.receiveCount`.
    package var count: UInt64
    /// Stops before the message that would exceed it, but delivers at least one. Zero for no limit.
    package var maxBytes: UInt64
    /// Zero takes the queue's.
    package var leaseMilliseconds: UInt64
    /// How long to wait for the first message; zero answers at once.
    package var waitMilliseconds: UInt64
    /// The number of lanes that the sender knows of; another number is refused. Zero is not checked.
    package var lanes: UInt64
    package var terms: ReceiveTerms?

    package init(
        queue: Name,
        consumer: Name = "",
        count: UInt64 = 1,
        maxBytes: UInt64 = 0,
        leaseMilliseconds: UInt64 = 0,
        waitMilliseconds: UInt64 = 0,
        lanes: UInt64 = 0
    ) {
        self.queue = queue
        self.consumer = consumer
        self.count = count
        self.maxBytes = maxBytes
        self.leaseMilliseconds = leaseMilliseconds
        self.waitMilliseconds = waitMilliseconds
        self.lanes = lanes
    }
}

package enum Settlement: Sendable, Equatable {
    /// Done: the message is no more.
    case ack
    /// Failed: counts as an attempt; comes again after the delay, or becomes a dead letter. Holds its ordering key.
    case nack(delayMilliseconds: Int64, reason: String)
    /// Given back unread: does not count as an attempt. Holds its ordering key.
    case giveBack(delayMilliseconds: Int64)
    /// The lease runs anew from now.
    case extend(leaseMilliseconds: UInt64)
    /// Failed for good: a dead letter at once.
    case reject(reason: String)
    /// An ack that takes any receipt of the message, in any state, as long as it is in this queue.
    case remove
    /// An extension, or with zero a nack. After the lease it still acts on a message without a key: it delays one that
    /// waits, and changes the lease of one that another SQS client has.
    case hold(milliseconds: UInt64)

    package var outlastsLease: Bool {
        switch self {
        case .remove, .hold: true
        case .ack, .nack, .giveBack, .extend, .reject: false
        }
    }
}

package struct Settle: Sendable, Equatable {
    package var queue: Name
    package var receipts: [Receipt]
    package var settlement: Settlement

    package init(queue: Name, receipts: [Receipt], settlement: Settlement) {
        self.queue = queue
        self.receipts = receipts
        self.settlement = settlement
    }
}

package struct OpenConsumer: Sendable, Equatable {
    package var id: Name
    package var ttlMilliseconds: UInt64
    /// Messages that may be in flight to it, over all queues of the shard.
    package var credit: UInt64
    package var label: String

    package init(id: Name, ttlMilliseconds: UInt64, credit: UInt64 = 1_000, label: String = "") {
        self.id = id
        self.ttlMilliseconds = ttlMilliseconds
        self.credit = credit
        self.label = label
    }
}

package enum QueueSide: UInt8, ByteCodable, Sendable, CaseIterable {
    case publish = 1
    case consume = 2
}

package struct Redrive: Sendable, Equatable {
    /// Where the dead letters are.
    package var queue: Name
    /// How many; zero for all that are there now.
    package var count: UInt64
    /// Messages per second; zero for as fast as the shard can.
    package var rate: UInt64
    /// Another lane; empty for each one's origin.
    package var target: Name
    /// Only dead letters of this cause.
    package var cause: DeadCause?
    /// Only this dead letter.
    package var message: MessageID?
    package var terms: MoveTerms?

    package init(queue: Name, count: UInt64 = 0, rate: UInt64 = 0, target: Name = "", cause: DeadCause? = nil) {
        self.queue = queue
        self.count = count
        self.rate = rate
        self.target = target
        self.cause = cause
    }
}

/// A change to the queue state, as it stands in the log. Applying one never traps, whatever its content.
///
/// Queues are addressed by lane: `orders` is the first, `orders#3` the fourth (see `LaneMap`).
package enum QueueCommand: Sendable, Equatable {
    indirect case declare(Name, QueueSettings)
    /// Changes the settings of a queue that exists. Messages keep the TTL they were published with.
    indirect case update(Name, QueueSettings)
    case delete(Name)
    indirect case publish(Publish)
    case receive(Receive)
    case settle(Settle)
    case openConsumer(OpenConsumer)
    case closeConsumer(Name)
    /// The consumer still has these; the rest of its deliveries were lost on their way and return at once.
    case resumeConsumer(Name, [Receipt])
    case cancelMessage(Name, MessageID)
    /// Removes every message, in all states: a receipt that is settled later finds its message gone.
    case purge(Name)
    case pause(Name, QueueSide)
    case resume(Name, QueueSide)
    case redrive(Redrive)
    case cancelRedrive(Name)
    /// The client that waits for this request has gone: leave the wait queue.
    case cancelWait(RequestID)
    /// Makes the queue or adopts an undeclared one, and otherwise changes nothing.
    indirect case create(Name, QueueSettings, QueueLabels)
    indirect case amend(Name, QueueAmendment)
    /// Makes an undeclared queue for dead letters, unless there is one of that name.
    case provide(Name)
    indirect case transfer(Transfer)
    /// The target has stored the first `taken` letters of the lane's transfer, and will never store the others.
    case endTransfer(Name, ticket: LogIndex, taken: UInt64)
    /// The queue to which the lane's transfer goes has this many lanes.
    case aimTransfer(Name, ticket: LogIndex, lanes: UInt64)
    indirect case restoreLetters(LetterRestore)
    // Proposed by a leader about itself; `term` is its term, and the command does nothing in an entry of another term.
    /// Whatever the entry's stamp has made due is carried out, up to a bound; `QueueState.nextDue` tells of the rest.
    case tick(term: Term)
    /// `opened` is the log index of what the leader saw begin, zero for whichever it is.
    case expireConsumer(Name, opened: LogIndex = .zero, term: Term)
}

package enum MessageState: UInt8, ByteCodable, Sendable, CaseIterable {
    /// Deliverable, or behind another message of its ordering key.
    case ready = 1
    case inFlight = 2
    case delayed = 3
    case dead = 4
}

/// A read of the queue state; answered after ReadIndex.
package enum QueueQuery: Sendable, Equatable {
    case queue(Name)
    /// Lanes in the order of their names, after `after`.
    case queues(prefix: String, after: Name, limit: Int)
    /// The first messages in a state: ready ones by id, in flight by the end of their leases, delayed by time due, dead
    /// by age of death.
    case peek(Name, MessageState, limit: Int)
    /// The messages that follow. Known since the second rules.
    case page(Name, MessageState, after: MessagePlace, limit: Int)
    case message(Name, MessageID)
    case consumer(Name)
    /// The view of a queue with its labels.
    case described(Name)
    case find(Name, MessageUUID)
    /// The messages of a lane's transfer, or none if that has ended.
    case transfer(Name, ticket: LogIndex)
    case moveTasks(Name)
}

extension QueueCommand {
    /// The lane that decides the shard. Consumers, waits and ticks belong to a shard and are addressed to it.
    package var lane: Name? {
        switch self {
        case .declare(let lane, _), .update(let lane, _), .delete(let lane), .cancelMessage(let lane, _),
            .purge(let lane), .pause(let lane, _), .resume(let lane, _), .cancelRedrive(let lane),
            .create(let lane, _, _), .amend(let lane, _), .provide(let lane), .endTransfer(let lane, _, _),
            .aimTransfer(let lane, _, _):
            lane
        case .publish(let publish): publish.queue
        case .transfer(let transfer): transfer.publish.queue
        case .restoreLetters(let restore): restore.publish.queue
        case .receive(let receive): receive.queue
        case .settle(let settle): settle.queue
        case .redrive(let redrive): redrive.queue
        case .openConsumer, .closeConsumer, .resumeConsumer, .cancelWait, .tick, .expireConsumer: nil
        }
    }

    /// Whether the answer may be put off until there is a message.
    package var mayWait: Bool {
        if case .receive(let receive) = self { receive.waitMilliseconds > 0 } else { false }
    }

    /// Whether a full disk refuses it: what ends or gives back something is let through on the log's reserve, and so is
    /// what consumers need to get there.
    package var needsRoom: Bool {
        switch self {
        case .declare, .update, .publish, .redrive, .create, .amend, .provide, .transfer, .restoreLetters: true
        case .receive, .openConsumer, .delete, .settle, .closeConsumer, .resumeConsumer, .cancelMessage, .purge, .pause,
            .resume, .cancelRedrive, .cancelWait, .tick, .expireConsumer, .endTransfer, .aimTransfer:
            false
        }
    }
}

extension QueueQuery {
    /// The lane that decides the shard; nil for what every shard is asked.
    package var lane: Name? {
        switch self {
        case .queue(let lane), .peek(let lane, _, _), .page(let lane, _, _, _), .message(let lane, _): lane
        case .described(let lane), .find(let lane, _), .transfer(let lane, _), .moveTasks(let lane): lane
        case .queues, .consumer: nil
        }
    }
}
