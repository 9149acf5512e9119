// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A client's wish that a node could not fulfil at once.
package struct CacheCall: Sendable {
    package enum Kind: Sendable {
        case read
        case write(WritePayload, CacheDurability)

        package static func write(_ operation: CacheOperation, _ durability: CacheDurability, token: UInt64) -> Kind {
            .write(WritePayload(operation, token: token), durability)
        }

        fileprivate var bytes: Int {
            guard case .write(let payload, _) = self else { return 0 }
            if payload.earlier.isEmpty, case .set(let value, _, .always, _) = payload.operation { return value.count }
            return payload.earlier.reduce(payload.operation.argumentBytes) { $0 + $1.argumentBytes }
        }
    }

    /// Names the caller; chosen by the shell.
    package var token: UInt64
    package let kind: Kind
    package var deadline: Instant
    /// What a write keeps in memory while it waits.
    let bytes: Int

    package init(token: UInt64, kind: Kind, deadline: Instant) {
        self.token = token
        self.kind = kind
        self.deadline = deadline
        bytes = kind.bytes
    }
}

package enum CacheCallResult: Sendable, Equatable {
    case read(LineData, LineState)
    case written(CacheAnswer, CacheVersion)
    /// The answer to a call with several operations.
    case run([CacheOutcome])
    case failed(CacheCallFailure)
}

package enum CacheCallFailure: Sendable, Equatable {
    /// Nothing was done.
    case busy(reason: String)
    case unavailable(reason: String)
    case backingStoreDown(reason: String)
    /// It may have been done.
    case unknown(reason: String)
}

/// What a requestor asks of its node, in order.
package struct RequestorEffects: Sendable {
    /// To the shard's home.
    package var send: [HomeRequest] = []
    package var completed: [(token: UInt64, result: CacheCallResult)] = []
    /// The node can no longer vouch for what it said of these keys.
    package var departed: [CacheKey] = []
    /// ... nor of any key of the shard.
    package var isCleared = false
    /// The keys whose changes concern those who follow prefixes, and whether some may be missing.
    package var changed: [ChangedKey] = []
    package var hasMissedChanges = false
    /// Whether the reports begin anew with the clearing, so that any change may be missing.
    package var hasNewFeed = false
    /// Whether copies may be older than the reports say, as at the start of an epoch or while the home is silent.
    package var hasLateChanges = false
    /// Unlogged writes of the mode `local`: to be on this node's disk before their callers are answered.
    package var journal: [JournalledWrite] = []
    /// Up to these versions the log has what this node wrote without it, or (`isStored` false) has somebody's later
    /// change instead: a journal need not keep it any longer.
    package var settled: [(key: CacheKey, version: CacheVersion, isStored: Bool)] = []
    /// What pops have taken after their callers' time was up, in the order in which it is to be put back.
    package var unclaimed: [PoppedMembers] = []
    package var detours: [Detour] = []
    package var endedBatches: [(token: UInt64, result: BatchResult)] = []

    package init() {}

    /// Joins the plain SETs that follow each other in `send`.
    package mutating func joinSets() {
        var (count, bytes) = (0, 0)
        var sets: [PlainSet] = []
        func end() {
            guard !sets.isEmpty else { return }
            send[count] = .sets(sets)
            (count, bytes, sets) = (count + 1, 0, [])
        }
        for place in send.indices {
            guard case .write(let key, let write) = send[place], write.held == .nothing, write.gid == 0,
                write.durability == .replicated, let set = PlainSet(key, write)
            else {
                end()
                send.swapAt(count, place)
                count += 1
                continue
            }
            if sets.isEmpty { sets.reserveCapacity(min(send.count - place, 64)) }
            sets.append(set)
            bytes += set.bytes
            if bytes >= CacheCommand.maxBatchBytes || sets.count == CacheCommand.maxBatch { end() }
        }
        end()
        send.removeLast(send.count - count)
    }

    package mutating func removeAll() {
        send.clear()
        completed.clear()
        departed.clear()
        changed.clear()
        hasLateChanges = false
        hasMissedChanges = false
        hasNewFeed = false
        isCleared = false
        journal.clear()
        settled.clear()
        unclaimed.clear()
        detours.clear()
        endedBatches.clear()
    }
}

package struct JournalledWrite: Sendable, Equatable {
    package var key: CacheKey
    package var data: LineData
    package var token: UInt64
    package var result: CacheCallResult
    /// Of the call.
    package var deadline: Instant
}

package struct RequestorConfiguration: Sendable {
    /// Of this start of this node: makes the numbers of its writes unique.
    package var origin: UInt64
    package var policy: EvictionPolicy
    package var storePolicies = StorePolicies.none
    /// The limit of one shard's store, or nil if the homes are not told of it.
    package var storeBytes: Int?
    /// A request without an answer is sent again after this.
    package var resendInterval = Interval.milliseconds(1_000)
    /// Unlogged data is written back when it is as old as this.
    package var flushInterval = Interval.milliseconds(1_000)
    /// Lines of one shard that are on their way to the log at the same time.
    package var maxFlushes = 256
    /// Calls that wait for one shard's home.
    package var maxCalls = 65_536
    /// Of what they want to write: as much as the home's log takes before it is committed. One call is always let in.
    package var maxCallBytes = 64 << 20
    /// Writes that have waited for one line and go to the home together.
    package var maxGroup = CacheWrite.maxOperations
    /// The number of later writes after which a shard may have forgotten the outcome of one.
    package var rememberedWrites = UInt64.max

    #if PLANTED_BUGS
        package var plantedBug: PlantedCacheBug?
    #endif

    package init(origin: UInt64, policy: EvictionPolicy = .leastRecentlyUsed) {
        self.origin = origin
        self.policy = policy
    }
}

