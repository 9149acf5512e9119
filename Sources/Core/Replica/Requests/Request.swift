// SPDX-License-Identifier: Apache-2.0
package import SynclineAccessCore
package import SynclineCacheCore
package import SynclineLockCore
package import SynclinePlacementCore
package import SynclinePrimitives
package import SynclineQueueCore
package import SynclineRaftCore

/// What a client may ask of a shard, whichever front end it came through.
package enum Request: Sendable, Equatable {
    /// A change; goes through the log. Boxed, like the other large payloads of the data path: a request is handed on a
    /// dozen times, and copying a box is one reference count.
    indirect case lock(LockCommand)
    /// A read of applied state.
    indirect case lockQuery(LockQuery, ReadMode)
    /// Prolong a session: answered from the leader's memory once its leadership is confirmed, never logged.
    case renew(SessionID)
    /// The same three of queues. Those that name no lane are addressed to a shard by whoever asks.
    indirect case queue(QueueCommand)
    indirect case queueQuery(QueueQuery, ReadMode)
    case renewConsumer(Name)
    /// Of the cache. The only changes are `take`, and `removeAll`, which the home proposes.
    case cache(CacheQuery)
    /// A change of the principals. Whoever asks addresses it to the system shard.
    indirect case access(AccessCommand)
    /// A linearizable read of the principals, which leaves them out unless their version is above `known`.
    indirect case accessTable(known: UInt64?)
    /// A change of the cluster map. Whoever asks addresses it to the system shard.
    indirect case cluster(ClusterCommand)
    /// A part of a transaction of several keys. Whoever asks addresses it to the keys' shard.
    indirect case commit(TransactionRequest)

    /// What decides the shard; nil when the request does not say.
    package var placementKey: Name? {
        switch self {
        case .lock(let command): command.namespace
        case .lockQuery(let query, _): query.namespace
        case .renew(let session): session.namespace
        case .queue(let command): command.lane.map(LaneMap.placementKey(of:))
        case .queueQuery(let query, _): query.lane.map(LaneMap.placementKey(of:))
        case .renewConsumer: nil
        case .cache, .access, .accessTable, .cluster, .commit: nil
        }
    }

    /// The change that it proposes; nil for a read.
    package var command: ShardCommand? {
        switch self {
        case .lock(let command): .lock(command)
        case .queue(let command): .queue(command)
        case .access(let command): .access(command)
        case .cluster(let command): .cluster(command)
        case .commit(let request): request.command.map { .cache(.commit($0)) }
        case .cache(.take(let piece)): .cache(.slot(.take(piece)))
        case .lockQuery, .renew, .queueQuery, .renewConsumer, .cache, .accessTable: nil
        }
    }

    /// Whether a client can take over its place in a lock's wait queue, by sending its number again.
    package var isResumable: Bool {
        switch self {
        case .lock(.acquire(let acquire)): acquire.sequence ?? 0 > 0
        case .lock(.convert(let convert)): convert.sequence ?? 0 > 0
        default: false
        }
    }

    /// Returns the reply that stands in for a peer's if the request must not be sent there.
    package func replyInPlaceOfPeer(_ peer: NodeID, among linked: PeerVersions) -> RoutedReply? {
        // Without a link the request would be lost, and its caller would wait a second for it to be sent again.
        guard linked[peer] != nil else { return .notLeader(hint: nil) }
        switch self {
        case .queue(.restoreLetters) where !linked.isUpgraded(peer):
            return .answer(.busy(reason: Replica.lettersAwaitUpgrade))
        // 0.14.0 knows no level beyond its own, and would say that the upgrade is finished.
        case .cluster(.finishUpgrade) where !linked.isUpgraded(peer):
            return .answer(.cluster(.refused(.upgradeFirst, reason: "a running node has an older program; upgrade it")))
        default: return nil
        }
    }

    /// Whether the answer may be put off until there is a lock or a message.
    package var mayWait: Bool {
        switch self {
        case .lock(let command): command.mayWait
        case .queue(let command): command.mayWait
        case .lockQuery, .renew, .queueQuery, .renewConsumer, .cache, .access, .accessTable, .cluster, .commit: false
        }
    }

    /// Whether it prolongs what would otherwise end. A front end has none of them under way together with a change, so
    /// they may overtake others.
    package var isRenewal: Bool {
        switch self {
        case .renew, .renewConsumer, .cache(.lease): true
        case .lock, .lockQuery, .queue, .queueQuery, .cache, .access, .accessTable, .cluster, .commit: false
        }
    }

    /// A full shard still takes it, or a principal could put off its own revocation by filling the shard with waits.
    /// Only administrators send these, one at a time for a connection, and each node has one read under way.
    var isAboutAccess: Bool {
        switch self {
        case .access, .accessTable: true
        case .lock, .lockQuery, .renew, .queue, .queueQuery, .renewConsumer, .cache, .cluster, .commit: false
        }
    }

    /// Whether an unanswered request may have changed something.
    package var isMutation: Bool {
        switch self {
        case .lock, .queue, .access, .cluster, .cache(.removeAll), .cache(.take): true
        case .commit(let request): request.isLogged
        case .lockQuery, .renew, .queueQuery, .renewConsumer, .cache, .accessTable: false
        }
    }
}

