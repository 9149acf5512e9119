// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

// The records of the queue state. They refer to each other by slot and to messages by id; every list is intrusive.

/// A record that may stand in a `DeadlineHeap`; its place there, -1 in none.
protocol HeapRecord: SlotRecord {
    var heapPlace: Int32 { get set }
}

extension Slots: HeapSlots where Record: HeapRecord {
    mutating func setHeapPlace(_ place: Int32, of slot: Slot) { self[slot].heapPlace = place }
}

/// What a plain queued message does not need: it has one from its first delivery on, or when it has a key, a lifetime
/// of its own or a delay.
struct ExtraRecord: HeapRecord {
    /// `MessageID.rawValue`; zero is vacant.
    var id: UInt64
    /// In flight: when the lease runs out. Delayed: when it becomes ready. Ready and requeued: its rank.
    /// Ready after another loss: until when it waits for an idle consumer.
    var due: UInt64 = 0
    /// Zero never.
    var expires: UInt64 = 0
    /// Stamp of the latest delivery.
    var delivered: UInt64 = 0
    /// Stamp of the first delivery since the publish or the last redrive, or zero.
    var firstDelivered: UInt64 = 0
    var bytes: UInt32
    var deliveries: UInt32 = 0
    var failures: UInt32 = 0
    var returns: UInt32 = 0
    var consumer: Slot = noSlot
    var nextOfConsumer: Slot = noSlot
    var previousOfConsumer: Slot = noSlot
    /// In flight, of one queue, in the order of delivery.
    var nextInFlight: Slot = noSlot
    var previousInFlight: Slot = noSlot
    var group: Slot = noSlot
    /// Ready, of one group, in the order of the key.
    var nextInGroup: Slot = noSlot
    var previousInGroup: Slot = noSlot
    var dead: Slot = noSlot
    /// In the queue's `leases`, `delays`, `expiries` or `deaths`, as its state says.
    var heapPlace: Int32 = -1
    var cause = ReturnCause.none
    /// Whether `QueueState.messageOrigins` has an entry for it.
    var hasOrigin = false
    /// Whether it has blocked its group together with others, to which `nextInGroup` and `previousInGroup` then lead.
    var isInBatch = false
    /// Whether an SQS client has failed at it, so that it comes back as a retry and not at its old place.
    var isRequeued = false
    var lifetime = Lifetime.queue
    var receiver = Receiver.native

    enum Lifetime: UInt8, ByteCodable {
        /// The queue's, noted in `expires`.
        case queue
        /// The queue's, noted in a `Retention`.
        case retained
        /// One that an amended retention leaves as it is.
        case own
    }

    /// The kind of the latest receive.
    enum Receiver: UInt8, ByteCodable { case native, sqs, repeatedSQS }

    mutating func countFailure() {
        if failures < .max { failures += 1 }
    }

    mutating func forgetFailures() {
        failures = 0
        isRequeued = false
    }

    static let vacant = ExtraRecord(id: 0, bytes: 0)
    var isVacant: Bool { id == 0 }
}

/// The messages of one ordering key in one queue.
struct GroupRecord: SlotRecord {
    var key: Name
    var queue: Slot
    /// Ready messages in order. Only the first can be delivered, and only if no blocker holds it up.
    var first: Slot = noSlot
    var last: Slot = noSlot
    var ready: Int32 = 0
    var readyBytes: UInt64 = 0
    /// The latest of the messages that are in flight, being moved, or held back by a nack or return with a delay.
    var blocker: Slot = noSlot
    /// Messages in any state that have this key.
    var live: Int32 = 0

    static let vacant = GroupRecord(key: "", queue: noSlot)
    var nameBytes: Int { key.heapBytes }
    var isVacant: Bool { queue == noSlot }
}

struct GroupKey: Hashable {
    var queue: Slot
    var key: Name

}

/// Why a message died, and where.
struct DeadRecord: SlotRecord {
    var extra: Slot
    var letter: DeadLetter
    /// Stands in its queue's list of dead letters: those in state dead, and those ready in a dead-letter queue.
    var isListed = false
    /// Whether it is in its queue's transfer.
    var isLeaving = false
    var next: Slot = noSlot
    var previous: Slot = noSlot

    static let vacant = DeadRecord(extra: noSlot, letter: .vacant)
    var isVacant: Bool { extra == noSlot }
}

struct ConsumerRecord: SlotRecord {
    var id: Name
    var label: String
    var ttlMilliseconds: UInt32
    var credit: UInt32
    /// Zero is vacant.
    var opened: LogIndex
    var since: UInt64
    var firstInFlight: Slot = noSlot
    var lastInFlight: Slot = noSlot
    var inFlight: Int32 = 0
    var firstWait: Slot = noSlot
    var waits: Int32 = 0

