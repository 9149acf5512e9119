// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclinePlacementCore
import SynclinePrimitives
import SynclineWire

/// Decides where each peer is dialled, from the map, from what nodes say about themselves, and from `peers`.
struct AddressBook {
    /// A node has said this about itself, which needs no quorum and may be newer than the map.
    struct Announcement: Equatable {
        var name: String
        var incarnation: UInt64
        var address: String
        var mapVersion: UInt64
    }

    private let configured: [PeerAddress]
    private var announced: [NodeID: Announcement] = [:]

    init(configured: [PeerAddress]) { self.configured = configured }

    /// The newest incarnation wins. Returns whether the announcement is news.
    mutating func note(_ announcement: Announcement, of node: NodeID) -> Bool {
        let known = announced[node]
        guard HostPort(announcement.address) != nil, announcement.incarnation >= known?.incarnation ?? 0 else {
            return false
        }
        announced[node] = announcement
        return known != announcement
    }

    /// Returns the addresses to try, of which a peer may have two. A node that is no member is among them as long as
    /// its map is newer than this one, because that map may have it as a member.
    mutating func peers(in map: ClusterMap) -> [PeerAddress] {
        let members = Set(map.nodes.map(\.id))
        announced = announced.filter { members.contains($0.key) || $0.value.mapVersion > map.version }
        let strangers = announced.filter { !members.contains($0.key) }.sorted { $0.key < $1.key }
        return map.nodes.flatMap { addresses(of: $0, in: map) }
            + strangers.compactMap { Self.peer($0.key, $0.value.name, $0.value.address) }
    }

    /// An entry of `peers` may be the only way that leads there from here, so it stands until the node has moved.
    private func addresses(of node: ClusterNode, in map: ClusterMap) -> [PeerAddress] {
        let logged = node.registration
        let newer = announced[node.id].flatMap { $0.incarnation >= logged.incarnation ? $0 : nil }
        let own = Self.peer(node.id, node.name, newer?.address ?? logged.peerAddress).map { [$0] } ?? []
        guard let entry = configured.first(where: { $0.name == node.name }) else { return own }
        let given = PeerAddress(id: node.id, name: node.name, host: entry.host, port: entry.port)
        let hasMoved =
            newer.map { map.mayHaveMoved(node, to: $0.address, incarnation: $0.incarnation) } ?? node.hasMoved
        if own == [given] { return own }
        // The entry may have meant an earlier node of this name, whose address the map has forgotten.
        return hasMoved ? own + [given] : node.generation > 1 ? [given] + own : [given]
    }

    private static func peer(_ id: NodeID, _ name: String, _ address: String) -> PeerAddress? {
        HostPort(address).map { PeerAddress(id: id, name: name, host: $0.host, port: $0.port) }
    }
}
