// SPDX-License-Identifier: Apache-2.0
import SynclineLockCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineTestSupport
import Testing

@Suite("A snapshot from the leader")
struct InstallTests {
    private let own = NodeID(1)
    private let leader = NodeID(2)
    private let voters = [NodeID(1), NodeID(2), NodeID(3)]

    private func entries(_ count: UInt64) -> [Entry] {
        let rules = CommandEnvelope(stamp: 0, request: .internal, command: .rules(.newest)).encoded()
        return (1...count).map { Entry(term: Term(1), index: LogIndex($0), kind: .command, payload: rules) }
    }

    /// What a replica that has applied so many entries is like.
    private func snapshot(upTo count: UInt64) throws -> (metadata: SnapshotMetadata, bytes: [UInt8]) {
        var state = ShardState(shard: ShardID(0), limits: ShardLimits())
        var effects = ShardEffects()
        for entry in entries(count) { _ = try state.apply(entry, into: &effects) }
        let bytes = state.encoded()
        let metadata = SnapshotMetadata(
            index: LogIndex(count),
            term: Term(1),
            membership: Membership(founders: voters),
            size: UInt64(bytes.count),
            checksum: 0
        )
        return (metadata, bytes)
    }

    private func follower() throws -> Replica {
        try Replica(
            configuration: ReplicaConfiguration(
                shard: .system,
                raft: RaftConfiguration(id: own, founders: voters),
                limits: ShardLimits()
            ),
            recovered: RecoveredLog(hardState: HardState(term: Term(1))),
            snapshot: nil,
            seed: 1,
            now: .zero
        )
    }

    @Test("it replaces the state of a follower that has less")
    func replaces() throws {
        var replica = try follower()
        var effects = ReplicaEffects()
        let (metadata, bytes) = try snapshot(upTo: 3)
        replica.step(.snapshotInstalled(from: leader, metadata, ByteSource(bytes)), now: .zero, into: &effects)
        let load = try #require(effects.snapshotLoad)
        #expect(!replica.hasState && !effects.discarded.isEmpty && replica.salvage() == nil)
        let append = AppendRequest(
            term: Term(1),
            previousIndex: .zero,
            previousTerm: .zero,
            entries: entries(2),
            commit: LogIndex(2)
        )
        replica.step(.message(from: leader, .append(append)), now: .zero, into: &effects)
        replica.step(.declineLeadership(true), now: .zero, into: &effects)
        #expect(replica.state.applied == .zero && replica.raft.lastIndex == .zero)
        replica.step(.snapshotLoaded(load.decode()), now: .zero, into: &effects)
        #expect(replica.state.encoded() == bytes && replica.raft.commitIndex == LogIndex(3))
        #expect(replica.hasState && replica.raft.reluctance == .asked)
    }

    @Test("a replica halts if the file fails after its old state has gone")
    func unreadable() throws {
        var replica = try follower()
        var effects = ReplicaEffects()
        let source = ByteSource(count: 9) { _ throws(DecodingError) in throw .unreadable(reason: "it is gone") }
        replica.step(
            .snapshotInstalled(from: leader, try snapshot(upTo: 3).metadata, source),
            now: .zero,
            into: &effects
        )
        replica.step(.snapshotLoaded(try #require(effects.snapshotLoad).decode()), now: .zero, into: &effects)
        #expect(replica.halted?.contains("it is gone") == true && replica.raft.commitIndex == .zero)
    }

    @Test("while it was checked the log itself has caught up, uncommitted: its entries are applied, each once")
    func logCaughtUp() throws {
        var replica = try follower()
        var effects = ReplicaEffects()
        let append = AppendRequest(
            term: Term(1),
            previousIndex: .zero,
            previousTerm: .zero,
            entries: entries(5),
            commit: .zero
        )
        replica.step(.message(from: leader, .append(append)), now: .zero, into: &effects)
        #expect(replica.state.applied == .zero)
        let (metadata, bytes) = try snapshot(upTo: 3)
        replica.step(.snapshotInstalled(from: leader, metadata, ByteSource(bytes)), now: .zero, into: &effects)
        #expect(replica.state.applied == LogIndex(3) && replica.raft.commitIndex == LogIndex(3))
        #expect(replica.state.encoded() == bytes)
        var heartbeat = append
        heartbeat.previousIndex = LogIndex(5)
        heartbeat.previousTerm = Term(1)
        heartbeat.entries = []
        heartbeat.commit = LogIndex(5)
        replica.step(.message(from: leader, .append(heartbeat)), now: .zero, into: &effects)
        #expect(replica.state.applied == LogIndex(5))
    }

    @Test("it takes the place of an older snapshot that the same turn was to write")
    func overtakenJob() throws {
        var replica = try follower()
        var effects = ReplicaEffects()
        var append = AppendRequest(
            term: Term(1),
            previousIndex: .zero,
            previousTerm: .zero,
            entries: entries(5),
            commit: LogIndex(2)
        )
        let (metadata, bytes) = try snapshot(upTo: 3)
        func job(after inputs: ReplicaInput...) -> LogIndex? {
            for input in inputs { replica.step(input, now: .zero, into: &effects) }
            return effects.snapshotJob?.index
        }
        #expect(job(after: .message(from: leader, .append(append)), .snapshotWanted) == LogIndex(2))
        #expect(job(after: .snapshotInstalled(from: leader, metadata, ByteSource(bytes))) == nil)
        append.previousIndex = LogIndex(5)
        append.previousTerm = Term(1)
        append.entries = []
        append.commit = LogIndex(5)
        #expect(job(after: .message(from: leader, .append(append)), .snapshotWanted) == LogIndex(5))
    }
}
