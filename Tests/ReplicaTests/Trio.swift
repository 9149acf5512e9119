// SPDX-License-Identifier: Apache-2.0
import SynclineLockCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica
import Testing

/// Three replicas of one shard, whose messages arrive at once unless a replica is cut off.
struct Trio {
    var replicas: [Replica]
    var effects = [ReplicaEffects](repeating: ReplicaEffects(), count: 3)
    var cutOff: Int?
    /// The messages that never arrive, by the place that they are sent to.
    var isLost: (RaftMessage, Int) -> Bool = { _, _ in false }
    /// The place whose notes never arrive, and the number of clock readings that have arrived at each.
    var deaf: Int?
    var readings = [0, 0, 0]
    /// The notes that have not arrived there.
    var unheard: [ReplicaInput] = []
    var now = Instant.zero
    var answers = 0
    /// The events that each replica has reported.
    var events: [[LockEvent]] = [[], [], []]
    var queueEvents: [[QueueEvent]] = [[], [], []]
    private var number: UInt64 = 0

    init(preferring preferred: NodeID? = nil, shard: ShardID = .system, window: Int? = nil) throws {
        let nodes = (1...3).map { NodeID($0) }
        replicas = try nodes.map {
            var configuration = ReplicaConfiguration(shard: shard, raft: RaftConfiguration(id: $0, founders: nodes))
            configuration.raft.preferredLeader = preferred
            if let window { configuration.raft.maxUncommittedBytes = window }
            return try Replica(
                configuration: configuration,
                recovered: RecoveredLog(),
                snapshot: nil,
                seed: $0.rawValue,
                now: .zero
            )
        }
        pass(2_000)
    }

    var leader: Int { get throws { try #require((0..<3).first { $0 != cutOff && replicas[$0].isReadyLeader }) } }

    /// A replica that is cut off gets no ticks either, as if it were paused, so it goes on believing that it leads.
    mutating func pass(_ milliseconds: Int) {
        for _ in 0..<milliseconds / 10 {
            now = now + .milliseconds(10)
            for place in 0..<3 where place != cutOff {
                step(place, .tick)
                replicas[place].flush(now: now, into: &effects[place])
                let due = exchange(&effects[place], with: ReplicaEffects())
                answers += due.replies.count
                events[place] += due.events
                queueEvents[place] += due.queueEvents
                if let mark = due.persistMark { step(place, .persisted(mark: mark)) }
                for (node, note) in due.notes where Int(node.rawValue) - 1 == deaf {
                    unheard.append(.note(from: NodeID(UInt64(place + 1)), note))
                }
                for (node, note) in due.notes where ![cutOff, deaf].contains(Int(node.rawValue) - 1) {
                    if case .question = note { readings[Int(node.rawValue) - 1] += 1 }
                    step(Int(node.rawValue) - 1, .note(from: NodeID(UInt64(place + 1)), note))
                }
                for envelope in due.sendNow + due.sendAfterPersist where Int(envelope.to.rawValue) - 1 != cutOff {
                    if isLost(envelope.message, Int(envelope.to.rawValue) - 1) { continue }
                    step(Int(envelope.to.rawValue) - 1, .message(from: NodeID(UInt64(place + 1)), envelope.message))
                }
            }
        }
    }

    mutating func ask(
        _ request: Request = .queue(.publish(Publish(queue: "q", messages: [PublishMessage(body: [1])]))),
        from node: NodeID = NodeID(1)
    ) throws {
        number += 1
        let routed = RoutedRequest(
            shard: .system,
            id: RequestID(origin: 9, number: number),
            acknowledgedBelow: 1,
            request: request
        )
        step(try leader, .request(from: node, routed))
        pass(100)
    }

    mutating func hold(_ place: Int) throws -> SnapshotJob {
        let copy = replicas[place].hold(until: now + .milliseconds(1_000), now: now, into: &effects[place])
        return try #require(copy)
    }

    mutating func release(_ copy: SnapshotJob, _ place: Int) -> Bool? {
        guard let ticket = replicas[place].release(copy, now: now, into: &effects[place]) else { return false }
        pass(100)
        return replicas[place].isConfirmed(copy, ticket: ticket)
    }

    mutating func step(_ place: Int, _ input: ReplicaInput) {
        replicas[place].step(input, now: now, into: &effects[place])
    }
}
