// SPDX-License-Identifier: Apache-2.0
package import Logging
import SynclinePlacementCore
package import SynclinePrimitives
package import SynclineReplica
package import SynclineStorage
package import SynclineWire

/// Passes what the links bring to the loops. Lives on the first loop, as the links do.
package final class PeerRelay: Sendable {
    private let context: NodeContext
    private var directory: DataDirectory { context.directory }

    private var loops: [ShardLoop] { context.loops }
    private var addresses: MemberAddresses { context.addresses }

    init(_ context: NodeContext) { self.context = context }

    package func peerMessages(_ messages: [PeerMessage], from peer: NodeID) {
        loops[0].peerMessages(messages, from: peer)
    }

    package func peerConnected(_ peer: NodeID, info: PeerInfo) {
        addresses.note(peer, client: info.clientAddress, http: info.httpAddress, served: info.served)
        loops[0].peerConnected(peer, version: info.version)
        loops[0].upkeep?.membership.connected(peer, mapVersion: info.mapVersion)
        for loop in loops.dropFirst() { loop.post(.peerConnected(peer, version: info.version)) }
    }

    package func peerDisconnected(_ peer: NodeID) {
        addresses.lost(peer)
        loops[0].peerDisconnected(peer)
        for loop in loops.dropFirst() { loop.post(.peerDisconnected(peer)) }
    }

    /// The transport has logged it, at a rate that unknown nodes cannot raise.
    package func wasRefused(by peer: NodeID?, _ refusal: HandshakeRefusal) {
        switch refusal {
        case .removed: context.departure.note(.removed)
        case .copy: context.departure.note(.refused(refusal))
        case .rival(let cluster, let born): if let peer { meetRival(at: peer, cluster, born: born) }
        default: break
        }
    }

    /// A founder that has never come turns out to be in an older cluster. Its silence was no proof that there was none.
    private func meetRival(at peer: NodeID, _ cluster: [UInt8], born: UInt64) {
        let (identity, met) = (directory.identity, directory.peers.memory.met)
        guard !context.map.isFormed, !context.configuration.isClusterIDGiven, born < directory.lineage.born,
            !met.contains(where: { $0.node == peer }), let name = context.map.name(of: peer)
        else { return }
        // Without a peer, a shard with several replicas has committed nothing.
        let isEmpty = met.isEmpty && identity.configuration.copies > 1 && identity.restoreID == nil
        context.departure.note(.rival(Rival(clusterID: cluster, member: name, isToBeJoined: isEmpty)))
    }
}

extension KnownPeers {
    /// Full disks must not keep nodes apart, and a later meeting stores it again.
    package func store(_ memory: PeerMemory, reportingTo log: Logger) {
        do { try store(memory) } catch {
            log.error("a peer's incarnation could not be stored", metadata: ["error": "\(error)"])
        }
    }
}
