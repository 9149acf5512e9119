// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// What a home asks of its replica, in order.
package struct HomeEffects: Sendable {
    package var send: [(to: CacheMember, notice: CacheNotice)] = []
    /// To be appended to the log; the replica reports where (`proposed`).
    package var proposals: [HomeProposal] = []
    /// Members that renew their lease and do not answer: they are to be renewed no longer.
    package var suspects: [CacheMember] = []
    /// To be fetched from the backing store; the answer comes back with the number (`filled`).
    package var fills: [(key: CacheKey, number: UInt64)] = []
    /// The answers to the requests of transactions.
    package var answers: [(id: RequestID, reply: TransactionReply)] = []
    /// The writes that have waited for the epoch. They must pass the request table again, since the log may have them.
    package var resumed: [(from: CacheMember, request: HomeRequest)] = []
    /// Requests for the target of a move. Each answer comes back with its number.
    package var slotRequests: [(shard: ShardID, number: UInt64, request: SlotRequest)] = []
    /// Whether the home has left requests of transactions unanswered for a range, and wants them again.
    package var wantsCallsAgain = false

    package init() {}

    package var isEmpty: Bool {
        send.isEmpty && proposals.isEmpty && suspects.isEmpty && fills.isEmpty && answers.isEmpty && resumed.isEmpty
            && slotRequests.isEmpty && !wantsCallsAgain
    }

    package mutating func removeAll() {
        send.clear()
        proposals.clear()
        suspects.clear()
        fills.clear()
        answers.clear()
        resumed = []
        slotRequests.clear()
        wantsCallsAgain = false
    }
}

package struct HomeProposal: Sendable, Equatable {
    /// Nil: of the home itself.
    package var id: RequestID?
    package var floor: UInt64
    package var command: CacheCommand
    /// The sender has the answers of these requests above its floor too.
    package var acknowledged: [UInt64] = []
    /// The SETs of a command that has them as bytes.
    var sets: [PlainSet] = []
    /// Whether listings have deferred it, which they do only once.
    var isOverdue = false

    /// Returns the entry of a FLUSHALL or FLUSHDB.
    package static func clearing(
        _ databases: DatabaseSet,
        id: RequestID? = nil,
        floor: UInt64 = 0,
        acknowledged: [UInt64] = []
    ) -> HomeProposal {
        HomeProposal(id: id, floor: floor, command: .removeAll(databases), acknowledged: acknowledged)
    }
}

