// SPDX-License-Identifier: Apache-2.0
import SynclineEngine
import SynclineLockCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineSimFiles
import SynclineStorage
import SynclineWire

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
final class SimReplica {
    let shard: Int
    let number: ReplicaNumber
    let hosted: HostedReplica
    var shadow: ReplicaShadow

    /// It is lent, because a copy would be costly.
    var replica: Replica { _read { yield hosted.replica } }

    init(_ hosted: HostedReplica, shadow: ReplicaShadow) {
        shard = Int(hosted.shard.rawValue)
        number = hosted.number
        self.hosted = hosted
        self.shadow = shadow
    }
}

/// One simulated machine, which outlives the processes of its node.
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
    /// The map with which an empty directory begins, unless it founds a cluster of level 1.
    var admission: ClusterMap?
    /// What its last process has said about itself.
    var registration = Registration()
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
    /// Extra time that each frame to or from the node is under way.
    var linkDelay = Interval.zero
    /// The bytes that each of its links carries in a second, if they are narrow.
    var bandwidth: Int?
    var isMemoryFull = false
    var failsToStoreMap = false
    var isCutOffFromRedis = false
    /// The number of times that the machine has lost power.
    var boots: UInt8 = 0
    /// What happens after so many further calls that change the disk.
    var tripwire: (calls: UInt64, accident: SimProcess.Accident)?
    /// Its wall clock is ahead by this many milliseconds.
    var wallError: Int64 = 0
    /// Its disk was emptied, and it has not been filled since.
    var hasForgotten = false
    /// The last entry of each shard that the node has confirmed, and the term of the leader that it told.
    var confirmed: [Int: (index: LogIndex, term: Term)] = [:]
    /// Whether its next start has `--accept-data-loss`.
    var acceptsLoss = false
    var isDiskFull = false
    /// Whether a fault has damaged a file, for which it may refuse to start.
    var isDamaged = false
    /// The files in which a bit has flipped.
    var rottenFiles: [String] = []
    /// Nobody starts it: it is left dead after healing, is lost for good, or has not joined yet.
    var staysDead = false
    /// Counts the times its disk was set back to an older image, which forgets promises.
    var diskGeneration = 0

    var process: SimProcess?
    /// The replicas of the process by shard.
    private(set) var replicas: [SimReplica?]
    /// The replicas that there are, in the order of their shards.
    private(set) var hosted: [SimReplica] = []
    /// The last record of each shard's replica, whether or not it is durable.
    var records: [ReplicaRecord?] = []

    init(index: Int, name: String?, swarm: Swarm, clock: SimClock) {
        self.index = index
        self.name = name ?? Self.name(at: index)
        self.clock = clock
        disk = SimDisk(shards: swarm.shards)
        replicas = Array(repeating: nil, count: swarm.shards)

    }

    static func name(at index: Int) -> String { "node-\(index)" }

    static func address(at index: Int, moves: Int) -> String { "10.0.\(moves).\(index):7702" }

    static func firstID(at index: Int) -> NodeID { NodeID(name: name(at: index)) }

    var isUp: Bool { condition == .running || condition == .paused }

    var address: String { Self.address(at: index, moves: moves) }

    /// The newest map of its process, or nil at level 1.
    var map: ClusterMap? { (process?.engine?.context.map).flatMap { $0.isFormed ? $0 : nil } }

    var hasStoredMap: Bool { disk.files.syncedBytes(of: SimDisk.directory + "/map") != nil }

    var plainRegistration: Registration {
        var registration = Registration()
        registration.peerAddress = address
        registration.weight = weight
        if version == PeerVersion.previous { registration.level = ClusterMap.pieceLevel }
        return registration
    }

    /// Whether this node leads the shard, as far as it knows.
    func leads(_ shard: Int) -> Bool { replicas[shard]?.replica.raft.role == .leader }

    func host(_ replica: SimReplica?, shard: Int) {
        replicas[shard] = replica
        hosted.removeAll { $0.shard == shard }
        if let replica { hosted.insert(replica, at: hosted.count { $0.shard < shard }) }
    }

    func readClocks(at time: WorldTime) -> NodeClock.Reading {
        // The world begins at this many milliseconds since 1970.
        let beginning: Int64 = 1_700_000_000_000
        return NodeClock.Reading(
            now: clock.local(time),
            wall: UInt64(beginning + wallError) * 1_000_000 + time.nanoseconds
        )
    }
}
