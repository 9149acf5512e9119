// SPDX-License-Identifier: Apache-2.0
import SynclineLockCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica
import Testing

/// A shard with one replica, and a disk that is always quick.
struct SoloReplica {
    static let node = NodeID(1)

    private(set) var replica: Replica
    private(set) var now = Instant.zero
    private var number: UInt64 = 0

    /// Whether each request says that nobody waits for the earlier ones any more.
    var acknowledges = true
    private(set) var timeNotices: [TimeNotice] = []

    /// - Parameter earlier: the replica from whose log this one starts.
    init(
        after earlier: Replica? = nil,
        date: UInt64? = nil,
        configure: (inout ReplicaConfiguration) -> Void = { _ in }
    ) throws {
        var raft = RaftConfiguration(id: Self.node, founders: [Self.node])
        raft.compactionTailEntries = 0
        var configuration = ReplicaConfiguration(shard: .system, raft: raft)
        configure(&configuration)
        replica = try Replica(
            configuration: configuration,
            recovered: RecoveredLog(
                entries: earlier.map { $0.raft.entries(after: .zero, through: $0.raft.lastIndex) } ?? []
            ),
            snapshot: nil,
            seed: 1,
            now: now
        )
        if let date { step(.date(date)) }
        for _ in 0..<1_000 where !replica.isReadyLeader { _ = pass(milliseconds: 10) }
        try #require(replica.isReadyLeader)
    }

    /// Takes the effects of one input through the disk until nothing more follows.
    @discardableResult
    mutating func step(_ input: ReplicaInput) -> ReplicaEffects { turn([input]) }

    /// Does the same for several inputs that arrive in one turn.
    mutating func turn(_ inputs: [ReplicaInput]) -> ReplicaEffects {
        var all = ReplicaEffects()
        var next = inputs
        while !next.isEmpty {
            var effects = ReplicaEffects()
            for input in next { replica.step(input, now: now, into: &effects) }
            replica.flush(now: now, into: &effects)
            next = effects.persistMark.map { [.persisted(mark: $0)] } ?? []
            timeNotices += effects.timeNotices
            all.replies += effects.replies
            all.bodyReads += effects.bodyReads
            all.transferCalls += effects.transferCalls
            all.queueEvents += effects.queueEvents
            all.cacheNotices += effects.cacheNotices
            all.cacheFills += effects.cacheFills
            all.backingStoreWalks += effects.backingStoreWalks
            all.transactionRequests += effects.transactionRequests
            all.dirtyKeys += effects.dirtyKeys
            if let job = effects.snapshotJob { all.snapshotJob = job }
        }
        return all
    }

    @discardableResult
    mutating func pass(milliseconds: UInt64) -> ReplicaEffects {
        now = now + .milliseconds(milliseconds)
        return step(.tick)
    }

    @discardableResult
    mutating func ask(_ request: Request, from node: NodeID = node) -> ReplicaEffects {
        number += 1
        let id = RequestID(origin: 9, number: number)
        return step(
            .request(
                from: node,
                RoutedRequest(shard: .system, id: id, acknowledgedBelow: acknowledges ? number : 1, request: request)
            )
        )
    }

    /// Hands over without waiting for the disk, as within one turn.
    mutating func askWithoutDisk(_ request: Request) -> ReplicaEffects {
        number += 1
        var effects = ReplicaEffects()
        let id = RequestID(origin: 9, number: number)
        let routed = RoutedRequest(shard: .system, id: id, acknowledgedBelow: number, request: request)
        replica.step(.request(from: Self.node, routed), now: now, into: &effects)
        return effects
    }

    mutating func answer(_ request: Request) throws -> Response {
        let effects = ask(request)
        let reply = try #require(effects.replies.first?.reply, "no reply to \(request)")
        guard case .answer(let response) = reply else { throw UnexpectedReply(reply: reply) }
        return response
    }

    mutating func queue(_ command: QueueCommand) throws -> QueueAnswer {
        guard case .queue(let answer) = try answer(.queue(command)) else { throw UnexpectedReply(reply: nil) }
        return answer
    }

    /// Leaves the disk full for so long that new work is refused.
    mutating func fillDisk() {
        step(.storageShort(.space))
        pass(milliseconds: 1_500)
    }

    mutating func storeSnapshot() throws {
        let job = try #require(step(.snapshotWanted).snapshotJob)
        let size = UInt64(job.encode().count)
        step(
            .snapshotTaken(.init(index: job.index, term: job.term, membership: job.membership, size: size, checksum: 0))
        )
    }

    /// Lets ten seconds pass, or less if the replica begins a snapshot by itself.
    mutating func beginsSnapshot() -> Bool { (0..<1_000).contains { _ in pass(milliseconds: 10).snapshotJob != nil } }

    struct UnexpectedReply: Error {
        var reply: RoutedReply?
    }
}
