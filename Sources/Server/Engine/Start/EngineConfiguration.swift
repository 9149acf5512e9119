// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
package import SynclinePlacementCore
package import SynclinePorts
package import SynclinePrimitives
import SynclineRaftCore
package import SynclineReplica
package import SynclineStorage
package import SynclineWire

/// What an engine is told at its start. The server fills it from its settings, and the simulator from its seed.
package struct EngineConfiguration: Sendable {
    package struct Cache: Sendable {
        package var rules = DurabilityRules()
        /// The bytes of all the node's lines.
        package var limitBytes = Int.max
        /// The bytes above which a shard's state releases values that Redis has.
        package var heldBytes = Int.max
        /// The model of each shard's requestor, which gets an origin of its own.
        package var requestor = RequestorConfiguration(origin: 0)
        /// The setting `cache-store-policy` as it was written.
        package var storePolicyText = ""
        /// The part of its lease on which the node counts. Clocks that NTP disciplines drift by less than one permille.
        package var countedLease: Interval
        package var renewalInterval = LeaseKeeper.interval
        /// The model of each loop's coordinator, which gets its origin and the number of shards.
        package var transactions = TransactionConfiguration(origin: 0, shardCount: 1)
        package var journalSegmentBytes = JournalSettings.usualSegmentBytes
    }

    /// The stored map, or at level 1 the one that the settings describe.
    let map: ClusterMap
    /// What the node says about itself in this incarnation.
    package private(set) var registration: Registration
    package var zone: Zone?
    package var peers: [PeerAddress] = []
    private let isNewCluster: Bool
    package var isClusterIDGiven = false

    /// The model of each replica. Only that of the system shard keeps its `firstMap` and `proposedPlacement`.
    package var replica: ReplicaConfiguration
    /// The model of each loop's router.
    package var router: RouterConfiguration
    package var cache: Cache
    package var log = LogSettings()
    package var snapshots = SnapshotSettings()
    /// Whether the index of queued messages lies in a mapped file.
    package var mapsIndex = true

    package var tickInterval = Interval.milliseconds(10)
    package var reportInterval = MemberReport.interval
    /// The time between two passes of the scrub, or zero for none.
    package var scrubPause = Interval.zero
    /// The bytes that the process may use. Without a limit, nothing is refused for want of memory.
    package var memoryLimit: Int?
    #if PLANTED_BUGS
        package var plantedBug: PlantedEngineBug?
    #endif

    /// - Parameter firstMap: The map of feature level 1, which is asked for if the directory has none.
    package init(directory: DataDirectory, registration: Registration, firstMap: @autoclosure () throws -> ClusterMap)
        rethrows
    {
        map = try directory.storedMap ?? firstMap()
        self.registration = registration
        self.registration.incarnation = directory.identity.incarnation
        self.registration.nonce = directory.identity.nonce
        isNewCluster = directory.isNewCluster
        replica = ReplicaConfiguration(shard: .system, raft: RaftConfiguration(id: directory.node, founders: []))
        replica.isRestored = isNewCluster && directory.identity.restoreID != nil
        replica.firstMap = map.version <= 1 ? map : nil
        // A write waits behind the removals of all shards, because they share the node's log and loops.
        replica.home.maxRemovals = min(replica.home.maxRemovals, max(32, 2_048 / map.shards.count))
        router = RouterConfiguration(node: directory.node, origin: 0, placement: map.placement)
        cache = Cache(countedLease: LeaseKeeper.duration(ofLease: replica.cacheLease, drift: 100))
        cache.requestor.resendInterval = .milliseconds(500)
        cache.requestor.rememberedWrites = UInt64(RequestTable.maxResultsPerOrigin)
    }

    /// Makes a new cluster begin with this `key-shards`. An upgrade or a restore moves no key.
    package mutating func found(keyShards: Int) {
        let isBootstrapped = map.version == 1 && map.level >= ClusterMap.pieceLevel
        if isNewCluster && !replica.isRestored || isBootstrapped { replica.firstKeyShards = keyShards }
    }
}

extension Hello {
    package init(_ directory: DataDirectory, registration: Registration) {
        let identity = directory.identity
        self.init(
            clusterID: identity.clusterID,
            nodeName: identity.nodeName,
            incarnation: identity.incarnation,
            nonce: identity.nonce,
            configuration: identity.configurationHash,
            clientAddress: registration.clientAddress,
            httpAddress: registration.httpAddress,
            shardCount: identity.shardCount,
            served: registration.served
        )
        node = identity.node
        peerAddress = registration.peerAddress
        lineage = directory.lineage
    }
}
