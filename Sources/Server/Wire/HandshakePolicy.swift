// SPDX-License-Identifier: Apache-2.0
package import SynclinePlacementCore
package import SynclinePrimitives

/// Decides from a peer's hello whether to talk to it. Both sides check: the one that accepted before its reply,
/// the one that dialled when the reply comes.
package struct HandshakePolicy: Sendable {
    /// Peer protocol versions that this build speaks, both inclusive.
    package static let minVersion: UInt16 = PeerVersion.previous
    package static let maxVersion: UInt16 = PeerVersion.newest

    package var own: Hello
    /// The nodes of the cluster, this one included or not.
    package var knownNodes: [NodeID]
    /// The newest map, from level 2 on.
    private var map: ClusterMap?
    /// The newest incarnation of each peer that this node has ever met.
    package var met: [PeerIncarnation] { memory.met }
    package private(set) var memory: PeerMemory

    package init(own: Hello, knownNodes: [NodeID], memory: PeerMemory = PeerMemory()) {
        self.own = own
        self.knownNodes = knownNodes
        self.memory = memory
    }

    /// Once the cluster has formed, the map says who is a member.
    package mutating func follow(_ map: ClusterMap) {
        self.map = map
        knownNodes = map.nodes.map(\.id)
        memory.met.removeAll { map.removed.contains($0.node) }
        own.mapVersion = map.version
    }

    /// Remembers a peer whose hello has passed. True when that is news, to be kept on disk.
    package mutating func meet(_ hello: Hello) -> Bool {
        let peer = PeerIncarnation(hello)
        guard !met.contains(peer) else { return false }
        // Members come and go without end, so those that were met longest ago are forgotten.
        memory.met = (met.filter { $0.node != peer.node } + [peer]).suffix(PeerMemory.maxPeers)
        return true
    }

    /// Remembers a refused directory that has parted from the member's own, so that it stays out when the member is
    /// away and however often it is started. True when that is news, to be kept on disk.
    package mutating func remember(_ hello: Hello, refusedAs refusal: HandshakeRefusal) -> Bool {
        switch refusal {
        case .copy: break
        // A lower one may be a late hello of the member's own last process.
        case .staleData(let last) where hello.incarnation >= last: break
        default: return false
        }
        let start = PeerIncarnation(hello)
        guard !memory.copies.contains(start) else { return false }
        memory.copies = (memory.copies.filter { !hello.descends(from: $0) } + [start]).suffix(PeerMemory.maxCopies)
        return true
    }

    /// The highest version that both speak.
    ///
    /// The cluster comes first: what the other fields of a foreign cluster's node mean is not known.
    package func check(_ hello: Hello) throws(HandshakeRefusal) -> UInt16 {
        guard hello.clusterID == own.clusterID else {
            // A cluster that merely has a node of the dialled name is a foreign one.
            let isNamesake =
                hello.target == NodeID(name: own.nodeName) && own.clusterID != Handshake.noCluster
                && (knownNodes.contains(hello.node) || map?.nodes.contains { $0.name == hello.nodeName } == true)
            throw isNamesake
                ? .rival(cluster: own.clusterID, born: own.lineage.born) : .wrongCluster(own: own.clusterID)
        }
        let version = min(hello.maxVersion, own.maxVersion)
        // Either shows that the upgrade to the previous release was finished. A node that joins has no map yet.
        let isRolling = map?.level ?? 0 >= ClusterMap.pieceLevel || hello.minVersion >= PeerVersion.previous
        let oldest = isRolling && map?.isUpgraded != true ? own.minVersion : own.maxVersion
        guard version >= max(hello.minVersion, oldest) else { throw .wrongVersion(min: oldest, max: own.maxVersion) }
        guard hello.target ?? own.node == own.node else { throw .otherNode(name: own.nodeName) }
        let isRemoved = map?.removed.contains(hello.node) == true
        guard hello.node != own.node else { throw .sameNode(name: own.nodeName) }
        // A node with a newer map may have joined since this one's.
        guard knownNodes.contains(hello.node) || hello.mapVersion > own.mapVersion || isRemoved else {
            throw .unknownNode(name: hello.nodeName)
        }
        guard hello.shardCount == own.shardCount else { throw .shardCountDiffers(own.shardCount) }
        guard hello.configuration == own.configuration else { throw .configurationDiffers }
        guard !isRemoved else { throw .removed }
        var known = met.filter { $0.node == hello.node }
        if let member = map?.node(hello.node) {
            // A certificate vouches only for the name.
            guard member.name == hello.nodeName else { throw .unknownNode(name: hello.nodeName) }
            let last = member.registration
            if last.incarnation > 0 {
                known.append(PeerIncarnation(node: member.id, incarnation: last.incarnation, nonce: last.nonce))
            }
        }
        if let last = known.first(where: hello.lacks) { throw .staleData(lastMet: last.incarnation) }
        guard !memory.copies.contains(where: hello.descends) else { throw .copy(name: hello.nodeName) }
        return version
    }

    /// The dialling side's check of an accepting reply: the peer it meant, and a version that it offered.
    package func check(_ reply: HelloReply, from expected: NodeID) throws(HandshakeRefusal) -> (UInt16, Hello) {
        switch reply {
        case .refused(let refusal):
            throw refusal
        case .accepted(let version, let hello):
            guard version == (try check(hello)) else { throw .wrongVersion(min: own.minVersion, max: own.maxVersion) }
            guard hello.node == expected else { throw .unknownNode(name: hello.nodeName) }
            return (version, hello)
        }
    }
}

/// What a node knows of its peers' data directories.
package struct PeerMemory: Equatable, Sendable {
    package static let maxPeers: Int = 1_024
    package static let maxCopies: Int = 64

    package var met: [PeerIncarnation]
    /// The last start of each directory that was turned away as a copy.
    package var copies: [PeerIncarnation]

    package init(met: [PeerIncarnation] = [], copies: [PeerIncarnation] = []) {
        (self.met, self.copies) = (met, copies)
    }
}
