// SPDX-License-Identifier: Apache-2.0
import SynclineEngine
import SynclineFormats
import SynclinePlacementCore
import SynclinePrimitives
import SynclineReplica
import SynclineSettings
import SynclineStorage
import SynclineWire

/// A member answers with this what nodes without a link ask on its peer port. It runs on the first loop.
struct JoinHandler {
    /// The connection stays open for five seconds.
    private static let joinTimeout = Interval.milliseconds(3_000)

    unowned let context: NodeContext
    let directory: DataDirectory
    let address: String

    func answer(_ name: String, _ discovery: DiscoveryRequest, reply: @escaping (DiscoveryAnswer) -> Void) {
        let (identity, map) = (directory.identity, context.map)
        guard !identity.isRemoved else { return reply(.declined("it has left its cluster")) }
        guard case .join(identity.clusterID, let ticket, let registration) = discovery else {
            var card = MemberInfo()
            (card.clusterID, card.restoreID) = (identity.clusterID, identity.restoreID)
            (card.node, card.incarnation, card.peerAddress) = (identity.node, identity.incarnation, address)
            card.configuration = identity.configuration
            if case .who(let known) = discovery, map.isFormed, map.version > known { card.map = map }
            return reply(.member(card))
        }
        guard map.isFormed else { return reply(.cluster(ClusterState.notBegun)) }
        // Every node shows these, and dials the first.
        let addresses = [registration.peerAddress, registration.clientAddress, registration.httpAddress]
        guard NodeName.isValid(name), addresses.allSatisfy({ HostPort($0) != nil }) else {
            return reply(.cluster(.refused(.invalid, reason: "the node's name or addresses are not valid")))
        }
        let command = ClusterCommand.join(name: name, ticket: ticket, registration)
        context.loops[0].submit(.cluster(command), to: .system, timeout: Self.joinTimeout) { response in
            guard case .cluster(let answer) = response else {
                return reply(.declined("the system shard has not answered; it needs a majority of its copies"))
            }
            reply(.cluster(answer))
        }
    }
}
