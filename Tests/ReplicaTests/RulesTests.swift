// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica
import Testing

@Suite("The rules that a log is applied by")
struct RulesTests {
    private static let empty = QueueCommand.publish(Publish(queue: "q", messages: [PublishMessage(body: [])]))

    @Test("a leader logs those of 0.14.0 before anything else, and the newest once the upgrade is finished")
    func raised() throws {
        var pair = try ReplicaPair()
        pair.connect(version: PeerVersion.newest)
        pair.follow(level: 7)
        let elected = pair.elect()
        let leader = try #require(elected)
        let raft = pair.replicas[leader].raft
        let first = try #require(raft.entries(after: .zero, through: raft.lastIndex).first { $0.kind == .command })
        #expect(try CommandEnvelope(decoding: first.payload).command == .rules(.previous))
        guard case .published = try pair.ask(leader, Self.empty) else { throw ReplicaPair.Unexpected() }
        for (level, rules) in [(7, RuleSet.previous), (ClusterMap.newestLevel, .newest)] {
            pair.follow(level: level)
            for _ in 0..<20 { pair.pass(milliseconds: 50) }
            for replica in pair.replicas { #expect(replica.state.rules == rules && replica.halted == nil) }
            #expect(pair.replicas[0].state.digest == pair.replicas[1].state.digest)
            let bytes = pair.replicas[leader].state.encoded()
            let loaded = try ShardState(decoding: bytes, shard: .system, limits: ShardLimits())
            #expect(loaded.rules == rules && loaded.encoded() == bytes)
        }
    }

    @Test(
        "a forming cluster has the newest at once, unless a link to 0.14.0 shows that it has formed",
        arguments: [(nil, .newest), (PeerVersion.previous, .previous)] as [(UInt16?, RuleSet)]
    )
    func forming(version: UInt16?, rules: RuleSet) throws {
        var pair = try ReplicaPair()
        if let version { pair.connect(version: version) }
        _ = pair.elect()
        for _ in 0..<20 { pair.pass(milliseconds: 50) }
        #expect(pair.replicas.map(\.state.rules) == [rules, rules])
    }

    @Test("a follower takes no snapshot under older rules, and names the leader of 0.14.0 that keeps them once")
    func olderLeader() throws {
        var configuration = ReplicaConfiguration(
            shard: .system,
            raft: RaftConfiguration(id: NodeID(1), founders: [NodeID(1), NodeID(2)])
        )
        configuration.snapshotLogBytes = 1
        var replica = try Replica(
            configuration: configuration,
            recovered: RecoveredLog(),
            snapshot: nil,
            seed: 1,
            now: .zero
        )
        func follow(_ command: ShardCommand) -> ReplicaEffects {
            var effects = ReplicaEffects()
            let last = replica.raft.lastIndex
            let payload = CommandEnvelope(stamp: 0, request: .internal, command: command).encoded()
            let append = AppendRequest(
                term: Term(1),
                previousIndex: last,
                previousTerm: last == .zero ? .zero : Term(1),
                entries: [Entry(term: Term(1), index: last.next, kind: .command, payload: payload)],
                commit: last.next
            )
            replica.step(.peerConnected(NodeID(2), version: PeerVersion.previous), now: .zero, into: &effects)
            replica.step(.message(from: NodeID(2), .append(append)), now: .zero, into: &effects)
            replica.flush(now: .zero, into: &effects)
            if let mark = effects.persistMark { replica.step(.persisted(mark: mark), now: .zero, into: &effects) }
            return effects
        }
        let steps = [.rules(.release13), .queue(Self.empty), .rules(.previous)].map(follow)
        #expect(steps.map(\.olderLeader) == [NodeID(2), nil, nil])
        #expect(steps.map { $0.snapshotJob != nil } == [false, false, true])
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

    mutating func follow(level: UInt64) {
        var map = ClusterMap(nodes: [], placement: [nodes], replicas: 2)
        map.level = level
        for place in replicas.indices { step(place, .cluster(.map(map))) }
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
