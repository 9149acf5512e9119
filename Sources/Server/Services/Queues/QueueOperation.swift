// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives
package import SynclineQueueCore
package import SynclineReplica

/// What a front end may ask of a queue, as its users see it: a whole queue, whatever number of lanes it has.
/// `QueueService` carries it out.
package enum QueueOperation: Sendable {
    /// Creates the queue and its lanes, or answers that it exists as asked. With `DEADLETTER` that queue too. Zero
    /// lanes are as many as it has, or one.
    case declare(Name, QueueSettings)
    /// Changes what `change` names and leaves the rest.
    case update(Name, QueueSettingsChange)
    /// Makes the queue unless somebody has declared it. This and `amend` answer with the `stats` of its first lane.
    indirect case create(Name, QueueSettings, QueueLabels)
    indirect case amend(Name, QueueAmendment)
    /// `stats` with the labels, and `list`, for whoever has any grant for a queue.
    case describe(Name)
    case listUsable(prefix: String, after: Name, limit: Int)
    case delete(Name)
    /// The messages that fall into one lane are stored together or not at all, unless they are a run.
    indirect case publish(Publish)
    /// `waitMilliseconds` is for all lanes together.
    case receive(Receive)
    case settle(Settle)
    /// A request for the first messages in a state, or those that follow one.
    case peek(Name, MessageState, after: QueueMessageID? = nil, limit: Int)
    /// A request for one message in any state, by id.
    case message(Name, QueueMessageID)
    case find(Name, MessageUUID)
    case cancel(Name, QueueMessageID)
    case purge(Name)
    case pause(Name, QueueSide)
    case resume(Name, QueueSide)
    case redrive(Redrive)
    indirect case redriveMessage(Redrive, QueueMessageID)
    /// Publishes one message as a dead letter, into a queue that exists.
    indirect case restoreLetter(LetterRestore)
    case cancelRedrive(Name)
    case moveTasks(Name)
    case stats(Name)
    case list(prefix: String, after: Name, limit: Int)
    /// The consumer is opened in every lane's shard, under the caller's id.
    case openConsumer(Name, OpenConsumer)
    case renewConsumer(Name, Name)
    case closeConsumer(Name, Name)
    /// The consumer still has these receipts; its other deliveries return at once.
    case resumeConsumer(Name, Name, [Receipt])
    case consumer(Name, Name)
}

/// A change sets the settings that a request names and leaves the others.
package typealias QueueSettingsChange = @Sendable (inout QueueSettings) -> Void

/// What became of a `QueueOperation`.
package enum QueueResult: Sendable {
    case declared(created: Bool)
    indirect case updated(QueueSettings)
    case deleted(messages: UInt64)
    /// There is one for each message, in their order.
    case published([PublishedMessage])
    /// There is one for each publish of a run that could not go as one.
    case several([QueueResult])
    case received([ReceivedMessage])
    /// There is one for each receipt, in their order.
    case settled([SettleOutcome])
    case messages([PeekedMessage])
    indirect case message(PeekedMessage?)
    case cancelled(CancelOutcome)
    case purged(messages: UInt64)
    case pausedOrResumed
    case redrive(moved: UInt64, left: UInt64)
    /// The latest tasks with their lanes added up, the newest first.
    case moveTasks([MoveTask])
    /// The view adds up all lanes, and it is nil when there is no such queue.
    indirect case stats(QueueView?)
    /// The queues come in the order of their names, with their lanes added up; `next` is empty at the end.
    case list([QueueView], next: Name)
    case consumerOpened(Name, ttlMilliseconds: UInt64)
    case consumerRenewed(ttlMilliseconds: UInt64)
    case consumerClosed(returned: UInt64)
    case consumerResumed([SettleOutcome], returned: UInt64)
    indirect case consumer(ConsumerView?)
    /// The operation was refused or got no answer, and `Problem(response)` puts that into words.
    indirect case failed(Response)
    /// The caller may not do this.
    indirect case denied(Problem)
}

/// A message's id as users of its queue see it. Each lane has a log of its own, so its number tells messages of equal
/// log positions apart: `1205-0` in the first lane, `1205-0-3` in lane 3.
package struct QueueMessageID: Hashable, Sendable, CustomStringConvertible {
    package var lane: UInt16
    package var id: MessageID

    package init(lane: UInt16, id: MessageID) {
        self.lane = lane
        self.id = id
    }

    /// Reads `description`; nil for anything else.
    package init?(_ text: String) {
        let parts = text.split(separator: "-", omittingEmptySubsequences: false)
        guard let id = MessageID(parts.prefix(2).joined(separator: "-")) else { return nil }
        let lane = parts.count == 3 ? UInt16(parts[2]) : 0
        guard let lane, Int(lane) < QueueLimits.lanes else { return nil }
        self.init(lane: lane, id: id)
        guard description == text else { return nil }
    }

    package var description: String { lane == 0 ? id.description : "\(id)-\(lane)" }

    /// Returns the UUID of a message that has just been published.
    package func uuid(in queue: Name, shardCount: Int) -> MessageUUID {
        let name = LaneMap(queue: queue, lanes: QueueLimits.lanes).name(of: Int(lane))
        return MessageUUID(shard: QueuePlacement.shard(ofLane: name, count: shardCount), lane: lane, id: id)
    }
}

/// A message that a publish stored, or had stored before.
package struct PublishedMessage: Equatable, Sendable {
    package var id: QueueMessageID
    package var status: PublishStatus

    init(_ published: Published, lane: Int) {
        id = QueueMessageID(lane: UInt16(clamping: lane), id: published.id)
        status = published.status
    }

    package var isDuplicate: Bool { status != .stored }
}

/// A delivery with its body.
package struct ReceivedMessage: Sendable, Equatable {
    package var delivery: Delivery
    package var content: PublishMessage
    package var calendar: ClusterCalendar

    package init(delivery: Delivery, content: PublishMessage, calendar: ClusterCalendar = ClusterCalendar()) {
        self.delivery = delivery
        self.content = content
        self.calendar = calendar
    }

    package var id: QueueMessageID { QueueMessageID(lane: delivery.receipt.lane, id: delivery.id) }

    package var uuid: MessageUUID {
        delivery.origin?.uuid
            ?? MessageUUID(shard: delivery.receipt.shard, lane: delivery.receipt.lane, id: delivery.id)
    }

    /// Milliseconds since 1970, or nil while the leader does not know the date.
    package var publishedDate: UInt64? { delivery.origin?.published ?? calendar.date(of: delivery.published) }

    package var firstDeliveredDate: UInt64? {
        delivery.origin?.firstDelivered
            ?? (delivery.firstDelivered > 0 ? calendar.date(of: delivery.firstDelivered) : nil)
    }
}

/// A message that was only looked at.
package struct PeekedMessage: Sendable, Equatable {
    package var record: MessageView
    package var lane: Int
    /// The message's content, or nil when it was removed during the lookup.
    package var content: PublishMessage?
    package var calendar: ClusterCalendar

    package init(
        record: MessageView,
        lane: Int,
        content: PublishMessage?,
        calendar: ClusterCalendar = ClusterCalendar()
    ) {
        self.record = record
        self.lane = lane
        self.content = content
        self.calendar = calendar
    }

    package var id: QueueMessageID { QueueMessageID(lane: UInt16(clamping: lane), id: record.id) }

    package var publishedDate: UInt64? { record.origin?.published ?? calendar.date(of: record.published) }
}
