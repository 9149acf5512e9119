// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineLockCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import Testing

@testable import SynclineReplica

/// A leader applies the commands that it has proposed without reading its own entries. The cores' codec tests say the
/// same of the commands of locks, queues and the cache.
@Suite("Proposed commands")
struct ProposedCommandsTests {
    @Test("what stands in an entry is read back as it was proposed")
    func roundTrip() throws {
        let table = try PlacementPlanner.initial(members: ["a", "b", "c"], shards: 4, replicas: 2)
        let commands: [ShardCommand] = [
            .lock(.closeSession(SessionID("s"))), .cache(.removeAll(.zero)), .placement(table), .rules(.newest),
            .date(.max),
            .clock(ClockEntry(date: .max, isAgreed: true, pause: .max)),
            .queue(.publish(Publish(queue: "q", messages: [PublishMessage(body: [1])], lanes: 3))),
            .queue(.receive(Receive(queue: "q", lanes: .max))),
        ]
        for command in commands {
            let envelope = CommandEnvelope(
                stamp: .max,
                request: RequestID(origin: .max, number: 7),
                acknowledgedBelow: 5,
                acknowledged: [6, .max],
                command: command
            )
            #expect(try CommandEnvelope(decoding: envelope.encoded()) == envelope)
        }
    }

    private func envelope(_ number: UInt64) -> CommandEnvelope {
        CommandEnvelope(stamp: 1, request: RequestID(origin: 1, number: number), command: .date(number))
    }

    private func entry(_ index: UInt64, _ term: UInt64) -> Entry {
        Entry(term: Term(term), index: LogIndex(index), kind: .command, payload: [])
    }

    @Test("an entry that another leader put in the place of a proposal is not taken for it")
    func replaced() {
        var proposed = ProposedCommands()
        for index in UInt64(4)...7 { proposed.note(envelope(index), size: 9, at: LogIndex(index), Term(2)) }
        #expect(proposed.take(entry(3, 1)) == nil)
        #expect(proposed.take(entry(4, 2)) == envelope(4))
        #expect(proposed.take(entry(5, 3)) == nil)
        #expect(proposed.take(entry(6, 2)) == envelope(6))
        #expect(proposed.take(entry(7, 2)) == envelope(7))
        #expect(proposed.take(entry(8, 2)) == nil)
    }

    @Test("no more is kept than a bound, and what was not is read from its entry")
    func bounded() {
        var proposed = ProposedCommands()
        for index in UInt64(1)...3 { proposed.note(envelope(index), size: 3 << 20, at: LogIndex(index), Term(2)) }
        #expect(proposed.take(entry(1, 2)) == envelope(1))
        #expect(proposed.take(entry(2, 2)) == nil)
        proposed.note(envelope(4), size: 3 << 20, at: LogIndex(4), Term(2))
        #expect(proposed.take(entry(4, 2)) == envelope(4))
    }

    @Test("a leader that has lost its office applies what the next one has put in the place of its proposals")
    func deposed() throws {
        var pair = try ReplicaPair()
        pair.connect(version: PeerVersion.newest)
        let elected = pair.elect()
        let place = try #require(elected)
        for _ in 0..<20 { pair.pass(milliseconds: 50) }
        var replica = pair.replicas[place]
        let (last, now) = (replica.raft.lastIndex, Instant.zero + .milliseconds(1_000_000))
        let previousTerm = try #require(replica.raft.term(at: last))
        var effects = ReplicaEffects()
        let request = RoutedRequest(
            shard: .system,
            id: RequestID(origin: 5, number: 1),
            acknowledgedBelow: 1,
            request: .queue(.declare("lost", QueueSettings()))
        )
        replica.step(.request(from: NodeID(1), request), now: now, into: &effects)
        #expect(replica.raft.lastIndex == last.next)

        let term = replica.raft.term.next
        let other = CommandEnvelope(stamp: 1, request: .internal, command: .queue(.declare("kept", QueueSettings())))
        let append = AppendRequest(
            term: term,
            previousIndex: last,
            previousTerm: previousTerm,
            entries: [Entry(term: term, index: last.next, kind: .command, payload: other.encoded())],
            commit: last.next
        )
        replica.step(.message(from: NodeID(UInt64(2 - place)), .append(append)), now: now, into: &effects)
        #expect(replica.state.applied == last.next)
        #expect(replica.state.queues.query(.queue("lost"), stamp: 1) == .queue(nil))
        #expect(replica.state.queues.query(.queue("kept"), stamp: 1) != .queue(nil))
    }

    @Test("a command of another node's client stands in the log as one of its own client would")
    func forwarded() throws {
        let messages = [PublishMessage(body: [1, 2]), PublishMessage(body: [3])]
        let commands: [Request] = [
            .lock(.closeSession(SessionID("s"))), .queue(.publish(Publish(queue: "q", messages: messages))),
        ]
        for request in commands {
            let own = RoutedRequest(
                shard: .system,
                id: RequestID(origin: 9, number: 1),
                acknowledgedBelow: 1,
                request: request
            )
            var writer = ByteWriter()
            own.encode(into: &writer)
            var reader = ByteReader([7] + writer.bytes, from: 1, to: writer.count + 1)
            let forwarded = try RoutedRequest(decoding: &reader)
            #expect(!forwarded.encoded.isEmpty && own.encoded.isEmpty)
            let payloads = try [own, forwarded].map { routed in
                var solo = try SoloReplica()
                solo.step(.request(from: SoloReplica.node, routed))
                return solo.replica.raft.entry(at: solo.replica.raft.lastIndex)?.payload
            }
            #expect(payloads[0] != nil && payloads[0] == payloads[1])
        }
    }
}