package struct HomeConfiguration: Sendable {
    package var shardCount = 1
    /// The time after which a write that still waits for room in the store is refused as busy.
    package var roomPatience = Interval.milliseconds(2_000)
    /// Lines with a holder, a line operation or a queue. When there are as many, further reads are answered and grant
    /// nothing.
    package var maxLines = 4_000_000
    /// Requests that wait for one line's operation to end or are pipelined, and those that wait for the home to begin.
    package var maxQueue = 4_096
    package var maxStalled = 65_536
    /// Answers to writes that changed nothing, until their senders have them. Above it such writes are logged.
    package var maxVerdicts = 65_536
    /// A tick looks at no more timers than this, less the removals of expired keys that are not applied yet. So a
    /// client's write waits behind few of them, however many keys end at once.
    package var maxRemovals = 512
    /// About so many entries are walked or freed in one step.
    package var maxSlice = 2_048
    /// The time ahead of its expiry from which a key may have a timer.
    package var timerHorizon = Interval.milliseconds(120_000)
    /// Keys whose latest writer is remembered, as `LineHistory` does.
    package var historyCells = 4_096
    /// The most grants and answers between two writes in a row that make their node the owner, if the second is
    /// logged. Owning saves such a writer one miss at most, and costs the next writer a recall.
    package var ownershipWindow: UInt32 = 256
    /// From this size on, a node takes a value from its own replica rather than from the home.
    package var longValueBytes = 2 << 10
    /// A notice that wants an answer is sent again after this.
    package var resendInterval = Interval.milliseconds(250)
    /// Who owes an answer for so long is reported (a link that works one way).
    package var patience = Interval.milliseconds(1_000)
    /// The factor by which the wait is longer while the connection stands.
    package var connectedPatience: UInt64 = 8
    /// The most requests of transactions that may be under way or prepared.
    package var maxGroups: Int = 16_384
    /// A hold ends after this, unless a request has taken its place.
    package var holdTime: Interval = .milliseconds(2_000)
    /// When keys have been prepared for so long, their decider is asked.
    package var outcomeDelay: Interval = .milliseconds(500)
    /// The same for a transaction in pieces, from its last piece or renewal on.
    package var pieceDelay: Interval = .milliseconds(2_000)
    /// The size of a range that moves, and of each of its pieces.
    package var range = EntrySize.piece
    /// A range opens again if transactions have not left it within this time, and the move rests for as long.
    package var drainTime: Interval = .milliseconds(250)
    /// A shard waits so long for the next step of a flush of several shards.
    package var flushTime: Interval = .milliseconds(2_000)
    /// The time after a flush for which no range is closed.
    package var movePause: Interval = .milliseconds(1_000)

    #if PLANTED_BUGS
        package var plantedBug: PlantedCacheBug?
        /// The planted bug by which the holders of a key that Redis has dropped keep their copies.
        package var hidesLostKeys = false
        package var plantedTransactionBug: PlantedTransactionBug?
    #endif

    package init() {}

    func leavesOut(_ rule: PlantedCacheBug) -> Bool {
        #if PLANTED_BUGS
            plantedBug == rule
        #else
            false
        #endif
    }

    func leavesOut(_ rule: PlantedTransactionBug) -> Bool {
        #if PLANTED_BUGS
            plantedTransactionBug == rule
        #else
            false
        #endif
    }
}

/// What a home's node knew when a quorum was asked whether it still leads.
package struct HomeTicket: Sendable, Equatable {
    package var own: CacheMember?
    /// The version of the home's view.
    package var view: UInt64
}

struct Holder: Sendable, Equatable {
    var member: CacheMember
    var gid: UInt64
}

/// What the directory knows of one line. Volatile: rebuilt from nothing when the home moves.
struct DirectoryLine: KeyRecord {
    var holders: [Holder] = []
    /// One holder, in E or M.
    var isExclusive = false
    /// The owner may have written without the log.
    var isSilent = false
    /// Whether the holders are known to have the key as absent.
    var isAbsent = false
    var lineOperation: HomeOperation?
    /// The writes that are on their way through the log. Meanwhile the line has no holder and no line operation.
    var pipelined: [HomeWriter] = []
    var queue: [HomeWork] = []

    static var vacant: DirectoryLine { DirectoryLine() }

    var isIdle: Bool { holders.isEmpty && isAtRest }
    var isAtRest: Bool { lineOperation == nil && pipelined.isEmpty && queue.isEmpty }

    func gid(of member: CacheMember) -> UInt64? { holders.first { $0.member == member }?.gid }

    mutating func drop(_ member: CacheMember) {
        holders.removeAll { $0.member == member }
        if holders.isEmpty {
            isExclusive = false
            isSilent = false
        }
    }

    mutating func hold(_ member: CacheMember, _ gid: UInt64) {
        holders.removeAll { $0.member == member }
        holders.append(Holder(member: member, gid: gid))
    }
}

/// What it takes to answer a write.
struct HomeWriter: Sendable {
    var from: CacheMember
    let id: RequestID
    /// Whether the writer knows what stands there afterwards.
    let isPlainSet: Bool
    let isLogged: Bool
    /// Whether the write came in `sets`, so that its node understands `setsDone`.
    let isShort: Bool
    /// Whether it changes a collection. Its node gets no line then, so that a queue's writes stay pipelined.
    var hasCollections = false

    init(_ write: CacheWrite, from: CacheMember) {
        (self.from, id, isLogged, isShort) = (from, write.id, write.durability.isLogged, false)
        isPlainSet = if case .set(_, .never, _, wantsOld: false) = write.operation { true } else { false }
        hasCollections = write.payload.hasCollections
    }