    static let vacant = ConsumerRecord(id: "", label: "", ttlMilliseconds: 0, credit: 0, opened: .zero, since: 0)
    var isVacant: Bool { opened == .zero }
}

/// A receive that waits for a message.
struct WaitRecord: HeapRecord {
    var request: RequestID
    var queue: Slot
    var consumer: Slot
    var count: UInt64
    var maxBytes: UInt64
    var leaseMilliseconds: UInt64
    var deadline: UInt64
    /// Log index at which it began: orders equal deadlines.
    var index: UInt64
    var terms: ReceiveTerms?
    var next: Slot = noSlot
    var previous: Slot = noSlot
    var nextOfConsumer: Slot = noSlot
    var previousOfConsumer: Slot = noSlot
    var heapPlace: Int32 = -1

    static let vacant = WaitRecord(
        request: .internal,
        queue: noSlot,
        consumer: noSlot,
        count: 0,
        maxBytes: 0,
        leaseMilliseconds: 0,
        deadline: 0,
        index: 0
    )
    var isVacant: Bool { queue == noSlot }
}

/// One tenant's share of a queue.
struct TenantRecord: Sendable {
    var name: Name
    /// By priority; as many as were needed.
    var lists: [ReadyList] = []
    /// Bit n: there is something in ready list n.
    var mask: UInt16 = 0
    /// Bit n: the last delivery from ready list n was a retry, so its backlog goes next.
    var backlogTurns: UInt16 = 0
    /// What it may still take in this round, in bytes.
    var deficit: Int64 = 0
    /// Messages in any state.
    var live: UInt64 = 0

    var topPriority: Int { 15 - mask.leadingZeroBitCount }
}

struct RedriveJob: Sendable, Equatable {
    var redrive: Redrive
    /// Dead letters still to be looked at, and to be moved at most.
    var examine: UInt64
    var left: UInt64
    var moved: UInt64 = 0
    var began: UInt64
    /// Lanes that did not take a transfer. Their later letters are passed over, or they could overtake.
    var refusedBy: [Name] = []
    /// The progress of a redrive that goes by ids, and not by the list of dead letters.
    var walk: RedriveWalk?

    static let maxRefusals = 64
}

struct QueueRecord: HeapRecord {
    var name: Name
    var settings: QueueSettings
    var lane: UInt16
    var tag: UInt32
    /// Log index; zero is vacant.
    var declared: LogIndex
    /// Deleted or purged: only being swept, and found by nobody.
    var isDoomed = false
    /// Made for a publish or for dead letters, and nobody has said yet how it is to behave.
    var isUndeclared = false
    var isFIFO: Bool
    /// Whether its dead letters are becoming ready again, because the queue that they waited for was taken away.
    var isReviving = false
    var standing = LaneStanding.known
    var depth = QueueDepth()
    /// Of messages ready, in flight and delayed.
    var bytes: UInt64 = 0
    var readyBytes: UInt64 = 0
    /// Ready messages behind a blocker of their key.
    var held: UInt64 = 0
    var heldBytes: UInt64 = 0
    var totals = QueueTotals()
    var isPublishPaused = false
    var isConsumePaused = false
    /// The first has no name and is always there.
    var tenants = [TenantRecord(name: "")]
    var tenantIndex = LookupTable<Name, Int>()
    /// Tenants that have something to deliver, in the order of their turns.
    var active: [Int] = []
    var leases = DeadlineHeap()
    var delays = DeadlineHeap()
    /// Ready messages whose extra records have a lifetime, and the lifetimes of those without such a record.
    var expiries = DeadlineHeap()
    var retentions: [Retention] = []
    /// The last amended lifetime, which overrides those of all messages up to its `last`.
    var amendedRetention: Retention?
    /// Messages in state dead.
    var deaths = DeadlineHeap()
    var firstInFlight: Slot = noSlot
    var lastInFlight: Slot = noSlot
    var firstDead: Slot = noSlot
    var lastDead: Slot = noSlot
    /// A letter behind which all are ready, or `noSlot`. It only shortens a search, so snapshots leave it out.
    var deadBound = noSlot
    /// Dead letters in that list.
    var listed: UInt64 = 0
    var firstWait: Slot = noSlot
    var lastWait: Slot = noSlot
    var waits: Int32 = 0
    var redrive: RedriveJob?
    var moveTasks: [MoveTask] = []
    var transfer: OutgoingTransfer?
    /// The stamp at which a dead-letter queue that had no room is tried again, or zero.
    var nextTransfer: UInt64 = 0
    var labels = QueueLabels()
    var dedup = DedupWindow()
    var producers = ProducerTable()
    var dwell: [UInt64] = []
    /// Its key in the shard's heap of queues.
    var dueAt: UInt64 = 0
    var dueTurn: UInt64 = 0
    var heapPlace: Int32 = -1
    var isDirty = false

