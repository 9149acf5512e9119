// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
package import SynclineLockCore
package import SynclinePrimitives
package import SynclineQueueCore
package import SynclineRaftCore

package enum ReplicaInput: Sendable {
    /// Time has passed. Due at least every half heartbeat interval, from `Replica.nextTick` on.
    case tick
    /// What the node's wall clock says now, in milliseconds since 1970. Due with every tick, before it.
    case date(UInt64)
    /// `number` is the sender's.
    case message(from: NodeID, RaftMessage, number: ReplicaNumber = .zero)
    case digest(from: NodeID, index: LogIndex, hash: UInt64)
    indirect case note(from: NodeID, ReplicaNote)
    /// A request of this node's own clients (`from` is this node) or forwarded by a peer.
    case request(from: NodeID, RoutedRequest)
    case persisted(mark: UInt64)
    /// `version` is the newest of the peer protocol that both nodes speak.
    case peerConnected(NodeID, version: UInt16)
    case peerDisconnected(NodeID)
    case transferLeadership(to: NodeID?)
    /// An operator wants this replica to leave leadership to the others, or no longer does.
    case declineLeadership(Bool)
    /// The node finds that others would lead better, or no longer does.
    case hindered(Reluctance)
    /// The snapshot of an earlier `SnapshotJob` is durable.
    case snapshotTaken(SnapshotMetadata)
    /// The snapshot could not be written; another may be asked for.
    case snapshotFailed
    /// The last `SnapshotJob` was dropped because another was being written, and now it is the turn of a fresh one.
    case snapshotTurn
    case snapshotChunkRead(to: NodeID, SnapshotMetadata, offset: UInt64, bytes: [UInt8], checksum: UInt32)
    case snapshotChunkStored(from: NodeID, SnapshotMetadata, nextOffset: UInt64)
    /// A received snapshot is checked, durable and installed on disk; these are its bytes.
    case snapshotInstalled(from: NodeID, SnapshotMetadata, ByteSource)
    /// The result of the `SnapshotLoad`.
    indirect case snapshotLoaded(Result<ShardState, DecodingError>)
    /// What the node lacks for another log segment, or nil once it has it again: what needs more room is refused
    /// meanwhile, what gives room back goes on.
    case storageShort(Shortage?)
    /// What this replica must have cannot be read from its disk, and cannot be fetched either.
    case bodiesDamaged(String)
    /// The newest snapshot is damaged, but memory has what it lacks. This is due again until there is a newer one.
    case snapshotDamaged
    /// The node wants its log shortened: take a snapshot now even if the log is small.
    case snapshotWanted
    /// To the system shard: the waits of declared owners on a shard, and answers to its questions about them.
    case ownerWaits(from: NodeID, ShardID, Term, [OwnerWait])
    case waitsConfirmed(ShardID, query: UInt64, [RequestID])
    /// The cross-namespace deadlock detector at the system shard's leader has spoken.
    case confirmWaits(from: NodeID, query: UInt64, [RequestID])
    case abortWait(RequestID, cycle: [CycleEdge])
    indirect case transferAnswered(TransferCall, Response)
    case cache(CacheInput)
    indirect case cluster(ClusterInput)
    /// The machine has, and the clock with it: what a lease allowed may be over.
    case paused

    /// Whether it brings the home writes to judge.
    package var mayAdmitWrites: Bool {
        switch self {
        case .cache(.request(_, _, .write)), .cache(.request(_, _, .sets)), .cache(.room): true
        case .request(_, let routed): if case .commit = routed.request { true } else { false }
        default: false
        }
    }
}

package struct ReplyEnvelope: Sendable, Equatable {
    package var to: NodeID
    package var id: RequestID
    package var reply: RoutedReply

    package init(to: NodeID, id: RequestID, reply: RoutedReply) {
        self.to = to
        self.id = id
        self.reply = reply
    }
}

/// What the cross-namespace deadlock detector says to a shard's leader.
package enum DetectorMessage: Sendable, Equatable {
    case confirm(ShardID, query: UInt64, [RequestID])
    case abort(ShardID, RequestID, cycle: [CycleEdge])
}

/// A value copy of the state machine, to be encoded and written away from the loop. By reference: it is large, seldom
/// there, and would be a part of every copy of `ReplicaEffects`.
package final class SnapshotJob: Sendable {
    package let index: LogIndex
    package let term: Term
    package let membership: Membership
    package let state: ShardState
    /// The log since the snapshot before: the bodies of its messages are nowhere else yet.
    package let entries: [Entry]

    package init(index: LogIndex, term: Term, membership: Membership, state: ShardState, entries: [Entry]) {
        self.index = index
        self.term = term
        self.membership = membership
        self.state = state
        self.entries = entries
    }

    /// The snapshot's bytes. Takes time proportional to the state; call it off the loop.
    package func encode() -> [UInt8] { state.encoded() }

    /// Messages of `entries` that are still there, ascending by id (`MessageID.rawValue`).
    package func forEachFreshBody<Failure>(
        _ body: (UInt64, ArraySlice<UInt8>) throws(Failure) -> Void
    ) throws(Failure) {
        for entry in entries {
            for (id, range) in liveRanges(of: entry) { try body(id, entry.payload[range]) }
        }
    }

    package func liveBodies(of entry: Entry) -> [(UInt64, [UInt8])] {
        liveRanges(of: entry).map { ($0, Array(entry.payload[$1])) }
    }

    private func liveRanges(of entry: Entry) -> [(UInt64, Range<Int>)] {
        // The entry was applied, so it can be read.
        guard entry.kind == .command, let command = try? CommandEnvelope.queueCommand(in: entry.payload),
            var messages = try? StoredMessages(command), messages.count > 0
        else { return [] }
        return state.queues.liveOrdinals(of: entry.index).compactMap { ordinal in
            (try? messages.range(of: ordinal)).map { (MessageID(entry: entry.index, ordinal: ordinal).rawValue, $0) }
        }
    }

    /// Ids of all live messages from `id` on, ascending, while `body` says true.
    package func forEachLiveBody(from id: UInt64, _ body: (UInt64) -> Bool) {
        state.queues.forEachLiveBody(from: MessageID(rawValue: id)) { range in
            for ordinal in 0..<UInt64(range.count) {
                guard body(range.first.rawValue + ordinal) else { return false }
            }
            return true
        }
    }
}

