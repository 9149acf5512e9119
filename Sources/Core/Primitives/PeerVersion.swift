// SPDX-License-Identifier: Apache-2.0

/// The versions of the peer protocol that this program speaks. A node closes a link on an unknown message.
package enum PeerVersion {
    /// That of 0.14.0, the only release that can run beside this one.
    package static let previous: UInt16 = 18
    package static let newest: UInt16 = 19
}

/// For each peer, the newest version of the peer protocol that both ends of its link speak.
package typealias PeerVersions = OrderedMap<NodeID, UInt16>

extension PeerVersions {
    /// The gate for all that 0.14.0 does not know. It takes an unknown peer for that release.
    package func isUpgraded(_ peer: NodeID) -> Bool { self[peer] ?? 0 >= PeerVersion.newest }
}