/// What became of a request that got no answer from the state machine (the three-outcomes rule).
package enum Outcome: UInt8, ByteCodable, Sendable {
    /// Certainly nothing changed.
    case notDone = 0
    /// The request may or may not have been carried out.
    case unknown = 1
}

/// An answer about queues, with the messages that it hands out.
package struct QueueAnswer: Sendable, Equatable {
    /// What the messages of one answer may have together in bytes, unless a single one is larger: receives are to ask
    /// for no more (`Receive.maxBytes`).
    package static let maxBytes = 8 << 20

    package var response: QueueResponse
    /// For `received`, `messages`, `page` and `message`, in their order: nil for a message that is no more by now.
    /// Otherwise empty.
    package var contents: [StoredMessage?]
    /// What the stamps in the response mean; empty when the leader does not know, or the asking node could not read
    /// it.
    package var calendar = ClusterCalendar()

    package init(_ response: QueueResponse, contents: [StoredMessage?] = []) {
        self.response = response
        self.contents = contents
    }
}

package enum Response: Sendable, Equatable {
    case lock(LockResponse)
    case queue(QueueAnswer)
    case cache(CacheInformation)
    indirect case access(AccessResponse)
    indirect case cluster(ClusterAnswer)
    /// No answer from a leader with a quorum in time.
    case unavailable(Outcome, reason: String)
    /// A bound was reached; nothing was done; try again shortly.
    case busy(reason: String)
    /// One for each publish of a run that could not go as one. A router makes it, and it never leaves the node.
    case several([Response])
}

/// A request with the identity that makes its retries harmless.
package struct RoutedRequest: Sendable, Equatable {
    package var shard: ShardID
    /// Numbers count up from 1 for each (origin, shard).
    package var id: RequestID
    /// The origin has the answers of all requests of this shard below this number: they may be forgotten.
    package var acknowledgedBelow: UInt64
    /// Numbers of answered changes above that (at most `maxAcknowledged`): a request that waits for hours for a lock
    /// holds the floor back, and must not keep all later answers with it.
    package var acknowledged: [UInt64]
    package let request: Request
    /// The number of an unanswered publish to the same queue, which must be in the log first. It needs feature level 8,
    /// and travels behind the rest.
    package var follows: UInt64?
    /// Of a change that came from another node.
    let encoded: EncodedCommand

    package static let maxAcknowledged = 64

    package init(
        shard: ShardID,
        id: RequestID,
        acknowledgedBelow: UInt64,
        acknowledged: [UInt64] = [],
        request: Request,
        encoded: EncodedCommand = EncodedCommand()
    ) {
        self.shard = shard
        self.id = id
        self.acknowledgedBelow = acknowledgedBelow
        self.acknowledged = acknowledged
        self.request = request
        self.encoded = encoded
    }
}

/// A command as another node sent it, in the frame that brought it: it goes into the log without being encoded again.
package struct EncodedCommand: Sendable, Equatable {
    private var frame: [UInt8] = []
    private var start: Int32 = 0
    private var end: Int32 = 0

    package init() {}

    /// What has been read from `start` on.
    init(_ reader: ByteReader, from start: Int) {
        frame = reader.bytes
        self.start = Int32(start)
        end = Int32(reader.offset)
    }

    var isEmpty: Bool { start == end }

    func encode(into writer: inout ByteWriter) { writer.raw(frame, from: Int(start), to: Int(end)) }

    /// Always returns true, because the encoding says nothing that the command beside it does not say.
    package static func == (left: EncodedCommand, right: EncodedCommand) -> Bool { true }
}

