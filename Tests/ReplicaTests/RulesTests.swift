// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica
import Testing

@Suite("The rules that a log is applied by")
struct RulesTests {
    private static let empty = QueueCommand.publish(Publish(queue: "q", messages: [PublishMessage(body: [])]))

    @Test("a leader raises them before anything else once it has met every replica in a version that knows them")
    func raised() throws {
        var pair = try ReplicaPair()
        pair.connect(version: PeerFeature.rules(.first).version)
        let elected = pair.elect()
        let leader = try #require(elected)
        #expect(pair.replicas[leader].state.rules == .first)
        guard case .refused(.emptyBody) = try pair.ask(leader, Self.empty) else { throw ReplicaPair.Unexpected() }
        let snapshot = pair.replicas[leader].state.encoded()
        pair.connect(version: PeerFeature.rules(.third).version - 1)
        // In the same turn: the change stands before it in the log.
        guard case .published = try pair.ask(leader, Self.empty) else { throw ReplicaPair.Unexpected() }
        #expect(pair.replicas[leader].state.rules == .second)
        pair.connect(version: PeerFeature.rules(.fourth).version - 1)
        for _ in 0..<20 { pair.pass(milliseconds: 50) }
        for replica in pair.replicas { #expect(replica.state.rules == .third) }
        pair.connect(version: PeerFeature.rules(.fifth).version - 1)
        for _ in 0..<20 { pair.pass(milliseconds: 50) }
        for replica in pair.replicas { #expect(replica.state.rules == .fourth) }
        pair.connect(version: PeerFeature.rules(.newest).version)
        for _ in 0..<20 { pair.pass(milliseconds: 50) }
        for replica in pair.replicas { #expect(replica.state.rules == .newest && replica.halted == nil) }
        #expect(pair.replicas[0].state.digest == pair.replicas[1].state.digest)

        let old = try ShardState(decoding: snapshot, shard: .system, limits: ShardLimits())
        #expect(old.rules == .first && old.encoded() == snapshot)
        let bytes = pair.replicas[leader].state.encoded()
        let new = try ShardState(decoding: bytes, shard: .system, limits: ShardLimits())
        #expect(new.rules == .newest && new.encoded() == bytes)
    }

    @Test("a node without a replica may be older than the rules, and is told of a repetition as of a duplicate")
    func repetitionForOlderNode() throws {
        var pair = try ReplicaPair()
        pair.connect(version: PeerFeature.newestVersion)
        let elected = pair.elect()
        let leader = try #require(elected)
        var publish = Publish(queue: "q", messages: [PublishMessage(body: [1])])
        publish.producer = ProducerSequence(producer: "p", sequence: 1)
        func status(at rules: RuleSet) throws -> [PublishStatus] {
            pair.step(leader, .peerConnected(NodeID(3), version: PeerFeature.rules(rules).version))
            guard case .queue(let answer) = try pair.answer(leader, .queue(.publish(publish)), from: NodeID(3)),
                case .published(let all) = answer.response
            else { throw ReplicaPair.Unexpected() }
            return all.map(\.status)
        }
        let statuses = try status(at: .tenth) + status(at: .tenth) + status(at: .eleventh)
        #expect(statuses == [.stored, .duplicate, .repeated])
    }
}

/// Two replicas whose disks and network are always quick.
struct ReplicaPair {
    struct Unexpected: Error {}

    private(set) var replicas: [Replica] = []
    private var now = Instant.zero
    private var number: UInt64 = 0
    private let nodes = [NodeID(1), NodeID(2)]

    init() throws {
        for (seed, node) in nodes.enumerated() {
            replicas.append(
                try Replica(
                    configuration: ReplicaConfiguration(
                        shard: .system,
                        raft: RaftConfiguration(id: node, founders: nodes)
                    ),
                    recovered: RecoveredLog(),
                    snapshot: nil,
                    seed: UInt64(seed),
                    now: now
                )
            )
        }
    }

    mutating func connect(version: UInt16) {
        for place in replicas.indices { step(place, .peerConnected(nodes[1 - place], version: version)) }
    }

    mutating func elect() -> Int? {
        for _ in 0..<1_000 where !replicas.contains(where: \.isReadyLeader) { pass(milliseconds: 10) }
        return replicas.firstIndex(where: \.isReadyLeader)
    }

    mutating func pass(milliseconds: UInt64) {
        now = now + .milliseconds(milliseconds)
        for place in replicas.indices { step(place, .tick) }
    }

    mutating func ask(_ place: Int, _ command: QueueCommand) throws -> QueueResponse {
        guard case .queue(let answer) = try answer(place, .queue(command)) else { throw Unexpected() }
        return answer.response
    }

    mutating func answer(_ place: Int, _ request: Request, from node: NodeID? = nil) throws -> Response {
        number += 1
        let id = RequestID(origin: 9, number: number)
        let routed = RoutedRequest(shard: .system, id: id, acknowledgedBelow: number, request: request)
        let replies = step(place, .request(from: node ?? nodes[place], routed))
        guard case .answer(let response) = replies.first?.reply else { throw Unexpected() }
        return response
    }

    /// Carries out what follows, on both sides, until nothing more does.
    @discardableResult
    mutating func step(_ place: Int, _ input: ReplicaInput) -> [ReplyEnvelope] {
        var replies: [ReplyEnvelope] = []
        var inputs = [(place, input)]
        while !inputs.isEmpty {
            let (place, input) = inputs.removeFirst()
            var effects = ReplicaEffects()
            replicas[place].step(input, now: now, into: &effects)
            replicas[place].flush(now: now, into: &effects)
            if let mark = effects.persistMark { inputs.append((place, .persisted(mark: mark))) }
            for envelope in effects.sendNow + effects.sendAfterPersist {
                inputs.append((1 - place, .message(from: nodes[place], envelope.message)))
            }
            replies += effects.replies
        }
        return replies
    }
}