    init(_ set: PlainSet, from: CacheMember) {
        (self.from, id, isPlainSet, isLogged, isShort) = (from, set.id, set.lifetime == 0, true, true)
    }
}

/// Something to be done with one line, one at a time.
struct HomeWork: Sendable {
    enum Kind: Sendable {
        case read(number: UInt64, stored: CacheVersion? = nil)
        case write(CacheWrite)
        indirect case put(gid: UInt64, PutReason, LineData)
        /// The home's own: the value's time has come.
        case expire
        /// The home's own: the store needs the room of this version.
        case evict(CacheVersion)
        /// The group of this request wants the line, or has it.
        case group(RequestID)
        /// The line is kept until this transaction is finished.
        case prepared(TransactionID)
        /// This batch has met the line taken, and runs again when its turn has come.
        case batch(RequestID)
        /// The home's own: the owner is to share a line that a group is about to read. It never waits in a queue.
        case recall
    }

    var from: CacheMember
    var kind: Kind
    /// The epoch does not begin before it is done: an owner's data of an earlier one.
    var isAwaited = false

    var isPut: Bool {
        if case .put = kind { true } else { false }
    }

    /// A write keeps its number when its node comes back as another member.
    func repeats(_ other: HomeWork) -> Bool {
        switch (kind, other.kind) {
        case (.read(let mine, _), .read(let yours, _)): from == other.from && mine == yours
        case (.write(let mine), .write(let yours)): mine.id == yours.id
        default: false
        }
    }
}

struct HomeOperation: Sendable {
    enum Log: Sendable {
        case notNeeded
        /// Waits for the backing store.
        case filling
        /// Waits for the owner's data first.
        case held
        case proposed
        /// A write waits until the store has room for it, and then begins again.
        case awaitingRoom
        /// A group has the line, and waits for its holders to release it.
        case clearing
        /// A group or a prepared transaction has the line, and ends the line operation itself.
        case grouped
        /// The line waits for a batch to run, which ends the line operation.
        case reserved
        /// `isFirst`: it was carried out by this entry, not by an earlier one of the same request.
        case applied(CacheResponse, isFirst: Bool)
    }

    var work: HomeWork
    var gid: UInt64
    var notices: Notices
    var log = Log.notNeeded
    /// What an owner had written without the log, and who keeps it until it is told that the log has it.
    @Rare var data: LineData?
    @Rare var giver: CacheMember?
    /// A write that may turn out to change nothing: its answer tells of the value as a read does, so the line's owner
    /// is asked to share it first. The write begins again after that.
    var isPreparation = false
    /// What subscribers are to hear of when the targets have acknowledged.
    var untoldChanges: [ChangedKey]?
    /// The number of groups that share the line, of which `work` names the first.
    var readers: Int32 = 0
    /// What the backing store has.
    @Rare var fill: CacheCurrent?

    var targets: [CacheMember] {
        _read { yield notices.targets }
        _modify { yield &notices.targets }
    }

    var notice: CacheNotice? {
        get { notices.notice }
        set { notices.notice = newValue }
    }
}

/// Who has not acknowledged yet, and what they are asked.
struct Notices: Sendable {
    var targets: [CacheMember]
    @Rare var notice: CacheNotice?
    var since: Instant
    var resendAt: Instant

    init(targets: [CacheMember] = [], notice: CacheNotice? = nil, since: Instant, resendAt: Instant) {
        self.targets = targets
        self.since = since
        self.resendAt = resendAt
        self.notice = notice
    }
}

/// One word for something that is seldom there: line operations are moved often.
@propertyWrapper
struct Rare<Value: Sendable>: Sendable {
    private final class Box: Sendable {
        let value: Value

        init(_ value: Value) { self.value = value }
    }

    private var box: Box?

    var wrappedValue: Value? {
        get { box?.value }
        set { box = newValue.map { Box($0) } }
    }
}
