// SPDX-License-Identifier: Apache-2.0
import PlacementCore
import Primitives
import Replica
import Transport
import Wire

/// Passes what the links bring to the loops. Lives on the first loop, as the links do.
final class PeerRelay: PeerTransportDelegate, Sendable {
    private let loops: [ShardLoop]
    private let addresses: MemberAddresses

    init(loops: [ShardLoop], addresses: MemberAddresses) {
        self.loops = loops
        self.addresses = addresses
    }

    func peerMessages(_ messages: [PeerMessage], from peer: NodeID) { loops[0].peerMessages(messages, from: peer) }

    func peerConnected(_ peer: NodeID, info: PeerInfo) {
        addresses.note(
            peer,
            client: info.clientAddress,
            http: info.httpAddress,
            served: info.served,
            version: info.version
        )
        loops[0].peerConnected(peer, version: info.version)
        loops[0].membership?.connected(peer, mapVersion: info.mapVersion)
        for loop in loops.dropFirst() { loop.post(.peerConnected(peer, version: info.version)) }
    }

    func peerDisconnected(_ peer: NodeID, reason: LinkFailure) {
        addresses.lost(peer)
        loops[0].peerDisconnected(peer)
        for loop in loops.dropFirst() { loop.post(.peerDisconnected(peer)) }
    }

    /// The transport has logged it, at a rate that strangers cannot raise.
    func peerRejected(_ peer: NodeID?, address: String, reason: LinkFailure) {
        if reason == .refusedByPeer(.removed) { loops[0].context.departure.note(.removed) }
    }
}
