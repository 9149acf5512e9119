// SPDX-License-Identifier: Apache-2.0
import SynclineLockCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineWire

/// What waits in a node's mailbox.
enum NodeInput {
    case tick
    case frame(from: Int, [PeerMessage])
    case peerConnected(Int, version: UInt16)
    case peerDisconnected(Int)
    case batchSynced(UInt64)
    case snapshotWritten(shard: Int, SimDisk.Snapshot)
    case snapshotRead(shard: Int, SnapshotRead)
    case snapshotStored(shard: Int, SnapshotStore)
    case snapshotInstalled(shard: Int, from: NodeID, SimDisk.Snapshot)
    case bodiesRead(shard: Int, BodyRead)
    case transferLeadership(shard: Int)
    case paused
    case clientRequest(Int)
    case clientCancel(Int)
    case cacheCall(Int)
    case deferred(() -> Void)
    case outgoing(Int)
}

extension NodeInput {
    /// Inputs of one source keep their order; peers have the numbers from 0 on.
    var source: Int {
        switch self {
        case .frame(let peer, _), .peerConnected(let peer, _), .peerDisconnected(let peer): peer
        case .tick, .transferLeadership, .paused, .outgoing: -1
        case .batchSynced, .snapshotWritten, .snapshotRead, .snapshotStored, .snapshotInstalled, .bodiesRead: -2
        case .clientRequest(let operation), .clientCancel(let operation): 1000 + operation
        case .cacheCall(let call): 1_000_000_000 + call
        case .deferred: -3
        }
    }
}

enum NodeCondition {
    case running
    /// Stopped as by SIGSTOP: inputs pile up, the clock goes on.
    case paused
    case down
    /// Its disk is damaged: it refuses to start until somebody replaces it.
    case lost
    /// It has learned that it was removed.
    case gone
}

/// One node's replica of one shard, and what the observer knows of it.
///
/// Here and elsewhere in the simulator `@exclusivity(unchecked)` stands on what is touched for every event: a run
/// lives on one thread, and no property is read while it is changed.
final class SimReplica {
    let shard: Int
    let number: ReplicaNumber
    @exclusivity(unchecked) var replica: Replica
    @exclusivity(unchecked) var effects = ReplicaEffects()
    @exclusivity(unchecked) var shadow: ReplicaShadow
    /// It has been stepped in this turn.
    var isTouched = false
    /// A snapshot on its way to the disk.
    var snapshotJob: SimDisk.Snapshot?
    /// A received snapshot that is being checked and given its place; no chunk is taken meanwhile.
    var installing: (from: NodeID, snapshot: SimDisk.Snapshot)?

    init(shard: Int, replica: Replica, shadow: ReplicaShadow) {
        self.shard = shard
        number = replica.raft.configuration.number
        self.replica = replica
        self.shadow = shadow
    }
}

/// One simulated node: the shell's duties in miniature around real replicas and a real router.
final class SimNode {
    let index: Int
    let name: String
    /// The node's id, or zero until the node has joined.
    var id = NodeID(0)
    /// Its program speaks this version of the peer protocol.
    var version = HandshakePolicy.maxVersion
    /// Its address has changed this often.
    var moves = 0
    var weight = NodeWeight.one.perMille
    var zone: Zone?
    /// The node has never had an older map.
    var firstMapVersion: UInt64 = 1
    var condition = NodeCondition.down
    /// Counts process starts; events of earlier processes are void.
    var incarnation: UInt32 = 0
    var diedAt = WorldTime.zero
    var clock: SimClock
    /// Since when the node's machine has been paused, and its clock with it.
    var clockStoppedAt: WorldTime?
    var disk: SimDisk
    /// Extra time of each sync.
    var syncDelay = Interval.zero
    var syncBegan = WorldTime.zero
    /// Its wall clock is ahead by this many milliseconds.
    var wallError: Int64 = 0
    /// Its disk was emptied, and it has not been filled since.
    var hasForgotten = false
    /// Its next start finds an empty disk.
    var isDiskLost = false
    var isDiskFull = false
    /// Its log was damaged on purpose: it must refuse to start.
    var isDamaged = false
    /// Nobody starts it: it is left dead after healing, is lost for good, or has not joined yet.
    var staysDead = false
    /// Counts the times its disk was set back to an older image, which forgets promises.
    var diskGeneration = 0