/// An answer that lacks messages whose bodies are on disk: the shell reads them (an id for each that is nil in the
/// answer's contents, in order) and sends it.
package struct BodyRead: Sendable, Equatable {
    package var to: NodeID
    package var id: RequestID
    package var answer: QueueAnswer
    /// Place in the contents, and `MessageID.rawValue`.
    package var missing: [Missing]

    package struct Missing: Sendable, Equatable {
        package var place: Int
        package var message: UInt64
    }
}

/// What a step asks of the shell, in the order of the duties; see `RaftEffects` for the meaning of the first four.
package struct ReplicaEffects: Sendable {
    package var persist: [PersistOperation] = []
    package var persistMark: UInt64?
    package var sendNow: [Envelope] = []
    package var sendAfterPersist: [Envelope] = []
    /// Notes that leave before `sendNow`.
    package var notes: [(to: NodeID, note: ReplicaNote)] = []
    package var replies: [ReplyEnvelope] = []
    /// Like replies, once their messages have been read.
    package var bodyReads: [BodyRead] = []
    package var events: [LockEvent] = []
    package var queueEvents: [QueueEvent] = []
    package var transferCalls: [TransferCall] = []
    /// Whether the replica led when the turn was flushed.
    package var isLeading = false
    package var roleChange: RoleChange?
    /// Tell every other replica of this shard.
    package var digests: [(index: LogIndex, hash: UInt64)] = []
    package var snapshotJob: SnapshotJob?
    /// To be decoded away from the loop, after `discarded` is freed.
    package var snapshotLoad: SnapshotLoad?
    package var snapshotReads: [SnapshotRead] = []
    package var snapshotChunks: [SnapshotStore] = []
    /// For the system shard's leader: the waits of declared owners on this shard, when they changed.
    package var ownerWaits: (term: Term, waits: [OwnerWait])?
    package var waitsConfirmed: [(to: NodeID, query: UInt64, waits: [RequestID])] = []
    /// From the home of the shard's lines to the caches, in order.
    package var cacheNotices: [CacheNoticeEnvelope] = []
    /// To be fetched from the backing store.
    package var cacheFills: [CacheFill] = []
    /// Keys that the backing store has to be told of.
    package var dirtyKeys: [CacheKey] = []
    /// Walks over the keys of the backing store.
    package var backingStoreWalks: [BackingStoreWalk] = []
    /// Requests that go through the node's router to other shards. Each reply comes back as `CacheInput.outgoing`.
    package var transactionRequests: [(shard: ShardID, request: TransactionRequest)] = []
    /// The same for the target of a slot's move, whose answers come back as `CacheInput.slotAnswer`.
    package var slotRequests: [(shard: ShardID, number: UInt64, request: SlotRequest)] = []
    /// What the shard knows of where the slots are, for its node.
    package var layout: KeyLayout?
    /// Members that do not answer the home: for the system shard's leader.
    package var suspects: [CacheMember] = []
    /// From the system shard's leader to all nodes: who may hold lines.
    package var cacheView: CacheView?
    /// The system shard's leader wants these nodes to be sent the map.
    package var uninformed: [NodeID] = []
    /// From the system shard's leader to the leaders of other shards.
    package var detector: [DetectorMessage] = []
    /// Values that take long to free, so the shell releases them away from the loop.
    package var discarded: [any Sendable] = []
    package var timeNotices: [TimeNotice] = []
    /// A leader of 0.14.0 that keeps the rules of an earlier release, under which a snapshot that is due is not taken.
    package var olderLeader: NodeID?
    /// Why the replica must stop: it differs from its peers, or met an entry it does not know.
    package var halted: String?

    package init() {}

    /// Removes what the node would have lost anyway, had it been sent before their link broke.
    package mutating func removeMessages(to node: NodeID) {
        sendNow.removeAll { $0.to == node }
        sendAfterPersist.removeAll { $0.to == node }
        notes.removeAll { $0.to == node }
        replies.removeAll { $0.to == node }
        cacheNotices.removeAll { $0.to.node == node }
    }

    package mutating func removeAll() {
        // The log's thread has it.
        persist = []
        persistMark = nil
        sendNow.clear()
        sendAfterPersist.clear()
        notes.clear()
        replies.clear()
        bodyReads.clear()
        events.clear()
        queueEvents.clear()
        transferCalls.clear()
        roleChange = nil
        digests.clear()
        snapshotJob = nil
        snapshotLoad = nil
        snapshotReads.clear()
        snapshotChunks.clear()
        ownerWaits = nil
        waitsConfirmed.clear()
        detector.clear()
        cacheNotices.clear()
        cacheFills.clear()
        dirtyKeys.clear()
        backingStoreWalks.clear()
        transactionRequests.clear()
        slotRequests.clear()
        layout = nil
        suspects.clear()
        cacheView = nil
        uninformed.clear()
        discarded.clear()
        timeNotices.clear()
        olderLeader = nil
        halted = nil
    }
}
