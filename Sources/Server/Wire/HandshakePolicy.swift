// SPDX-License-Identifier: Apache-2.0
package import PlacementCore
package import Primitives

/// Decides from a peer's hello whether to talk to it. Both sides check: the one that accepted before its reply,
/// the one that dialled when the reply comes.
package struct HandshakePolicy: Sendable {
    /// Peer protocol versions that this build speaks, both inclusive.
    package static let minVersion: UInt16 = 1
    package static let maxVersion: UInt16 = max(RuleSet.newest.peerVersion, ClusterMap.commitPeerVersion)

    package var own: Hello
    /// The nodes of the cluster, this one included or not.
    package var knownNodes: [NodeID]
    /// This is the newest map, from level 2 on.
    private var map: ClusterMap?
    /// The newest incarnation of each peer that this node has ever met.
    package private(set) var met: [PeerIncarnation]

    package init(own: Hello, knownNodes: [NodeID], met: [PeerIncarnation] = []) {
        self.own = own
        self.knownNodes = knownNodes
        self.met = met
    }

    /// From level 2 on the map says who is a member, and older programs are turned away.
    package mutating func follow(_ map: ClusterMap) {
        self.map = map
        knownNodes = map.nodes.map(\.id)
        met.removeAll { map.removed.contains($0.node) }
        own.minVersion = map.level >= ClusterMap.commitLevel ? ClusterMap.commitPeerVersion : ClusterMap.peerVersion
        own.mapVersion = map.version
    }

    /// Remembers a peer whose hello has passed. True when that is news, to be kept on disk.
    package mutating func meet(_ hello: Hello) -> Bool {
        let peer = PeerIncarnation(hello)
        guard !met.contains(peer) else { return false }
        met.removeAll { $0.node == peer.node }
        met.append(peer)
        return true
    }

    /// The highest version that both speak.
    ///
    /// The cluster comes first: what a stranger's other fields mean is not known.
    package func check(_ hello: Hello) throws(HandshakeRefusal) -> UInt16 {
        guard hello.clusterID == own.clusterID else { throw .wrongCluster(own: own.clusterID) }
        let version = min(hello.maxVersion, own.maxVersion)
        guard version >= max(hello.minVersion, own.minVersion) else {
            throw .wrongVersion(min: own.minVersion, max: own.maxVersion)
        }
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
        let peer = PeerIncarnation(hello)
        var known = met.filter { $0.node == hello.node }
        if let member = map?.node(hello.node) {
            // A certificate vouches only for the name.
            guard member.name == hello.nodeName else { throw .unknownNode(name: hello.nodeName) }
            let last = member.registration
            if last.incarnation > 0 {
                known.append(PeerIncarnation(node: member.id, incarnation: last.incarnation, nonce: last.nonce))
            }
        }
        if let last = known.first(where: peer.isOlder) { throw .staleData(lastMet: last.incarnation) }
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