    // The process; empty while it is down.
    @exclusivity(unchecked) private(set) var replicas: [SimReplica?]
    /// The replicas that there are, in the order of their shards.
    @exclusivity(unchecked) private(set) var hosted: [SimReplica] = []
    @exclusivity(unchecked) var member = SimMember()
    @exclusivity(unchecked) var health = HealthWatch(node: NodeID(0))
    @exclusivity(unchecked) var router: Router?
    /// Nil too where nobody uses the cache.
    @exclusivity(unchecked) var cache: SimCache?
    @exclusivity(unchecked) var routerEffects = RouterEffects()
    @exclusivity(unchecked) var inbox: [NodeInput] = []
    var isTurnScheduled = false
    @exclusivity(unchecked) var log = LogQueue(shards: 0)
    /// Messages gathered in this turn, per node.
    @exclusivity(unchecked) var outgoing: [[PeerMessage]]
    /// The nodes that have something in `outgoing`.
    @exclusivity(unchecked) var addressees: [Int] = []
    /// What `carryOut` works on while the replica's own effects gather anew.
    @exclusivity(unchecked) var spareEffects = ReplicaEffects()

    init(index: Int, name: String?, swarm: Swarm, peers: Int, clock: SimClock) {
        self.index = index
        self.name = name ?? Self.name(at: index)
        self.clock = clock
        disk = SimDisk(node: Self.fixedID(at: index), shards: swarm.shards)
        replicas = Array(repeating: nil, count: swarm.shards)
        outgoing = Array(repeating: [], count: peers)
    }

    static func name(at index: Int) -> String { "node-\(index)" }

    static func address(at index: Int, moves: Int) -> String { "10.0.\(moves).\(index):7702" }

    /// Where no map gives out the ids, they are numbers that are easy to read.
    static func fixedID(at index: Int) -> NodeID { NodeID(UInt64(index + 1)) }

    static func firstID(at index: Int) -> NodeID { NodeID(name: name(at: index)) }

    var isUp: Bool { condition == .running || condition == .paused }

    var address: String { Self.address(at: index, moves: moves) }

    var registration: Registration {
        var registration = Registration()
        (registration.incarnation, registration.peerAddress, registration.weight) = (disk.starts, address, weight)
        return registration
    }

    /// Whether this node leads the shard, as far as it knows.
    func leads(_ shard: Int) -> Bool { replicas[shard]?.replica.raft.role == .leader }

    func host(_ replica: SimReplica?, shard: Int) {
        replicas[shard] = replica
        hosted.removeAll { $0.shard == shard }
        if let replica { hosted.insert(replica, at: hosted.count { $0.shard < shard }) }
    }

    func send(_ message: PeerMessage, to peer: Int) {
        if outgoing[peer].isEmpty { addressees.append(peer) }
        outgoing[peer].append(message)
    }
}

/// The node's one write-ahead log: at most one batch is on its way to the disk, the next gathers meanwhile, and
/// messages that must not overtake their records wait here.
struct LogQueue {
    struct Held {
        var batch: UInt64
        var to: Int
        var message: PeerMessage
    }

    var open: [(shard: Int, operation: PersistOperation)] = []
    var openMarks: [(shard: Int, mark: UInt64)] = []
    var inFlightMarks: [(shard: Int, mark: UInt64)] = []
    private(set) var inFlight: UInt64?
    private(set) var completed: UInt64 = 0
    /// In the order of sending.
    private var held: [Held] = []
    /// Number of the last batch with a record of the shard.
    private var lastBatch: [UInt64]

    init(shards: Int) { lastBatch = Array(repeating: 0, count: shards) }

    var openBatch: UInt64 { (inFlight ?? completed) + 1 }

    mutating func append(_ operations: [PersistOperation], mark: UInt64?, shard: Int) {
        for operation in operations { open.append((shard, operation)) }
        if let mark { openMarks.append((shard, mark)) }
        lastBatch[shard] = openBatch
    }

    /// Whether everything the shard has persisted so far is durable.
    func isDurable(_ shard: Int) -> Bool { lastBatch[shard] <= completed }

    mutating func hold(_ message: PeerMessage, to: Int, shard: Int) {
        held.append(Held(batch: lastBatch[shard], to: to, message: message))
    }

    /// The records to write now, if nothing is on its way.
    mutating func begin() -> [(shard: Int, operation: PersistOperation)]? {
        guard inFlight == nil, !open.isEmpty else { return nil }
        inFlight = completed + 1
        inFlightMarks = openMarks
        openMarks.removeAll()
        let batch = open
        open.removeAll()
        return batch
    }

    /// Gives what may be sent now.
    mutating func finish(_ batch: UInt64) -> [Held] {
        invariant(inFlight == batch, "a batch completed that was not in flight")
        inFlight = nil
        completed = batch
        guard held.contains(where: { $0.batch <= batch }) else { return [] }
        let ready = held.filter { $0.batch <= batch }
        held.removeAll { $0.batch <= batch }
        return ready
    }
}