    init(name: Name, settings: QueueSettings, declared: LogIndex) {
        self.name = name
        self.settings = settings
        self.declared = declared
        lane = LaneMap.parse(name)?.lane ?? 0
        tag = Receipt.tag(of: name)
        isFIFO = LaneMap.isFIFO(name)
    }

    static let vacant = QueueRecord(name: "", settings: QueueSettings(), declared: .zero)
    var isVacant: Bool { declared == .zero }

    /// Whether a message of this many bytes and as many others fit without dropping anything.
    func hasRoom(messages: UInt64, bytes more: UInt64) -> Bool {
        (settings.maxLength == 0 || depth.undelivered + messages <= settings.maxLength)
            && (settings.maxBytes == 0 || bytes + more <= settings.maxBytes)
    }

    /// Whether they would fit after every message that may be dropped was.
    func couldMakeRoom(messages: UInt64, bytes more: UInt64) -> Bool {
        let kept = depth.undelivered - (depth.ready - held)
        let keptBytes = bytes - (readyBytes - heldBytes)
        return (settings.maxLength == 0 || kept + messages <= settings.maxLength)
            && (settings.maxBytes == 0 || keptBytes + more <= settings.maxBytes)
    }
}

/// Everything that says whether a message can be delivered, apart from the queues so that a queue's ready lists can
/// ask.
struct MessageStore: Sendable {
    var table: MessageTable
    var extras = Slots<ExtraRecord>()
    var groups = Slots<GroupRecord>()

    init(_ layout: IndexLayout) { table = MessageTable(layout: layout) }

    /// The message is ready, not behind another of its key, and belongs in this ready list at this rank.
    func isOffered(_ entry: ReadyList.Entry, _ list: ReadyList.Key) -> Bool {
        guard let position = table.find(entry.id) else { return false }
        let record = table[position]
        return Slot(record.queue) == list.queue && Int(record.tenant) == list.tenant
            && record.priority == list.priority && isOffered(record) && self.entry(of: record) == entry
    }

    /// The message must be ready.
    func entry(of record: MessageRecord) -> ReadyList.Entry {
        guard record.extra != noSlot, extras[record.extra].isRequeued else { return ReadyList.Entry(record.id) }
        return ReadyList.Entry(record.id, rank: extras[record.extra].due)
    }

    /// The message is ready, and not behind another of its key.
    func isOffered(_ record: MessageRecord) -> Bool {
        guard record.state == .ready else { return false }
        guard record.extra != noSlot else { return true }
        let group = extras[record.extra].group
        guard group != noSlot else { return true }
        return groups[group].first == record.extra
            && (groups[group].blocker == noSlot || earlyHead(of: group) != noSlot)
    }

    /// Returns the first message of a blocked group if it may go all the same, because it was requeued from a batch of
    /// which only later ones are still out. Otherwise it returns `noSlot`.
    func earlyHead(of group: Slot) -> Slot {
        let first = groups[group].first
        guard first != noSlot, extras[first].isRequeued, let barrier = lowestBlocker(of: group) else { return noSlot }
        return extras[first].id < barrier ? first : noSlot
    }

    /// Returns the lowest id among a group's blockers.
    func lowestBlocker(of group: Slot) -> UInt64? {
        var lowest: UInt64?
        var blocker = groups[group].blocker
        // The bound is for a damaged snapshot, whose lists are checked only later.
        var left = extras.count
        while blocker != noSlot, left > 0 {
            lowest = min(lowest ?? .max, extras[blocker].id)
            blocker = extras[blocker].nextInGroup
            left -= 1
        }
        return lowest
    }

    /// Whether the message has no lifetime but that of a `Retention`.
    func isRetained(_ record: MessageRecord) -> Bool {
        record.extra == noSlot || extras[record.extra].lifetime == .retained
    }

    func group(of record: MessageRecord) -> Slot { record.extra == noSlot ? noSlot : extras[record.extra].group }

    func bytes(_ record: MessageRecord) -> UInt64 {
        UInt64(record.extra == noSlot ? record.plainBytes : extras[record.extra].bytes)
    }
}
