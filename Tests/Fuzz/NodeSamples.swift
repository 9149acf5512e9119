// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineWire

@testable import SynclineSimulator
@testable import SynclineStorage

/// Inputs for the decoders of nodes. Most come from simulated clusters, so they follow every change of a format.
struct NodeSamples {
    static let shared: Result<NodeSamples, any Error> = Result { try NodeSamples() }

    private static let scenarios: Set<String> = [
        "tokens", "sqs", "lost-transfer", "commits-redis", "collections", "zone-outage",
    ]

    private(set) var frames: [[UInt8]] = []
    private(set) var entries: [[UInt8]] = []
    private(set) var snapshots: [[UInt8]] = []
    /// The tags and lengths of the messages so far. Those that agree in both are mostly alike.
    private var shapes: Set<[Int]> = []

    private init() throws {
        for scenario in Scenario.all where Self.scenarios.contains(scenario.name) { record(scenario) }
        try addHandshakes()
        try addCollections()
        let manifest = BodyManifestCodec.encode([]).dropFirst(BodyManifestCodec.lengthBytes)
        snapshots.append([FuzzTarget.SnapshotPart.manifest.rawValue] + manifest)
    }

    private mutating func record(_ scenario: Scenario) {
        let world = Simulation(SimulationOptions(seed: 1, scenario: scenario))
        var messages: [PeerMessage] = []
        var states: [ShardState] = []
        world.onSend = { [unowned world] in
            messages += $0
            if messages.count > 500 * states.count { states.append(world.checkers.witnesses[0].state) }
        }
        _ = world.run()
        shapes = []
        for message in messages { add(message) }
        for state in states where state.rules >= .previous { add(state) }
    }

    private mutating func add(_ message: PeerMessage) {
        var frame = ByteWriter()
        message.encode(into: &frame)
        guard shapes.insert([Int(frame.bytes[0]), frame.count]).inserted else { return }
        frames.append([FrameType.messages.rawValue] + frame.bytes)
        guard case .raft(let shard, .append(let request)) = message, !request.entries.isEmpty else { return }
        var record = ByteWriter()
        record.put(LogRecord.entries(shard, request.entries))
        entries.append([FuzzTarget.LogPart.record.rawValue] + record.bytes)
        for entry in request.entries where entry.kind == .command { add(entry) }
    }

    private mutating func add(_ entry: Entry) { entries.append([FuzzTarget.LogPart.command.rawValue] + entry.payload) }

    private mutating func add(_ state: ShardState) {
        let part: FuzzTarget.SnapshotPart = state.cache.store.isWrittenBack ? .stateBesideRedis : .state
        snapshots.append([part.rawValue] + state.encoded())
    }

    private mutating func addHandshakes() throws {
        let hello = Hello(
            clusterID: Handshake.noCluster,
            nodeName: "node-1",
            incarnation: 1,
            nonce: 2,
            configuration: 3,
            clientAddress: "node-1:7700",
            httpAddress: "node-1:7701",
            shardCount: 4
        )
        var greeting = ByteWriter()
        try Handshake.encode(hello, into: &greeting)
        let question = try DiscoveryFrame.encode(.who(mapVersion: 1), from: hello.nodeName)
        let answer = try DiscoveryFrame.encode(.member(MemberInfo()), from: hello.nodeName)
        for (type, frame) in [(FrameType.hello, greeting.bytes), (.discovery, question), (.discoveryAnswer, answer)] {
            frames.append([type.rawValue] + frame.dropFirst(FrameHeader.byteCount))
        }
    }

    /// Of the collections, simulated clients use only lists.
    private mutating func addCollections() throws {
        let operations = [
            CollectionOperation(.set, .put([Member(name: [1]), Member(name: [2, 3])], replaces: false)),
            CollectionOperation(.hash, .put([Member(name: [1], value: [4, 5])], replaces: true)),
            CollectionOperation(
                .sortedSet,
                .score([Member(name: [1], value: [0xc0, 0, 0, 0, 0, 0, 0, 0])], ScoreOptions())
            ),
            CollectionOperation(.stream, .append(fields: [1, 6, 1, 7], id: .next(now: 1), trims: nil, creates: true)),
        ]
        for operation in operations {
            var state = ShardState(shard: .system, limits: ShardLimits())
            var effects = ShardEffects()
            let write = ShardCommand.cache(.write(CacheKey("k"), WritePayload(.collection(operation))))
            for command in [.rules(.newest), write, write] {
                let payload = CommandEnvelope(stamp: 1, request: .internal, command: command).encoded()
                let entry = Entry(term: Term(1), index: state.applied.next, kind: .command, payload: payload)
                _ = try state.apply(entry, into: &effects)
                add(entry)
            }
            add(state)
        }
    }
}