/// A replica's answer to a routed request.
package enum RoutedReply: Sendable, Equatable {
    case answer(Response)
    /// Ask this node instead, or anyone when it is nil; nothing was done.
    case notLeader(hint: NodeID?)
    /// The leader that had taken the request lost its leadership before an answer: ask again, with the same id.
    case interrupted

    /// The answer to a request that `isRenewal`.
    package var isRenewal: Bool {
        guard case .answer(let response) = self else { return false }
        switch response {
        case .lock(.renewed), .cache(.lease): return true
        case .queue(let answer): if case .renewed = answer.response { return true } else { return false }
        case .lock, .cache, .access, .cluster, .unavailable, .busy, .several: return false
        }
    }
}

/// What a node holds of a key.
package struct LineInspection: Sendable, Equatable {
    package var state: LineState
    package var version: CacheVersion?
    /// Milliseconds that the node's lease is still good for; nil: it has none.
    package var leaseRemaining: UInt64?

    package init(state: LineState, version: CacheVersion?, leaseRemaining: UInt64?) {
        self.state = state
        self.version = version
        self.leaseRemaining = leaseRemaining
    }
}

/// What a node has written back of its lines.
package struct CacheFlushReport: Sendable, Equatable {
    /// The lines that were to be written back, and how many of them time did not suffice for.
    package var lines: Int
    package var left: Int

    package init(lines: Int, left: Int) {
        self.lines = lines
        self.left = left
    }
}

/// What nodes say to each other. One frame carries many.
package enum PeerMessage: Sendable, Equatable {
    case raft(ShardID, RaftMessage)
    /// The hash of the applied state at an agreed index, which replicas compare.
    case digest(ShardID, index: LogIndex, hash: UInt64)
    case request(RoutedRequest)
    case reply(ShardID, RequestID, RoutedReply)
    /// Waits across namespaces, for deadlock detection by owner: from a shard's leader to the system shard's leader.
    case ownerWaits(ShardID, Term, [OwnerWait])
    /// A node without a replica of the shard wants its events (true), or no longer (false).
    case watch(ShardID, Bool)
    case events(ShardID, [LockEvent])
    /// The detector asks whether these waits still stand, and the answer: those that do.
    case confirmWaits(ShardID, query: UInt64, [RequestID])
    case waitsConfirmed(ShardID, query: UInt64, [RequestID])
    /// The confirmed victim's wait is to be ended.
    case abortWait(ShardID, RequestID, cycle: [CycleEdge])
    /// From a cache to a shard's home, and back (docs/COHERENCE.md).
    case cacheRequest(ShardID, from: CacheMember, CacheEpoch, HomeRequest)
    case cacheNotice(ShardID, CacheNoticeEnvelope)
    /// Who may hold lines, from the system shard's leader.
    case cacheView(CacheView)
    /// What does this node hold of the key, and the answer.
    case inspectLine(ticket: UInt64, CacheKey)
    case lineInspected(ticket: UInt64, LineInspection)
    /// Write back what you have written without the log, in so many milliseconds, and the answer.
    case flushLines(ticket: UInt64, within: UInt64)
    case linesFlushed(ticket: UInt64, CacheFlushReport)
    /// A node asks another for an operator, and gets this answer. Only the server knows what the bytes mean.
    case question(ticket: UInt64, [UInt8])
    case answer(ticket: UInt64, [UInt8])
    /// The replacement for `raft` when one of the two replicas does not date from the bootstrap. It and the next two
    /// need feature level 2.
    case member(ShardID, from: ReplicaNumber, to: ReplicaNumber, RaftMessage)
    indirect case map(ClusterMap)
    indirect case report(MemberReport)
    /// Nodes tell each other of scripts. Only the server knows what the bytes mean. It needs `.transactions`.
    case scripts([UInt8])
    /// A message between the nodes' hubs of channels.
    case channels([UInt8])
    /// A note between replicas. It and the next two need the peer version of rule set 3.
    indirect case note(ShardID, ReplicaNote)
    indirect case health(HealthReport)
    case sealing([EncryptionClaim])
    indirect case pulse(Pulse)
    /// A leader's word on its shard's part of the store. It needs `.storeReports`.
    indirect case store(StoreReport)
}