/// A line between two stable states: IS, IM, SM, MW or MI_A (docs/COHERENCE.md). Lines of SM and MW are in the table
/// too, pinned, and are still read.
struct LineOperation: KeyRecord {
    enum Kind: Sendable {
        case reading(number: UInt64)
        case writing(CacheWrite)
        indirect case putting(gid: UInt64, PutReason, LineData)
    }

    var id: UInt64
    var kind: Kind
    /// When it was first sent in this epoch; nil: not yet.
    var sentAt: Instant?
    /// Whether it was ever sent, in whichever epoch.
    var wasSent = false
    /// Whether it is a write with pops that nobody waits for, of which only the outcome is still asked.
    var isFollowed = false
    var resendAt = Instant.distantFuture
    /// The highest number of an invalidation or recall since it was sent: a grant that is not above it answers, and
    /// installs nothing.
    var floor: UInt64 = 0
    /// IS_I: reads that come from now on must not be answered by the reply to this.
    var isInvalidated = false
    /// Reads that the reply answers.
    var readers: [CacheCall] = []
    /// The number of those at their end that came after the request had left.
    var lateReaders: Int32 = 0
    /// The callers of the write's operations, in their order, or the one caller of all; nil once one was told that its
    /// time is up.
    var writers: [CacheCall?] = []
    /// What came later.
    var queue: [CacheCall] = []

    static var vacant: LineOperation { LineOperation(id: 0, kind: .reading(number: 0)) }

    /// When it is to be sent again, or the time of one of its calls is up.
    var nextCheck: Instant {
        var next = resendAt
        for call in readers { next = min(next, call.deadline) }
        for case let call? in writers { next = min(next, call.deadline) }
        for call in queue { next = min(next, call.deadline) }
        return next
    }

    /// The pops of a write whose callers' time is up, with their places. Those of a transaction cannot be undone alone.
    var abandonedPops: [(offset: Int, element: CacheOperation)] {
        guard case .writing(let write) = kind, write.earlier.count + 1 == writers.count else { return [] }
        return write.payload.operations.enumerated().filter { writers[$0.offset] == nil && $0.element.isPop }
    }

    /// Whether a refusal with this number is meant for it.
    func isAsked(_ number: UInt64, isWrite: Bool) -> Bool {
        switch kind {
        case .reading(let own): own == number && !isWrite
        case .writing(let write): write.id.number == number && isWrite
        case .putting: number == 0
        }
    }

    /// Queues those who wanted a read behind the line operation, which is no read any more.
    mutating func queueReaders() {
        queue.insert(contentsOf: readers, at: 0)
        readers = []
    }

    /// The callers of a write whose time is up. As long as nobody has heard of the write, their operations leave it:
    /// they are told that nothing was done.
    mutating func takeWriters(before now: Instant) -> [CacheCall] {
        let late = writers.indices.filter { writers[$0].map { $0.deadline <= now } ?? false }
        guard !late.isEmpty else { return [] }
        let calls = late.compactMap { writers[$0] }
        guard !wasSent, case .writing(var write) = kind, write.earlier.count + 1 == writers.count else {
            for place in late { writers[place] = nil }
            return calls
        }
        var operations = write.payload.operations
        for place in late.reversed() {
            writers.remove(at: place)
            operations.remove(at: place)
        }
        if let last = operations.popLast() {
            write.payload = WritePayload(
                earlier: operations,
                last,
                data: write.payload.data,
                token: write.payload.token,
                events: write.payload.events,
                witness: write.payload.witness
            )
            kind = .writing(write)
        }
        return calls
    }
}

extension LineFlags {
    /// The owner may write without the log.
    static let silent = LineFlags(rawValue: 1 << 1)
    /// A line whose value this node wrote.
    static let wroteLast = LineFlags(rawValue: 1 << 2)
    /// Its data is on the way to the home.
    static let flushing = LineFlags(rawValue: 1 << 3)
    /// The mark of a value that is a `CacheCollection`.
    package static var collection: LineFlags { LineFlags(rawValue: 1 << 4) }

    private static var marginShift: UInt16 { 5 }
    private static var marginMask: UInt16 { 0x1f }

    /// Makes the flags of a line whose `margin` is at least so many milliseconds, and less than twice as many.
    init(margin: UInt64) {
        let bits = UInt16(UInt64.bitWidth - margin.leadingZeroBitCount)
        self.init(rawValue: min(bits, Self.marginMask) << Self.marginShift)
    }

    /// The milliseconds by which the line lapses before its key's expiry, because that may be so much earlier.
    var margin: UInt64 { (1 << UInt64(rawValue >> Self.marginShift & Self.marginMask)) - 1 }
}
